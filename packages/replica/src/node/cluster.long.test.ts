import assert from 'node:assert/strict';
import { readFileSync, renameSync, rmSync } from 'node:fs';
import { get } from 'node:https';
import { test } from 'node:test';
import { freePorts } from '@quorate/harness';
import { Authority, CertificateFolder } from '@quorate/tls/testing';
import { hasRole, listCluster } from './testing/list-cluster.ts';

test('a named command is applied once, through any node and after a restart', async (t) => {
  const { startThree, stopAll } = await listCluster(t, 3, { snapshotEvery: 1 });
  const nodes = await startThree();
  assert.deepEqual(await Promise.all(nodes.map((node) => node.propose('a', { clientId: 'c' }))), [1, 1, 1]);
  await nodes[0].propose('b', { clientId: 'c', sequence: 2 });
  await stopAll();
  const [, node] = await startThree();
  assert.equal(await node.propose('b', { clientId: 'c', sequence: 2 }), 2);
  await assert.rejects(node.propose('a', { clientId: 'c' }), { code: 'replica/stale-sequence' });
  await assert.rejects(node.propose('x', { clientId: 'd', sequence: 2 }), { code: 'replica/session-expired' });
  assert.deepEqual(await node.list(), ['a', 'b']);
});

test('a node joins as a learner, votes, leads and is removed, and its events tell that', async (t) => {
  const { start, peers, spareUrl } = await listCluster(t, 1, { electionMs: 1000 });
  const first = await start(1);
  await first.propose('a');
  const options = { join: true, peers: { ...peers, second: spareUrl } };
  const second = await start('second', options);
  const roles: string[] = [];
  second.on('role', ({ role }) => roles.push(role));
  await first.addMember('second', spareUrl, { learner: true });
  assert.equal(await second.propose('b'), 2);
  await assert.rejects(first.transferLeadership('second'), /not a voter/);
  await assert.rejects(first.removeMember(1), /last voter/);
  await assert.rejects(first.removeMember(7), /not a member/);
  await assert.rejects(first.addMember(3, spareUrl), /is the URL of node second/);
  await second.addMember('second', spareUrl);
  await second.transferLeadership('second');
  await second.removeMember('second');
  await second.stop();
  assert.deepEqual(roles, ['joining', 'learner', 'follower', 'leader', 'follower', 'removed']);
  assert.equal(await first.propose('c'), 3);
  await assert.rejects(first.addMember('second', spareUrl), /cannot be used again/);
});

test('a mistyped id or URL adds nothing, and can be corrected', async (t) => {
  const { start, peers, spareUrl, pathOf } = await listCluster(t, 1);
  const first = await start(1);
  await first.propose('a');
  const code = 'replica/membership';
  const stranger = await start(2, { peers: { 2: spareUrl }, dataDir: pathOf('stranger') });
  await assert.rejects(first.addMember(2, spareUrl), { code, message: /another cluster/ });
  await stranger.stop();
  const second = await start(2, { join: true, peers: { ...peers, 2: spareUrl } });
  await assert.rejects(first.addMember(2, `127.0.0.1:${await freePorts(1)}`, { timeoutMs: 1500 }), {
    message: /not added until it responds.*ECONNREFUSED/,
    mayBeApplied: false,
  });
  await assert.rejects(first.addMember(3, spareUrl), { code, message: /has the id 2/, mayBeApplied: false });
  await assert.rejects(first.addMember(2, spareUrl.replace('127.0.0.1', 'localhost')), { code });
  assert.equal(first.status().members.length, 1);
  await first.addMember(2, spareUrl);
  assert.deepEqual(await second.list(), ['a']);
});

test('a removal that would cost the majority is not made', async (t) => {
  const [one, , three] = await (await listCluster(t, 3)).startThree();
  await three.stop();
  do await one.propose('a');
  while (one.status().members.every(({ isConnected }) => isConnected));
  await assert.rejects(one.removeMember(2, { timeoutMs: 1000 }), { message: /no majority/, mayBeApplied: false });
  await one.removeMember(3);
  assert.deepEqual(
    one.status().members.map(({ id }) => id),
    ['1', '2'],
  );
});

test('a wiped node gives no majority to a node that lacks a command, and recovers when all run', async (t) => {
  const { start, startThree, stopAll, pathOf } = await listCluster(t, 3);
  const [one, two, three] = await startThree();
  await two.propose('a');
  await three.list();
  await three.stop();
  await one.propose('b');
  await stopAll();
  rmSync(pathOf(2), { recursive: true });
  const [wiped, behind] = [await start(2), await start(3)];
  await hasRole(wiped, 'recovering');
  await assert.rejects(wiped.propose('c', { timeoutMs: 1500 }), /has lost its directory/);
  assert.equal(behind.status().leader, undefined);
  await start(1);
  assert.equal(await wiped.propose('d'), 3);
  assert.deepEqual(await wiped.list(), ['a', 'b', 'd']);
});

test('the directory of another node or cluster is refused, even with the same options, and stays whole', async (t) => {
  const { start, startThree, stopAll, pathOf, peers, spareUrl } = await listCluster(t, 3, { electionMs: 1000 });
  for (const node of await startThree()) await node.propose('old');
  await stopAll();
  const code = 'replica/other-cluster';
  await assert.rejects(start(1, { dataDir: pathOf(2) }), { code, message: /belongs to node 2/ });
  await assert.rejects(start(1, { cluster: 'test' }), { code });
  await assert.rejects(start(1, { peers: { ...peers, 2: spareUrl } }), { code });
  for (const id of [1, 2, 3]) renameSync(pathOf(id), pathOf(`old-${id}`));
  const [one, two, three] = await startThree();
  for (const node of [one, two]) await node.propose('new');
  await three.stop();
  await assert.rejects(start(3, { dataDir: pathOf('old-3') }), {
    code,
    message: /another cluster than the nodes 1, 2/,
  });
  await stopAll();
  const [early, right] = [await start(3, { dataDir: pathOf('old-3') }), await start(1), await start(2)];
  assert.equal((await early.failure).code, code);
  assert.deepEqual(await right.list(), ['new', 'new']);
  await stopAll();
  const old = await Promise.all([3, 2, 1].map((id) => start(id, { dataDir: pathOf(`old-${id}`) })));
  assert.deepEqual(await old[0]?.list(), ['old', 'old', 'old']);
});

test('with TLS only nodes with a certificate of the authority take part', async (t) => {
  const [folder, authority] = [new CertificateFolder(), new Authority()];
  t.after(() => folder.remove());
  const caFile = folder.write(authority.certificate);
  const { start, peers } = await listCluster(t, 3, { tls: { ...authority.issueFiles(folder), caFile } });
  const [one] = await Promise.all([start(1), start(2)]);
  const stranger = await start(3, { tls: { ...new Authority('other').issueFiles(folder), caFile } });
  assert.equal(await one.propose('a'), 1);
  await assert.rejects(stranger.propose('b', { timeoutMs: 500 }), { code: 'replica/timeout', mayBeApplied: false });
  const status = (pair: object) =>
    new Promise((resolve, reject) => {
      const options = { ca: readFileSync(caFile), agent: false, ...pair };
      get(`https://${peers[1]}/replica/cluster`, options, (response) => resolve(response.resume().statusCode)).on(
        'error',
        reject,
      );
    });
  assert.equal(await status(authority.issue()), 200);
  await assert.rejects(status({}));
  await one.stop();
  const plain = Object.fromEntries(Object.entries(peers).map(([id, url]) => [id, `http://${url}`]));
  await assert.rejects(start(1, { tls: undefined, peers: plain }), /runs with the option tls/);
});
