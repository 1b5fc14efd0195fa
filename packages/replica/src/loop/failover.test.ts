import assert from 'node:assert/strict';
import { test } from 'node:test';
import { leaderLeaseShare } from './failover.ts';
import { electionMs, heartbeatMs, startThree } from './testing/make-replica.ts';

const leaseMs = leaderLeaseShare * electionMs;

test('followers replace a dead leader in one term, long before the election timeout, and not during its lease', async () => {
  // With the higher latencies, the requests of the two followers cross.
  for (const latencyMs of [0, 1, 3, 5]) {
    for (const [first, second, laterMs] of [
      [1, 2, 0],
      [2, 1, 2],
      [1, 2, 15],
      [2, 1, 15],
    ] as const) {
      const { clock, links, members, leaders } = await startThree();
      const { term } = members[0].replica;
      const what = `latency ${latencyMs} ms, member ${second + 1} notices ${laterMs} ms later`;
      links.latencyMs = latencyMs;
      members[0].replica.stop();
      members[first].replica.peerRefused(1n);
      clock.setTimer(laterMs, () => members[second].replica.peerRefused(1n));
      await clock.advanceAsync(leaseMs - 1);
      assert.deepEqual(leaders(), [1n, 1n, 1n], what);
      await clock.advanceAsync(0.7 * electionMs);
      const [, leader, other] = leaders();
      assert.ok(leader !== undefined && leader > 1n && other === leader, what);
      assert.equal(members[1].replica.term, term + 1, what);
    }
  }
});

test('followers wait for the election timeout without pre-vote, and when another member refuses', async () => {
  for (const [preVote, refusing] of [
    [false, 1n],
    [true, 4n],
  ] as const) {
    const { clock, members, leaders } = await startThree({}, preVote);
    members[0].replica.stop();
    for (const { replica } of members) replica.peerRefused(refusing);
    await clock.advanceAsync(electionMs - heartbeatMs);
    assert.deepEqual(leaders(), [1n, 1n, 1n]);
    await clock.advanceAsync(2 * electionMs);
    assert.ok(members[1].replica.leader > 1n);
  }
});

test('a living leader keeps its term when a proxy refuses the connections of one follower', async () => {
  const { clock, links, members, leaders } = await startThree();
  const { term } = members[0].replica;
  links.isCut = ({ from, to }) => from !== 3n && to !== 3n;
  members[1].replica.peerRefused(1n);
  await clock.advanceAsync(electionMs / 2);
  assert.deepEqual(leaders(), [1n, 0n, 1n]);
  links.isCut = () => false;
  await clock.advanceAsync(heartbeatMs);
  assert.deepEqual([leaders(), members[1].replica.term], [[1n, 1n, 1n], term]);
});

test('a message from the leader ends the suspicion of a follower', async () => {
  const { clock, members, leaders } = await startThree();
  await clock.advanceAsync(heartbeatMs / 2);
  for (const { replica } of members.slice(1)) replica.peerRefused(1n);
  for (let ms = 0; ms < 3 * leaseMs; ms++) {
    await clock.advanceAsync(1);
    assert.deepEqual(leaders(), [1n, 1n, 1n]);
  }
});

test('a follower that must not campaign only votes for the successor of a dead leader', async () => {
  const { clock, members, leaders } = await startThree();
  members[0].replica.stop();
  members[1].replica.candidacy.setObstacle('incomplete-log', true);
  for (const { replica } of members) replica.peerRefused(1n);
  await clock.advanceAsync(electionMs / 2);
  assert.deepEqual(leaders().slice(1), [3n, 3n]);
});

test('followers replace a leader that receives nothing as soon as it steps down', async () => {
  const { clock, links, members, leaders } = await startThree();
  const { term } = members[0].replica;
  links.isCut = ({ to }) => to === 1n;
  while (leaders()[0] === 1n) await clock.advanceAsync(1);
  await clock.advanceAsync(electionMs / 4);
  assert.deepEqual([leaders(), members[1].replica.term], [[0n, 2n, 2n], term + 1]);
});

/** Starts three members after their first term. A member in `cut` has no connections. */
async function startWithConnections() {
  const cluster = await startThree();
  const cut = new Set<bigint>();
  cluster.members[0].replica.withNode((node) => node.transferLeader(3n));
  await cluster.clock.advanceAsync(heartbeatMs);
  cluster.links.isCut = ({ from, to }) => cut.has(from) || cut.has(to);
  for (const [index, { replica }] of cluster.members.entries()) {
    const activeSince = (id: bigint) => (cut.has(id) || cut.has(BigInt(index + 1)) ? undefined : 0);
    replica.network = { ...replica.network, activeSince };
  }
  return { ...cluster, cut, term: cluster.members[0].replica.term };
}

test('a quorum that is connected again elects a leader in one term, without waiting for a timeout', async () => {
  for (let ticks = 0; ticks < 20; ticks++) {
    const { clock, members, leaders, cut, term } = await startWithConnections();
    cut.add(2n).add(3n);
    await clock.advanceAsync(3 * electionMs + ticks * heartbeatMs);
    cut.delete(2n);
    await clock.advanceAsync(heartbeatMs + 2 * leaseMs);
    assert.deepEqual([leaders()[0] !== 0n, members[0].replica.term], [true, term + 1], `${ticks} ticks`);
  }
});

test('a member that is connected again follows the leader, and does not leave it', async () => {
  const { clock, links, members, leaders, cut, term } = await startWithConnections();
  cut.add(1n);
  await clock.advanceAsync(3 * electionMs);
  links.latencyMs = heartbeatMs / 2;
  cut.clear();
  while (leaders()[0] === 0n) await clock.advanceAsync(1);
  for (let ms = 0; ms < electionMs; ms++) {
    await clock.advanceAsync(1);
    assert.deepEqual([leaders(), members[0].replica.term], [[3n, 3n, 3n], term]);
  }
});
