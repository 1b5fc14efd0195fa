import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { silentLogger } from '@quorate/base';
import { freePorts, scratchDir } from '@quorate/harness';
import { Authority } from '@quorate/tls/testing';
import type { QuorateOptions } from './quorate-options.ts';
import { startQuorate } from './start-quorate.ts';

async function setUp(t: TestContext, size: number) {
  const folder = scratchDir('initial-auth');
  const urls = (await freePorts(size)).map((port) => `http://127.0.0.1:${port}`);
  const warnings: string[] = [];
  const common = { 'initial-cluster': urls.map((url, i) => `m${i}=${url}`).join(), 'bcrypt-cost': 4 };
  const start = async (i: number, flags: QuorateOptions['flags'] = {}) => {
    const member = await startQuorate({
      dataDir: join(folder, `m${i}`),
      peerUrls: [urls[i] as string],
      logger: { ...silentLogger, warn: (text) => void warnings.push(text) },
      flags: { name: `m${i}`, ...common, ...flags },
    });
    t.after(() => member.stop());
    /** Returns the error, the token of a login, or `ok`. */
    const post = async (path: string, body: object, authorization = '') => {
      const request = { method: 'POST', body: JSON.stringify(body), headers: authorization ? { authorization } : {} };
      const response = await fetch(`${member.clientUrls[0]}/v3/${path}`, request);
      const { message, token } = (await response.json()) as Record<string, string>;
      return message ?? token ?? 'ok';
    };
    return {
      post,
      get: (token?: string) => post('kv/range', { key: 'YQ==', serializable: true }, token),
      logIn: (password: string) => post('auth/authenticate', { name: 'root', password }),
      stop: () => member.stop(),
    };
  };
  const passwordFile = (content: string | Buffer) => {
    writeFileSync(join(folder, 'password'), content);
    return { 'initial-root-password-file': join(folder, 'password') };
  };
  return { start, passwordFile, warnings };
}

const anonymous = 'etcdserver: user name is empty';

test('a majority of a new cluster serves only users, and can add one before the last member starts', async (t) => {
  const { start, passwordFile } = await setUp(t, 3);
  const flags = passwordFile(Buffer.from('\ufeff sécret\r\n', 'utf16le'));
  const startClosed = async (i: number) => {
    const member = await start(i, flags);
    assert.equal(await member.get(), anonymous);
    return member;
  };
  const [first] = await Promise.all([startClosed(0), startClosed(1)]);
  assert.equal(await first.post('auth/user/add', { name: 'ann', password: 'x' }, await first.logIn(' sécret')), 'ok');
  passwordFile('another one');
  const last = await startClosed(2);
  assert.equal(await last.get(await last.logIn(' sécret')), 'ok');
  assert.match(await last.post('auth/authenticate', { name: 'ann', password: 'x' }), /^\w+\.\d+$/);
});

test('a founder closes the cluster that the other founders have left open', async (t) => {
  const { start, passwordFile } = await setUp(t, 3);
  const [open] = await Promise.all([start(0), start(1)]);
  const late = await start(2, passwordFile('secret'));
  assert.deepEqual([await late.get(), await open.post('kv/range', { key: 'YQ==' })], [anonymous, anonymous]);
  assert.equal(await late.get(await late.logIn('secret')), 'ok');
});

for (const [path, body] of [
  ['kv/put', { key: 'YQ==' }],
  ['auth/user/add', { name: 'ann', password: 'x' }],
] as const)
  test(`a founder does not start after an anonymous ${path}, and locks no client out`, async (t) => {
    const { start, passwordFile } = await setUp(t, 3);
    const [open] = await Promise.all([start(0), start(1)]);
    await open.post(path, body);
    for (const _attempt of [1, 2])
      await assert.rejects(start(2, passwordFile('secret')), /cannot apply --initial-auth/);
    assert.equal(await open.get(), 'ok');
  });

test('a member that has served stays open with the flag, and warns', async (t) => {
  const { start, warnings } = await setUp(t, 1);
  await (await start(0)).stop();
  assert.equal(await (await start(0, { 'initial-root-password-file': '/missing' })).get(), 'ok');
  assert.ok(warnings.some((text) => text.startsWith('authentication is off')));
});

test('a start that fails leaves the cluster new, and a restart does not undo `auth disable`', async (t) => {
  const { start, passwordFile } = await setUp(t, 1);
  await assert.rejects(
    start(0, { 'initial-root-password-file': '/missing' }),
    /cannot read --initial-root-password-file/,
  );
  for (const text of ['\n', 'x'.repeat(73)]) await assert.rejects(start(0, passwordFile(text)), /1 to 72 bytes/);
  for (const text of ['a\0b', Buffer.from('é', 'latin1')])
    await assert.rejects(start(0, passwordFile(text)), /in UTF-8/);
  const flags = passwordFile('secret\na comment\n');
  const member = await start(0, flags);
  assert.deepEqual(
    [await member.get(), await member.post('auth/disable', {}, await member.logIn('secret'))],
    [anonymous, 'ok'],
  );
  await member.stop();
  assert.equal(await (await start(0, flags)).get(), 'ok');
});

test('a start fails if root could not log in, and the corrected start still finds a new cluster', async (t) => {
  const { start, passwordFile } = await setUp(t, 1);
  await assert.rejects(start(0, { 'initial-auth': true }), /root could not log in/);
  const member = await start(0, passwordFile('secret'));
  assert.deepEqual([await member.get(), await member.get(await member.logIn('secret'))], [anonymous, 'ok']);
});

test('without a password file, root cannot log in with an empty password', async (t) => {
  const { start } = await setUp(t, 1);
  const [authority, folder] = [new Authority('clients'), scratchDir('authority')];
  writeFileSync(join(folder, 'ca.pem'), authority.certificate);
  const member = await start(0, {
    'initial-auth': true,
    'client-cert-auth': true,
    'auto-tls': true,
    'trusted-ca-file': join(folder, 'ca.pem'),
    'listen-client-urls': 'http://127.0.0.1:0,https://127.0.0.1:0',
  });
  assert.match(await member.logIn(''), /authentication failed/);
});
