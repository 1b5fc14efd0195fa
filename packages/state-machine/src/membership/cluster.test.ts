import assert from 'node:assert/strict';
import { test } from 'node:test';
import { encodeMember, encodePromotion, type MemberInfo } from '@quorate/api';
import { latin1FromBytes, utf8FromBytes, utf8ToBytes } from '@quorate/base';
import { ManualClock } from '@quorate/base/testing';
import { BucketId, createMemoryBackend } from '@quorate/storage';
import type { MembershipStateMachine } from '../apply/types.ts';
import { Cluster, ConfChangeKind, type MembershipChange } from './cluster.ts';
import { memberMessage } from './member.ts';

const big = 14138984027333314880n;

function member(id: bigint, peerUrls: string[], rest: Partial<MemberInfo> = {}): MemberInfo {
  return { id, name: '', peerUrls, clientUrls: [], isLearner: false, ...rest };
}

function add(added: MemberInfo): MembershipChange {
  const type = added.isLearner ? ConfChangeKind.addLearnerNode : ConfChangeKind.addNode;
  return { type, nodeId: added.id, context: encodeMember(added) };
}

const { addNode, removeNode, updateNode } = ConfChangeKind;
const promote = (id: bigint) => ({ type: addNode, nodeId: id, context: encodePromotion(id) });
const remove = (id: bigint) => ({ type: removeNode, nodeId: id, context: new Uint8Array(0) });
const update = (id: bigint, urls: string[]) => ({ ...add(member(id, urls)), type: updateNode });

/** Members 1 and `big` are voters, member 3 is a learner, and member 9 was removed. */
function start() {
  const backend = createMemoryBackend({ clock: new ManualClock() });
  const cluster = new Cluster({ backend });
  for (const each of [
    member(big, ['http://b:1'], { name: 'b' }),
    member(1n, ['http://a:1', 'http://a:2'], { name: 'a' }),
    member(9n, ['http://i:1']),
    member(3n, ['http://c:1'], { isLearner: true }),
  ])
    assert.equal(cluster.apply(add(each)).kind, 'added');
  assert.deepEqual(cluster.apply(remove(9n)), { kind: 'removed', member: member(9n, ['http://i:1']) });
  return { backend, cluster };
}

function stored(backend: ReturnType<typeof start>['backend'], bucket: 4 | 7 | 8): Record<string, string> {
  const pairs: Record<string, string> = {};
  backend.range(bucket, new Uint8Array(1), undefined, 100, (key, value) => {
    pairs[latin1FromBytes(key)] = utf8FromBytes(value);
    return true;
  });
  return pairs;
}

const refusals: [name: string, change: MembershipChange, code: string][] = [
  ['adding a removed id', add(member(9n, ['http://x:1'])), 'id-removed'],
  ['adding a present id', add(member(1n, ['http://x:1'])), 'id-exists'],
  ['adding a used peer URL', add(member(4n, ['http://x:1', 'http://a:2'])), 'peer-url-exists'],
  ['adding a second learner', add(member(4n, ['http://x:1'], { isLearner: true })), 'too-many-learners'],
  ['promoting an unknown member', promote(4n), 'id-not-found'],
  ['promoting a voter', promote(1n), 'not-learner'],
  ['promoting a removed member', promote(9n), 'id-removed'],
  ['removing an unknown member', remove(4n), 'id-not-found'],
  ['removing a member twice', remove(9n), 'id-removed'],
  ['updating an unknown member', update(4n, ['http://x:1']), 'id-not-found'],
  ['updating to the URL of another', update(1n, ['http://b:1']), 'peer-url-exists'],
];
for (const [name, change, code] of refusals) {
  test(`${name} is rejected: ${code}`, () => {
    const { backend, cluster } = start();
    const before = [cluster.state, stored(backend, BucketId.members)];
    assert.deepEqual(cluster.apply(change), { kind: 'refused', code: `membership/${code}` });
    assert.deepEqual([cluster.state, stored(backend, BucketId.members)], before);
  });
}

test('a member is converted to the message of the Cluster service', () => {
  const { cluster } = start();
  const { unknown: _, ...message } = memberMessage(cluster.members[0] as MemberInfo);
  assert.deepEqual(message, member(1n, ['http://a:1', 'http://a:2'], { name: 'a' }));
});

