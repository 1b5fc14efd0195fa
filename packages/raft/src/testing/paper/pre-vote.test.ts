// Section 9.6 of the thesis (PreVote), and sections 4.2.3 and 6.2 (the checks of the lease and of the quorum, which
// CheckQuorum enables). A partitioned or removed server must not disrupt a working leader.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type Message, type MessageInit, MessageType } from '../../message.ts';
import { emptyLogs, PaperCluster } from './paper-cluster.ts';
import {
  append,
  ELECTION_TICK,
  grantVote,
  heartbeat,
  heartbeatResponse,
  Peer,
  type Position,
  requestVote,
} from './peer.ts';

const preVote = { preVote: true };
const checkQuorum = { checkQuorum: true };
const both = { ...preVote, ...checkQuorum };

function requestPreVote(from: bigint, term: number, last?: Position): MessageInit {
  return { ...requestVote(from, term, last), type: MessageType.MsgPreVote };
}

function preVoteResponse(from: bigint, term: number, reject: boolean): MessageInit {
  return { type: MessageType.MsgPreVoteResp, from, term, reject };
}

/** Server 1 leads, all logs are equal, and then server 3 is isolated for a long time. */
function withIsolatedServer(options: object): PaperCluster {
  const cluster = PaperCluster.withLeader(3, { options });
  cluster.tick();
  cluster.isolate(3n);
  cluster.tick(5 * ELECTION_TICK);
  return cluster;
}

// Without PreVote and CheckQuorum.

test('Thesis 9.6: without PreVote a server returns from a partition with a higher term and makes the leader step down', () => {
  const cluster = withIsolatedServer({});
  assert.equal(cluster.node(3n).term, 6);
  cluster.heal();
  cluster.tick(ELECTION_TICK);
  assert.ok(cluster.node(1n).term > 6, 'with its next vote request');
});

test('Thesis 4.2.3: without CheckQuorum, a removed server makes leaders step down again and again', () => {
  const cluster = PaperCluster.withLeader(4);
  cluster.filter = ({ to, commit }) => to === 4n && commit > 1;
  cluster.change(1n, 'r4');
  assert.equal(cluster.node(1n).confState.voters.length, 3);
  cluster.tick(ELECTION_TICK + 1);
  assert.ok(cluster.node(1n).term > 1, 'the vote requests of server 4 have an effect');
});

// PreVote.

test('Thesis 9.6: an isolated server does not increase its term', () => {
  const server = withIsolatedServer(preVote).node(3n);
  assert.deepEqual([server.state, server.term], ['StatePreCandidate', 1]);
});

test('Thesis 9.6: when an isolated server returns, it follows the leader, and the leader does not change', () => {
  const cluster = withIsolatedServer(preVote);
  cluster.heal();
  cluster.propose(1n, 'x');
  cluster.tick(2);
  assert.deepEqual([cluster.leaders, cluster.node(3n).term, cluster.node(3n).leader], [[1n], 1, 1n]);
  assert.deepEqual(cluster.node(3n).applied, ['x']);
});

test('Thesis 9.6: several servers in an isolated minority do not increase their terms either, and can return to the cluster', () => {
  const cluster = PaperCluster.withLeader(5, { options: preVote });
  cluster.partition([1n, 2n, 3n], [4n, 5n]);
  cluster.tick(5 * ELECTION_TICK);
  assert.deepEqual([cluster.node(4n).term, cluster.node(5n).term], [1, 1]);
  cluster.heal();
  cluster.propose(1n, 'x');
  cluster.tick(2);
  assert.deepEqual(cluster.leaders, [1n]);
  assert.deepEqual([cluster.node(4n).applied, cluster.node(5n).applied], [['x'], ['x']]);
});

test('Thesis 9.6: a pre-vote asks about the next term, and changes neither term nor vote of any server', () => {
  const candidate = new Peer(1n, { term: 4, vote: 2n, options: preVote });
  const [request] = candidate.campaign();
  assert.deepEqual([request?.type, request?.term], [MessageType.MsgPreVote, 5]);
  assert.deepEqual([candidate.term, candidate.vote], [4, 2n]);
  const voter = new Peer(2n, { term: 4, vote: 3n, options: preVote });
  const [response] = voter.receive(request as Message);
  assert.deepEqual([response?.type, response?.reject, response?.term], [MessageType.MsgPreVoteResp, false, 5]);
  assert.deepEqual([voter.term, voter.vote], [4, 3n]);
});

test('Thesis 9.6: a pre-vote is not binding, so a server may grant pre-votes to several candidates', () => {
  const server = new Peer(1n, { options: preVote });
  assert.equal(server.receive(requestPreVote(2n, 1))[0]?.reject, false);
  assert.equal(server.receive(requestPreVote(3n, 1))[0]?.reject, false);
});

test('Thesis 9.6: a server that grants a pre-vote does not restart its own election timeout', () => {
  const server = new Peer(1n, { options: preVote });
  server.tick(ELECTION_TICK - 1);
  server.receive(requestPreVote(2n, 1));
  server.tick();
  assert.equal(server.state, 'StatePreCandidate');
});

