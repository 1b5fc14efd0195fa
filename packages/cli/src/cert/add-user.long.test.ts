import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:net';
import { test } from 'node:test';
import { connect } from '@quorate/client';
import { listenOnLoopback } from '../testing/servers.ts';
import { filesOf, prepareMember } from './testing/test-member.ts';

test('add-user waits for a new cluster, in which each certificate has only the named rights', async (t) => {
  const { folder, url, start } = await prepareMember(t);
  await folder.refuse(/cannot set up the user app/, 'add-user', 'app', '--anonymous', '--timeout=1ms');
  // The member starts only after the command has failed to connect to its client port.
  const closing = createServer((socket) => socket.destroy());
  await listenOnLoopback(t, closing, Number(new URL(url).port));
  const adding = folder.run('add-user', 'app', '--prefix=/app/');
  await once(closing, 'connection');
  await once(closing.close(), 'close');
  await start();
  await adding;
  await folder.run('add-user', 'app', '--prefix=/shared/', '--read-only');
  await folder.run('add-user', 'prometheus', '--anonymous');
  await folder.refuse(/is taken/, 'add-user', 'prometheus');
  await using app = connect(url, { tls: filesOf(folder.path('users/app')) });
  await using prometheus = connect(url, { tls: filesOf(folder.path('users/prometheus')) });
  await app.put('/app/a', '1');
  await app.get('/shared/a');
  await assert.rejects(app.put('/shared/a', '1'), /permission denied/);
  await assert.rejects(app.get('/apple'), /permission denied/);
  await assert.rejects(prometheus.get('/app/a'), /user name is empty|permission denied/);
  await folder.refuse(/has no role rot/, 'add-user', 'web', '--role=rot');
  await folder.run('add-user', 'twin', '--role=app');
  await folder.refuse(/twin has the role app/, 'add-user', 'app', '--prefix=/apple');
});

test('add-user refuses a name that has wider rights in the cluster', async (t) => {
  const { folder, url, start } = await prepareMember(t);
  await start();
  await using root = connect(url, { tls: filesOf(folder.path('users/root')) });
  const { auth } = root;
  await auth.addRole('wide');
  await auth.grantPermission('wide', 'readWrite', { prefix: '/a/' });
  for (const [user, role] of Object.entries({ admin: 'root', old: 'wide' })) {
    await auth.addUser(user);
    await auth.grantRole(user, role);
  }
  const cases: [RegExp, ...string[]][] = [
    [/has the role root/, 'admin'],
    [/has the role root/, 'admin', '--prefix=/a/'],
    [/has the role wide/, 'old', '--prefix=/a/'],
    [/wide has keys outside/, 'wide', '--prefix=/a/b'],
    [/wide has keys outside/, 'wide', '--prefix=/a.'],
    [/wide may write/, 'wide', '--prefix=/a/', '--read-only'],
    [/wide may write/, 'new', '--prefix=/a/b', '--read-only', '--role=wide'],
  ];
  const before = await auth.status();
  for (const [output, ...args] of cases) await t.test(args.join(' '), () => folder.refuse(output, 'add-user', ...args));
  assert.deepEqual(await auth.status(), before);
  assert.match(await folder.run('add-user', 'old'), /has these roles: wide/);
  await folder.refuse(/wide may write/, 'add-user', 'old', '--prefix=/a/b', '--read-only');
  await folder.run('add-user', 'new', '--prefix=/a0', '--read-only', '--role=wide');
  // The same flags give a revoked user a new key.
  await folder.run('revoke', 'new');
  await folder.run('add-user', 'new', '--prefix=/a0', '--read-only', '--role=wide');
});

test('while authentication is off, no command hands out, renews or confirms a limited certificate', async (t) => {
  const { folder, url, start } = await prepareMember(t, '--initial-auth=false');
  await start();
  for (const flags of [[], ['--anonymous'], ['--prefix=/a/', '--read-only'], ['--role=other']])
    await t.test(['app', ...flags].join(' '), () =>
      folder.refuse(/authentication is off.*auth enable/, 'add-user', 'app', ...flags),
    );
  await using root = connect(url, { tls: filesOf(folder.path('users/root')) });
  assert.deepEqual([await root.auth.users(), await root.auth.roles()], [[], []]);
  await folder.run('add-user', 'backup', '--role=root');
  await folder.run('check');

  await folder.addUser('prometheus', { isAnonymous: true });
  for (const command of [['check'], ['renew', 'prometheus']])
    await folder.refuse(/authentication is off, so prometheus may do everything/, ...command);
  const { code, stdout, stderr } = await folder.attempt('renew', '--all');
  assert.deepEqual([code, stdout.match(/(?<=Renewed the \w+ )\w+/g)], [0, ['m1', 'root', 'backup']]);
  assert.match(stderr, /not renewing prometheus/);

  await folder.run('add-user', 'root', '--role=root');
  await root.auth.enable();
  await folder.run('renew', 'prometheus');
});
