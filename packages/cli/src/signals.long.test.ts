import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { join } from 'node:path';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { bundleDir, type Child, prepareCluster, prepareServer, scratchDir, spawnServer } from '@quorate/harness';

const main = join(bundleDir, 'main.js');
const newNamespace = ['--pid', '--fork', '--kill-child', '--mount-proc'];
const noNamespaces = spawnSync('unshare', [...newNamespace, 'true']).status !== 0 && 'needs unshare and root';
const inContainer = { command: 'unshare', commandArgs: [...newNamespace, process.execPath, main] };

function terminate({ pid }: Child): void {
  process.kill(Number.parseInt(readFileSync(`/proc/${pid}/task/${pid}/children`, 'utf8'), 10), 'SIGTERM');
}

test('a member closes its files at a SIGTERM that follows its first word of being ready', async () => {
  const member = spawnServer(await prepareServer('quorate', { command: process.execPath, commandArgs: [main] }));
  await member.child.waitForLog(/ready to serve client requests/);
  await member.stop();
  assert.match(member.child.log, /received signal.*closed etcd server/s);
});

test('SIGTERM ends process 1 of a container while it waits for a quorum', { skip: noNamespaces }, async (t) => {
  const [own = assert.fail(), other] = await prepareCluster(['quorate', 'quorate'], inContainer);
  // The other member never responds.
  const silent = createServer().listen(other?.peerPort, '127.0.0.1');
  t.after(() => silent.close());
  const container = spawnServer(own).child;
  await container.waitForLog(/now serving peer\/client/);
  terminate(container);
  assert.equal(await container.exited, 2);
});

test('a second SIGTERM ends process 1 of a container while it stops', { skip: noNamespaces }, async () => {
  const options = await prepareServer('quorate', { ...inContainer, extraArgs: ['--shutdown-delay=20s'] });
  const container = spawnServer(options).child;
  await container.waitForLog(/ready to serve client requests/);
  terminate(container);
  await container.waitForLog(/received signal/);
  terminate(container);
  assert.equal(await container.exited, 2);
});

test('process 1 ends at a SIGTERM that arrives while its launcher plans the start', { skip: noNamespaces }, () => {
  // This script takes the place of Node.js, and plans a start that would never end.
  const folder = scratchDir('node');
  writeFileSync(join(folder, 'node'), '#!/bin/sh\nkill -TERM 1\necho exec sleep 600\n', { mode: 0o755 });
  const launcher = fileURLToPath(new URL('../bin/quorate', import.meta.url));
  const env = { ...process.env, PATH: `${folder}:${process.env.PATH}` };
  assert.equal(
    spawnSync('unshare', [...newNamespace, launcher], { env, timeout: 30_000, killSignal: 'SIGKILL' }).status,
    2,
  );
});