test('Thesis 9.6: a server with an outdated log gets no pre-vote', () => {
  const server = new Peer(1n, { log: [1, 2], options: preVote });
  assert.equal(server.receive(requestPreVote(2n, 3, { index: 5, term: 1 }))[0]?.reject, true);
  assert.equal(server.receive(requestPreVote(2n, 3, { index: 2, term: 2 }))[0]?.reject, false);
});

test('Thesis 9.6: with the pre-votes of a majority the real election begins in a new term', () => {
  const server = new Peer(1n, { term: 4, options: preVote });
  server.campaign();
  const [request] = server.receive(preVoteResponse(2n, 5, false));
  assert.deepEqual([server.state, server.term, server.vote], ['StateCandidate', 5, 1n]);
  assert.deepEqual([request?.type, request?.term], [MessageType.MsgVote, 5]);
});

test('Thesis 9.6: pre-votes do not elect a leader: the votes are counted separately', () => {
  const server = new Peer(1n, { options: preVote });
  server.campaign();
  server.receive(preVoteResponse(2n, 1, false), preVoteResponse(3n, 1, false));
  assert.equal(server.state, 'StateCandidate');
  server.receive(grantVote(3n, 1));
  assert.equal(server.state, 'StateLeader');
});

test('Thesis 9.6: a pre-candidate that a majority rejects becomes a follower of its old term again', () => {
  const server = new Peer(1n, { term: 4, options: preVote });
  server.campaign();
  server.receive(preVoteResponse(2n, 4, true), preVoteResponse(3n, 4, true));
  assert.deepEqual([server.state, server.term], ['StateFollower', 4]);
});

test('Thesis 9.6: a rejection with a higher term makes the server accept that term', () => {
  const server = new Peer(1n, { term: 4, options: preVote });
  server.campaign();
  server.receive(preVoteResponse(2n, 9, true));
  assert.deepEqual([server.state, server.term], ['StateFollower', 9]);
});

test('Thesis 9.6: a message from the leader ends a pre-election', () => {
  const server = new Peer(1n, { term: 4, options: preVote });
  server.campaign();
  server.receive(heartbeat(3n, 4));
  assert.deepEqual([server.state, server.leader], ['StateFollower', 3n]);
});

test('Thesis 9.6, as etcd does: a server with an active leader still gives pre-votes, unless CheckQuorum is enabled', () => {
  const responsesOf = (options: object) => {
    const server = new Peer(1n, { term: 1, options });
    server.receive(heartbeat(2n, 1));
    return server.receive(requestPreVote(3n, 2)).map(({ reject }) => reject);
  };
  assert.deepEqual(responsesOf(preVote), [false]);
  assert.deepEqual(responsesOf(both), [], 'no response at all');
});

test('Thesis 9.6, as etcd does: a pre-candidate with an old term gets the new term in the response, so that it does not ask forever', () => {
  const server = new Peer(1n, { term: 5, options: preVote });
  const [response] = server.receive(requestPreVote(2n, 3));
  assert.deepEqual([response?.reject, response?.term], [true, 5]);
});

// The check of the lease.

test('Thesis 4.2.3: a server with an active leader ignores vote requests and their terms for an election timeout', () => {
  const server = new Peer(2n, { options: checkQuorum });
  server.receive(heartbeat(1n, 1));
  server.tick(ELECTION_TICK - 1);
  assert.deepEqual(server.receive(requestVote(3n, 7)), []);
  assert.deepEqual([server.term, server.leader], [1, 1n]);
});

test('Thesis 4.2.3: a server votes after an election timeout without a message from the leader', () => {
  const server = new Peer(2n, { options: { ...checkQuorum, random: () => 2 ** 31 } });
  server.receive(heartbeat(1n, 1));
  server.tick(ELECTION_TICK);
  assert.equal(server.state, 'StateFollower', 'its own timeout is longer');
  assert.equal(server.receive(requestVote(3n, 7))[0]?.reject, false);
});

test('Thesis 4.2.3: a leader with active followers ignores vote requests too', () => {
  const cluster = new PaperCluster({ logs: emptyLogs(3), options: checkQuorum });
  const leader = cluster.elect(1n);
  assert.deepEqual(leader.receive(requestVote(3n, 7, { index: 9, term: 7 })), []);
  assert.equal(leader.state, 'StateLeader');
});

test('Thesis 4.2.3: with CheckQuorum, a removed server that does not know of its removal does not make the leader step down', () => {
  const cluster = PaperCluster.withLeader(4, { options: checkQuorum });
  cluster.filter = ({ to, commit }) => to === 4n && commit > 1;
  cluster.change(1n, 'r4');
  cluster.tick(20 * ELECTION_TICK);
  assert.deepEqual([cluster.leaders, cluster.node(1n).term], [[1n], 1]);
  assert.ok(cluster.node(4n).term > 10);
});

