// These tests cover what a cluster reads from its backend.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { encodeMember, type MemberInfo } from '@quorate/api';
import { utf8ToBytes } from '@quorate/base';
import { ManualClock } from '@quorate/base/testing';
import { BucketId, createMemoryBackend } from '@quorate/storage';
import { Cluster } from './cluster.ts';
import { decodeV2Store, encodeV2Store } from './v2-store.ts';

const memberOf = (id: bigint): MemberInfo => ({
  id,
  name: '',
  peerUrls: ['http://a:1'],
  clientUrls: [],
  isLearner: false,
});
const createBackend = () => createMemoryBackend({ clock: new ManualClock() });

test('a replaced or restored membership has nothing of the previous one, also after a restart', () => {
  const old = { members: [memberOf(1n)], removedIds: [2n], version: '3.5.0' };
  const next = { members: [memberOf(3n), memberOf(4n)], removedIds: [5n, 6n], version: '3.6.0' };
  const [backend, other] = [createBackend(), new Cluster({ backend: createBackend() })];
  const cluster = new Cluster({ backend });
  for (const one of [cluster, other]) one.replaceWith(old);
  assert.deepEqual(other.state, old);
  cluster.replaceWith({ ...next, removedIds: [6n, 5n] });
  cluster.replaceWith({ ...next, version: undefined });
  other.restore(backend);
  for (const one of [cluster, other, new Cluster({ backend })]) assert.deepEqual(one.state, next);
});

test('damaged records of the membership prevent the start', () => {
  const rows = [
    ['a member under another id', BucketId.members, '2', encodeMember(memberOf(1n)), /under another id/],
    ['a member that is no JSON', BucketId.members, '1', utf8ToBytes('{'), { code: 'membership/bad-json' }],
    ['a malformed removed id', BucketId.membersRemoved, 'x', utf8ToBytes('removed'), /not a member id/],
    ['a downgrade that is no JSON', BucketId.cluster, 'downgrade', utf8ToBytes('{'), /downgrade is malformed/],
  ] as const;
  for (const [name, bucket, key, value, error] of rows) {
    const backend = createBackend();
    backend.put(bucket, utf8ToBytes(key), value);
    assert.throws(() => new Cluster({ backend }), error, name);
  }
});

test('a stored downgrade counts only if it is enabled and has a version', () => {
  const texts = ['null', '{"enabled":true}', '{"enabled":false,"target-version":"3.5.0"}'];
  for (const text of [...texts, '{"enabled":true,"target-version":"3.5.0"}']) {
    const backend = createBackend();
    backend.put(BucketId.cluster, utf8ToBytes('downgrade'), utf8ToBytes(text));
    const isEnabled = !texts.includes(text);
    assert.deepEqual(new Cluster({ backend }).downgrade, { isEnabled, targetVersion: isEnabled ? '3.5.0' : '' });
  }
});

test('the v2 store keeps a name without client URLs, and client URLs without a name', () => {
  const members = [
    { ...memberOf(2n), name: 'a' },
    { ...memberOf(16n), clientUrls: ['u'] },
  ];
  const state = { members, removedIds: [3n, 17n], version: undefined };
  assert.deepEqual(decodeV2Store(encodeV2Store(state)), state);
});
