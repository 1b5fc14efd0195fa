import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ConfChangeType, createConfChangeV2, type Message, MessageType, messageTypeName } from './index.ts';
import { bytesOf } from './testing/bytes-of.ts';
import { LocalCluster } from './testing/local-cluster.ts';

const options = { skipCommitAcks: true, confirmOwnReads: true };

/** Returns the types of the messages that `action` causes. */
function messagesOf(cluster: LocalCluster, action: () => void): string {
  const types: string[] = [];
  cluster.filter = ({ type }) => types.push(messageTypeName(type)) < 0;
  action();
  cluster.settle();
  return types.join(' ');
}

const readAt = (cluster: LocalCluster, id: bigint) =>
  messagesOf(cluster, () => cluster.node(id).raw.readIndex(bytesOf('read')));

test('followers apply a committed entry without acknowledging the commit', () => {
  const cluster = new LocalCluster(3, options);
  const { raw } = cluster.elect(1n);
  assert.equal(
    messagesOf(cluster, () => raw.propose(bytesOf('a'))),
    'MsgApp MsgApp MsgAppResp MsgAppResp MsgApp MsgApp',
  );
  for (const { applied } of cluster.nodes.values()) assert.deepEqual(applied, ['a']);
});

test('a leader whose only acknowledgement from a follower was lost gets another after a heartbeat', () => {
  const cluster = new LocalCluster(3, options);
  const { raw } = cluster.elect(1n);
  cluster.filter = ({ from }) => from === 3n;
  raw.propose(bytesOf('a'));
  cluster.settle();
  assert.equal(raw.status().progress.get(3n)?.match, 2);
  messagesOf(cluster, () => raw.tick());
  assert.equal(raw.status().progress.get(3n)?.match, 3);
});

test('a probe that only raises the commit index ends after a heartbeat', () => {
  const cluster = new LocalCluster(5, options);
  const { raw } = cluster.elect(1n);
  cluster.filter = ({ from }) => from > 2n;
  raw.propose(bytesOf('a'));
  cluster.settle();
  raw.reportUnreachable(2n);
  messagesOf(cluster, () => raw.step(cluster.filtered[0] as Message));
  assert.match(`${raw.status().progress.get(2n)}`, /^StateProbe/);
  messagesOf(cluster, () => raw.tick());
  assert.match(`${raw.status().progress.get(2n)}`, /^StateReplicate/);
});

test('a read at one of three voters needs only its request and the response', () => {
  const cluster = new LocalCluster(3, options);
  cluster.elect(1n);
  assert.equal(readAt(cluster, 2n), 'MsgReadIndex MsgReadIndexResp');
  assert.equal(cluster.node(2n).reads[0]?.index, 2);
});

test('a read needs heartbeats at the leader, at a learner, among five voters, and without the option', () => {
  const three = new LocalCluster(3, options);
  const { raw } = three.elect(1n);
  assert.match(readAt(three, 1n), /MsgHeartbeatResp/);
  const changes = [{ type: ConfChangeType.AddLearnerNode, nodeId: 3n }] as const;
  messagesOf(three, () => raw.proposeConfChange(createConfChangeV2({ changes })));
  assert.deepEqual(three.node(1n).confState.learners, [3n]);
  assert.match(readAt(three, 3n), /MsgHeartbeatResp/);
  for (const cluster of [new LocalCluster(5, options), new LocalCluster(3)]) {
    cluster.elect(1n);
    assert.match(readAt(cluster, 2n), /MsgHeartbeatResp/);
  }
});

test('a replaced leader does not confirm the read of a follower that is in a later term', () => {
  const cluster = new LocalCluster(3, options);
  cluster.elect(1n);
  cluster.filter = ({ from, to, type }) => from === 1n || to === 1n || type === MessageType.MsgReadIndex;
  cluster.elect(3n);
  cluster.node(2n).raw.readIndex(bytesOf('read'));
  cluster.settle();
  const request = cluster.filtered.at(-1) as Message;
  assert.equal(request.type, MessageType.MsgReadIndex);
  assert.doesNotMatch(
    messagesOf(cluster, () => cluster.node(1n).raw.step({ ...request, to: 1n })),
    /MsgReadIndexResp/,
  );
});
