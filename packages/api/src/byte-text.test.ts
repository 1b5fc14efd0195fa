import assert from 'node:assert/strict';
import { isUtf8 } from 'node:buffer';
import { test } from 'node:test';
import { decodeByteText, encodeByteText, isUtf8Text } from './byte-text.ts';
import { type AnyMessageCodec, authpb, etcdserverpb } from './index.ts';
import { TestRandom } from './testing/random-message.ts';

test('any bytes survive their conversion to text, and UTF-8 gives the usual text', () => {
  const edges = [
    0, 0x61, 0x7f, 0x80, 0x8f, 0x90, 0x9f, 0xa0, 0xb2, 0xbd, 0xbf, 0xc1, 0xc2, 0xe0, 0xed, 0xef, 0xf0, 0xf4, 0xf5,
  ];
  const random = new TestRandom(1);
  for (let round = 0; round < 5_000; round++) {
    const bytes = Uint8Array.from({ length: random.below(10) }, () => edges[random.below(edges.length)] as number);
    const text = decodeByteText(bytes);
    assert.deepEqual(encodeByteText(text), bytes);
    assert.equal(isUtf8Text(text), isUtf8(bytes), String(bytes));
    if (isUtf8(bytes)) assert.equal(text, Buffer.from(bytes).toString());
  }
  assert.equal(decodeByteText(Buffer.from('6afc72c3bcf09f9280', 'hex')), 'j\udcfcrü💀');
});

test('names and passwords keep their bytes in the auth messages and in the header of an entry', () => {
  const cases = [
    ['a name and a password', etcdserverpb.AuthenticateRequest, '0a026afc1201ff'],
    ['a user and a role', etcdserverpb.AuthUserGrantRoleRequest, '0a01fc1201fd'],
    ['a list of users', etcdserverpb.AuthUserListResponse, '1201fc1201fd'],
    ['the user in a header', etcdserverpb.RequestHeader, '1201fc'],
    ['a role of a user', authpb.User, '1a01fc'],
  ] as const;
  for (const [name, codec, hex] of cases) {
    const { decode, encode } = codec as AnyMessageCodec;
    assert.equal(Buffer.from(encode(decode(Buffer.from(hex, 'hex')))).toString('hex'), hex, name);
  }
});
