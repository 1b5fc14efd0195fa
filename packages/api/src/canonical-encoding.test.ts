import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type AnyMessageCodec, canonicalEncoding, etcdserverpb } from './index.ts';
import { randomMessage, TestRandom } from './testing/random-message.ts';

const { PutRequest, DeleteRangeRequest, TxnRequest, Compare, AuthRoleGrantPermissionRequest } = etcdserverpb;
const bytes = (hex: string) => Buffer.from(hex.replaceAll(' ', ''), 'hex');
const canonical = (codec: AnyMessageCodec, input: Uint8Array) => canonicalEncoding(codec, codec.decode(input), input);

const cases: readonly [string, AnyMessageCodec, input: string, expected: string][] = [
  ['an empty range_end', DeleteRangeRequest, '0a0161 1200', '0a0161'],
  ['a zero and a false', PutRequest, '0a0161 1800 2000', '0a0161'],
  ['another order', PutRequest, '120162 0a0161', '0a0161 120162'],
  ['a repeated field', PutRequest, '0a0161 0a0162', '0a0162'],
  ['an unknown field', PutRequest, '0a0161 7801', '0a0161'],
  ['a wrong wire type', PutRequest, '0a0161 1a00', '0a0161'],
  ['a long tag', PutRequest, '8a000161', '0a0161'],
  ['a long length', PutRequest, '0a810061', '0a0161'],
  ['a long number', PutRequest, '0a0161 188100', '0a0161 1801'],
  ['a boolean 2', PutRequest, '0a0161 2002', '0a0161 2001'],
  ['an enum with high bits', Compare, '088180808010', '0801'],
  ['two members of a oneof', Compare, '2001 2802', '2802'],
  ['an empty range_end in a compare', TxnRequest, '0a06 1a0161 820400', '0a03 1a0161'],
  ['an unknown field in a nested put', TxnRequest, '120b 2209 1207 1205 0a0161 7801', '1209 2207 1205 1203 0a0161'],
  ['a message in two parts', AuthRoleGrantPermissionRequest, '1202 0801 1203 120161', '1205 0801 120161'],
];
for (const [name, codec, input, expected] of cases) {
  test(`a request with ${name} gets the encoding of etcd`, () => {
    assert.deepEqual(Buffer.from(canonical(codec, bytes(input))), bytes(expected));
  });
}

test('a request that a Go client has encoded is not copied', () => {
  const random = new TestRandom(1);
  for (let round = 0; round < 300; round++) {
    const input = TxnRequest.encode(randomMessage(random, TxnRequest, 5));
    assert.equal(canonical(TxnRequest, input), input);
  }
  // Clients up to 3.6 write the member of a oneof in the order of the numbers, even if it is zero.
  const old = bytes('1a0161 2000 82040162');
  assert.equal(canonical(Compare, old), old);
});
