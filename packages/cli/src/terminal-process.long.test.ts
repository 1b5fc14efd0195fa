import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { freePorts, programOnPath, scratchDir, skipWithout, waitUntil } from '@quorate/harness';

const launcher = fileURLToPath(new URL('../bin/quorate', import.meta.url));
const skip = process.platform !== 'linux' || skipWithout(programOnPath('script'));

test('the first member of three tells a terminal which members it waits for', { skip }, async (t) => {
  const [client, m1, m2, m3] = (await freePorts(4)).map((port) => `http://127.0.0.1:${port}`);
  const env = {
    PATH: process.env.PATH,
    SHELL: '/bin/sh',
    NO_COLOR: '1',
    QUORATE: launcher,
    ETCD_NAME: 'm1',
    ETCD_LISTEN_CLIENT_URLS: client,
    ETCD_ADVERTISE_CLIENT_URLS: client,
    ETCD_LISTEN_PEER_URLS: m1,
    ETCD_INITIAL_ADVERTISE_PEER_URLS: m1,
    ETCD_INITIAL_CLUSTER: `m1=${m1},m2=${m2},m3=${m3}`,
  };
  // The second command keeps the shell as the leader of the session.
  const terminal = spawn('script', ['-qec', '"$QUORATE"; true', '/dev/null'], { env, cwd: scratchDir('terminal') });
  const ended = once(terminal, 'close');
  t.after(async () => {
    const interrupt = '\x03';
    if (terminal.exitCode === null) terminal.stdin.write(interrupt);
    await ended;
  });
  let shown = '';
  terminal.stdout.on('data', (chunk) => {
    shown += chunk;
  });
  await waitUntil('the report', 30_000, () => shown.includes('voting members.\r\n'));
  // A busy machine may cause warnings about its speed.
  assert.doesNotMatch(shown, /"level":|prober|environment variable/);
  assert.ok(shown.includes(` warn  Waiting for m2 (${m2}) and m3 (${m3}). The cluster needs 2 of its 3`), shown);
});
