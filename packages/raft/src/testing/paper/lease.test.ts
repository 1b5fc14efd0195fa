// Section 6.4.1 of the thesis: reads that depend on a lease. While a majority has promised not to elect another leader,
// a leader may confirm reads alone. Decision 0009 (docs/decisions) defines how far the library follows this. Time is
// counted in ticks, which have the same length on all servers here.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ReadOnlyOption } from '../../core/config.ts';
import { type Message, MessageType } from '../../message.ts';
import { bytesOf } from '../local-cluster.ts';
import { PaperCluster } from './paper-cluster.ts';
import { acknowledge, ELECTION_TICK, heartbeat, indexesOf, Peer, requestVote } from './peer.ts';

const options = { checkQuorum: true, readOnlyOption: ReadOnlyOption.LeaseBased };

/** Server 1 leads and has committed "x" as entry 2. Server 3 has a longer election timeout than server 2. */
function start(): PaperCluster {
  const optionsOf = (id: bigint) => ({ random: () => (id === 3n ? 2 ** 31 : 0) });
  const cluster = PaperCluster.withLeader(3, { options, optionsOf });
  cluster.propose(1n, 'x');
  cluster.tick();
  return cluster;
}

/** Returns the read index, if the server gets one without messages from others. */
function readWithoutOthers(cluster: PaperCluster, id: bigint): number | undefined {
  const { raw, reads } = cluster.node(id);
  const before = reads.length;
  cluster.filter = () => true;
  raw.readIndex(bytesOf('read'));
  cluster.settle();
  cluster.filter = () => false;
  return reads.slice(before)[0]?.index;
}

test('Thesis 6.4.1: a leader with a lease confirms reads without asking the others', () => {
  const cluster = start();
  for (let i = 0; i < 3 * ELECTION_TICK; i++) {
    cluster.tick();
    assert.equal(readWithoutOthers(cluster, 1n), 2);
  }
});

test('Thesis 6.4.1: a read with a lease also waits until an entry of the current term is committed', () => {
  const cluster = new PaperCluster({ logs: { 1: [1, 1], 2: [1, 1], 3: [1] }, options });
  cluster.filter = ({ type }) => type === MessageType.MsgApp;
  cluster.elect(1n);
  const { raw, reads } = cluster.node(1n);
  raw.readIndex(bytesOf('read'));
  cluster.settle();
  assert.equal(reads.length, 0);
  cluster.release();
  assert.deepEqual(indexesOf(reads), [3]);
});

test('Thesis 6.4.1: a follower gets its read index from the leader, which does not ask the others', () => {
  const cluster = start();
  cluster.filter = ({ type }) => type === MessageType.MsgHeartbeat;
  cluster.node(3n).raw.readIndex(bytesOf('read'));
  cluster.settle();
  assert.equal(cluster.filtered.length, 0);
  assert.equal(cluster.node(3n).reads[0]?.index, 2);
});

test('Thesis 6.4.1: a server with an active leader gives no vote, so a server that has lost contact with the leader cannot win during the lease', () => {
  const cluster = start();
  // Server 3 gets messages from all servers except the leader.
  cluster.filter = ({ from, to }) => from === 1n && to === 3n;
  cluster.tick(3 * ELECTION_TICK);
  assert.ok(cluster.node(3n).term > 1, 'it called elections');
  cluster.filter = () => false;
  assert.deepEqual(cluster.leaders, [1n]);
  assert.equal(readWithoutOthers(cluster, 1n), 2);
});

test('Thesis 6.4.1: a leader without a quorum has no lease, because it steps down', () => {
  const cluster = start();
  cluster.isolate(1n);
  cluster.tick(2 * ELECTION_TICK, [1n]);
  assert.deepEqual(cluster.leaders, []);
  assert.equal(readWithoutOthers(cluster, 1n), undefined);
});

test('Thesis 6.4.1: during the lease, a follower has promised not to elect another leader, so it ignores forgetLeader', () => {
  const cluster = start();
  const server = cluster.node(2n);
  server.raw.forgetLeader();
  assert.equal(server.leader, 1n);
  assert.deepEqual(server.receive(requestVote(3n, 7, { index: 9, term: 7 })), []);
});

test('Thesis 6.4.1: a leadership transfer ends the lease, because the followers vote for the target of the transfer even during the lease', () => {
  const cluster = start();
  cluster.filter = ({ type }) => type === MessageType.MsgTimeoutNow;
  cluster.node(1n).raw.transferLeader(3n);
  cluster.settle();
  const [timeoutNow] = cluster.filtered.splice(0) as [Message];
  assert.equal(readWithoutOthers(cluster, 1n), undefined);
  // The message is late. The leader has aborted the transfer, and its followers have responded to heartbeats since
  // then.
  cluster.tick(2 * ELECTION_TICK);
  assert.equal(cluster.node(1n).raw.basicStatus().leadTransferee, 0n);
  cluster.isolate(1n);
  cluster.node(3n).raw.step(timeoutNow);
  cluster.settle();
  cluster.propose(3n, 'y');
  assert.deepEqual(cluster.node(3n).applied, ['x', 'y']);
  assert.deepEqual(cluster.leaders, [1n, 3n]);
  assert.equal(readWithoutOthers(cluster, 1n), undefined, 'it would not know of "y"');
});

test('Thesis 6.4.1: the lease stays valid while the target of a transfer is still receiving its missing entries', () => {
  const cluster = start();
  cluster.isolate(3n);
  cluster.propose(1n, 'y');
  cluster.node(1n).raw.transferLeader(3n);
  cluster.settle();
  assert.equal(readWithoutOthers(cluster, 1n), 3);
});

// etcd's library does not guarantee the following, and neither does this one.

test('Thesis 6.4.1, as etcd does: the lease lasts until the leader checks its quorum, which may be after the election of another leader', () => {
  const cluster = start();
  // The leader has just checked its quorum, so the next check is as late as possible.
  while (cluster.node(1n).raft.electionElapsed !== 1) cluster.tick();
  cluster.isolate(1n);
  cluster.tick(ELECTION_TICK);
  assert.deepEqual(cluster.leaders, [1n, 2n]);
  cluster.propose(2n, 'y');
  assert.ok(cluster.node(2n).commit > 2);
  assert.equal(readWithoutOthers(cluster, 1n), 2, 'the read does not see "y"');
  cluster.tick(ELECTION_TICK, [1n]);
  assert.equal(readWithoutOthers(cluster, 1n), undefined);
});

test('Thesis 6.4.1, as etcd does: a restarted server forgets its promise not to elect another leader', () => {
  const cluster = start();
  cluster.isolate(3n);
  cluster.tick(ELECTION_TICK);
  cluster.crash(2n);
  cluster.restart(2n);
  cluster.partition([2n, 3n]);
  cluster.elect(3n);
  assert.deepEqual(cluster.leaders.sort(), [1n, 3n]);
  assert.equal(readWithoutOthers(cluster, 1n), 2);
});

test('Thesis 6.4.1, as etcd does: the promise not to elect another leader ends when the server learns of a higher term', () => {
  const server = new Peer(2n, { options });
  server.receive(heartbeat(1n, 1));
  // This is a late response to a message that this server sent as leader.
  server.receive(acknowledge(3n, 9, 0));
  assert.equal(server.receive(requestVote(3n, 10))[0]?.reject, false);
});
