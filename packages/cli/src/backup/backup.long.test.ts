import assert from 'node:assert/strict';
import { existsSync, readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { startBackup } from '@quorate/backup';
import { CompactedError } from '@quorate/client';
import { scratchDir } from '@quorate/harness';
import { startQuorate } from 'quorate';
import { runProgram } from '../command-line/testing/run-program.ts';
import { runCtl } from '../ctl/main.ts';
import { startInMemory } from '../testing/servers.ts';
import { runBackup } from './main.ts';

const run = (...args: string[]) => runProgram((program) => runBackup(args, program));

test('the commands find deleted keys, bring them back, and restore a member', async (t) => {
  const folder = scratchDir('backup with spaces');
  const [to, keyFile, dataDir] = [join(folder, 'backup'), join(folder, 'key'), join(folder, 'restored')];
  const recipient = (await run('keygen', keyFile)).stdout.trim();
  assert.match((await run('keygen', keyFile)).stderr, /exists/);
  const from = [`--from=${to}`, `--identity-file=${keyFile}`];
  assert.match((await run('list', ...from)).stderr, /there is no backup in/);

  const member = await startInMemory(t);
  const client = member.client();
  const backup = await startBackup({ client, to, recipients: [recipient], intervalMs: 10 });
  await backup.flush();
  for (const key of ['a/\x1b1', 'a/\x1b1', 'b']) await client.put(key, 'v');
  const lease = await client.grantLease(500);
  await client.put('a/2', 'v', { lease });
  await client.delete({ prefix: 'a/' });
  await backup.stop();

  assert.match((await run('list', ...from)).stdout, /revisions 1 to 6, .*\(1 snapshot, .*, encrypted\)/);
  assert.equal((await run('list', ...from)).stderr, '');
  const tomorrowMs = Date.now() + 86_400_000;
  const dayLater = t.mock.method(Date, 'now', () => tomorrowMs);
  const old = await run('list', '--write-out=json', ...from);
  assert.match(old.stderr, /^Warning: the newest backup is 24h0m\d+s old\. Changes after \S+ cannot be restored/);
  assert.deepEqual([old.code, JSON.parse(old.stdout).periods.length], [0, 1]);
  for (const age of ['2d', '0']) assert.equal((await run('list', `--warn-age=${age}`, ...from)).stderr, '');
  dayLater.mock.mockImplementation(() => tomorrowMs - 2 * 86_400_000);
  assert.match((await run('list', ...from)).stderr, /^Warning: the age of the newest backup is unknown/);
  dayLater.mock.restore();
  assert.match((await run('log', 'a/', '--deletes', ...from)).stdout, /^6 {2}\S+ {2}delete {2}a\/\\x1b1 and 1 more\n$/);
  assert.match((await run('verify', `--temp-dir=${folder}`, ...from)).stdout, /revisions 1 to 6: ok/);
  const { stdout: input } = await run('export', 'a/', '--revision=5', '--leases', `--temp-dir=${folder}`, ...from);
  await runProgram((program) => runCtl('ctl', ['import', `--endpoints=${member.clientUrls}`], program), { input });
  assert.equal((await client.leases.timeToLive((await client.get('a/2'))?.lease ?? 0n)).grantedSeconds, 500);

  const restore = (...args: string[]) => run('restore', `--data-dir=${dataDir}`, ...from, ...args);
  assert.match((await restore('--time=1h ago')).stderr, /understood as .*\n.*nearest.*\n {2}revision 1,/);
  assert.equal(existsSync(dataDir), false);
  assert.equal((await restore('--revision=5')).code, 0);
  assert.match((await restore()).stderr, /not empty/);
  assert.deepEqual(readdirSync(folder), ['backup', 'key', 'restored']);
  const restored = await startQuorate({ dataDir });
  try {
    const { createRevision, modRevision, version } = (await restored.client().get('a/\x1b1')) ?? assert.fail();
    assert.deepEqual([createRevision, modRevision, version], [2, 3, 2]);
    assert.equal((await restored.client().leases.timeToLive(lease.id)).grantedSeconds, 500);
    assert.ok((await restored.client().maintenance.status()).revision > 1_000_000_005);
    assert.equal((await restored.client().get('a/\x1b1', { revision: 2 }))?.version, 1);
    await assert.rejects(restored.client().get('b', { revision: 6 }), CompactedError);
    const next = await startBackup({ client: restored.client(), to, recipients: [recipient] });
    await next.flush();
    await next.stop();
  } finally {
    await restored.stop();
  }
  assert.match((await run('log', ...from)).stderr, /ends at revision 6 .* up to revision \d{10,} .* unknown/);
  assert.doesNotMatch((await run('list', `--from=${to}`, '--identity-file=AGE-SECRET-KEY-1X')).stderr, /KEY-1X/);
});

test('restores from a backup that cannot record them get different revisions', async (t) => {
  const folder = scratchDir('backup');
  const to = join(folder, 'backup');
  const backup = await startBackup({ client: (await startInMemory(t)).client(), to });
  await backup.flush();
  await backup.stop();
  writeFileSync(join(to, 'restores'), '');
  const bumpOf = async (name: string): Promise<number> =>
    JSON.parse((await run('restore', `--from=${to}`, `--data-dir=${join(folder, name)}`, '-w', 'json')).stdout).bump;
  const [first, second] = [await bumpOf('first'), await bumpOf('second')];
  assert.ok(second > first && first > 1_000_000_000, `${first} and ${second}`);
});

test('run rejects wrong settings before it connects', async () => {
  const cases = {
    '--retention=7': /must be a duration/,
    '--recipient=': /no public key/,
    '--listen-metrics=9379': /HOST:PORT/,
  };
  for (const [flag, message] of Object.entries(cases)) {
    const { code, stderr } = await run('run', '--to=unused', '--endpoints=unix://unused', flag);
    assert.notEqual(code, 0);
    assert.match(stderr, message);
  }
});
