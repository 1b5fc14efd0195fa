import assert from 'node:assert/strict';
import { cpSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { connect } from '@quorate/client';
import { freePort, freePorts, scratchDir } from '@quorate/harness';
import { ownProgram } from '../command-line/own-program.ts';
import { readQuietly } from '../configuration.ts';
import { readPage } from '../ctl/metrics.ts';
import { startInMemory } from '../testing/servers.ts';
import { TestFolder } from './testing/test-folder.ts';

const filesOf = (folder: string) => ({
  ca: join(folder, 'ca.crt'),
  cert: join(folder, 'client.crt'),
  key: join(folder, 'client.key'),
});

/** Creates the folder of one member, and returns functions that copy the folder and start the member with the copy. */
async function prepare(t: TestContext) {
  const [folder, installed] = [new TestFolder(), scratchDir('installed')];
  folder.hasMembers = true;
  await folder.run('create', `m1=127.0.0.1:${(await freePorts(2)).join(':')}`, `--config-dir=${installed}`);
  const copy = () => cpSync(folder.path('members/m1'), installed, { recursive: true });
  copy();
  const config = await readQuietly([`--config-file=${installed}/quorate.yaml`], { ...ownProgram(), env: {} });
  const [url = '', peerUrl = ''] = [...config.listenClientUrls, ...config.listenPeerUrls].map(({ href }) => href);
  const { clientTls, peerTls } = config;
  const start = () => startInMemory(t, { clientUrls: [url], peerUrls: [peerUrl], clientTls, peerTls });
  return { folder, url, copy, start };
}

test('each step of a CA replacement waits for the members, and a client connects again with its new files', async (t) => {
  const { folder, url, copy, start } = await prepare(t);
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
  const { folder, url, copy, start } = await prepare(t);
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
  const { folder, copy, start } = await prepare(t);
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

test('a folder from a backup revokes later certificates and users too', async (t) => {
  const { folder, url, copy, start } = await prepare(t);
  await start();
  await folder.run('add-user', 'app');
  const [backup, later] = [scratchDir('backup'), scratchDir('later')];
  cpSync(folder.root, backup, { recursive: true });
  await folder.run('renew', 'app');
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
  const { folder, url, copy, start } = await prepare(t);
  await start();
  await using client = connect(url, { tls: filesOf(folder.path('users/root')) });
  await client.cluster.add([`https://127.0.0.1:${await freePort()}`], { isLearner: true });
  await folder.run('replace-ca', 'start');
  copy();
  await folder.refuse(/has a member at .* that has no folder/, 'replace-ca', 'switch');
});

test('a machine whose clock differs from that of the members renews nothing', async (t) => {
  const { folder, start } = await prepare(t);
  await start();
  const { now } = Date;
  t.mock.method(Date, 'now', () => now() + 300 * 86_400_000);
  await folder.refuse(/Correct the clock/, 'renew');
});

test('add-user gives a program its certificate, its user and only the named rights', async (t) => {
  const { folder, url, start } = await prepare(t);
  await folder.refuse(/cannot set up the user app/, 'add-user', 'app', '--prefix=/app/', '--timeout=100ms');
  await start();
  await folder.refuse(/has no role rot/, 'add-user', 'app', '--role=rot');
  assert.match(await folder.run('add-user', 'root', '--role=root'), /every certificate may do everything/);
  await using root = connect(url, { tls: filesOf(folder.path('users/root')) });
  await root.auth.enable();
  assert.doesNotMatch(await folder.run('add-user', 'app', '--prefix=/app/'), /Warning/);
  await folder.run('add-user', 'app', '--prefix=/shared/', '--read-only');
  await folder.run('add-user', 'twin', '--role=app');
  await folder.refuse(/twin has the role app/, 'add-user', 'app', '--prefix=/apple');
  await using app = connect(url, { tls: filesOf(folder.path('users/app')) });
  await app.put('/app/a', '1');
  await app.get('/shared/a');
  await assert.rejects(app.put('/shared/a', '1'), /permission denied/);
  await assert.rejects(app.get('/apple'), /permission denied/);
});
