import assert from 'node:assert/strict';
import { cpSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { connect } from '@quorate/client';
import { freePort, scratchDir } from '@quorate/harness';
import { readPage } from '../ctl/metrics.ts';
import { filesOf, prepareMember } from './testing/test-member.ts';

test('each step of a CA replacement waits for the members, and a client connects again with its new files', async (t) => {
  const { folder, url, copy, start } = await prepareMember(t);
  await folder.refuse(/no member responds/, 'renew');
  await folder.refuse(/m1 cannot be reached with TLS \(ECONNREFUSED\)/, 'check');
  const member = await start();
  await folder.refuse(/no replacement is in progress/, 'replace-ca', 'switch');
  const client = connect(url, { tls: filesOf(folder.path('users/root')) });
  t.after(() => client.close());
  await client.put('a', '1');
  const steps = [
    ['start', /m1 does not trust the new CA on its peer port/, 'replace-ca', 'switch'],
    ['switch', /m1 has another certificate than its folder on its client port/, 'replace-ca', 'finish'],
    ['finish', /m1 still trusts the old CA/, 'check'],
  ] as const;
  for (const [step, problem, ...next] of steps) {
    await folder.run('replace-ca', step);
    assert.doesNotMatch(await folder.run('replace-ca', step), /Copy these/);
    if (step === 'start') await folder.refuse(/switch" first/, 'replace-ca', 'finish');
    if (step === 'switch') await folder.refuse(/finish" first/, 'replace-ca', 'start');
    await folder.refuse(problem, ...next);
    copy();
  }
  await folder.run('check');
  await member.stop();
  await start();
  assert.equal(await client.get('a'), undefined);
});

test('a revocation rejects all certificates of a user, also those of an earlier CA', async (t) => {
  const { folder, url, copy, start } = await prepareMember(t);
  await start();
  const stolen = scratchDir('stolen');
  await folder.run('add-user', 'app');
  cpSync(folder.path('users/app'), stolen, { recursive: true });
  await folder.run('renew', 'app');
  await folder.run('replace-ca', 'start', '--only=client');
  copy();
  await folder.run('replace-ca', 'switch');
  copy();
  const ca = folder.path('users/root/ca.crt');
  const read = (user: string) => readPage(url, '/version', { ...filesOf(user), ca }, 30_000);
  await read(stolen);
  await folder.run('revoke', 'app');
  await folder.refuse(/m1 accepts a revoked certificate/, 'check');
  copy();
  await folder.run('check');
  await assert.rejects(read(stolen));
  await assert.rejects(read(folder.path('revoked/app-1')));
  await read(folder.path('users/root'));
});

test('a folder from an old backup does not undo a revocation', async (t) => {
  const { folder, copy, start } = await prepareMember(t);
  await start();
  await folder.run('add-user', 'app');
  const backup = scratchDir('backup');
  cpSync(folder.root, backup, { recursive: true });
  await folder.run('revoke', 'app');
  copy();
  cpSync(join(backup, 'ca'), folder.path('ca'), { recursive: true });
  await folder.refuse(/server.crt has a certificate that .* does not know/, 'renew', '--offline');
  rmSync(folder.root, { recursive: true });
  cpSync(backup, folder.root, { recursive: true });
  for (const command of ['renew', 'check']) await folder.refuse(/running member m1 has a certificate that/, command);
  await folder.run('revoke', 'app', '--overwrite');
  copy();
  await folder.run('check');
});

test('a new join token stays, and a folder from before cannot bring the old token back', async (t) => {
  const { folder, copy, start } = await prepareMember(t);
  await start();
  const token = () => readFileSync(folder.path('members/m1/join-token'), 'utf8');
  const [old, backup] = [token(), scratchDir('backup')];
  cpSync(folder.root, backup, { recursive: true });
  await folder.run('replace-token');
  const replaced = token();
  await folder.run('renew', '--all');
  assert.deepEqual([replaced === old, token()], [false, replaced]);
  copy();
  await folder.run('check');
  rmSync(folder.root, { recursive: true });
  cpSync(backup, folder.root, { recursive: true });
  await folder.refuse(/running member m1 has a certificate that/, 'renew');
});

test('a folder from a backup revokes later certificates and users too', async (t) => {
  const { folder, url, copy, start } = await prepareMember(t);
  await start();
  await folder.run('add-user', 'app');
  const [backup, later] = [scratchDir('backup'), scratchDir('later')];
  cpSync(folder.root, backup, { recursive: true });
  for (const command of [['replace-token'], ['renew', 'app']]) await folder.run(...command);
  for (const command of ['add-user', 'renew']) await folder.run(command, 'web');
  cpSync(folder.path('users'), later, { recursive: true });
  rmSync(folder.root, { recursive: true });
  cpSync(backup, folder.root, { recursive: true });
  await folder.run('add-user', 'web');
  for (const name of ['app', 'web']) {
    const read = () => readPage(url, '/version', filesOf(join(later, name)), 30_000);
    await read();
    await folder.run('revoke', name);
    copy();
    await assert.rejects(read());
  }
});

test('the CAs are not switched while the cluster has a member without a folder', async (t) => {
  const { folder, url, copy, start } = await prepareMember(t);
  await start();
  await using client = connect(url, { tls: filesOf(folder.path('users/root')) });
  await client.cluster.add([`https://127.0.0.1:${await freePort()}`], { isLearner: true });
  await folder.run('replace-ca', 'start');
  copy();
  await folder.refuse(/has a member at .* that has no folder/, 'replace-ca', 'switch');
});

test('a machine whose clock differs from that of the members renews nothing', async (t) => {
  const { folder, start } = await prepareMember(t);
  await start();
  const { now } = Date;
  t.mock.method(Date, 'now', () => now() + 300 * 86_400_000);
  await folder.refuse(/Correct the clock/, 'renew');
});
