import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { test } from 'node:test';
import { silentLogger } from '@quorate/base';
import { Child, commandOf, launch, prepareServer, run, serverProgram, waitUntil } from '@quorate/harness';
import { startRclone } from '../../testing/rclone.ts';
import { openStore } from './open-store.ts';
import { defaultS3Limits } from './s3-limits.ts';

const rclone = process.env.RCLONE ?? '';
const skip = rclone === '' && 'RCLONE does not name the rclone program';

test('the command saves a snapshot of several parts to rclone, and restores it', { skip }, async (t) => {
  const { target, env, stop } = await startRclone(rclone);
  t.after(stop);
  const source = await launch(await prepareServer('quorate'));
  t.after(() => source.kill());
  // Random values stay large when the job compresses them.
  const values = Array.from({ length: 25 }, () => randomBytes(1_000_000).toString('latin1'));
  for (const [index, value] of values.entries()) await source.put(`k${index}`, value);

  const quorate = commandOf(serverProgram('quorate'));
  const job = new Child(quorate, ['backup', 'run', `--endpoints=${source.endpoint}`, `--to=${target}`], { env });
  t.after(() => job.stop('SIGKILL'));
  const store = await openStore(target, { env, logger: silentLogger });
  t.after(() => store.close());
  const snapshotBytes = async (): Promise<number> => {
    const [timeline] = (await store.list('')).folders;
    return timeline === undefined ? 0 : ((await store.list(`${timeline}/snapshots`)).files[0]?.bytes ?? 0);
  };
  await waitUntil('the snapshot', 60_000, async () => (await snapshotBytes()) > 2 * defaultS3Limits.partBytes);
  assert.equal(await job.stop(), 0, job.log);
  assert.doesNotMatch(job.log, /cannot/);

  const options = await prepareServer('quorate');
  const args = ['backup', 'restore', `--from=${target}`, `--data-dir=${options.dataDir}`];
  const { exit, stderr } = await run(quorate, args, { env, timeoutMs: 60_000 });
  assert.equal(exit, 0, stderr);
  const restored = await launch(options);
  t.after(() => restored.kill());
  for (const [index, value] of values.entries()) assert.ok((await restored.get(`k${index}`)) === value, `k${index}`);
});
