import assert from 'node:assert/strict';
import { test } from 'node:test';
import { MessageType } from '@quorate/raft';
import { electionMs, heartbeatMs, startReplicas } from './testing/make-replica.ts';

type Cluster = Awaited<ReturnType<typeof startReplicas>>;

/** Returns the milliseconds until a member counts its leader as lost, or undefined if it does not within `withinMs`. */
async function msUntilLost({ clock, member }: Cluster, ids: readonly number[], withinMs: number) {
  for (let ms = 1; ms <= withinMs; ms++) {
    await clock.advanceAsync(1);
    if (ids.some((id) => member(id).replica.isLeaderLost)) return ms;
  }
  return undefined;
}

test('no member loses its leader in a normal election, after a crash, a power cut or a transfer', async () => {
  for (const kind of ['crash', 'power cut', 'transfer']) {
    const cluster = await startReplicas([1, 1, 1]);
    const { clock, links, member, leaders } = cluster;
    await clock.advanceAsync(5 * electionMs);
    links.latencyMs = 2;
    if (kind === 'transfer') member(1).replica.transferLeadership(2n);
    else member(1).replica.stop();
    if (kind === 'crash') for (const id of [2, 3]) member(id).replica.peerRefused(1n);
    assert.equal(await msUntilLost(cluster, kind === 'transfer' ? [1, 2, 3] : [2, 3], 4 * electionMs), undefined, kind);
    assert.deepEqual(leaders().slice(1), [2n, 2n], kind);
  }
});

test('a member that is cut off loses its leader after two election timeouts, also the leader itself', async () => {
  for (const id of [1, 3]) {
    const cluster = await startReplicas([1, 1, 1]);
    await cluster.clock.advanceAsync(5 * electionMs);
    cluster.links.isCut = ({ from, to }) => from === BigInt(id) || to === BigInt(id);
    const ms = (await msUntilLost(cluster, [id], 2 * electionMs)) ?? assert.fail(`member ${id} has a leader`);
    assert.ok(Math.abs(cluster.member(id).replica.leaderSilenceMs - ms) <= 2 * heartbeatMs);
    assert.ok(ms > 2 * electionMs - 2 * heartbeatMs, `${ms} ms`);
    cluster.links.isCut = () => false;
    await cluster.clock.advanceAsync(2 * heartbeatMs);
    assert.equal(cluster.member(id).replica.isLeaderLost, false);
  }
});

test('a member whose connections to the majority are closed loses its leader long before the election timeout', async () => {
  const cluster = await startReplicas([1, 1, 1]);
  await cluster.clock.advanceAsync(electionMs);
  cluster.links.isCut = ({ from, to }) => from === 3n || to === 3n;
  cluster.member(3).setup.isConnected = false;
  cluster.member(3).replica.peerRefused(1n);
  assert.notEqual(await msUntilLost(cluster, [3], electionMs / 5), undefined);
});

test('connected members whose elections fail lose their leader', async () => {
  const cluster = await startReplicas([1, 1, 1]);
  await cluster.clock.advanceAsync(electionMs);
  cluster.member(1).replica.stop();
  cluster.links.isCut = ({ type }) => type === MessageType.MsgPreVoteResp;
  assert.notEqual(await msUntilLost(cluster, [2], 4 * electionMs), undefined);
});
