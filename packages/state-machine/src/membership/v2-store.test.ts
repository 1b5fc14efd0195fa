import assert from 'node:assert/strict';
import { test } from 'node:test';
import { utf8FromBytes, utf8ToBytes } from '@quorate/base';
import type { MembershipState } from './cluster.ts';
import { decodeV2Store, encodeV2Store, splitV2Store } from './v2-store.ts';

const state: MembershipState = {
  members: [
    { id: 3n, name: '', peerUrls: ['http://c:1'], clientUrls: [], isLearner: true },
    { id: 0xc437c30fb21fc940n, name: 'a<b', peerUrls: ['http://a:1'], clientUrls: ['http://a:9'], isLearner: false },
  ],
  removedIds: [9n, 0xf000000000000000n],
  version: '3.4.0',
};

test('a decoded membership is equal to the encoded one', () => {
  assert.deepEqual(decodeV2Store(encodeV2Store(state)), state);
  const fresh = { ...state, removedIds: [], version: undefined };
  assert.deepEqual(decodeV2Store(encodeV2Store(fresh)), fresh);
});

test('the encoded tree is equal to that of etcd', () => {
  const node = (path: string, value: string, children: string) =>
    `{"Path":"${path}","CreatedIndex":1,"ModifiedIndex":1,"ExpireTime":"0001-01-01T00:00:00Z","Value":"${value}","Children":${children}}`;
  const id = 'c437c30fb21fc940';
  const members = `/0/members/${id}`;
  const one = { members: state.members.slice(1), removedIds: [9n], version: '3.4.0' };
  const attributes = String.raw`{\"name\":\"a\\u003cb\",\"clientURLs\":[\"http://a:9\"]}`;
  const raft = String.raw`{\"peerURLs\":[\"http://a:1\"]}`;
  const leaves = `{"attributes":${node(`${members}/attributes`, attributes, 'null')},"raftAttributes":${node(`${members}/raftAttributes`, raft, 'null')}}`;
  const cluster = [
    `{"members":${node('/0/members', '', `{"${id}":${node(members, '', leaves)}}`)}`,
    `"removed_members":${node('/0/removed_members', '', `{"9":${node('/0/removed_members/9', '', 'null')}}`)}`,
    `"version":${node('/0/version', '3.4.0', 'null')}}`,
  ].join(',');
  const root = node('/', '', `{"0":${node('/0', '', cluster)},"1":${node('/1', '', '{}')}}`);
  assert.equal(utf8FromBytes(encodeV2Store(one)), `{"Root":${root},"CurrentIndex":2,"CurrentVersion":2}`);
});

test('empty directories of old versions are accepted, and keys of the v2 API are rejected', () => {
  const text = utf8FromBytes(encodeV2Store(state));
  const withKeys = (children: string) => text.replace('"1":{', `"1":{"Value":"","Children":${children}},"3":{`);
  assert.deepEqual(decodeV2Store(utf8ToBytes(withKeys('{"old":{"Children":{}}}'))), state);
  assert.throws(() => decodeV2Store(utf8ToBytes(withKeys('{"key":{"Value":"v","Children":null}}'))), {
    code: 'membership/bad-v2-store',
  });
});

const broken = [
  '',
  '[]',
  '{}',
  '{"Root":{"Children":{"0":3}}}',
  '{"Root":{"Children":{"0":{"Children":{"members":{"Children":{"zz":{"Children":{}}}}}}}}}',
  '{"Root":{"Children":{"0":{"Children":{"members":{"Children":{"1":{"Children":{}}}}}}}}}',
  '{"Root":{"Children":{"0":{"Children":{"members":{"Children":{"1":{"Children":{"other":{"Value":""}}}}}}}}}}',
];
for (const text of broken) {
  test(`a malformed store is rejected: ${text.slice(0, 90)}`, () => {
    assert.throws(() => decodeV2Store(utf8ToBytes(text)), { code: 'membership/bad-v2-store' });
  });
}

test('keys of the v2 API are found at any depth, and the membership beside them is readable', () => {
  let node = '{"Value":"v","Children":null}';
  for (let depth = 0; depth < 100; depth++) node = `{"Children":{"d":${node}}}`;
  const store = JSON.parse(utf8FromBytes(encodeV2Store(state)));
  store.Root.Children['1'] = JSON.parse(node);
  const data = utf8ToBytes(JSON.stringify(store));
  assert.deepEqual(splitV2Store(data), { state, clientPaths: ['/1'] });
  assert.throws(() => decodeV2Store(data), { code: 'membership/bad-v2-store' });
});

test('the authentication of the v2 API never prevents a start, and counts as data only with a user or a role', () => {
  const leaf = { Value: 'false', Children: null };
  for (const [users, clientPaths] of [
    [{}, []],
    [{ bob: leaf }, ['/2']],
  ]) {
    const store = JSON.parse(utf8FromBytes(encodeV2Store(state)));
    store.Root.Children['2'] = { Children: { enabled: leaf, roles: { Children: {} }, users: { Children: users } } };
    const data = utf8ToBytes(JSON.stringify(store));
    assert.deepEqual(splitV2Store(data), { state, clientPaths });
    assert.deepEqual(decodeV2Store(data), state);
  }
});