test('Thesis 4.2.3: PreVote without CheckQuorum is not enough: a removed server with a complete log still makes the leader step down', () => {
  const cluster = PaperCluster.withLeader(4, { options: preVote });
  cluster.filter = ({ to, commit }) => to === 4n && commit > 1;
  cluster.change(1n, 'r4');
  cluster.tick(2 * ELECTION_TICK);
  assert.ok(cluster.node(1n).term > 1, 'its log has all entries, so it gets the pre-votes');
});

// The check of the quorum.

test('Thesis 6.2: a leader steps down when it has no contact with a majority for an election timeout', () => {
  const cluster = new PaperCluster({ logs: emptyLogs(3), options: checkQuorum });
  const leader = cluster.elect(1n);
  cluster.isolate(1n);
  // Like etcd, the leader checks once in an election timeout whether a majority was active since the last check.
  cluster.tick(2 * ELECTION_TICK, [1n]);
  assert.deepEqual([leader.state, leader.leader], ['StateFollower', 0n]);
  assert.equal(leader.propose('x')?.code, 'raft/proposal-dropped', 'clients need not wait for it');
});

test('Thesis 6.2: a leader with an active majority remains leader, whatever the other servers do', () => {
  const cluster = PaperCluster.withLeader(5, { options: checkQuorum });
  cluster.crash(4n);
  cluster.crash(5n);
  cluster.tick(10 * ELECTION_TICK);
  assert.deepEqual(cluster.leaders, [1n]);
});

test('Thesis 6.2: any response shows that a server is active, even a rejection', () => {
  const leader = new Peer(1n, { log: [1], options: checkQuorum }).lead();
  for (let i = 0; i < 4; i++) {
    leader.tick(ELECTION_TICK - 1);
    leader.receive({ type: MessageType.MsgAppResp, from: 3n, term: 2, index: 1, reject: true });
    leader.tick();
  }
  assert.equal(leader.state, 'StateLeader');
});

// All checks together.

test('Thesis 9.6, with CheckQuorum: a server that returns from a partition does not make the leader step down', () => {
  const cluster = withIsolatedServer(both);
  cluster.heal();
  cluster.tick(3 * ELECTION_TICK);
  assert.deepEqual([cluster.leaders, cluster.node(3n).term, cluster.node(3n).leader], [[1n], 1, 1n]);
});

test('Thesis 9.6, with CheckQuorum: an isolated leader steps down, and the other servers elect a new leader', () => {
  const cluster = PaperCluster.withLeader(3, {
    options: both,
    optionsOf: (id) => ({ random: () => Number(id) << 29 }),
  });
  cluster.isolate(1n);
  cluster.tick(3 * ELECTION_TICK);
  assert.deepEqual(cluster.leaders, [2n]);
  cluster.heal();
  cluster.tick(2);
  assert.deepEqual([cluster.node(1n).state, cluster.node(1n).leader], ['StateFollower', 2n]);
});

test('Thesis 9.6, as etcd does: when a server still has a higher term, the leader learns that term and steps down, and the cluster elects a leader in a higher term', () => {
  const cluster = new PaperCluster({ logs: emptyLogs(3), terms: { 3: 5 }, options: both });
  cluster.partition([1n, 2n]);
  cluster.elect(1n);
  assert.equal(cluster.node(1n).term, 1);
  cluster.heal();
  cluster.tick();
  assert.deepEqual([cluster.leaders, cluster.node(1n).term], [[], 5]);
  cluster.tick(ELECTION_TICK);
  cluster.tick(ELECTION_TICK);
  assert.equal(cluster.leaders.length, 1);
  assert.ok(cluster.node(3n).leader !== 0n);
});

test('Thesis 9.6: late responses to pre-votes are ignored after the election has begun', () => {
  const server = new Peer(1n, { voters: [1n, 2n, 3n, 4n, 5n], options: preVote });
  server.campaign();
  server.receive(preVoteResponse(2n, 1, false), preVoteResponse(3n, 1, false));
  server.receive(preVoteResponse(4n, 1, false), preVoteResponse(5n, 1, false));
  assert.equal(server.state, 'StateCandidate');
});

test('Thesis 9.6: a server that returns from a partition accepts appends of the leader in the same term', () => {
  const server = new Peer(1n, { options: preVote });
  server.receive(append(2n, 1, { terms: [1] }));
  server.tick(ELECTION_TICK);
  assert.equal(server.state, 'StatePreCandidate');
  const [response] = server.receive(append(2n, 1, { previous: { index: 1, term: 1 }, terms: [1] }));
  assert.deepEqual([response?.reject, server.state, server.leader], [false, 'StateFollower', 2n]);
});

test('Thesis 6.2: the responses of learners do not count when the leader checks its quorum', () => {
  const leader = new Peer(1n, { learners: [4n, 5n], options: checkQuorum }).lead();
  leader.receive(heartbeatResponse(2n, 1));
  leader.tick(ELECTION_TICK);
  assert.equal(leader.state, 'StateLeader');
  leader.receive(heartbeatResponse(4n, 1), heartbeatResponse(5n, 1));
  leader.tick(ELECTION_TICK);
  assert.equal(leader.state, 'StateFollower');
});
