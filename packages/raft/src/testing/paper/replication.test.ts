// Sections 5.3 and 5.5 of the paper (3.5 and 3.7 of the thesis): how logs become equal, and how crashes affect that.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type Message, MessageType } from '../../message.ts';
import { PaperCluster } from './paper-cluster.ts';
import { acknowledge, append, indexesOf, Peer, requestVote } from './peer.ts';

const isRejection = ({ type, reject }: Message) => type === MessageType.MsgAppResp && reject;

test('Section 5.3: a new entry is sent to all servers at once', () => {
  const leader = new Peer(1n, { voters: [1n, 2n, 3n, 4n, 5n] }).lead();
  for (const id of [2n, 3n, 4n, 5n]) leader.receive(acknowledge(id, 1, 1));
  leader.propose('x');
  const { messages } = leader.raw.ready();
  assert.deepEqual(
    messages.map(({ type, to, entries }) => [type, to, entries.length]),
    [2n, 3n, 4n, 5n].map((id) => [MessageType.MsgApp, id, 1]),
  );
});

test('Section 5.3: an entry is committed and applied by the leader once a majority has stored it', () => {
  const cluster = PaperCluster.withLeader(5);
  cluster.filter = ({ type, from }) => type === MessageType.MsgAppResp && from !== 2n;
  cluster.propose(1n, 'x');
  assert.deepEqual(cluster.node(1n).applied, [], 'the leader and one other are two of five');
  cluster.filter = () => false;
  cluster.deliver(cluster.filtered[0] as Message);
  cluster.settle();
  assert.deepEqual(cluster.node(1n).applied, ['x']);
});

test('Section 5.3: followers learn from the next request which entries are committed, and apply them in log order', () => {
  const follower = new Peer(2n);
  follower.receive(append(1n, 1, { terms: [1, 1] }));
  assert.deepEqual(follower.applied, []);
  follower.receive(append(1n, 1, { previous: { index: 2, term: 1 }, commit: 2 }));
  assert.deepEqual(follower.applied, ['1/1', '1/2']);
});

test('Section 5.3: committing an entry also commits all earlier entries, even the entries of earlier leaders', () => {
  const cluster = new PaperCluster({ logs: { 1: [1, 2], 2: [1], 3: [] }, terms: { 3: 2 } });
  cluster.elect(1n);
  for (const server of cluster.all) assert.deepEqual(server.applied, ['1/1', '2/2']);
});

test('Section 5.3: a slow follower does not delay the others', () => {
  const cluster = PaperCluster.withLeader(3);
  cluster.filter = ({ to }) => to === 3n;
  for (const text of ['a', 'b', 'c']) cluster.propose(1n, text);
  assert.deepEqual(cluster.node(2n).applied.slice(0, 2), ['a', 'b']);
  assert.deepEqual(cluster.node(1n).applied, ['a', 'b', 'c']);
});

test('Section 5.3: the leader repeats its requests until every follower has every entry, even long after the client got its response', () => {
  const cluster = PaperCluster.withLeader(3);
  cluster.isolate(3n);
  cluster.propose(1n, 'x');
  assert.deepEqual(cluster.node(1n).applied, ['x']);
  cluster.tick(100, [1n]);
  cluster.heal();
  cluster.tick(1, [1n]);
  assert.deepEqual(cluster.node(3n).applied, ['x']);
});

test('Section 5.3: a leader creates only one entry for an index, and entries never change their index', () => {
  const leader = new Peer(1n, { log: [1] }).lead();
  leader.propose('a');
  leader.propose('b');
  leader.work();
  assert.deepEqual(
    leader.entries().map(({ term, index }) => [term, index]),
    [
      [1, 1],
      [2, 2],
      [2, 3],
      [2, 4],
    ],
  );
});

test('Section 5.3: a new leader needs no special action: all logs become equal to its log', () => {
  const logs = { 1: [1, 1, 3], 2: [1, 2, 2], 3: [1, 1], 4: [], 5: [1, 1, 3] };
  const cluster = new PaperCluster({ logs, terms: { 1: 3, 2: 3, 3: 3, 4: 3, 5: 3 } });
  const sent = cluster.record();
  cluster.elect(1n);
  const previousIndexes = indexesOf(sent.filter(({ type, to }) => type === MessageType.MsgApp && to === 2n));
  for (const server of cluster.all) assert.deepEqual(server.log, [1, 1, 3, 4]);
  assert.deepEqual(previousIndexes.slice(0, 3), [3, 2, 1], 'from the end back to where the logs agree');
});

test('Section 5.3: a rejection contains a hint, the index at which to continue, so that the leader need not try each entry', () => {
  const follower = new Peer(2n, { log: [1, 1, 2, 2, 2, 2] });
  const [response] = follower.receive(append(1n, 5, { previous: { index: 5, term: 4 } }));
  assert.deepEqual([response?.reject, response?.index, response?.rejectHint, response?.logTerm], [true, 5, 5, 2]);
  const short = new Peer(2n, { log: [1, 1] });
  const [shortLogResponse] = short.receive(append(1n, 5, { previous: { index: 90, term: 4 } }));
  assert.deepEqual([shortLogResponse?.rejectHint, shortLogResponse?.logTerm], [2, 1]);
});

