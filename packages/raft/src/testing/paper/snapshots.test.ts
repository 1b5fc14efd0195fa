// Section 7 of the paper (chapter 5 of the thesis): log compaction, and figure 13, the rules of InstallSnapshot.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type Message, type MessageInit, MessageType } from '../../message.ts';
import { createConfState, type Snapshot } from '../../state.ts';
import { bytesOf } from '../local-cluster.ts';
import { PaperCluster } from './paper-cluster.ts';
import { acknowledge, append, ELECTION_TICK, heartbeat, heartbeatResponse, Peer, requestVote } from './peer.ts';

const voters = [1n, 2n, 3n];

/** Creates the state machine "a, b, c…" after this number of entries. */
function snapshotAt(index: number, term: number, confState = createConfState({ voters })): Snapshot {
  const applied = Array.from({ length: index }, (_, i) => String.fromCharCode(97 + i));
  return { data: bytesOf(applied.join()), metadata: { index, term, confState } };
}

const isSnapshot = ({ type }: Message) => type === MessageType.MsgSnap;

function install(from: bigint, term: number, snapshot: Snapshot): MessageInit {
  return { type: MessageType.MsgSnap, from, term, snapshot };
}

/** Server 3 has missed two entries, and the others have compacted them. */
function withSlowServer(): PaperCluster {
  const cluster = PaperCluster.withLeader(3);
  cluster.isolate(3n);
  cluster.propose(1n, 'x');
  cluster.propose(1n, 'y');
  for (const id of [1n, 2n]) cluster.node(id).compact();
  cluster.heal();
  return cluster;
}

test('Section 7: each server creates its own snapshot of its applied entries', () => {
  const cluster = PaperCluster.withLeader(3);
  cluster.propose(1n, 'x');
  cluster.tick();
  cluster.node(2n).compact();
  assert.deepEqual(
    cluster.all.map(({ log }) => log.length),
    [2, 0, 2],
  );
  cluster.propose(1n, 'y');
  cluster.tick();
  for (const server of cluster.all) assert.deepEqual(server.applied, ['x', 'y']);
});

test('Section 7: a snapshot contains the index and term of the last entry that it replaces, and the configuration at that index', () => {
  const cluster = PaperCluster.withLeader(3);
  cluster.change(1n, 'l4');
  cluster.node(1n).compact();
  const { metadata } = cluster.node(1n).storage.snapshot();
  assert.deepEqual(metadata, { index: 2, term: 1, confState: createConfState({ voters, learners: [4n] }) });
});

test('Section 7: after a compaction the consistency check still works for the last compacted entry, because the snapshot has the term of that entry', () => {
  const server = new Peer(2n, { log: [1, 1, 2], commit: 2 });
  server.work();
  server.compact();
  assert.deepEqual(server.log, [2]);
  const [match] = server.receive(append(1n, 3, { previous: { index: 2, term: 1 }, terms: [2, 3] }));
  assert.deepEqual([match?.reject, match?.index], [false, 4]);
});

test('Section 7: votes depend on the last entry, even when that entry is compacted and only the snapshot has its index and term', () => {
  const server = new Peer(2n, { log: [1, 2], commit: 2 });
  server.work();
  server.compact();
  assert.deepEqual(server.log, []);
  assert.equal(server.receive(requestVote(1n, 3, { index: 9, term: 1 }))[0]?.reject, true);
  assert.equal(server.receive(requestVote(1n, 3, { index: 2, term: 2 }))[0]?.reject, false);
});

test('Section 7: a restarted server begins with its snapshot, and applies the later entries', () => {
  const cluster = PaperCluster.withLeader(3);
  cluster.propose(1n, 'x');
  cluster.tick();
  cluster.node(2n).compact();
  cluster.propose(1n, 'y');
  cluster.tick();
  cluster.crash(2n);
  const server = cluster.restart(2n);
  assert.deepEqual(server.applied, ['x']);
  server.work();
  assert.deepEqual(server.applied, ['x', 'y']);
});

test('Section 7: a leader sends its snapshot when it has compacted the next entry that a follower needs', () => {
  const cluster = withSlowServer();
  const sent = cluster.record();
  cluster.tick(1, [1n]);
  assert.ok(sent.some((message) => isSnapshot(message) && message.to === 3n));
  assert.deepEqual(cluster.node(3n).applied, ['x', 'y']);
});

test('Section 7: after the snapshot the follower gets entries as usual', () => {
  const cluster = withSlowServer();
  cluster.tick(1, [1n]);
  cluster.propose(1n, 'z');
  cluster.tick(1, [1n]);
  assert.deepEqual(cluster.node(3n).applied, ['x', 'y', 'z']);
  assert.deepEqual(cluster.node(3n).log, [1]);
});

