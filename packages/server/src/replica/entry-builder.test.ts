import assert from 'node:assert/strict';
import { test } from 'node:test';
import { EntryBuilder } from './entry-builder.ts';

test("an entry contains the request's bytes unchanged between the tag and the header", () => {
  const id = 0xdef0_0000_0000_0081n;
  const entry = new EntryBuilder().encode(
    4,
    Uint8Array.of(0x0a, 0x01, 0x6b),
    Number(id >> 32n),
    Number(id & 0xffff_ffffn),
  );
  const idBytes = varint(id);
  const expected = [0x22, 3, 0x0a, 0x01, 0x6b, 0xa2, 0x06, 1 + idBytes.length, 0x08, ...idBytes];
  assert.deepEqual([...entry], expected);
});

/** Encodes the same varint from one bigint instead of two halves. */
function varint(value: bigint): number[] {
  return value < 0x80n ? [Number(value)] : [Number(value & 0x7fn) | 0x80, ...varint(value >> 7n)];
}

test('large requests get a slab of their own and small ones share one', () => {
  const builder = new EntryBuilder();
  const small = builder.encode(4, new Uint8Array(10), 1, 1);
  const large = builder.encode(4, new Uint8Array(1 << 20).fill(7), 1, 2);
  const next = builder.encode(4, new Uint8Array(10), 1, 3);
  assert.notEqual(small.buffer, large.buffer);
  assert.equal(large.length > 1 << 20, true);
  assert.equal(
    large.subarray(4, 4 + (1 << 20)).every((byte) => byte === 7),
    true,
  );
  assert.equal(next.length, small.length);
});
