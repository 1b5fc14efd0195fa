import assert from 'node:assert/strict';
import { mkdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { attempt } from '@quorate/base';
import { Child, freePorts, programOnPath, scratchDir, skipWithout, waitUntil } from '@quorate/harness';
import { isWaitingShell } from './npm-shell.ts';

const skip = process.platform === 'linux' ? skipWithout(programOnPath('setsid')) : 'this test needs Linux';
const launcher = fileURLToPath(new URL('../bin/quorate.cjs', import.meta.url));

/** Runs npm in its own process group, in a project that has Quorate installed. */
async function startWithNpm(t: TestContext, command: string, start = 'quorate') {
  const cwd = scratchDir('npm');
  mkdirSync(join(cwd, 'node_modules/.bin'), { recursive: true });
  // The script tells the process id that the member will have.
  writeFileSync(join(cwd, 'member'), `#!/bin/sh\necho $$ >pid\nexec node '${launcher}' "$@"\n`, { mode: 0o755 });
  symlinkSync('../../member', join(cwd, 'node_modules/.bin/quorate'));
  writeFileSync(join(cwd, 'package.json'), JSON.stringify({ scripts: { start } }));
  const [client, peer] = (await freePorts(2)).map((port) => `http://127.0.0.1:${port}`);
  const env = {
    ETCD_LISTEN_CLIENT_URLS: client,
    ETCD_ADVERTISE_CLIENT_URLS: client,
    ETCD_LISTEN_PEER_URLS: peer,
    ETCD_LOG_OUTPUTS: 'log',
    ETCD_SHUTDOWN_DELAY: '1s',
    npm_config_offline: 'true',
    npm_config_update_notifier: 'false',
  };
  const npm = new Child('setsid', command.split(' '), { cwd, env, logFile: join(cwd, 'output') });
  const read = (name: string) => attempt(() => readFileSync(join(cwd, name), 'utf8')) ?? '';
  const logs = (text: string) => waitUntil(text, 60_000, () => read('log').includes(text));
  await logs('ready to serve client requests');
  const pid = Number(read('pid'));
  const isRunning = () => /^State:\s+[^Z]/m.test(attempt(() => readFileSync(`/proc/${pid}/status`, 'utf8')) ?? '');
  t.after(() => isRunning() && process.kill(pid, 'SIGKILL'));
  return { npm, logs, client, pid };
}

/** The expiry of a lease shows that the member has run for many checks of its parent. */
async function assertKeepsRunning(url: string | undefined): Promise<void> {
  const post = async (path: string, body: string) =>
    (await fetch(`${url}/v3/${path}`, { method: 'POST', body })).text();
  await post('lease/grant', '{"TTL":1}');
  await waitUntil('the expiry', 60_000, async () => !(await post('lease/leases', '{}')).includes('"ID"'));
  assert.equal((await fetch(`${url}/readyz`)).status, 200);
}

for (const command of ['npm start', 'npx --no -- quorate --name=m1']) {
  test(`SIGTERM to "${command}" stops the member in order`, { skip }, async (t) => {
    const { npm, logs } = await startWithNpm(t, command);
    await npm.stop('SIGTERM');
    await logs('closed etcd server');
  });
}

test('SIGTERM to the process group of npm stops the member in order', { skip }, async (t) => {
  const { npm, logs } = await startWithNpm(t, 'npm start');
  process.kill(-npm.pid, 'SIGTERM');
  await logs('closed etcd server');
});

test('a member under nohup outlives npm and its shell', { skip }, async (t) => {
  const { npm, client } = await startWithNpm(t, 'nohup npm start');
  process.kill(-npm.pid, 'SIGHUP');
  await npm.expectExit();
  await assertKeepsRunning(client);
});

for (const start of ['quorate &', 'setsid --fork quorate;']) {
  test(`a member outlives the script "${start}"`, { skip }, async (t) => {
    const { npm, client } = await startWithNpm(t, 'npm start', `${start} until grep -qs ready log; do sleep 0.1; done`);
    await npm.expectExit();
    await assertKeepsRunning(client);
  });
}

test('only a shell that runs the script in the foreground counts as waiting', () => {
  const waits = (command: string, script = command) => isWaitingShell(['sh', '-c', command], script);
  assert.ok(waits('tsc && quorate 2>&1'));
  assert.ok(waits("quorate --name 'a&b'", 'quorate'));
  assert.ok(!waits('nohup quorate & sleep 5'));
  assert.ok(!waits('quorate', 'node --test'));
  assert.ok(!isWaitingShell(['node', 'daemon.js', 'quorate'], 'quorate'));
});
