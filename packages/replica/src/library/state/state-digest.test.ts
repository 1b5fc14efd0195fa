import assert from 'node:assert/strict';
import { test } from 'node:test';
import { StateDigest } from './state-digest.ts';

test('objects whose content is not in their properties have different digests', () => {
  const values = [/a/, /b/, /a/g, new Error('a'), new Error('b'), ...[1, 2, true, false, 3n, 4n].map(Object)];
  const digests = values.map((value) => {
    const digest = new StateDigest();
    digest.add({ value });
    return digest.value;
  });
  assert.equal(new Set(digests).size, values.length);
});

function digestOf(...records: unknown[]): number {
  const digest = new StateDigest();
  for (const record of records) digest.add(record);
  return digest.value;
}

test('different states have different digests', () => {
  const primitives = [0, 1, 1.5, 1.25, 2 ** 32, '', '1', '1.5', 'ab', 'ba', 'null', null, undefined, true, false];
  const bytes = [Uint8Array.of(1, 2), Uint8Array.of(1, 3), Uint8Array.of(4).buffer, Uint8Array.of(5).buffer];
  const views = [6, 7].map((byte) => new DataView(Uint8Array.of(byte).buffer));
  const collections = [[1, 2], [2, 1], [[1], 2], { a: 1 }, { a: 2 }, { b: 1 }, new Set([1]), new Set([2])];
  const others = [new Map([[1, 2]]), new Map([[2, 1]]), new Date(1), new Date(2)];
  const values = [...primitives, ...bytes, ...views, ...collections, ...others];
  assert.equal(new Set(values.map((value) => digestOf(value))).size, values.length);
});

test('the digest ignores the order of records, properties and entries, and whether objects are shared', () => {
  const shared = { a: 1 };
  const cycle = () => {
    const list: unknown[] = [];
    list.push(list);
    return list;
  };
  const entries = Object.entries({ a: 1, b: 2 });
  assert.equal(
    digestOf(
      { a: 1, b: 2 },
      new Set([1, 2]),
      new Map(entries),
      [shared, shared],
      Uint8Array.of(1, 2).subarray(1),
      cycle(),
    ),
    digestOf(cycle(), Uint8Array.of(2), [{ a: 1 }, { a: 1 }], new Map(entries.toReversed()), new Set([2, 1]), {
      b: 2,
      a: 1,
    }),
  );
});
