// Section 6 of the paper, 4.3 of the thesis: a change of several servers uses a joint configuration.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ConfChangeTransition } from '../../conf-change.ts';
import { type Message, MessageType } from '../../message.ts';
import { emptyLogs, PaperCluster, type PaperClusterInit } from './paper-cluster.ts';
import { type Peer, receiversOf } from './peer.ts';

const { JointExplicit, JointImplicit } = ConfChangeTransition;

/** Creates the servers 1 to 5. The voters are 1, 2 and 3, and 1 is the leader. */
function start(options: PaperClusterInit['options'] = {}): PaperCluster {
  return PaperCluster.withLeader(5, { voters: [1n, 2n, 3n], options });
}

/** Creates a joint configuration of 1, 2, 3 and 3, 4, 5, which all servers have applied. */
function joint(options: PaperClusterInit['options'] = {}): PaperCluster {
  const cluster = start(options);
  cluster.change(1n, 'r1 r2 v4 v5', JointExplicit);
  cluster.tick();
  for (const server of cluster.all) assert.deepEqual(halves(server), { new: [3n, 4n, 5n], old: [1n, 2n, 3n] });
  return cluster;
}

function halves(server: Peer): { new: bigint[]; old: bigint[] } {
  const { incoming, outgoing } = server.raw.status().config;
  return { new: [...incoming].sort(), old: [...outgoing].sort() };
}

function leave(cluster: PaperCluster, id: bigint): void {
  cluster.change(id, '');
  cluster.tick();
}

/** Blocks the acknowledgements of all other servers. */
function onlyAcknowledge(cluster: PaperCluster, ids: readonly bigint[]): void {
  cluster.filter = ({ type, from }) => type === MessageType.MsgAppResp && !ids.includes(from);
}

test('Section 6, figure 10: a change of several voters always uses a joint configuration', () => {
  const cluster = start();
  cluster.filter = ({ type, entries }) => type === MessageType.MsgApp && entries.some(({ index }) => index > 2);
  cluster.change(1n, 'v4 v5');
  assert.deepEqual(halves(cluster.node(1n)), { new: [1n, 2n, 3n, 4n, 5n], old: [1n, 2n, 3n] });
});

test('Section 6, figure 10: servers with only the old configuration and servers with the new configuration can never decide independently of each other', () => {
  const cluster = new PaperCluster({ logs: emptyLogs(5), voters: [1n, 2n, 3n] });
  cluster.elect(3n);
  cluster.tick();
  // Server 1 does not get the change, and server 2 does not learn that it is committed.
  cluster.filter = ({ to, commit }) => to === 1n || (to === 2n && commit > 1);
  cluster.change(3n, 'v4 v5', JointExplicit);
  for (const id of [3n, 4n, 5n])
    assert.deepEqual(halves(cluster.node(id)), { new: [1n, 2n, 3n, 4n, 5n], old: [1n, 2n, 3n] });
  assert.deepEqual(halves(cluster.node(2n)), { new: [1n, 2n, 3n], old: [] });
  // Now 1 and 2 are a majority of the old servers, and 3, 4 and 5 are one of the new servers.
  cluster.filter = () => false;
  cluster.partition([1n, 2n], [3n, 4n, 5n]);
  cluster.propose(3n, 'lost');
  cluster.elect(2n);
  cluster.propose(2n, 'kept');
  cluster.campaign(4n);
  assert.deepEqual(cluster.leaders, [2n]);
  cluster.heal();
  cluster.tick(2);
  for (const server of cluster.all) assert.deepEqual(server.applied, ['kept']);
});

test('Section 6: the servers of the old and of the new configuration get the entries', () => {
  const cluster = joint();
  const leader = cluster.node(1n);
  leader.propose('x');
  const appends = leader.work().filter(({ type }) => type === MessageType.MsgApp);
  assert.deepEqual(receiversOf(appends), [2n, 3n, 4n, 5n]);
});

