// Section 8 of the paper, 6.3 and 6.4 of the thesis: clients, and reads that bypass the log.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type Message, MessageType } from '../../message.ts';
import { bytesOf, handleReady, textOf } from '../local-cluster.ts';
import { emptyLogs, PaperCluster } from './paper-cluster.ts';
import { acknowledge, ELECTION_TICK, heartbeatResponse, Peer } from './peer.ts';

const isHeartbeat = ({ type }: Message) => type === MessageType.MsgHeartbeat;
const isConfirmation = ({ type }: Message) => type === MessageType.MsgHeartbeatResp;

/** Server 1 leads and has committed "x" as entry 2. */
function start(servers = 3, init: object = {}): PaperCluster {
  const cluster = PaperCluster.withLeader(servers, init);
  cluster.propose(1n, 'x');
  cluster.tick();
  return cluster;
}

function read(cluster: PaperCluster, id: bigint, name = 'read'): void {
  cluster.node(id).raw.readIndex(bytesOf(name));
  cluster.settle();
}

/** Returns the confirmed reads as `name@index`. */
function confirmedReads({ reads }: Peer): string[] {
  return reads.map(({ requestContext, index }) => `${textOf(requestContext)}@${index}`);
}

/** Creates a leader of three servers whose first entry is committed. */
function lead(): Peer {
  const leader = new Peer(1n).lead();
  leader.receive(acknowledge(2n, 1, 1));
  return leader;
}

// Clients.

test('Section 8: a follower forwards a command to the leader', () => {
  const cluster = start();
  assert.equal(cluster.propose(3n, 'y'), undefined);
  assert.deepEqual(cluster.node(1n).applied, ['x', 'y']);
});

test('Section 8: without a leader a command fails at once, and the client must try again', () => {
  const cluster = new PaperCluster({ logs: emptyLogs(3) });
  assert.equal(cluster.propose(1n, 'x')?.code, 'raft/proposal-dropped');
  cluster.filter = ({ type }) => type === MessageType.MsgVote;
  cluster.campaign(1n);
  assert.equal(cluster.propose(1n, 'x')?.code, 'raft/proposal-dropped', 'a candidate is no leader');
});

test('Section 8: a command that the client repeats is executed twice: the state machine must check serial numbers', () => {
  const cluster = start();
  cluster.propose(1n, 'y');
  cluster.propose(1n, 'y');
  assert.deepEqual(cluster.node(1n).applied, ['x', 'y', 'y']);
});

// Reads.

test('Section 8: a leader commits an empty entry at the beginning of its term, to learn which entries are committed', () => {
  const cluster = new PaperCluster({ logs: { 1: [1, 1], 2: [1, 1], 3: [1] } });
  cluster.elect(1n);
  const leader = cluster.node(1n);
  assert.equal(leader.entries().at(-1)?.data.length, 0);
  assert.equal(leader.commit, 3);
});

test('Thesis 6.4, step 1: a read waits until an entry of the current term is committed', () => {
  const cluster = new PaperCluster({ logs: { 1: [1, 1], 2: [1, 1], 3: [1] } });
  cluster.filter = ({ type }) => type === MessageType.MsgApp;
  cluster.elect(1n);
  read(cluster, 1n);
  cluster.tick();
  assert.deepEqual(confirmedReads(cluster.node(1n)), []);
  cluster.release();
  cluster.tick();
  assert.deepEqual(confirmedReads(cluster.node(1n)), ['read@3']);
});

test('Thesis 6.4, step 2: the read index is the commit index at the time of the request, not a later commit index', () => {
  const cluster = start();
  cluster.filter = isConfirmation;
  read(cluster, 1n);
  cluster.propose(1n, 'y');
  assert.equal(cluster.node(1n).commit, 3);
  cluster.release();
  assert.deepEqual(confirmedReads(cluster.node(1n)), ['read@2']);
});

