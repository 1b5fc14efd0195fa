import assert from 'node:assert/strict';
import { cpSync } from 'node:fs';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { type LogFields, silentLogger } from '@quorate/base';
import { freePorts, scratchDir, waitUntil } from '@quorate/harness';
import { startQuorate } from './start-quorate.ts';

/** Starts three members. The fourth URL is free. */
async function setUp(t: TestContext, autopilot: boolean) {
  const [folder, urls] = [scratchDir('moved'), (await freePorts(4)).map((port) => `http://127.0.0.1:${port}`)];
  const warnings: (LogFields & { text: string })[] = [];
  const failures: unknown[] = [];
  const initialCluster = urls.slice(0, 3).map((url, i) => `m${i}=${url}`);
  const start = async (i: number, at = i, directory = `m${i}`) => {
    const member = await startQuorate({
      autopilot,
      dataDir: join(folder, directory),
      peerUrls: urls.slice(at, at + 1),
      logger: { ...silentLogger, warn: (text, fields) => void warnings.push({ ...fields, text }) },
      onFatal: (error) => failures.push(error),
      flags: {
        name: `m${i}`,
        'initial-cluster': initialCluster.join(),
        'heartbeat-interval': 50,
        'election-timeout': 500,
      },
    });
    t.after(() => member.stop());
    return member;
  };
  const [first, , third] = await Promise.all([start(0), start(1), start(2)]);
  const client = first.client();
  const listedUrl = async () => (await client.cluster.members()).find(({ name }) => name === 'm2')?.peerUrls[0];
  return { folder, urls, warnings, failures, start, third, listedUrl };
}

test('with the autopilot, a member follows its address', async (t) => {
  const { urls, start, third, listedUrl } = await setUp(t, true);
  await third.stop();
  await start(2, 3);
  await waitUntil('the update', 60_000, async () => (await listedUrl()) === urls[3]);
});

test('a copy of a directory stops, and the member that still runs keeps its place', async (t) => {
  const { folder, urls, failures, start, third, listedUrl } = await setUp(t, true);
  await third.stop();
  cpSync(join(folder, 'm2'), join(folder, 'copy'), { recursive: true, filter: (path) => !path.endsWith('.sock') });
  const original = await start(2);
  await start(2, 3, 'copy').catch(() => {});
  await waitUntil('the stop of the copy', 60_000, () => failures.length > 0);
  assert.match(failures.join(), /^[^;]*this directory is a copy/);
  await original.client().put('a', '');
  assert.deepEqual([await listedUrl(), failures.length], [urls[2], 1]);
});

test('a member follows its address although another cluster with the same ids runs at its old one', async () => {
  const [old, moved] = (await freePorts(2)).map((port) => [`http://127.0.0.1:${port}`]);
  const [dataDir, failures] = [scratchDir('moved'), [] as unknown[]];
  const options = { autopilot: true, onFatal: (error: unknown) => failures.push(error) };
  const first = await startQuorate({ ...options, dataDir, peerUrls: old as string[] });
  await first.stop();
  await using other = await startQuorate({ ...options, inMemory: true, peerUrls: old as string[] });
  assert.equal(other.memberId, first.memberId);
  await using member = await startQuorate({ ...options, dataDir, peerUrls: moved as string[] });
  const client = member.client();
  await waitUntil(
    'the update',
    60_000,
    async () => String((await client.cluster.members())[0]?.peerUrls) === String(moved),
  );
  assert.deepEqual(failures, []);
});

test('without the autopilot, a member at a new address warns with both addresses and the command', async (t) => {
  const { urls, warnings, start, third, listedUrl } = await setUp(t, false);
  const find = () => warnings.find(({ text }) => text.includes('other peer URLs'));
  await third.stop();
  assert.equal(find(), undefined);
  await start(2, 3);
  await waitUntil('the warning', 60_000, () => find() !== undefined);
  assert.deepEqual([find()?.['listed-peer-urls'], await listedUrl()], [[urls[2]], urls[2]]);
  assert.ok(String(find()?.advice).includes(`member update ${third.memberId.toString(16)} --peer-urls=${urls[3]}`));
});
