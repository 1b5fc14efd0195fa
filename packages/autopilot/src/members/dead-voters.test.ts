import assert from 'node:assert/strict';
import { test } from 'node:test';
import { DeadVotersFixture, deadAfterElections } from '../testing/dead-voters-fixture.ts';

const longEnough = deadAfterElections + 5;

/** The voter 3 dies, and the voter with the next id joins. */
async function replaced(voters = 3): Promise<DeadVotersFixture> {
  const cluster = await DeadVotersFixture.start(voters);
  await cluster.kill(3);
  await cluster.join(voters + 1);
  return cluster;
}

test('the leader removes a replaced voter when it has been dead for the configured time', async () => {
  const cluster = await replaced();
  await cluster.advance(deadAfterElections - 5);
  assert.deepEqual(cluster.removals, []);
  await cluster.advance(5);
  assert.deepEqual(cluster.removals, [3]);
});

test('a voter that has been dead for long stays until a replacement votes, and then goes at once', async () => {
  const cluster = await DeadVotersFixture.start(3);
  await cluster.kill(3);
  await cluster.join(4, { isLearner: true });
  await cluster.advance(longEnough);
  assert.match(cluster.reason, /no replacement votes.*member remove 3/);
  await cluster.join(4);
  assert.deepEqual(cluster.removals, [3]);
});

test('a voter that has joined before the death, or has never started, is no replacement', async () => {
  const grown = await DeadVotersFixture.start(3);
  await grown.join(4);
  await grown.kill(3);
  const added = await DeadVotersFixture.start(5);
  await added.kill(3);
  await added.join(6, { clientUrls: [] });
  for (const cluster of [grown, added]) {
    await cluster.advance(longEnough);
    assert.deepEqual(cluster.removals, []);
  }
});

test('a voter that has returned in between needs a new replacement', async () => {
  const cluster = await replaced();
  await cluster.restart(3);
  await cluster.kill(3);
  await cluster.advance(longEnough);
  assert.deepEqual(cluster.removals, []);
});

test('each dead voter needs its own replacement', async () => {
  const cluster = await DeadVotersFixture.start(5);
  await cluster.kill(3, 4);
  await cluster.join(6);
  await cluster.advance(2 * longEnough);
  assert.equal(cluster.removals.length, 1);
  await cluster.join(7);
  assert.deepEqual(cluster.removals.toSorted(), [3, 4]);
});

test('a repaired voter replaces no dead voter, also if the death falls into the repair', async () => {
  for (const isDeathFirst of [true, false]) {
    const cluster = await DeadVotersFixture.start(5);
    if (isDeathFirst) await cluster.kill(3);
    const peerUrls = cluster.remove(5);
    await cluster.join(6, { peerUrls, isLearner: true });
    await cluster.advance(longEnough);
    if (!isDeathFirst) await cluster.kill(3);
    await cluster.join(6, { peerUrls });
    await cluster.advance(longEnough);
    assert.deepEqual(cluster.removals, []);
  }
});

test('a voter that another member reaches is not dead, and its later death starts the time', async () => {
  const cluster = await DeadVotersFixture.start(3);
  cluster.cuts = ['1 3', '3 4'];
  await cluster.advance(2);
  await cluster.join(4);
  await cluster.advance(longEnough);
  assert.match(cluster.reason, /m2 reaches it/);
  await cluster.kill(3);
  await cluster.restart(2);
  await cluster.join(5);
  await cluster.advance(deadAfterElections - 8);
  assert.deepEqual(cluster.removals, []);
  await cluster.advance(8);
  assert.deepEqual(cluster.removals, [3]);
});

test('the leader waits, and says why, while a removal is in doubt', async () => {
  const doubts: [caseName: string, RegExp, (cluster: DeadVotersFixture) => void][] = [
    ['a voter that the leader cannot reach', /m2 does not respond/, (cluster) => cluster.cuts.push('1 2')],
    ['a voter without the flag', /m2 cannot confirm/, (cluster) => cluster.withoutFlag.push(2)],
    ['members with different keys', /different keys/, (cluster) => Object.assign(cluster, { isDisputed: true })],
    ['two voters that hang', /no majority of the voters works/, (cluster) => cluster.hanging.push(2, 4)],
  ];
  for (const [caseName, reason, cause] of doubts) {
    const cluster = await replaced(5);
    cause(cluster);
    await cluster.advance(longEnough);
    assert.deepEqual(cluster.removals, [], caseName);
    assert.match(cluster.reasons.findLast(({ name }) => name === 'm3')?.reason ?? '', reason, caseName);
  }
});

test('the knowledge of a replacement outlasts a new leader and a restart of each member in turn', async () => {
  const cluster = await replaced();
  for (const id of [1, 2, 4]) await cluster.restart(id);
  cluster.elect(4);
  await cluster.advance(deadAfterElections - 5);
  assert.deepEqual(cluster.removals, [3]);
});

test('members that all restart at once remove no voter for an earlier replacement', async () => {
  const cluster = await replaced();
  await cluster.restart(1, 2, 4);
  await cluster.advance(longEnough);
  assert.deepEqual(cluster.removals, []);
});

test('a removal that may still commit prevents the removal of another voter', async () => {
  const cluster = await DeadVotersFixture.start(5);
  await cluster.kill(3, 4);
  await cluster.join(6);
  cluster.commits = false;
  await cluster.advance(longEnough);
  await cluster.restart(3);
  await cluster.advance(longEnough);
  assert.deepEqual([...new Set(cluster.removals)], [3]);
});

test('members send no requests while all voters are connected', async () => {
  assert.equal((await DeadVotersFixture.start(3)).requestCount, 0);
});