test('Section 6: an entry needs majorities of the old and of the new servers to be committed', () => {
  const appliedWith = (ids: readonly bigint[]) => {
    const cluster = joint();
    onlyAcknowledge(cluster, ids);
    cluster.propose(1n, 'x');
    return cluster.node(1n).applied;
  };
  assert.deepEqual(appliedWith([2n, 3n]), [], '1, 2 and 3 have it, that is all of the old');
  assert.deepEqual(appliedWith([4n, 5n]), [], '1, 4 and 5 have it, that is one of the old');
  assert.deepEqual(appliedWith([3n, 4n]), ['x'], '1 and 3 of the old, 3 and 4 of the new');
});

test('Section 6: a candidate needs majorities of the old and of the new servers to win', () => {
  const winners = (present: readonly bigint[], candidate: bigint) => {
    const cluster = joint();
    cluster.partition(present);
    cluster.campaign(candidate);
    return cluster.node(candidate).state === 'StateLeader';
  };
  assert.equal(winners([1n, 2n, 3n], 3n), false);
  assert.equal(winners([2n, 4n, 5n], 4n), false);
  assert.equal(winners([2n, 3n, 5n], 3n), true);
});

test('Section 6: in a joint configuration, an old server or a new server may be the leader', () => {
  for (const id of [2n, 4n]) {
    const cluster = joint();
    cluster.elect(id);
    cluster.propose(id, 'x');
    assert.deepEqual(cluster.node(id).applied, ['x']);
  }
});

test('Section 6: clients are served during the whole change', () => {
  const cluster = joint();
  assert.equal(cluster.propose(1n, 'x'), undefined);
  leave(cluster, 1n);
  for (const id of [3n, 4n, 5n]) assert.deepEqual(cluster.node(id).applied, ['x']);
});

test('Section 6: the new configuration needs only the new majority, and the old servers can be stopped', () => {
  const cluster = joint();
  cluster.node(1n).raw.transferLeader(3n);
  cluster.settle();
  leave(cluster, 3n);
  assert.deepEqual(halves(cluster.node(3n)), { new: [3n, 4n, 5n], old: [] });
  cluster.crash(1n);
  cluster.crash(2n);
  cluster.crash(5n);
  cluster.propose(3n, 'x');
  assert.deepEqual(cluster.node(3n).applied, ['x']);
});

test('Section 6: the joint configuration itself needs only the old majority to be committed', () => {
  const cluster = start();
  cluster.partition([1n, 2n]);
  cluster.change(1n, 'r1 r2 v4 v5', JointExplicit);
  assert.equal(cluster.node(1n).raw.basicStatus().applied, 2);
  assert.deepEqual(halves(cluster.node(1n)).new, [3n, 4n, 5n]);
});

test('Section 6, as etcd does: a configuration takes effect when its entry is applied, and not when its entry is appended', () => {
  const cluster = start();
  onlyAcknowledge(cluster, []);
  cluster.change(1n, 'r1 r2 v4 v5', JointExplicit);
  assert.deepEqual(cluster.node(1n).log.length, 2, 'it is in the log');
  assert.deepEqual(halves(cluster.node(1n)), { new: [1n, 2n, 3n], old: [] });
  cluster.release(({ from }) => from === 2n);
  assert.deepEqual(halves(cluster.node(1n)).old, [1n, 2n, 3n]);
});

test('Section 6: leaving the joint configuration needs both majorities', () => {
  const cluster = joint();
  onlyAcknowledge(cluster, [4n, 5n]);
  cluster.change(1n, '');
  assert.deepEqual(halves(cluster.node(1n)).old, [1n, 2n, 3n], 'not with the new majority alone');
  cluster.release(({ from }) => from === 3n);
  assert.deepEqual(halves(cluster.node(3n)), { new: [3n, 4n, 5n], old: [] });
});

test('Section 6: the leader automatically continues to the new configuration when the joint configuration is applied', () => {
  const cluster = start();
  cluster.change(1n, 'r2 v4 v5', JointImplicit);
  cluster.tick();
  for (const id of [1n, 3n, 4n, 5n]) assert.deepEqual(halves(cluster.node(id)), { new: [1n, 3n, 4n, 5n], old: [] });
});