test("Section 7: a slow follower gets entries and no snapshot while the leader's log still has them", () => {
  const cluster = PaperCluster.withLeader(3);
  cluster.isolate(3n);
  for (const text of ['x', 'y']) cluster.propose(1n, text);
  cluster.node(1n).compact(2);
  cluster.heal();
  const sent = cluster.record();
  cluster.tick(1, [1n]);
  assert.deepEqual(sent.filter(isSnapshot), []);
  assert.deepEqual(cluster.node(3n).applied, ['x', 'y']);
});

test('Section 7, as etcd does: a server that was not active recently gets no snapshot', () => {
  const leader = new Peer(1n, { options: { checkQuorum: true } }).lead();
  leader.receive(acknowledge(2n, 1, 1), acknowledge(3n, 1, 1));
  for (let i = 0; i < ELECTION_TICK; i++) {
    leader.tick();
    leader.receive(heartbeatResponse(2n, 1));
  }
  leader.propose('x');
  leader.receive(acknowledge(2n, 1, 2));
  leader.compact();
  leader.raw.reportUnreachable(3n);
  leader.propose('y');
  assert.equal(leader.work().some(isSnapshot), false);
  assert.equal(leader.receive(heartbeatResponse(3n, 1)).some(isSnapshot), true, 'it is there again');
});

test('Section 7: if a late request has entries that the snapshot already covers, the follower responds with its commit index', () => {
  const server = new Peer(2n, { log: [1, 1, 1], commit: 3 });
  server.work();
  server.compact();
  const [response] = server.receive(append(1n, 1, { previous: { index: 1, term: 1 }, terms: [1] }));
  assert.deepEqual([response?.reject, response?.index], [false, 3]);
});

test('Figure 13, InstallSnapshot 1: a snapshot of an older term is ignored', () => {
  const server = new Peer(2n, { term: 5 });
  assert.deepEqual(server.receive(install(1n, 4, snapshotAt(3, 4))), []);
  assert.deepEqual([server.term, server.commit, server.applied], [5, 0, []]);
});

test('Figure 13, InstallSnapshot 2 to 4, as etcd does: the snapshot is complete in one message, because the transport divides it into chunks', () => {
  const server = new Peer(2n);
  const [response] = server.receive(install(1n, 2, snapshotAt(3, 2)));
  assert.deepEqual([response?.type, response?.index], [MessageType.MsgAppResp, 3]);
  assert.deepEqual(server.applied, ['a', 'b', 'c']);
});

test('Figure 13, InstallSnapshot 5: a snapshot that is not newer than the committed entries is ignored, and the response contains the commit index', () => {
  const server = new Peer(2n, { log: [1, 1, 1], commit: 3 });
  server.work();
  const [response] = server.receive(install(1n, 1, snapshotAt(2, 1)));
  assert.deepEqual([response?.type, response?.reject, response?.index], [MessageType.MsgAppResp, false, 3]);
  assert.deepEqual(server.log, [1, 1, 1]);
  // The same is true when the server no longer knows the term of that entry.
  server.compact();
  server.receive(install(1n, 1, snapshotAt(2, 1)));
  assert.equal(server.commit, 3);
  assert.deepEqual(server.applied, ['1/1', '1/2', '1/3']);
});

test('Figure 13, InstallSnapshot 6: if the log contains the last entry of the snapshot, the server keeps the later entries', () => {
  const server = new Peer(2n, { log: [1, 1, 2, 2] });
  const [response] = server.receive(install(1n, 2, snapshotAt(3, 2)));
  assert.deepEqual(server.log.at(-1), 2);
  assert.equal(server.storage.lastIndex(), 4);
  assert.deepEqual([response?.index, server.commit], [3, 3]);
});

test('Figure 13, InstallSnapshot 6, as etcd does: if the log contains the last entry of the snapshot, the server keeps the whole log and applies its entries instead of the snapshot', () => {
  const server = new Peer(2n, { log: [1, 1, 2, 2] });
  server.receive(install(1n, 2, snapshotAt(3, 2)));
  assert.deepEqual(server.log, [1, 1, 2, 2]);
  assert.deepEqual(server.applied, ['1/1', '1/2', '2/3']);
});

