// Figure 7 of the Raft paper: when the leader at the top is elected, each of the logs (a) to (f) is possible. The
// consistency check of AppendEntries alone makes each of them equal to the leader's log.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type Message, MessageType } from '../../message.ts';
import { assertLogsMatch } from './log-matching.ts';
import { PaperCluster } from './paper-cluster.ts';

const LEADER = 1n;
const leaderLog = [1, 1, 1, 4, 4, 5, 5, 6, 6, 6];
const followerLogs = {
  a: [1, 1, 1, 4, 4, 5, 5, 6, 6],
  b: [1, 1, 1, 4],
  c: [1, 1, 1, 4, 4, 5, 5, 6, 6, 6, 6],
  d: [1, 1, 1, 4, 4, 5, 5, 6, 6, 6, 7, 7],
  e: [1, 1, 1, 4, 4, 4, 4],
  f: [1, 1, 1, 2, 2, 2, 3, 3, 3, 3, 3],
};

/**
 * Creates the leader of term 8, server 2 with this log, and five servers with the leader's log, which elect the leader.
 */
function repair(followerLog: readonly number[]): { rejections: number } {
  const others = Object.fromEntries([3, 4, 5, 6, 7].map((id) => [id, leaderLog]));
  const terms = Object.fromEntries([1, 2, 3, 4, 5, 6, 7].map((id) => [id, 7]));
  const cluster = new PaperCluster({ logs: { 1: leaderLog, 2: followerLog, ...others }, terms });
  let rejections = 0;
  cluster.filter = (message) => {
    assertLogsMatch(cluster.all);
    if (isRejection(message)) rejections++;
    return false;
  };
  cluster.elect(LEADER);
  // Term 8 begins with an empty entry of the leader.
  assert.deepEqual(cluster.node(2n).log, [...leaderLog, 8]);
  assert.deepEqual(cluster.node(2n).entries(), cluster.node(LEADER).entries());
  assert.equal(cluster.node(2n).commit, 11);
  return { rejections };
}

function isRejection({ type, reject }: Message): boolean {
  return type === MessageType.MsgAppResp && reject;
}

test("Figure 7 (a): a log with one missing entry becomes equal to the leader's log", () => {
  assert.equal(repair(followerLogs.a).rejections, 1);
});

test("Figure 7 (b): a log with many missing entries becomes equal to the leader's log", () => {
  assert.equal(repair(followerLogs.b).rejections, 1);
});

test("Figure 7 (c): a log with one extra entry, whose term also occurs in the leader's log, becomes equal to the leader's log", () => {
  assert.equal(repair(followerLogs.c).rejections, 0);
});

test("Figure 7 (d): a log with extra entries, whose term does not occur in the leader's log, becomes equal to the leader's log", () => {
  assert.equal(repair(followerLogs.d).rejections, 0);
});

test("Figure 7 (e): a log that has entries of an older term in place of the leader's entries becomes equal to the leader's log", () => {
  assert.equal(repair(followerLogs.e).rejections, 1);
});

test("Figure 7 (f): a log that has entries of two other terms in place of the leader's entries becomes equal to the leader's log", () => {
  assert.equal(repair(followerLogs.f).rejections, 1);
});

test('Figure 7: the server at the top of the figure wins with the votes of a, b, e and f, and all logs become equal to its log', () => {
  const [a, b, c, d, e, f] = Object.values(followerLogs);
  const logs = { 1: leaderLog, 2: a ?? [], 3: b ?? [], 4: c ?? [], 5: d ?? [], 6: e ?? [], 7: f ?? [] };
  const terms = Object.fromEntries([1, 2, 3, 4, 5, 6, 7].map((id) => [id, 7]));
  const cluster = new PaperCluster({ logs, terms });
  const sent = cluster.record();
  cluster.elect(LEADER);
  const grants = sent.filter(({ type, reject }) => type === MessageType.MsgVoteResp && !reject);
  const supporters = grants.map(({ from }) => from);
  assert.deepEqual(supporters.sort(), [2n, 3n, 6n, 7n]);
  for (const server of cluster.all) assert.deepEqual(server.log, [...leaderLog, 8]);
});
