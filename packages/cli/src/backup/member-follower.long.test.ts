import assert from 'node:assert/strict';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { Child, launchCluster, scratchDir } from '@quorate/harness';

const main = fileURLToPath(new URL('../bundle/main.js', import.meta.url));

test('the job saves the last changes after the only member of --endpoints is gone', async () => {
  const options = { command: process.execPath, commandArgs: [main], startTimeoutMs: 120_000 };
  const [first, second, third] = await launchCluster(['quorate', 'quorate', 'quorate'], undefined, options);
  assert.ok(first && second && third);
  const args = ['backup', 'run', `--endpoints=${first.endpoint}`, `--to=${scratchDir('backup')}`];
  const job = new Child(process.execPath, [main, ...args]);
  await job.waitForLog(/following the members/);
  await first.stop();
  await second.put('key', 'value');
  assert.equal(await job.stop('SIGTERM', 60_000), 0, job.log);
  assert.match(job.log, /stopped with all changes saved.*"saved-revision":2/);
  await Promise.all([second.kill(), third.kill()]);
});
