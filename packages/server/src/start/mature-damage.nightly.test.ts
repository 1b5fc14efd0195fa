import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { copyFile, open, readFile } from 'node:fs/promises';
import { type TestContext, test } from 'node:test';
import { type Logger, silentLogger } from '@quorate/base';
import { NodeDisk } from '@quorate/base/node';
import { type Client, compare, op } from '@quorate/client';
import { scratchDir } from '@quorate/harness';
import { restoreSnapshot } from '@quorate/recovery';
import { makeBootstrap } from '@quorate/state-machine';
import { layoutOf } from '@quorate/storage';
import { until } from '../testing/local-cluster.ts';
import { memberDeps } from '../testing/member-deps.ts';
import { startQuorate } from './start-quorate.ts';

const keys = 60;
const textOf = (i: number) => `<value-${i}>`.padEnd(3000, 'x');
const dataLoss = /damaged page of the database/;
const create = (client: Client, key: string, value: string) =>
  client
    .transaction()
    .if(compare.modRevision(key, '=', 0))
    .do(op.put(key, value))
    .commit();

/** Returns a directory whose log lacks the writes of its keys. The keys from 20 to 29 are deleted. */
async function makeMature(): Promise<string> {
  const [young, dataDir] = [scratchDir('young'), scratchDir('mature')];
  const first = await startQuorate({ dataDir: young });
  const client = first.client();
  await client.compact((await client.put('first', '')).revision);
  for (let i = 0; i < keys; i++) await create(client, `k/${i}`, textOf(i));
  for (let i = 20; i < 30; i++) await client.delete(`k/${i}`);
  await create(client, 'last', textOf(keys));
  await first.stop();
  const deps = memberDeps(new NodeDisk());
  const bootstrap = makeBootstrap(deps.sha1, [{ name: 'default', peerUrls: ['http://localhost:2380'] }], 'token');
  const member = { memberId: bootstrap.members[0]?.id ?? 0n, clusterId: bootstrap.clusterId, bootstrap };
  const createDatabase = (path: string) => copyFile(layoutOf(young).database, path);
  await restoreSnapshot(deps, { layout: layoutOf(dataDir), member, bumpRevision: 0, createDatabase });
  return dataDir;
}

/** Changes each copy of a value. `y` flips one bit, and `yy` is too much for the checksum. */
async function damage(dataDir: string, i: number, text = 'yy'): Promise<void> {
  const path = layoutOf(dataDir).database;
  const content = await readFile(path, 'latin1');
  const file = await open(path, 'r+');
  for (const { index } of content.matchAll(new RegExp(`<value-${i}>`, 'g'))) await file.write(text, index + 20);
  await file.close();
}

async function start(t: TestContext, dataDir: string, flags: Record<string, string | boolean> = {}) {
  const lines: string[] = [];
  const log = (message: string, fields?: object) =>
    void lines.push(`${message} ${JSON.stringify(fields, (_, value) => (typeof value === 'bigint' ? '' : value))}`);
  const logger: Logger = { ...silentLogger, warn: log, error: log };
  const member = await startQuorate({ dataDir, flags, logger, onFatal: (error) => log(`failed: ${error}`) });
  t.after(() => member.stop());
  const client = member.client();
  const logged = (pattern: RegExp) =>
    until(() => {
      assert.doesNotMatch(lines.join('\n'), flags['continue-after-damage'] ? /^failed:/m : /^failed:|starting again/m);
      return lines.some((line) => pattern.test(line));
    });
  return { member, client, logged };
}

/** Starts a member whose scrubber has found the damage of a value. */
async function startDamaged(t: TestContext, i: number) {
  const dataDir = await makeMature();
  const started = await start(t, dataDir, { 'scrub-interval': '100ms', autopilot: true });
  await damage(dataDir, i);
  await started.logged(/nothing can repair/);
  return { ...started, dataDir };
}

const compactAll = async (client: Client) =>
  client.compact((await client.put('other', '')).revision, { physical: true });

async function saveSnapshot(client: Client): Promise<void> {
  for await (const _ of client.maintenance.snapshot());
}

async function expectKeys(client: Client, ...others: number[]): Promise<void> {
  for (let i = 0; i < keys; i++)
    if (!others.includes(i))
      assert.equal((await client.get(`k/${i}`))?.value, i >= 20 && i < 30 ? undefined : textOf(i));
}

test('a mature member restores a flipped bit at its start, in a read and in a snapshot', async (t) => {
  const dataDir = await makeMature();
  await (await start(t, dataDir)).member.stop();
  await damage(dataDir, 25, 'y');
  const { client, logged } = await start(t, dataDir);
  await logged(/wrote it again/);
  await damage(dataDir, 40, 'y');
  await expectKeys(client);
  await damage(dataDir, 26, 'y');
  // The member first tries to get a copy from its log.
  await assert.rejects(saveSnapshot(client), { symbol: 'MemberStalled' });
  await until(() => !/<value-26>x+y/.test(readFileSync(layoutOf(dataDir).database, 'latin1')));
  await saveSnapshot(client);
  assert.doesNotMatch(await readFile(layoutOf(dataDir).database, 'latin1'), /<value-(25|26)>x+y/);
});