test('Section 5.3: when a follower chooses the hint, it skips all its entries whose term is higher than prevLogTerm of the rejected request', () => {
  const follower = new Peer(2n, { log: [1, 1, 3, 3, 3], term: 4 });
  const [response] = follower.receive(append(1n, 4, { previous: { index: 4, term: 2 } }));
  assert.deepEqual([response?.rejectHint, response?.logTerm], [2, 1]);
});

test('Section 5.3: after a rejection, the leader skips all its entries whose term is higher than the term in the hint', () => {
  const leader = new Peer(1n, { log: [1, 1, 3, 3, 3, 3] }).lead();
  const rejection = { ...acknowledge(2n, 4, 6), reject: true, rejectHint: 5, logTerm: 2 };
  const [again] = leader.receive(rejection);
  assert.deepEqual([again?.index, again?.logTerm], [2, 1]);
});

test('Section 5.3: the number of rejections is the number of different terms, and does not depend on the number of entries', () => {
  for (const length of [10, 1000]) {
    const block = (term: number) => Array<number>(length).fill(term);
    const logs = { 1: [1, ...block(3), ...block(5)], 2: [1, ...block(2), ...block(4)], 3: [] };
    const cluster = new PaperCluster({ logs, terms: { 1: 5, 2: 5, 3: 5 } });
    const sent = cluster.record();
    cluster.elect(1n);
    const rejections = sent.filter((message) => isRejection(message) && message.from === 2n).length;
    assert.deepEqual(cluster.node(2n).log, cluster.node(1n).log);
    assert.ok(rejections <= 3, `${rejections} rejections with ${length} entries a term`);
  }
});

test('Section 5.3: a late rejection has no effect', () => {
  const leader = new Peer(1n, { log: [1, 1, 1] }).lead();
  leader.receive(acknowledge(2n, 2, 4));
  const late = { ...acknowledge(2n, 2, 3), reject: true, rejectHint: 1, logTerm: 1 };
  assert.deepEqual(leader.receive(late), []);
  assert.deepEqual([leader.progress(2n).match, leader.progress(2n).next], [4, 5]);
  // The same is true while the leader is probing: only the response to its last message is valid.
  assert.deepEqual(leader.receive({ ...late, from: 3n, index: 2 }), []);
  assert.deepEqual([leader.progress(3n).match, leader.progress(3n).next], [0, 4]);
});

test('Section 5.3: a late acknowledgement does not decrease matchIndex', () => {
  const leader = new Peer(1n, { log: [1, 1, 1] }).lead();
  leader.receive(acknowledge(2n, 2, 4));
  leader.receive(acknowledge(2n, 2, 2));
  assert.equal(leader.progress(2n).match, 4);
});

test('Section 5.5: requests to a stopped server are repeated until it is running again', () => {
  const cluster = PaperCluster.withLeader(3);
  cluster.crash(2n);
  cluster.propose(1n, 'x');
  cluster.tick(30, [1n, 3n]);
  const server = cluster.restart(2n);
  cluster.tick(1, [1n]);
  assert.deepEqual(server.applied, ['x']);
});

test('Section 5.5: a server that stored entries and crashed before its response acknowledges the entries when they are sent again', () => {
  const server = new Peer(2n);
  const request = append(1n, 1, { terms: [1, 1] });
  server.receive(request);
  server.restart();
  const [response] = server.receive(request);
  assert.deepEqual([response?.type, response?.reject, response?.index], [MessageType.MsgAppResp, false, 2]);
  assert.deepEqual(server.log, [1, 1]);
});

test('Section 5.5: a server that voted and crashed before its response gives the vote to the same candidate again', () => {
  const server = new Peer(1n);
  server.receive(requestVote(2n, 1));
  server.restart();
  const [response] = server.receive(requestVote(2n, 1));
  assert.equal(response?.reject, false);
});

test('Section 5.5: every message may arrive twice', () => {
  const cluster = new PaperCluster({ logs: { 1: [1, 3], 2: [1, 2, 2], 3: [] }, terms: { 1: 3, 2: 3, 3: 3 } });
  cluster.filter = (message) => {
    // Proposals are the exception: each one is a separate command.
    if (message.type !== MessageType.MsgProp) cluster.node(message.to).raw.step(message);
    return false;
  };
  cluster.elect(1n);
  cluster.propose(1n, 'x');
  cluster.propose(2n, 'y');
  cluster.tick();
  for (const server of cluster.all) {
    assert.deepEqual(server.log, [1, 3, 4, 4, 4]);
    assert.deepEqual(server.applied, ['1/1', '3/2', 'x', 'y']);
  }
});

test('Section 5.5: a candidate that crashes restarts as a follower in the term of its election, and remembers its vote', () => {
  const server = new Peer(1n);
  server.campaign();
  server.restart();
  assert.deepEqual([server.state, server.term, server.vote], ['StateFollower', 1, 1n]);
  assert.equal(server.receive(requestVote(2n, 1))[0]?.reject, true);
});

test('Section 5.5: a leader that crashes restarts as a follower, and gets the missing entries', () => {
  const cluster = PaperCluster.withLeader(3);
  cluster.crash(1n);
  cluster.elect(2n);
  cluster.propose(2n, 'x');
  const server = cluster.restart(1n);
  assert.equal(server.state, 'StateFollower');
  cluster.tick(1, [2n]);
  assert.deepEqual([server.leader, server.applied], [2n, ['x']]);
});
