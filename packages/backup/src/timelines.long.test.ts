import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { type Client, connect } from '@quorate/client';
import { waitUntil } from '@quorate/testing/network';
import { type QuorateOptions, startQuorate } from 'quorate';
import { loadCatalog } from './catalog/load-catalog.ts';
import type { JobClient } from './job/contract.ts';
import { BackupSetup } from './testing/backup-setup.ts';
import { asEtcd, lengthenLog, observed, putEach, withStatus } from './testing/clients.ts';

/** All members with the same flags have the same cluster id, as a restored one does. */
async function startClient(t: TestContext, flags: QuorateOptions['flags'] = {}): Promise<Client> {
  const member = await startQuorate({ inMemory: true, flags });
  t.after(() => member.stop());
  return member.client();
}

const until = (what: string, condition: () => boolean | Promise<boolean>) => waitUntil(what, 30_000, condition, 5);

/** Starts two jobs that continue one timeline from two copies of a cluster. */
async function startJobsOnCopies(t: TestContext, times: { listMs?: number } = {}) {
  const [setup, first, second] = [new BackupSetup(t), await startClient(t), await startClient(t)];
  for (const client of [first, second]) await client.put('a', '1');
  await (await setup.start(asEtcd(first))).stop();
  await lengthenLog(second);
  const one = await setup.start(asEtcd(first), {}, times);
  const other = await setup.start(asEtcd(second), {}, times);
  return { setup, first, second, one, other };
}

test('a compaction past the job begins a new timeline, and the gap is reported', async (t) => {
  const [setup, client] = [new BackupSetup(t), await startClient(t)];
  await client.put('a', '1');
  await (await setup.start(client)).stop();
  for (const key of ['b', 'c']) await client.put(key, '1');
  await client.compact(4);
  await (await setup.start(client)).stop();
  assert.match(setup.warnings.join(), /timeline ends.*compacted/);
  await assert.rejects(setup.keysAt({ revision: 3 }), /\n {2}revision 2,.*\n {2}revision 4,/);
  assert.deepEqual(await setup.keysAt(), ['a=1', 'b=1', 'c=1']);
});

test('a cluster with the same id and another history never continues a timeline', async (t) => {
  for (const [name, keys] of [
    ['a lower revision', ['x']],
    ['the same revision', ['x', 'y']],
    ['a higher revision', ['x', 'y', 'z']],
  ] as const) {
    const [setup, first, second] = [new BackupSetup(t), await startClient(t), await startClient(t)];
    const backup = await setup.start(asEtcd(first));
    await putEach(first, backup, 'a', 'b');
    await backup.stop();
    for (const key of keys) await second.put(key, '2');
    await lengthenLog(second);
    await (await setup.start(asEtcd(second))).stop();
    assert.match(setup.warnings.join(), /timeline ends.*restored/, name);
    assert.deepEqual(
      await setup.keysAt(),
      keys.map((key) => `${key}=2`),
      name,
    );
    assert.deepEqual(await setup.keysAt({ revision: 3, timeline: backup.status.timeline }), ['a=1', 'b=1'], name);
    if (keys.length < 3)
      await assert.rejects(setup.keysAt({ revision: keys.length + 1 }), { code: 'backup/choice' }, name);
  }
});

test('a shorter raft log shows a restore, although the cluster has repeated the last change', async (t) => {
  const [setup, first, second] = [new BackupSetup(t), await startClient(t), await startClient(t)];
  await lengthenLog(first);
  const backup = await setup.start(asEtcd(first));
  await putEach(first, backup, 'old', 'done');
  await backup.stop();
  for (const key of ['new', 'done']) await second.put(key, '1');
  await (await setup.start(second)).stop();
  assert.deepEqual(await setup.keysAt(), ['done=1', 'new=1']);
});

test('the instance id, or else a hash, shows another cluster that has repeated the last change', async (t) => {
  for (const isEtcd of [false, true]) {
    const [setup, first, second] = [new BackupSetup(t), await startClient(t), await startClient(t)];
    for (const key of ['old', 'done']) await first.put(key, '1');
    for (const key of ['new', 'done']) await second.put(key, '1');
    const backup = await setup.start(isEtcd ? asEtcd(first) : first, { hashIntervalMs: Number(isEtcd) });
    if (isEtcd) await until('the hash', () => setup.names('hashes').length > 0);
    await backup.stop();
    await lengthenLog(second);
    await (await setup.start(second)).stop();
    assert.deepEqual(await setup.keysAt(), ['done=1', 'new=1']);
  }
});

