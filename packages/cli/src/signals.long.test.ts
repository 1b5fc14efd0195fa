import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { prepareCluster, prepareServer, spawnServer } from '@quorate/harness';

const main = fileURLToPath(new URL('./main.js', import.meta.url));
const newNamespace = ['--pid', '--fork', '--kill-child', '--mount-proc'];
const noNamespaces = spawnSync('unshare', [...newNamespace, 'true']).status !== 0 && 'needs unshare and root';

test('a member closes its files at a SIGTERM that follows its first word of being ready', async () => {
  const member = spawnServer(await prepareServer('quorate', { command: process.execPath, commandArgs: [main] }));
  await member.child.waitForLog(/ready to serve client requests/);
  await member.stop();
  assert.match(member.child.log, /received signal.*closed etcd server/s);
});

test('SIGTERM ends process 1 of a container while it waits for a quorum', { skip: noNamespaces }, async (t) => {
  const program = { command: 'unshare', commandArgs: [...newNamespace, process.execPath, main] };
  const [own = assert.fail(), other] = await prepareCluster(['quorate', 'quorate'], program);
  // The other member never responds.
  const silent = createServer().listen(other?.peerPort, '127.0.0.1');
  t.after(() => silent.close());
  const container = spawnServer(own).child;
  await container.waitForLog(/now serving peer\/client/);
  const [first] = readFileSync(`/proc/${container.pid}/task/${container.pid}/children`, 'utf8').split(' ');
  process.kill(Number(first), 'SIGTERM');
  assert.equal(await container.exited, 2);
});