test('a mature member serves beside a damaged page, and each reader of the page fails with the way out', async (t) => {
  const { client, logged } = await startDamaged(t, 40);
  await logged(/"keys":\[[^\]]*"k\/40".*quorate recover/);
  const compared = client
    .transaction()
    .if(compare.value('k/40', '=', ''))
    .do(op.put('never', ''));
  const readers: (() => Promise<unknown>)[] = [
    () => client.get('k/40'),
    async () => {
      for await (const _ of client.range({ prefix: 'k/' }));
    },
    () => client.transaction().do(op.get('k/40')).commit(),
    () => compared.commit(),
    () => client.transaction().do(op.put('applied', '1'), op.get('k/40')).commit(),
    () => client.maintenance.hashKeys(),
    () => client.maintenance.defragment(),
    () => saveSnapshot(client),
  ];
  for (const read of readers) await assert.rejects(read, dataLoss, String(read));
  await assert.rejects(async () => {
    for await (const _ of client.watch({ prefix: 'k/' }, { fromRevision: 3 }));
  }, /compacted/);
  assert.deepEqual([await client.get('never'), (await client.get('applied'))?.value], [undefined, '1']);
  await compactAll(client);
  await logged(/the compaction leaves damaged pages/);
  await expectKeys(client, 40, 41);
});

test('a compaction removes a damaged page of deleted keys, so that the member can start again', async (t) => {
  const { member, client, logged, dataDir } = await startDamaged(t, 25);
  await compactAll(client);
  await logged(/removed a damaged page/);
  await saveSnapshot(client);
  await member.stop();
  await expectKeys((await start(t, dataDir)).client);
});

test('new values for the damaged keys and a compaction repair a member, and no deleted key returns', async (t) => {
  const { member, client, logged, dataDir } = await startDamaged(t, 40);
  await compactAll(client);
  await logged(/the compaction leaves damaged pages/);
  for (const i of [39, 40, 41]) await client.put(`k/${i}`, textOf(i));
  await compactAll(client);
  await member.stop();
  const again = await start(t, dataDir);
  await expectKeys(again.client);
  await again.client.maintenance.defragment();
  assert.doesNotMatch(await readFile(layoutOf(dataDir).database, 'latin1'), /k\/25/);
});

test('a deleted key does not return if its damaged page becomes readable after a compaction', async (t) => {
  const { member, client, logged, dataDir } = await startDamaged(t, 40);
  await damage(dataDir, 25);
  await compactAll(client);
  await logged(/the compaction leaves damaged pages/);
  await member.stop();
  for (const i of [25, 40]) await damage(dataDir, i, 'xx');
  await expectKeys((await start(t, dataDir)).client);
});

test('a member continues to commit although the page of its newest revision is damaged', async (t) => {
  const { member, client, dataDir } = await startDamaged(t, keys);
  await assert.rejects(
    client
      .transaction()
      .do(op.put('last', 'new', { previous: true }))
      .commit(),
    /was applied/,
  );
  for (const i of [58, 59]) await client.put(`k/${i}`, textOf(i));
  await compactAll(client);
  await member.stop();
  const again = await start(t, dataDir);
  await expectKeys(again.client);
  assert.equal((await again.client.get('last'))?.value, 'new');
});

test('a member saves its last transactions before it salvages its files', async (t) => {
  const dataDir = await makeMature();
  const { client, logged } = await start(t, dataDir, { 'scrub-interval': '100ms', 'continue-after-damage': true });
  for (let i = 0; i < 10; i++) await create(client, `pod/${i}`, `${i}`);
  await damage(dataDir, 7);
  await logged(/continuing after damage/);
  for (let i = 0; i < 10; i++) assert.equal((await client.get(`pod/${i}`))?.value, `${i}`);
});

test('a put to a damaged key ends the watch that needs its previous value, and not the member', async (t) => {
  const { client } = await startDamaged(t, 40);
  const { revision } = await client.put('k/marker', '');
  const events = client.watch({ prefix: 'k/' }, { fromRevision: revision, previous: true })[Symbol.asyncIterator]();
  await events.next();
  const ended = assert.rejects(events.next(), /compacted/);
  await client.put('k/40', 'new');
  await ended;
  assert.equal((await client.get('k/40'))?.value, 'new');
});

test('a client logs in again after a salvage, although its token names an index that the new log lacks', async (t) => {
  const dataDir = await makeMature();
  const flags = { 'scrub-interval': '100ms', 'continue-after-damage': true, 'bcrypt-cost': '4' };
  const { member, client, logged } = await start(t, dataDir, flags);
  const [url] = member.clientUrls;
  const post = async (path: string, body: object, authorization = '') =>
    (
      await fetch(`${url}/v3/${path}`, {
        method: 'POST',
        body: JSON.stringify(body),
        headers: { authorization, connection: 'close' },
      })
    ).text();
  for (let i = 0; i < 20; i++) await client.put('other', '');
  const root = { name: 'root', password: 'p' };
  await post('auth/user/add', root);
  await post('auth/user/grant', { user: 'root', role: 'root' });
  await post('auth/enable', {});
  const { token } = JSON.parse(await post('auth/authenticate', root));
  await damage(dataDir, 7);
  await logged(/continuing after damage/);
  assert.match(await post('kv/range', { key: btoa('last') }, token), /invalid auth token/);
  assert.match(await (await fetch(`${url}/metrics`)).text(), /^quorate_salvaged_timestamp_seconds [1-9]/m);
});