test('Section 6: when the leader crashes in a joint configuration, the next leader continues to the new configuration', () => {
  const cluster = start();
  // No server gets the entry that leaves the joint configuration.
  cluster.filter = ({ type, entries }) => type === MessageType.MsgApp && entries.some(({ index }) => index > 2);
  cluster.change(1n, 'r1 v4', JointImplicit);
  cluster.tick(1, [1n]);
  assert.deepEqual(halves(cluster.node(3n)), { new: [2n, 3n, 4n], old: [1n, 2n, 3n] });
  cluster.crash(1n);
  cluster.filter = () => false;
  cluster.elect(3n);
  cluster.tick();
  assert.deepEqual(halves(cluster.node(3n)), { new: [2n, 3n, 4n], old: [] });
});

test('Section 6: a leader that is not in the new configuration continues to lead, but does not count itself for a majority', () => {
  const cluster = joint();
  onlyAcknowledge(cluster, [2n, 3n]);
  cluster.propose(1n, 'x');
  assert.deepEqual(cluster.node(1n).applied, [], 'of the new servers only 3 has it');
  cluster.release(({ from }) => from === 4n);
  assert.deepEqual(cluster.node(1n).applied, ['x']);
});

test('Section 6: with stepDownOnRemoval, a leader that is not in the new configuration steps down when the configuration is applied', () => {
  const cluster = joint({ stepDownOnRemoval: true });
  leave(cluster, 1n);
  assert.deepEqual([cluster.leaders, cluster.node(1n).state], [[], 'StateFollower']);
  cluster.elect(4n);
  cluster.propose(4n, 'x');
  assert.deepEqual(cluster.node(5n).applied, ['x']);
});

test('Section 6, as etcd does: without stepDownOnRemoval, the removed leader remains leader and rejects proposals until another leader is elected', () => {
  const cluster = joint();
  leave(cluster, 1n);
  assert.deepEqual(cluster.leaders, [1n]);
  assert.equal(cluster.propose(1n, 'x')?.code, 'raft/proposal-dropped');
  cluster.elect(4n);
  cluster.propose(4n, 'y');
  assert.deepEqual(cluster.node(5n).applied, ['y']);
});

test('Thesis 4.3: no other change begins while the configuration is joint', () => {
  const cluster = joint();
  cluster.change(1n, 'v1');
  cluster.tick();
  assert.deepEqual(halves(cluster.node(1n)), { new: [3n, 4n, 5n], old: [1n, 2n, 3n] });
  leave(cluster, 1n);
  assert.deepEqual(halves(cluster.node(3n)), { new: [3n, 4n, 5n], old: [] });
});

test('Thesis 4.3: a voter that will become a learner votes as a part of the old configuration until the joint configuration ends', () => {
  const cluster = start();
  cluster.change(1n, 'l3', JointExplicit);
  cluster.tick();
  const before = cluster.node(1n).confState;
  assert.deepEqual([before.votersOutgoing, before.learnersNext, before.learners], [[1n, 2n, 3n], [3n], []]);
  // Servers 1 and 3 are a majority of the old half. Servers 1 and 2 are the whole new half.
  cluster.partition([1n, 2n]);
  cluster.propose(1n, 'x');
  assert.deepEqual(cluster.node(1n).applied, ['x']);
  cluster.heal();
  leave(cluster, 1n);
  assert.deepEqual([cluster.node(1n).confState.voters, cluster.node(1n).confState.learners], [[1n, 2n], [3n]]);
});

test('Section 6: a read also needs the confirmation of both majorities', () => {
  const cluster = joint();
  const isHeartbeatResponse = ({ type }: Message) => type === MessageType.MsgHeartbeatResp;
  cluster.filter = (message) => isHeartbeatResponse(message) && message.from >= 4n;
  cluster.node(1n).raw.readIndex(Uint8Array.of(1));
  cluster.settle();
  assert.deepEqual(cluster.node(1n).reads, [], 'all old servers have responded, but of the new ones only server 3');
  cluster.release(({ from }) => from === 4n);
  assert.equal(cluster.node(1n).reads.length, 1);
});
