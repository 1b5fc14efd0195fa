import assert from 'node:assert/strict';
import { test } from 'node:test';
import { etcdserverpb } from '@quorate/api';
import { invalidTextsIn } from './invalid-texts.ts';

const { InternalRaftRequest, RequestHeader, PutRequest, AuthUserAddRequest } = etcdserverpb;

test('text that is not UTF-8 is found in the header and in auth requests, but not in keys', () => {
  const bad = 'j\udcfcrgen';
  const textsOf = (username: string, request: Partial<etcdserverpb.InternalRaftRequest>) => {
    const header = RequestHeader.create({ id: 2n ** 63n, username, authRevision: 200 });
    return invalidTextsIn(InternalRaftRequest.encode(InternalRaftRequest.create({ header, ...request })));
  };
  const put = PutRequest.create({ key: Uint8Array.of(0xfc) });
  assert.deepEqual([textsOf('', { put }), textsOf('jürgen', { put }), textsOf(bad, { put })], [[], [], [bad]]);
  assert.deepEqual(textsOf('root', { authUserAdd: AuthUserAddRequest.create({ name: 'u', password: bad }) }), [bad]);
  assert.deepEqual(invalidTextsIn(Uint8Array.of(0xa2, 0x06, 9)), []);
});