test('a cluster that was rolled back is noticed, although it has repeated the last change', async (t) => {
  const [setup, first, second] = [new BackupSetup(t), await startClient(t), await startClient(t)];
  const backup = await setup.start(asEtcd(first));
  await putEach(first, backup, 'common', 'old', 'done');
  await backup.stop();
  for (const key of ['common', 'new', 'done']) await second.put(key, '1');
  await lengthenLog(second);
  await (await setup.start(asEtcd(second))).stop();
  assert.deepEqual(await setup.keysAt(), ['common=1', 'done=1', 'new=1']);
});

test('a running job notices such a cluster after a new connection', async (t) => {
  const [setup, first, second] = [new BackupSetup(t), await startClient(t), await startClient(t)];
  let current = first;
  const backup = await setup.start(
    asEtcd({ call: (...args) => current.call(...args), stream: (...args) => current.stream(...args) }),
  );
  await putEach(first, backup, 'common', 'old', 'done');
  for (const key of ['common', 'new', 'done']) await second.put(key, '1');
  await lengthenLog(second);
  current = second;
  await first.close();
  await until('the warning', () => setup.warnings.join().includes('the timeline ends'));
  await backup.flush();
  assert.deepEqual(await setup.keysAt(), ['common=1', 'done=1', 'new=1']);
});

test('a new timeline begins when a member does not confirm the last hash, at a start and after a new connection', async (t) => {
  const [setup, client] = [new BackupSetup(t), await startClient(t)];
  let [offset, breaks] = [0, false];
  const repaired: JobClient = {
    ...observed(client, () => {
      if (!breaks) return;
      breaks = false;
      throw new Error('the connection is lost');
    }),
    async call(method, request, options) {
      const response = await client.call(method, request, options);
      return method.name === 'HashKV' ? { ...response, hash: (response as { hash: number }).hash + offset } : response;
    },
  };
  const startWithHash = async () => {
    const backup = await setup.start(repaired, { hashIntervalMs: 3_600_000 });
    await until('the hash', () => setup.names('hashes').some((name) => name.startsWith(backup.status.timeline)));
    return backup;
  };
  await client.put('a', '1');
  const first = await startWithHash();
  await first.stop();
  offset++;
  const second = await startWithHash();
  const { timeline } = second.status;
  assert.notEqual(timeline, first.status.timeline);
  [offset, breaks] = [2, true];
  await client.put('b', '1');
  await until('the next timeline', () => second.status.timeline !== timeline);
  assert.match(setup.warnings.at(-1) ?? '', /a member was corrupt/);
});

test('of two jobs that continue one timeline from copies of a cluster, one begins its own, and the user chooses', async (t) => {
  const { setup, first, second, one, other } = await startJobsOnCopies(t);
  assert.equal(one.status.timeline, other.status.timeline);
  await putEach(first, one, 'b');
  await second.put('x', '1');
  await until('two timelines', () => one.status.timeline !== other.status.timeline);
  await putEach(second, other, 'y');
  await putEach(first, one, 'c');
  await Promise.all([one.stop(), other.stop()]);
  await assert.rejects(setup.keysAt(), { code: 'backup/choice' });
  assert.deepEqual(await setup.keysAt({ timeline: one.status.timeline }), ['a=1', 'b=1', 'c=1']);
  assert.deepEqual(await setup.keysAt({ timeline: other.status.timeline }), ['a=1', 'x=1', 'y=1']);
});

test('a restore fails if two jobs have not noticed that their clusters differ', async (t) => {
  const { setup, first, second, one, other } = await startJobsOnCopies(t, { listMs: 60_000 });
  await putEach(first, one, 'b');
  await putEach(second, other, 'x');
  // A stop would notice it, but a kill leaves these files.
  const files = [...setup.files];
  await Promise.all([one.stop(), other.stop()]);
  setup.files.clear();
  for (const [name, content] of files) setup.files.set(name, content);
  assert.match((await setup.verify())[0]?.problem ?? '', /does not continue/);
  await assert.rejects(setup.keysAt({ revision: 3 }), /different histories/);
});

test('a restore does not apply the changes of one copy of a cluster to the snapshot of the other copy', async (t) => {
  const { setup, first, second, one, other } = await startJobsOnCopies(t, { listMs: 60_000 });
  await putEach(first, one, 'b');
  await first.auth.addRole('reader');
  await one.flush();
  await putEach(second, other, 'x', 'y');
  await assert.rejects(setup.keysAt({ revision: 4 }), /different histories/);
});

