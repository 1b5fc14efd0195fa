import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import { bundleDir, Child, freePort, launchCluster, scratchDir, waitUntil } from '@quorate/harness';

const main = join(bundleDir, 'main.js');

test('the job saves changes after the only member of --endpoints is gone', async () => {
  const options = { command: process.execPath, commandArgs: [main], startTimeoutMs: 120_000 };
  const [first, second, third] = await launchCluster(['quorate', 'quorate', 'quorate'], undefined, options);
  assert.ok(first && second && third);
  const args = ['backup', 'run', `--endpoints=${first.endpoint}`, `--to=${scratchDir('backup')}`];
  const metrics = `http://127.0.0.1:${await freePort()}`;
  const job = new Child(process.execPath, [main, ...args, `--listen-metrics=${metrics}`]);
  await job.waitForLog(/following the members/);
  await first.stop();
  await second.put('key', 'value');
  await waitUntil('the saved change', 60_000, async () => {
    const status = (await (await fetch(`${metrics}/health`)).json()) as { savedRevision: number };
    return status.savedRevision === 2;
  });
  await job.stop('SIGKILL');
  await Promise.all([second.kill(), third.kill()]);
});
