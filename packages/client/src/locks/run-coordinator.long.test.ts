import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { startTestCluster } from '@quorate/testing';
import { waitUntil } from '@quorate/testing/network';
import type { Client } from '../index.ts';
import { connectLossy } from '../testing/connect-lossy.ts';

const waitMs = 10_000;
const limit = { timeout: 2 * waitMs };
const run = 'report:2030-01-01T03:00:00.000Z';

/** The interface that node-cron 4.6 declares. */
interface NodeCronCoordinator {
  shouldRun(key: string, ttlMs: number): boolean | Promise<boolean>;
  onComplete?(key: string): void | Promise<void>;
}

async function start(t: TestContext) {
  const cluster = await startTestCluster();
  t.after(() => cluster.stop());
  return { cluster, client: cluster.connect() };
}

const leasesAre = (client: Client, count: number) =>
  waitUntil(`${count} leases`, waitMs, async () => (await client.leases.list()).length === count);

test('one of the copies gets each run, and the others leave no leases', limit, async (t) => {
  const { cluster, client } = await start(t);
  const copies = [client, client, cluster.connect(), cluster.connect()].map((one) => one.runCoordinator('runs/'));
  const keys = Array.from({ length: 20 }, (_, second) => `report:${second}`);
  for (const key of keys) {
    const results = await Promise.all(copies.map((copy) => copy.shouldRun(key)));
    assert.equal(results.filter(Boolean).length, 1, key);
  }
  await leasesAre(client, keys.length);
});

test(
  'a late copy does not repeat a run whose copy has ended, and gets the runs that nobody has claimed',
  limit,
  async (t) => {
    const { cluster, client } = await start(t);
    const first: NodeCronCoordinator = client.runCoordinator('runs/');
    assert.equal(await first.shouldRun('report:2', 30_000), true);
    await first.onComplete?.('report:2');
    await client.close();
    const late = cluster.connect().runCoordinator('runs/');
    const results = await Promise.all([1, 2, 3].map((second) => late.shouldRun(`report:${second}`)));
    assert.deepEqual(results, [true, false, true]);
  },
);

test('a claim lasts for the longer one of the retention and the time that the scheduler asks for', limit, async (t) => {
  const { client } = await start(t);
  const runs = client.namespace('app/').runCoordinator('runs/');
  for (const [ttlMs, seconds] of [
    [30_000, 3_600],
    [7_200_000, 7_200],
  ]) {
    await runs.shouldRun(`report:${ttlMs}`, ttlMs);
    const claim = await client.get(`app/runs/report:${ttlMs}`);
    assert.equal((await client.leases.timeToLive(claim?.lease ?? 0n)).grantedSeconds, seconds);
  }
});

test('a claim and its lease expire while the client is open', limit, async (t) => {
  const { client } = await start(t);
  assert.equal(await client.runCoordinator('runs/', { retentionSeconds: 1 }).shouldRun(run), true);
  await leasesAre(client, 0);
  assert.equal(await client.count({ prefix: '' }), 0);
});

test('a copy recognizes its claim after a lost response', limit, async (t) => {
  const { cluster, client } = await start(t);
  const { lossy, heal } = await connectLossy(t, cluster.endpoints[0] as string, run);
  const claim = lossy.runCoordinator('runs/').shouldRun(run);
  await waitUntil('the claim', waitMs, async () => (await client.count(`runs/${run}`)) === 1);
  assert.equal(await client.runCoordinator('runs/').shouldRun(run), false);
  heal();
  assert.equal(await claim, true);
});

test('a copy that never learns of its claim fails, and leaves the run to a later copy', limit, async (t) => {
  const { cluster, client } = await start(t);
  const { lossy, heal } = await connectLossy(t, cluster.endpoints[0] as string, run);
  await lossy.get('connected');
  const claim = lossy.runCoordinator('runs/', { timeoutMs: 1_000 }).shouldRun(run);
  await assert.rejects(claim, { name: 'UnknownOutcomeError' });
  heal();
  await leasesAre(client, 0);
  assert.equal(await client.runCoordinator('runs/').shouldRun(run), true);
});

test(
  'a coordinator rejects a missing prefix or key, and a retention that would let jobs run twice',
  limit,
  async (t) => {
    const { client } = await start(t);
    const invalid = { name: 'InvalidRequestError' };
    // @ts-expect-error
    assert.throws(() => client.runCoordinator(undefined), invalid);
    for (const retentionSeconds of [0, -1, Number.NaN, Number.POSITIVE_INFINITY])
      assert.throws(() => client.runCoordinator('runs/', { retentionSeconds }), invalid);
    await assert.rejects(client.runCoordinator('runs/').shouldRun(''), invalid);
    await leasesAre(client, 0);
  },
);