test('Thesis 6.4, step 3: the leader asks all servers, and confirms the read when a majority has confirmed its leadership', () => {
  const cluster = start(5);
  const receivers: bigint[] = [];
  cluster.filter = (message) => {
    if (isHeartbeat(message)) receivers.push(message.to);
    return isConfirmation(message);
  };
  read(cluster, 1n);
  assert.deepEqual(receivers, [2n, 3n, 4n, 5n]);
  cluster.filter = () => false;
  cluster.deliver(cluster.filtered[0] as Message);
  cluster.settle();
  assert.deepEqual(confirmedReads(cluster.node(1n)), [], 'it and one other are two of five');
  cluster.deliver(cluster.filtered[0] as Message);
  cluster.settle();
  assert.deepEqual(confirmedReads(cluster.node(1n)), [], 'the same one again');
  cluster.deliver(cluster.filtered[1] as Message);
  cluster.settle();
  assert.deepEqual(confirmedReads(cluster.node(1n)), ['read@2']);
});

test('Thesis 6.4, step 3: a replaced leader confirms no reads', () => {
  const cluster = start();
  cluster.isolate(1n);
  cluster.elect(2n);
  cluster.propose(2n, 'y');
  read(cluster, 1n);
  cluster.tick(3, [1n]);
  assert.equal(cluster.node(1n).state, 'StateLeader', 'it does not know');
  assert.deepEqual(confirmedReads(cluster.node(1n)), []);
  cluster.heal();
  cluster.tick(3);
  assert.deepEqual(confirmedReads(cluster.node(1n)), [], 'when it knows, its reads are gone');
});

test('Thesis 6.4, step 3: responses that confirmed an earlier read do not confirm a later read', () => {
  const leader = lead();
  const heartbeats = new Map<string, Message>();
  for (const name of ['first', 'second']) {
    leader.raw.readIndex(bytesOf(name));
    const toServer2 = leader.work().find((message) => isHeartbeat(message) && message.to === 2n);
    heartbeats.set(name, toServer2 as Message);
  }
  leader.receive(heartbeatResponse(2n, 1, heartbeats.get('first')?.context));
  assert.deepEqual(confirmedReads(leader), ['first@1']);
  leader.receive(heartbeatResponse(2n, 1, heartbeats.get('first')?.context));
  assert.deepEqual(confirmedReads(leader), ['first@1']);
  leader.receive(heartbeatResponse(2n, 1, heartbeats.get('second')?.context));
  assert.deepEqual(confirmedReads(leader), ['first@1', 'second@1']);
});

test('Thesis 6.4, step 3: a read is confirmed only by responses to heartbeats that were sent for this read or after this read', () => {
  const leader = new Peer(1n, { voters: [1n, 2n, 3n, 4n, 5n] }).lead();
  leader.receive(acknowledge(2n, 1, 1), acknowledge(3n, 1, 1));
  const [first, second] = ['first', 'second'].map((name) => {
    leader.raw.readIndex(bytesOf(name));
    return leader.work().find(isHeartbeat)?.context;
  });
  leader.receive(heartbeatResponse(2n, 1, first), heartbeatResponse(3n, 1, second));
  assert.ok(!confirmedReads(leader).includes('second@1'), 'of five members, two have responded since the read');
  leader.receive(heartbeatResponse(4n, 1, second));
  assert.deepEqual(confirmedReads(leader), ['first@1', 'second@1']);
});

test('Thesis 6.4, step 3: a late response to an ordinary heartbeat from before the read confirms nothing', () => {
  const leader = lead();
  const [before] = leader.tick();
  leader.raw.readIndex(bytesOf('read'));
  leader.work();
  leader.receive(heartbeatResponse(2n, 1, before?.context));
  assert.deepEqual(confirmedReads(leader), []);
});

test('Thesis 6.4, step 3: a response from an earlier term of the same leader confirms no read in the current term', () => {
  const leader = lead();
  leader.raw.readIndex(bytesOf('old'));
  const [, old] = leader.work().filter(isHeartbeat);
  // The server loses the leadership, wins it again, and has the same number of waiting reads as before.
  leader.receive({ type: MessageType.MsgHeartbeat, from: 3n, term: 2 });
  leader.lead();
  leader.receive(acknowledge(2n, 3, 2));
  leader.raw.readIndex(bytesOf('new'));
  leader.work();
  leader.receive(heartbeatResponse(3n, 1, old?.context));
  assert.deepEqual(confirmedReads(leader), []);
});