test('a job follows the timeline that a stopped job has begun at the same time for the same cluster', async (t) => {
  const [setup, client] = [new BackupSetup(t), await startClient(t)];
  await client.put('a', '1');
  const [one, other] = await Promise.all([setup.start(client), setup.start(client)]);
  await assert.rejects(setup.keysAt(), { code: 'backup/choice' });
  await other.stop();
  await putEach(client, one, 'b');
  await until('one latest timeline', () => setup.keysAt().then(Boolean, () => false));
  assert.deepEqual(await setup.keysAt(), ['a=1', 'b=1']);
});

test('a job saves nothing from a member with a CORRUPT alarm, and a new snapshot after the alarm', async (t) => {
  const [setup, client] = [new BackupSetup(t), await startClient(t)];
  const { memberId } = await client.maintenance.status();
  let [errors, moves]: [string[], number] = [[], 0];
  const backup = await setup.start({ ...withStatus(client, () => ({ errors })), avoidEndpoint: () => moves++ });
  await putEach(client, backup, 'a');
  errors = [`memberID:${memberId} alarm:CORRUPT `];
  await until('two attempts to leave', () => moves > 1);
  assert.match(backup.status.problem ?? '', /member \w+ has a CORRUPT alarm/);
  assert.deepEqual([backup.status.healthy, setup.names('snapshots').length], [false, 1]);
  assert.match((await setup.verify())[0]?.warning ?? '', /CORRUPT/);
  errors = [];
  await backup.flush();
  assert.deepEqual([backup.status.healthy, setup.names('snapshots').length], [true, 2]);
});

test('a job saves a snapshot at its start if the cluster has compacted the revision of its last hash', async (t) => {
  const [setup, client] = [new BackupSetup(t), await startClient(t)];
  await client.put('a', '1');
  const first = await setup.start(client, { hashIntervalMs: 3_600_000 });
  await until('the hash', () => setup.names('hashes').length > 0);
  await putEach(client, first, 'b', 'c');
  await first.stop();
  await client.compact(3);
  const second = await setup.start(client);
  await until('the snapshot', () => setup.names('snapshots').length === 2);
  assert.equal(second.status.timeline, first.status.timeline);
});

test('a job saves the users again at its start, because another history may have as many changes of them', async (t) => {
  const [setup, client] = [new BackupSetup(t), await startClient(t)];
  await client.auth.addRole('reader');
  await client.put('a', '1');
  for (let i = 0; i < 2; i++) await (await setup.start(client)).stop();
  assert.equal(setup.names('snapshots').length, 2);
  assert.equal((await loadCatalog(setup.openStore())).length, 1);
});

test('a job saves a snapshot if the member fails to give the last hash after a new connection', async (t) => {
  const [setup, client] = [new BackupSetup(t), await startClient(t)];
  let [breaks, refuses] = [false, false];
  const unreliable: JobClient = {
    ...observed(client, () => {
      if (!breaks) return;
      breaks = false;
      throw new Error('the connection is lost');
    }),
    async call(method, request, options) {
      if (refuses && method.name === 'HashKV') throw new Error('the member is busy');
      return client.call(method, request, options);
    },
  };
  await client.put('a', '1');
  await setup.start(unreliable, { hashIntervalMs: 3_600_000 });
  await until('the hash', () => setup.names('hashes').length > 0);
  [breaks, refuses] = [true, true];
  await client.put('b', '1');
  await until('the snapshot', () => setup.names('snapshots').length === 2);
});

test('a job is unhealthy while its endpoints belong to several clusters', async (t) => {
  const start = async (token: string) => {
    const member = await startQuorate({ inMemory: true, flags: { 'initial-cluster-token': token } });
    t.after(() => member.stop());
    return member.clientUrls[0] as string;
  };
  const [own, other] = [await start('production'), await start('staging')];
  const client = await connect(own);
  t.after(() => client.close());
  const backup = await new BackupSetup(t).start(client);
  client.setEndpoints([own, other]);
  await until('the problem', () => /has the cluster id .* has the cluster id/.test(backup.status.problem ?? ''));
  assert.equal(backup.status.healthy, false);
  client.setEndpoints([own]);
  await until('the health', () => backup.status.healthy);
});