test('members are listed by id and stored like in etcd', () => {
  const { backend, cluster } = start();
  cluster.setAttributes(big, 'b <&> "\u2028', ['http://b:9']);
  assert.deepEqual(
    cluster.members.map((each) => each.id),
    [1n, 3n, big],
  );
  assert.deepEqual(stored(backend, BucketId.members), {
    '1': '{"id":1,"peerURLs":["http://a:1","http://a:2"],"name":"a"}',
    '3': '{"id":3,"peerURLs":["http://c:1"],"isLearner":true}',
    c437c30fb21fc940: String.raw`{"id":14138984027333314880,"peerURLs":["http://b:1"],"name":"b \u003c\u0026\u003e \"\u2028","clientURLs":["http://b:9"]}`,
  });
  assert.deepEqual(stored(backend, BucketId.membersRemoved), { '9': 'removed' });
});

test('a promotion makes a learner a voter and keeps its other fields', () => {
  const { cluster } = start();
  cluster.setAttributes(3n, 'c', ['http://c:9']);
  assert.equal(cluster.apply(promote(3n)).kind, 'promoted');
  assert.deepEqual(cluster.member(3n), member(3n, ['http://c:1'], { name: 'c', clientUrls: ['http://c:9'] }));
});

test('an update changes only the peer URLs, so a learner remains a learner', () => {
  const { cluster } = start();
  assert.equal(cluster.apply(update(3n, ['http://c:7'])).kind, 'updated');
  assert.deepEqual(cluster.member(3n), member(3n, ['http://c:7'], { isLearner: true }));
  assert.equal(cluster.apply(update(3n, ['http://c:7'])).kind, 'updated');
});

test('attributes of a removed member and of an unknown member are ignored', () => {
  const { cluster } = start();
  cluster.setAttributes(9n, 'i', []);
  assert.equal(cluster.member(9n), undefined);
  cluster.setAttributes(10n, 'k', []);
  assert.equal(cluster.member(10n), undefined);
});

test('a ConfChange whose context is about another node stops the member', () => {
  const { cluster } = start();
  assert.throws(() => cluster.apply({ ...add(member(4n, ['http://x:1'])), nodeId: 5n }), { name: 'InvariantError' });
});

test('the cluster version and the downgrade are stored', () => {
  const { backend, cluster } = start();
  const machine: MembershipStateMachine = cluster;
  assert.equal(cluster.version, undefined);
  machine.setClusterVersion('3.6.0');
  machine.setDowngrade(true, '3.5.0');
  assert.deepEqual(stored(backend, BucketId.cluster), {
    clusterVersion: '3.6.0',
    downgrade: '{"target-version":"3.5.0","enabled":true}',
  });
  const again = new Cluster({ backend });
  assert.deepEqual([again.version, again.downgrade], ['3.6.0', { isEnabled: true, targetVersion: '3.5.0' }]);
  cluster.setDowngrade(false, '3.5.0');
  assert.equal(stored(backend, BucketId.cluster).downgrade, '{"target-version":"","enabled":false}');
  assert.deepEqual(new Cluster({ backend }).downgrade, { isEnabled: false, targetVersion: '' });
});

test('a restart and a snapshot restore the same members', () => {
  const { backend, cluster } = start();
  cluster.setClusterVersion('3.7.0');
  assert.deepEqual(new Cluster({ backend }).state, cluster.state);
  const other = new Cluster({ backend: createMemoryBackend({ clock: new ManualClock() }) });
  other.restore(backend);
  assert.deepEqual(other.state, cluster.state);
  assert.equal(other.isRemoved(9n), true);
});

test('the case of field names in a context is ignored, as in Go', () => {
  const { cluster } = start();
  const context = utf8ToBytes('{"ID":4,"PeerUrls":["http://x:1"], "Name":"x\\u0041","unknown":[1.5,{"a":null}]}');
  assert.equal(cluster.apply({ type: 0, nodeId: 4n, context }).kind, 'added');
  assert.deepEqual(cluster.member(4n), member(4n, ['http://x:1'], { name: 'xA' }));
});

test('the whole membership can be replaced', () => {
  const { backend, cluster } = start();
  const other = { members: [member(5n, ['http://e:1'])], removedIds: [1n], version: '3.4.0' };
  cluster.replaceWith(other);
  assert.deepEqual(cluster.state, other);
  assert.deepEqual(new Cluster({ backend }).state, other);
});

test('a cluster of version 3.4 or 3.5 has one learner, whatever the flag says', () => {
  for (const [version, kind] of [
    ['3.4.0', 'refused'],
    ['3.5.0', 'refused'],
    ['3.6.0', 'added'],
  ] as const) {
    const cluster = new Cluster({ backend: start().backend }, { learnersMax: 2 });
    cluster.setClusterVersion(version);
    assert.equal(cluster.apply(add(member(4n, ['http://d:1'], { isLearner: true }))).kind, kind, version);
  }
});