test('Thesis 6.4, step 4: the result contains the index that the state machine must reach before the read', () => {
  const cluster = start();
  // Server 3 does not learn of the new commit, so it is behind.
  cluster.filter = ({ type, to }) => to === 3n && (type === MessageType.MsgApp || type === MessageType.MsgHeartbeat);
  cluster.propose(1n, 'y');
  read(cluster, 3n);
  const server = cluster.node(3n);
  assert.deepEqual(confirmedReads(server), ['read@3']);
  assert.equal(server.raw.basicStatus().applied, 2);
  cluster.filter = () => false;
  cluster.tick();
  assert.equal(server.raw.basicStatus().applied, 3);
});

test('Thesis 6.4: one round of heartbeats confirms all earlier reads', () => {
  const leader = lead();
  let last: Message | undefined;
  for (const name of ['a', 'b', 'c']) {
    leader.raw.readIndex(bytesOf(name));
    last = leader.work().filter(isHeartbeat).at(0);
  }
  leader.receive(heartbeatResponse(2n, 1, last?.context));
  assert.deepEqual(confirmedReads(leader), ['a@1', 'b@1', 'c@1']);
});

test('Thesis 6.4: when a heartbeat is lost, the next heartbeat asks for the confirmation again', () => {
  const cluster = start();
  cluster.filter = isHeartbeat;
  read(cluster, 1n);
  assert.deepEqual(confirmedReads(cluster.node(1n)), []);
  cluster.filter = () => false;
  cluster.tick(1, [1n]);
  assert.deepEqual(confirmedReads(cluster.node(1n)), ['read@2']);
});

test('Thesis 6.4: a follower can read with an index from the leader, which reduces the work of the leader', () => {
  const cluster = start();
  read(cluster, 3n);
  assert.deepEqual(confirmedReads(cluster.node(3n)), ['read@2']);
  assert.deepEqual(confirmedReads(cluster.node(1n)), []);
});

test('Thesis 6.4: a learner reads in the same way', () => {
  const cluster = start(4, { learners: [4n] });
  read(cluster, 4n);
  assert.deepEqual(confirmedReads(cluster.node(4n)), ['read@2']);
});

test('Thesis 6.4: without a leader a follower gets no read index, and the client may try again', () => {
  const cluster = new PaperCluster({ logs: emptyLogs(3) });
  read(cluster, 3n);
  assert.deepEqual(confirmedReads(cluster.node(3n)), []);
  cluster.elect(1n);
  read(cluster, 3n);
  assert.deepEqual(confirmedReads(cluster.node(3n)), ['read@1']);
});

test('Thesis 6.4: a follower gets no read index from a replaced leader', () => {
  const cluster = start(5);
  cluster.partition([1n, 2n], [3n, 4n, 5n]);
  cluster.elect(3n);
  cluster.propose(3n, 'y');
  read(cluster, 2n);
  cluster.tick(3, [1n]);
  assert.deepEqual(confirmedReads(cluster.node(2n)), []);
  read(cluster, 4n);
  assert.deepEqual(confirmedReads(cluster.node(4n)), ['read@4']);
});

test('Thesis 6.4: responses of learners confirm nothing', () => {
  const cluster = start(5, { learners: [4n, 5n] });
  cluster.filter = (message) => isConfirmation(message) && message.from <= 3n;
  read(cluster, 1n);
  assert.deepEqual(confirmedReads(cluster.node(1n)), []);
  cluster.release();
  assert.deepEqual(confirmedReads(cluster.node(1n)), ['read@2']);
});

test('Thesis 6.4: a single server needs no confirmation, but it must first commit an entry of its term', () => {
  const server = new Peer(1n, { voters: [1n] });
  server.raw.campaign();
  handleReady(server);
  assert.deepEqual([server.state, server.commit], ['StateLeader', 0]);
  server.raw.readIndex(bytesOf('early'));
  assert.equal(server.raw.readyWithoutAccept().readStates.length, 0);
  server.work();
  assert.deepEqual(confirmedReads(server), ['early@1']);
});

test('Thesis 6.4: reads that are waiting when a leader steps down are not confirmed when that server becomes leader again', () => {
  const cluster = start();
  cluster.filter = isConfirmation;
  read(cluster, 1n);
  cluster.filter = () => false;
  cluster.elect(2n);
  cluster.elect(1n);
  cluster.tick(ELECTION_TICK);
  assert.deepEqual(confirmedReads(cluster.node(1n)), []);
});
