import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import { startBackup } from '@quorate/backup';
import { AuthenticationError } from '@quorate/client';
import { scratchDir, waitUntil } from '@quorate/harness';
import { startQuorate } from 'quorate';
import { runProgram } from '../command-line/testing/run-program.ts';
import { startInMemory } from '../testing/servers.ts';
import { runBackup } from './main.ts';

test('the commands report the users that a job with an old password has missed, and --users-from restores them', async (t) => {
  const folder = scratchDir('users');
  const to = join(folder, 'backup');
  const run = (...args: string[]) => runProgram((program) => runBackup([...args, `--from=${to}`], program));
  const member = await startInMemory(t, { flags: { 'bcrypt-cost': 4 } });
  const authOf = (user: string, password = 'pw') => ({ credentials: { user, password } });
  const { auth } = member.client();
  for (const name of ['root', 'job', 'leaver']) {
    await auth.addUser(name, 'pw');
    await auth.grantRole(name, 'root');
  }
  await auth.enable();
  const [root, jobClient] = [member.client(authOf('root')), member.client(authOf('job'))];
  const logger = { debug() {}, info() {}, warn() {}, error() {} };
  const first = await startBackup({ client: jobClient, to, intervalMs: 10, logger });
  await first.flush();
  for (const command of ['list', 'verify']) assert.equal((await run(command)).stderr, '');

  await root.auth.changePassword('job', 'new');
  await root.auth.deleteUser('leaver');
  await root.put('secret', '1');
  await waitUntil('the key', 30_000, async () => (await run('list')).stderr.includes('revisions 1 to 2,'));
  for (const command of ['list', 'verify']) {
    const { code, stderr } = await run(command);
    assert.equal(code, 0);
    assert.match(stderr, /^Warning: .* may lack the users and roles of revisions 1 to 2, .* rejected the job's user/);
  }
  assert.match((await run('list')).stdout, /\n {4}without saved users and roles: revisions 1 to 2,/);
  assert.equal(JSON.parse((await run('list', '-w', 'json')).stdout).periods[0].withoutUsers[0].lastRevision, 2);
  assert.doesNotMatch((await run('export')).stderr, /Warning/);

  await root.delete('secret');
  const second = await startBackup({ client: member.client(authOf('job', 'new')), to, logger });
  await second.flush();
  await Promise.all([second.stop(), first.stop()]);
  const restore = (name: string, ...args: string[]) =>
    run('restore', `--data-dir=${join(folder, name)}`, '--revision=2', ...args);
  const { code, stderr } = await restore('stopped');
  assert.equal(code, 1);
  assert.match(stderr, /^Error: the users and roles of this moment are unknown, because .* rejected the job's user/);
  const choice = '--users-from=latest';
  assert.ok(
    stderr.includes(`\n  quorate backup restore --data-dir=${folder}/stopped --from=${to} ${choice} --revision=2\n`),
    stderr,
  );
  const [, name] = /users or roles changed by revision 3, .* (--users-from=\S+)/.exec((await run('list')).stdout) ?? [];
  assert.ok((await run('log')).stderr.includes(`${name}\n`));
  const peers = '--initial-cluster=default=http://localhost:2380,other=http://localhost:2381';
  assert.match((await restore('first', choice, peers)).stdout, new RegExp(`other members with: .* ${name} `));
  assert.equal(JSON.parse((await restore('chosen', choice, '-w', 'json')).stdout).usersConfirmed, false);
  const restored = await startQuorate({ dataDir: join(folder, 'chosen') });
  try {
    assert.equal((await restored.client(authOf('job', 'new')).get('secret'))?.value, '1');
    await assert.rejects(restored.client(authOf('leaver')).get('secret'), AuthenticationError);
  } finally {
    await restored.stop();
  }
});
