import assert from 'node:assert/strict';
import { test } from 'node:test';
import { etcdserverpb } from '@quorate/api';
import { type BytePart, type ByteSource, finishSteps, latin1FromBytes } from '@quorate/base';
import type { RevisionPair } from '@quorate/storage';
import { bytesOf } from './encoded.ts';
import { finishRange, KeyValueList } from './key-value-list.ts';
import type { RangeReader, RangeResult } from './range-reader.ts';
import { newDraft } from './response-draft.ts';
import { inlineBytesMax } from './response-size.ts';
import type { MvccStore } from './store.ts';
import { StoredRecord } from './stored-record.ts';
import { createStore, keyAt, numberedKeys, rangeOfAll, throwDamage } from './testing/test-store.ts';

const { RangeResponse, RangeResponseRaw, SortOrder, SortTarget } = etcdserverpb;

/** Collects a range as a response does. `expected` has the bytes of the same range, read at once. */
function collect(store: MvccStore, init: Partial<etcdserverpb.RangeRequest> = {}, draft = newDraft()) {
  const request = rangeOfAll(init);
  const { kvs } = store.range(request) as RangeResult;
  const expected = RangeResponseRaw.encode(RangeResponseRaw.create({ kvs }));
  const list = new KeyValueList(store, 2, draft, request);
  finishSteps(finishRange(store.openRange(request, list) as RangeReader, draft.size));
  return { ...draft, list, expected, part: list.finish() };
}

/** Reads with a limit for each read, and checks that no read exceeds it. */
function readAll(part: BytePart, bytesMax: number): Buffer {
  if (part instanceof Uint8Array) return Buffer.from(part);
  const bytes = Buffer.alloc(part.length);
  for (let position = 0; position < bytes.length;) {
    const chunk = part.read(Math.min(bytesMax, bytes.length - position));
    assert.ok(chunk.length <= bytesMax);
    bytes.set(chunk, position);
    position += chunk.length;
  }
  return bytes;
}

const requests: Record<string, Partial<etcdserverpb.RangeRequest>> = {
  'all keys': {},
  'a limit': { limit: 1024 },
  'a descending order': { sortOrder: SortOrder.DESCEND },
  'a filter': { maxModRevision: 2 },
  'an old revision': { revision: 2 },
  'only keys': { keysOnly: true },
  'only keys in the order of their values': { keysOnly: true, sortTarget: SortTarget.VALUE },
};
for (const [name, longest] of Object.entries({ short: 30, medium: 5000, long: 70_000 })) {
  test(`a long list of ${name} values has the bytes of its revision, whatever is written while it is read`, () => {
    const { store, write } = createStore();
    const named = (changes: object) =>
      Object.fromEntries(Object.entries(changes).map(([key, value]) => [key.padEnd(24, '.'), value]));
    write(named(numberedKeys(1100, (i) => `${i % 7}`.repeat(i % 300 === 5 ? longest : i % 30))));
    write(named(numberedKeys(20, (i) => (i % 2 === 0 ? null : 'newer'))));
    const lists = Object.entries(requests).map(([request, init]) => ({ request, ...collect(store, init) }));
    write(named(numberedKeys(40, (i) => (i % 3 === 0 ? 'newest' : null))));
    for (const { request, part, expected, size } of lists) {
      assert.ok(!(part instanceof Uint8Array), request);
      assert.equal(size.bytes, expected.length, request);
      assert.ok(readAll(part.reopen(), 1 << 20).equals(expected), request);
      assert.ok(readAll(part, 1000).equals(expected), request);
    }
  });
}

test('a list of up to 32 KiB is in memory, and a longer one pins its revision instead', () => {
  for (const excess of [0, 1]) {
    const { store, write } = createStore();
    // The field of this key has 21 bytes besides the value.
    write({ k0000: 'v'.repeat(inlineBytesMax - 21 + excess) });
    write({ other: '' });
    const { part, pin, size, expected } = collect(store, { revision: 2 });
    assert.equal(Buffer.compare(bytesOf(part), expected), 0);
    const state = [part.length, part instanceof Uint8Array, pin.revision, size.heldBytes];
    if (excess === 0) assert.deepEqual(state, [inlineBytesMax, true, Number.POSITIVE_INFINITY, inlineBytesMax]);
    else assert.deepEqual(state, [inlineBytesMax + 1, false, 2, 1024]);
  }
});

test('a list holds the ids of all its keys only if a second scan of the index cannot find them', () => {
  const { store, write, change } = createStore();
  write(numberedKeys(1536, () => 'v'.repeat(30)));
  const batchesOf = (init: Partial<etcdserverpb.RangeRequest>) => (collect(store, init).size.heldBytes - 1024) / 1224;
  assert.deepEqual([{}, { limit: 1024 }, { sortTarget: SortTarget.MOD }].map(batchesOf), [4, 4, 6]);
  store.begin();
  change({ k0001: 'own', k0002: null, k9999: 'own' });
  assert.deepEqual([{}, { revision: 2 }].map(batchesOf), [6, 4]);
  const { part, expected } = collect(store);
  change({ k0003: null });
  store.end();
  assert.ok(readAll(part, 1 << 20).equals(expected), 'the list has only the earlier changes of its transaction');
});

