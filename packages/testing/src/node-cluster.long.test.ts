import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { run, scratchDir } from '@quorate/harness';

/** Prints the number of shared sockets. The primary gets the event `listening` only for these. */
const program = `import cluster from 'node:cluster';
if (cluster.isPrimary) {
  let shared = 0;
  const worker = cluster.fork();
  worker.on('listening', () => shared++);
  worker.on('message', () => {
    console.log(String(shared));
    worker.process.kill('SIGKILL');
  });
} else {
  const { startTestCluster } = await import(process.argv[2]);
  const { startReplica } = await import(process.argv[3]);
  const { freePorts } = await import(process.argv[4]);
  await startTestCluster({ members: 2 });
  const machine = { apply() {}, snapshot: () => 0, restore() {} };
  await startReplica({ id: 1, peers: { 1: '127.0.0.1:' + (await freePorts(1)) }, dataDir: 'data', machine });
  process.send('started');
}`;

test('members, replicas and test clusters share no socket with other workers of node:cluster', async () => {
  const cwd = scratchDir('workers');
  writeFileSync(join(cwd, 'program.mjs'), program);
  const modules = ['./index.ts', 'quorate/replica', './network/index.ts'].map((name) => import.meta.resolve(name));
  const { stdout, stderr } = await run(process.execPath, ['program.mjs', ...modules], { cwd, timeoutMs: 60_000 });
  assert.equal(stdout, '0\n', stderr);
});
