import assert from 'node:assert/strict';
import { test } from 'node:test';
import { createStore, numberedKeys } from './testing/test-store.ts';
import { ValueOrder } from './value-order.ts';

/** The values differ at the ends of the parts that a comparison reads. */
const values = [0, 255, 256, 257, 4351, 4352, 4353].flatMap((length) =>
  ['', 'a', 'z'].map((end) => 'm'.repeat(length) + end),
);

function createOrder(sortedBytesMax: number, texts = values) {
  const { store, write } = createStore({ sortedBytesMax }, { leases: { has: () => true, attach() {}, detach() {} } });
  // The lease follows the value in the record.
  write(
    numberedKeys(texts.length, (i) => texts[i] as string),
    1n,
  );
  const order = new ValueOrder(store);
  for (const sub of texts.keys()) {
    const record = store.record(2, sub);
    const { valueStart, valueEnd } = store.fields.read(record);
    order.add(2, sub, record, valueStart, valueEnd);
  }
  return { order, store };
}

test('values have their byte order, whether they are in memory, partly in memory or only stored', () => {
  for (const sortedBytesMax of [Number.POSITIVE_INFINITY, ...Array.from({ length: 60 }, (_, i) => 400 * i)]) {
    const { order } = createOrder(sortedBytesMax);
    assert.equal(order.isInMemory, sortedBytesMax === Number.POSITIVE_INFINITY);
    for (const [a, first] of values.entries())
      for (const [b, second] of values.entries())
        assert.equal(Math.sign(order.compare(a, b)), first < second ? -1 : Number(first > second), `${a} and ${b}`);
    assert.equal(order.readBytes === 0, order.isInMemory);
  }
});

test('a comparison of stored values reads 256 bytes of each, and then parts of a growing size', () => {
  const { order } = createOrder(0);
  assert.equal(order.heldBytes, 32 * values.length);
  const bytesFor = (a: number, b: number) => {
    const before = order.readBytes;
    order.compare(a, b);
    return (order.readBytes - before) / 2;
  };
  // Each search for a record counts as 2048 bytes.
  assert.deepEqual([bytesFor(20, 1), bytesFor(20, 10), bytesFor(20, 19)], [2048 + 256, 4096 + 4352, 6144 + 4354]);
});

test('values that differ in their first part need no read, as long as the first parts fit', (t) => {
  const texts = Array.from({ length: 200 }, (_, i) => String(999 - i).padEnd(5000, 'v'));
  for (const [sortedBytesMax, fits] of [
    [400_000, true],
    [200_000, false],
  ] as const) {
    const { order, store } = createOrder(sortedBytesMax, texts);
    const { mock } = t.mock.method(store, 'record');
    for (let i = 1; i < texts.length; i++) assert.ok(order.compare(i - 1, i) > 0);
    assert.equal(mock.callCount() === 0, fits);
    // Each stored value needs 32 bytes beyond the limit.
    assert.ok(order.heldBytes <= sortedBytesMax + 32 * texts.length);
  }
});

test('a value that fills a quarter of its page keeps the page once, and a shorter value is copied', () => {
  const order = new ValueOrder(createStore().store);
  const [page, other] = [new Uint8Array(4000).fill(1), new Uint8Array(4000).fill(2)];
  const added = (
    [
      [page, 1000],
      [other, 999],
      [page, 2000],
      [other, 1000],
    ] as const
  ).map(([record, length]) => {
    const before = order.heldBytes;
    order.add(2, 0, record, 10, 10 + length);
    return order.heldBytes - before;
  });
  assert.deepEqual(added, [4100, 1099, 100, 4100]);
  assert.ok(order.compare(0, 1) < 0);
});
