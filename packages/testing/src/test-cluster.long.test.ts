import assert from 'node:assert/strict';
import { once } from 'node:events';
import { test } from 'node:test';
import { Worker } from 'node:worker_threads';
import { startTestCluster } from './test-cluster.ts';

test('a cluster of three members starts, keeps its data through kills, and stops in under half a second', {
  timeout: 60_000,
}, async () => {
  const cluster = await startTestCluster({ members: 3 });
  const client = cluster.connect();
  await client.put('a', '1');
  for (const member of cluster.members) await member.kill();
  await assert.rejects(client.get('a', { timeoutMs: 200 }), { name: 'UnavailableError' });
  await Promise.all(cluster.members.map((member) => member.start()));
  assert.equal((await client.get('a'))?.value, '1');
  const startMs = performance.now();
  await cluster.stop();
  const tookMs = performance.now() - startMs;
  assert.ok(tookMs < 500, `${tookMs} ms`);
  await assert.rejects(client.get('a'), { name: 'ClosedError' });
});

test('a cluster keeps its leader while the test blocks the process', { timeout: 60_000 }, async () => {
  await using cluster = await startTestCluster({ members: 3 });
  const client = cluster.connect();
  await client.put('a', '1');
  const { raftTerm } = await client.maintenance.status();
  for (let round = 0; round < 5; round++) {
    const endMs = performance.now() + 500;
    while (performance.now() < endMs);
    // Without a leader these writes would be lost.
    await Promise.all(Array.from({ length: 100 }, () => client.put('a', '2')));
  }
  assert.equal((await client.maintenance.status()).raftTerm, raftTerm);
});

test('the leadership moves to a chosen member, and away from one that is cut off', { timeout: 60_000 }, async () => {
  await using cluster = await startTestCluster({ members: 3 });
  const leader = await cluster.leader();
  const next = await cluster.moveLeader();
  assert.notEqual(next, leader);
  assert.equal(await cluster.leader(), next);
  assert.equal(await cluster.moveLeader(leader), leader);
  const client = cluster.connect();
  leader.cutOff();
  assert.equal(await client.get('a'), undefined);
  leader.reconnect();
  assert.notEqual((await cluster.leader()).name, leader.name);
});

test('several clusters run side by side, with the flags of their members', { timeout: 60_000 }, async () => {
  await using first = await startTestCluster({ flags: { 'max-txn-ops': 1 } });
  await using second = await startTestCluster();
  await first.connect().put('a', '1');
  assert.equal(await second.connect().get('a'), undefined);
  const { op } = await import('@quorate/client');
  const two = [op.put('a', '1'), op.put('b', '1')] as const;
  await assert.rejects(
    first
      .connect()
      .transaction()
      .do(...two)
      .commit(),
    { name: 'InvalidRequestError' },
  );
  assert.equal(
    (
      await second
        .connect()
        .transaction()
        .do(...two)
        .commit()
    ).succeeded,
    true,
  );
});

test('members start one after another after all were killed, and stop while they lack a quorum', {
  timeout: 60_000,
}, async () => {
  await using cluster = await startTestCluster({ members: 3 });
  const client = cluster.connect();
  await client.put('a', '1');
  const first = await cluster.leader();
  for (const member of cluster.members) await member.kill();
  await first.start();
  await assert.rejects(client.get('a', { timeoutMs: 200 }));
  await first.kill();
  first.cutOff();
  for (const member of cluster.members) await member.start();
  first.reconnect();
  assert.equal((await client.get('a'))?.value, '1');
});

test('a cluster elects leaders under fake timers', { timeout: 60_000 }, async (t) => {
  t.mock.timers.enable();
  await using cluster = await startTestCluster({ members: 3 });
  await (await cluster.leader()).kill();
  await cluster.leader();
  await cluster.connect().put('a', '1');
});

test('a cluster in another thread leaves the ports of a killed member alone', { timeout: 60_000 }, async (t) => {
  const script = `import(${JSON.stringify(new URL('./index.ts', import.meta.url))}).then(async ({ startTestCluster }) => {
    const { parentPort } = require('node:worker_threads');
    const { members: [member] } = await startTestCluster();
    await member.kill();
    parentPort.on('message', () => member.start().then(() => parentPort.postMessage('started'))).postMessage('killed');
  })`;
  const workers = [0, 1].map(() => new Worker(script, { eval: true }));
  t.after(() => Promise.all(workers.map((worker) => worker.terminate())));
  const answers = () => Promise.all(workers.map((worker) => once(worker, 'message')));
  await answers();
  for (const worker of workers) worker.postMessage('start');
  assert.deepEqual(await answers(), [['started'], ['started']]);
});

test('a cluster with a small quota keeps its history and raises NOSPACE, as a server does', async () => {
  await using cluster = await startTestCluster({ flags: { 'quota-backend-bytes': 1_000_000 } });
  const client = cluster.connect();
  const rewrite = async () => {
    for (let i = 0; i < 15; i++) await client.put('key', 'x'.repeat(100_000));
  };
  await assert.rejects(rewrite(), { name: 'NoSpaceError' });
});