test('a list that gets a part of a range has only the keys of that part', () => {
  const { store, write } = createStore();
  write(numberedKeys(1200, () => 'v'.repeat(30)));
  const list = new KeyValueList(store, 2, newDraft(), rangeOfAll(), 'part');
  finishSteps(
    finishRange(store.openRange(rangeOfAll({ key: Buffer.from(keyAt(100)) }), list) as RangeReader, newDraft().size),
  );
  const { kvs } = RangeResponse.decode(bytesOf(list.finish()));
  assert.deepEqual([kvs.length, latin1FromBytes(kvs[0]?.key as Uint8Array)], [1100, keyAt(100)]);
});

test('a list ends when its memory exceeds the limit, and counts the memory of its sort only while it sorts', (t) => {
  const { store, write } = createStore();
  write(numberedKeys(600));
  const sorted = { sortTarget: SortTarget.MOD };
  const whole = collect(store, sorted);
  assert.deepEqual([whole.list.count, whole.size.heldBytes], [600, whole.expected.length + 2 * 1224]);
  const releases = t.mock.method(store.pins, 'release').mock;
  const { list, size } = collect(store, sorted, newDraft(32 * 256 - 1));
  assert.deepEqual([list.count, size.isDiscarded, releases.callCount()], [0, true, 1]);
  assert.deepEqual([list.add(1), list.count], [0, 0]);
});

test('a long list reads no further records before it is sent, unless the database has damage', () => {
  const { backend, store, write, reportDamage } = createStore();
  write(numberedKeys(10, () => 'v'.repeat(20_000)));
  const read = backend.getRevision.bind(backend);
  backend.getRevision = (main, sub) => (sub === 9 ? throwDamage() : read(main, sub));
  const open = () => {
    const draft = newDraft();
    const list = new KeyValueList(store, 2, draft, rangeOfAll());
    finishSteps(finishRange(store.openRange(rangeOfAll(), list) as RangeReader, draft.size));
    return list.finish();
  };
  const part = open();
  assert.throws(() => bytesOf(part), { code: 'bbolt/corrupt' });
  reportDamage();
  assert.throws(open, { code: 'bbolt/corrupt' });
});

test('a list reports what it reads for a key, and shows progress after each 256 keys', () => {
  const { store, write } = createStore();
  write(numberedKeys(2, () => 'v'.repeat(20_000)));
  write({ k0001: 'v'.repeat(20_000) });
  const draft = newDraft();
  const list = new KeyValueList(store, 2, draft, rangeOfAll());
  const add = (id: number, revision: number) => store.index.findAt(id, revision) && list.add(id);
  assert.deepEqual([add(1, 3), add(2, 3), add(2, 2)], [store.record(2, 0).length, 0, 8192]);
  const pin = draft.pin.hold(store.pins, 3);
  pin.isUsed = false;
  while (!pin.isUsed && list.count < 1000) add(1, 3);
  assert.equal(list.count, 256);
});

test('a list on a cold file loads the pages of each batch of records before it reads them', async () => {
  const { backend, store, write } = createStore();
  write(numberedKeys(300, () => 'v'.repeat(200)));
  const [{ part, expected }, keys] = [collect(store), collect(store, { keysOnly: true })];
  const loaded: number[][] = [];
  const prefetch = async (revisions: readonly RevisionPair[]) => void loaded.push(revisions.map(([, sub]) => sub));
  Object.assign(backend, { isCold: true, prefetch });
  const read = backend.getRevision.bind(backend);
  backend.getRevision = (main, sub) => (loaded.at(-1)?.includes(sub) ? read(main, sub) : assert.fail(`${sub} is cold`));
  const [source, chunks] = [part as ByteSource, [] as Buffer[]];
  let waits = 0;
  for (let left = source.length; left > 0; left -= chunks.at(-1)?.length ?? 0) {
    chunks.push(Buffer.from(source.read(10_000)));
    const loading = source.whenLoaded?.();
    if (loading !== undefined) waits++;
    await loading;
  }
  assert.ok(Buffer.concat(chunks).equals(expected));
  assert.deepEqual([waits, loaded.map(({ length }) => length)], [2, [256, 44]]);
  assert.ok(readAll(keys.part, 1000).equals(keys.expected));
});

test('one load of a cold list has records of about 16 MiB at most, and a list of keys needs none', () => {
  const { backend, store, write } = createStore();
  write(numberedKeys(40, (i) => 'v'.repeat(i === 39 ? 1_000_000 : 1)));
  write({ [`k${'x'.repeat(40_000)}`]: '' });
  const lists = [collect(store), collect(store, { keysOnly: true })];
  const loads: number[] = [];
  Object.assign(backend, { isCold: true, prefetch: async ({ length }: unknown[]) => void loads.push(length) });
  for (const { part, expected } of lists) assert.ok(readAll(part, 1 << 20).equals(expected));
  assert.deepEqual(loads, [17, 17, 7]);
});

test('a stored record is read in parts of at most 256 KiB, and again from its beginning', () => {
  const { store, write } = createStore();
  write({ a: '0123456789'.repeat(30_000) });
  const source = new StoredRecord(store, 2, 0);
  const second = source.reopen();
  const parts = [source.read(10), source.read(1 << 20), source.read(1 << 20), source.read(1)];
  assert.deepEqual(
    parts.map(({ length }) => length),
    [10, 262_144, source.length - 262_154, 0],
  );
  for (const bytes of [Buffer.concat(parts), bytesOf(second)])
    assert.equal(Buffer.compare(bytes, store.record(2, 0)), 0);
});
