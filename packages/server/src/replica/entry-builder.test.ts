import assert from 'node:assert/strict';
import { test } from 'node:test';
import { etcdserverpb } from '@quorate/api';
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

test('entries of any size and user stay intact while later entries are built', () => {
  const { InternalRaftRequest, AuthRoleAddRequest } = etcdserverpb;
  const builder = new EntryBuilder();
  const lengths = [0, 127, 128, 16_350, 16_384, 100_000, ...new Array(600).fill(1000), ...new Array(16_000).fill(0)];
  const expected = lengths.map((length, i) => ({
    name: `${i % 10}`.repeat(length),
    id: 0xffff_ffff_0000_0000n + BigInt(i),
    identity: i % 2 === 1 && i < 20 ? { username: 'u'.repeat(20 * i), authRevision: 2 ** 40 } : undefined,
  }));
  const entries = expected.map(({ name, identity }, i) =>
    builder.encode(1200, AuthRoleAddRequest.encode(AuthRoleAddRequest.create({ name })), 0xffff_ffff, i, identity),
  );
  for (const [i, { name, id, identity }] of expected.entries()) {
    const { authRoleAdd, header } = InternalRaftRequest.decode(entries[i] as Uint8Array);
    const isSameUser =
      header?.username === (identity?.username ?? '') && header.authRevision === (identity?.authRevision ?? 0);
    assert.ok(authRoleAdd?.name === name && header?.id === id && isSameUser, `entry ${i}`);
  }
  assert.equal(entries[0]?.buffer, entries[2]?.buffer);
  assert.notEqual(entries[0]?.buffer, entries[4]?.buffer);
});
