import assert from 'node:assert/strict';
import { test } from 'node:test';
import { gatewayWith } from '../../testing/fake-gateway.ts';
import { KeyTree } from './key-tree.ts';
import { burstMs, requestsPerSecondMax, timeShareMax } from './request-budget.ts';
import { inactiveMsMax, TreeFollower } from './tree-follower.ts';

const intervalMs = 2_000;
const numbered = (count: number, name: (number: number) => string) =>
  Array.from({ length: count }, (_, i) => name(1_000 + i));

/** Opens a tree on a fake server, with a simulated clock. */
async function follow(keys: string[]) {
  const { gateway, server } = gatewayWith(keys);
  const tab = { isHidden: false };
  const tree = new KeyTree(gateway, { prefix: '', separator: '/', revision: 0 });
  const clock = { nowMs: () => server.nowMs };
  const follower = new TreeFollower({ gateway, tree, clock, isHidden: () => tab.isHidden });
  await tree.open('');
  server.requests = 0;
  const tick = () => {
    server.nowMs += intervalMs;
    return follower.catchUp(server.revision);
  };
  const write = (...added: string[]) => {
    keys.push(...added);
    keys.sort();
    server.revision++;
    return tick();
  };
  const names = () => tree.rows().map((row) => ('name' in row ? row.name : row.kind));
  return { gateway, server, tab, tree, follower, tick, write, names };
}

test('an idle cluster, a hidden tab and a closed folder cause no request', async () => {
  const { server, tab, tree, tick, write, names } = await follow(['a/1']);
  await tick();
  tab.isHidden = true;
  await write('b');
  assert.equal(server.requests, 0);
  tab.isHidden = false;
  tree.close('a/');
  await tick();
  assert.deepEqual([names(), server.requests], [['a/', 'b'], 1]);
});

test('the first folder of an empty tree opens, as it does when the page loads', async () => {
  const { write, names } = await follow([]);
  await write('a/b/c');
  assert.deepEqual(names(), ['a/', 'b/', 'c']);
});

test('many open folders take turns within the rate of requests', async () => {
  const folders = numbered(90, (number) => `${number}/`);
  const { server, tree, write, names } = await follow(folders.map((folder) => `${folder}old`));
  for (const folder of folders) await tree.open(folder);
  server.requests = 0;
  for (let round = 0; round < 50; round++) await write();
  await write(...folders.map((folder) => `${folder}new`));
  for (let round = 0; round < 5; round++) await write();
  assert.equal(names().filter((name) => name === 'new').length, folders.length);
  const allowed = ((server.nowMs + burstMs) / 1_000) * requestsPerSecondMax;
  assert.ok(server.requests <= allowed + 10, `${server.requests} requests`);
});

test('slow ranges take no more than their share of the time, and the user is told', async () => {
  const { server, follower, tick, write } = await follow(['a']);
  server.requestMs = 800;
  while (server.nowMs < 600_000) await write();
  const allowedMs = (server.nowMs + burstMs) * timeShareMax;
  assert.ok(
    Math.abs(server.requests * server.requestMs - allowedMs) <= server.requestMs,
    `${server.requests} requests`,
  );
  assert.equal(follower.state.value.kind, 'throttled');
  for (let round = 0; round < 20; round++) await tick();
  assert.equal(follower.state.value.kind, 'following');
});

test('a folder grows by at most one page to keep its rows', async () => {
  const { write, names } = await follow(numbered(500, (number) => `m${number}`));
  await write('z');
  assert.deepEqual(names().slice(99), ['m1099', 'more']);
  await write('a');
  assert.ok(names().includes('m1099'));
  for (const letter of 'bcd') await write(...numbered(150, (number) => `${letter}${number}`));
  assert.equal(names().length, 201);
});

test('a page that the user loads during an update stays', async () => {
  const { tree, write, names } = await follow(numbered(150, (number) => `m${number}`));
  await Promise.all([write(), tree.showMore('')]);
  assert.equal(names().length, 150);
});

test('the rows stay after a failure, and only a compaction is not reported', async () => {
  const { server, follower, tick, write, names } = await follow(['a']);
  server.error = { code: 11, message: 'etcdserver: mvcc: required revision has been compacted' };
  await write('b');
  assert.deepEqual([names(), follower.state.value.kind], [['a'], 'following']);
  server.error = { code: 8, message: 'etcdserver: too many requests' };
  await tick();
  assert.deepEqual([names(), follower.state.value.kind], [['a'], 'failed']);
  server.error = undefined;
  await tick();
  assert.deepEqual([names(), follower.state.value.kind], [['a', 'b'], 'following']);
});

test('an expired token is not sent again, and opens no login', async () => {
  const { gateway, server, tick, write, names } = await follow(['a']);
  server.error = { code: 16, message: 'etcdserver: invalid auth token' };
  await write('b');
  await tick();
  assert.deepEqual([server.requests, server.logins], [1, 0]);
  server.error = undefined;
  gateway.token = 'new';
  await tick();
  assert.deepEqual(names(), ['a', 'b']);
});

test('a page without input stops using its token', async () => {
  const { gateway, server, follower, tick, write, names } = await follow(['a']);
  gateway.token = 'token';
  server.nowMs += inactiveMsMax;
  await write('b');
  assert.deepEqual([server.requests, follower.state.value.kind], [0, 'inactive']);
  follower.handleInput();
  await tick();
  assert.deepEqual([names(), follower.state.value.kind], [['a', 'b'], 'following']);
});