test('Figure 13, InstallSnapshot 7: if the log lacks the last entry of the snapshot, the server deletes the whole log', () => {
  for (const [name, log] of [
    ['a shorter log', [1, 1]],
    ['a longer log of another term', [1, 1, 1, 1, 1]],
    ['an empty log', []],
  ] as const) {
    const server = new Peer(2n, { log, term: 2 });
    server.receive(install(1n, 2, snapshotAt(3, 2)));
    assert.deepEqual(server.log, [], name);
    assert.deepEqual([server.storage.firstIndex(), server.storage.lastIndex(), server.commit], [4, 3, 3], name);
  }
});

test('Figure 13, InstallSnapshot 8: state machine and configuration are replaced with those of the snapshot', () => {
  const server = new Peer(2n, { log: [1, 1], commit: 1 });
  server.work();
  assert.deepEqual(server.applied, ['1/1']);
  const confState = createConfState({ voters: [1n, 2n], learners: [5n] });
  server.receive(install(1n, 2, snapshotAt(3, 2, confState)));
  assert.deepEqual(server.applied, ['a', 'b', 'c']);
  const { incoming, learners } = server.raw.status().config;
  assert.deepEqual([[...incoming], [...learners]], [[1n, 2n], [5n]]);
});

test('Figure 13: a snapshot counts as a message from the leader', () => {
  const server = new Peer(2n);
  server.tick(9);
  server.receive(install(1n, 2, snapshotAt(3, 2)));
  server.tick(9);
  assert.deepEqual([server.state, server.term, server.leader], ['StateFollower', 2, 1n]);
});

test('Section 7: the snapshot must be on disk before it is acknowledged', () => {
  const server = new Peer(2n, { options: { asyncStorageWrites: true } });
  server.raw.step(install(1n, 2, snapshotAt(3, 2)));
  const { messages } = server.raw.ready();
  const work = messages.find(({ type }) => type === MessageType.MsgStorageAppend);
  assert.equal(work?.snapshot?.metadata.index, 3);
  assert.deepEqual(
    work?.responses.map(({ type }) => type),
    [MessageType.MsgAppResp, MessageType.MsgStorageAppendResp],
  );
  assert.equal(messages.length, 1, 'nothing else goes out');
});

test('Section 7: a server starts no election while it restores a snapshot', () => {
  const server = new Peer(2n);
  server.raw.step(install(1n, 2, snapshotAt(3, 2)));
  server.raw.campaign();
  assert.equal(server.state, 'StateFollower');
  server.work();
  server.campaign();
  assert.equal(server.state, 'StateCandidate');
});

test('Section 7, as etcd does: a server that is not in the configuration of a snapshot rejects it', () => {
  const server = new Peer(2n);
  const [response] = server.receive(install(1n, 2, snapshotAt(3, 2, createConfState({ voters: [1n, 3n] }))));
  assert.deepEqual([response?.index, server.commit, server.applied], [0, 0, []]);
});

test('Section 7: a repeated snapshot is applied once', () => {
  const server = new Peer(2n);
  server.receive(install(1n, 2, snapshotAt(3, 2)));
  server.receive(append(1n, 2, { previous: { index: 3, term: 2 }, terms: [2] }), heartbeat(1n, 2, 4));
  const [response] = server.receive(install(1n, 2, snapshotAt(3, 2)));
  assert.equal(response?.index, 4);
  assert.deepEqual(server.applied, ['a', 'b', 'c', '2/4']);
  assert.deepEqual(server.log, [2]);
});

test('Section 7: a lost snapshot message does not stop the replication forever', () => {
  const cluster = withSlowServer();
  cluster.filter = isSnapshot;
  cluster.tick(1, [1n]);
  assert.equal(cluster.filtered.length, 1);
  cluster.filter = () => false;
  cluster.tick(5, [1n]);
  assert.deepEqual(cluster.node(3n).applied, [], 'nothing more is sent before the result of the snapshot is reported');
  cluster.node(1n).raw.reportSnapshot(3n, 'failed');
  cluster.tick(1, [1n]);
  assert.deepEqual(cluster.node(3n).applied, ['x', 'y']);
});

test('Section 7: the leader continues when the follower acknowledges the snapshot, even without a call of reportSnapshot', () => {
  const cluster = withSlowServer();
  cluster.filter = isSnapshot;
  cluster.tick(1, [1n]);
  const [snapshot] = cluster.filtered as [Message];
  cluster.filter = () => false;
  for (const response of cluster.node(3n).receive(snapshot)) cluster.deliver(response);
  cluster.settle();
  cluster.propose(1n, 'z');
  cluster.tick(1, [1n]);
  assert.deepEqual(cluster.node(3n).applied, ['x', 'y', 'z']);
});
