import assert from 'node:assert/strict';
import { test } from 'node:test';
import { DecodeError, decodeStored, etcdserverpb, leasepb } from './index.ts';
import { randomMessage, TestRandom } from './testing/random-message.ts';

const { InternalRaftRequest, PutRequest } = etcdserverpb;
const bytes = (hex: string) => Uint8Array.from(Buffer.from(hex.replaceAll(' ', ''), 'hex'));

test('unknown fields that only etcd up to 3.6 accepts are skipped', () => {
  const unknownFields = {
    'a group that ends with another number': '7b 74',
    'a field 0 inside a group': '7b 0001 7c',
    'groups of depth 2,000': `${'7b'.repeat(2_000)}${'7c'.repeat(2_000)}`,
    'a tag above 32 bits': 'f8 ff ff ff 3f 01',
    'a varint with 70 bits': '78 ff ff ff ff ff ff ff ff ff 7f',
  };
  for (const [name, hex] of Object.entries(unknownFields)) {
    const input = bytes(`0a0161 ${hex} 1805`);
    assert.throws(() => PutRequest.decode(input), DecodeError, name);
    assert.deepEqual(decodeStored(PutRequest, input), PutRequest.create({ key: bytes('61'), lease: 5n }), name);
  }
});

test('numbers above 2^53 become the nearest safe integer, and any string keeps its bytes', () => {
  assert.equal(decodeStored(leasepb.Lease, bytes('10 ffffffffffffffff7f')).ttl, Number.MAX_SAFE_INTEGER);
  assert.equal(decodeStored(leasepb.Lease, bytes('10 80808080808080808001')).ttl, Number.MIN_SAFE_INTEGER);
  assert.equal(decodeStored(etcdserverpb.Member, bytes('1201fc')).name, '\udcfc');
});

test('the lenient decoder agrees with the generated codec on random entries', () => {
  const random = new TestRandom(1);
  for (let round = 0; round < 300; round++) {
    const encoded = InternalRaftRequest.encode(randomMessage(random, InternalRaftRequest, 6));
    const input = Uint8Array.from([...encoded, ...bytes('7b74')]);
    assert.deepEqual(decodeStored(InternalRaftRequest, input), InternalRaftRequest.decode(Uint8Array.from(encoded)));
  }
});

test('bytes that no release of etcd can decode are rejected', () => {
  for (const hex of ['0a05 61', '7b', '7c', '0001', '79 00', '78 ffffffffffffffffffff01', '7e']) {
    assert.throws(() => decodeStored(PutRequest, bytes(hex)), DecodeError, hex);
  }
});
