import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { type Client, op } from '@quorate/client';
import { waitUntil } from '@quorate/testing/network';
import { type QuorateOptions, startQuorate } from 'quorate';
import { loadCatalog } from './catalog/load-catalog.ts';
import { generateKey } from './node/coding.ts';
import { startBackup } from './node/start-backup.ts';
import { BackupSetup } from './testing/backup-setup.ts';
import { observed, putEach, withLowLimit } from './testing/clients.ts';

/** All members with the same flags have the same cluster id, as a restored one does. */
async function startClient(t: TestContext, flags: QuorateOptions['flags'] = {}): Promise<Client> {
  const member = await startQuorate({ inMemory: true, flags });
  t.after(() => member.stop());
  return member.client();
}

const until = (what: string, condition: () => boolean | Promise<boolean>) => waitUntil(what, 30_000, condition, 5);

const problemsOf = async (setup: BackupSetup) => (await setup.verify()).flatMap(({ problem }) => problem ?? []);

function flipBit(setup: BackupSetup, name: string): void {
  const content = setup.files.get(name) as Uint8Array;
  content[content.length >> 1] = (content[content.length >> 1] as number) ^ 1;
}

async function nextMillisecond(): Promise<number> {
  const startMs = Date.now();
  await until('the clock', () => Date.now() > startMs + 1);
  return startMs + 1;
}

const segmentWith = (setup: BackupSetup, revision: number): string =>
  setup
    .names('changes')
    .find((name) => name.includes(`${revision - 1}-${String(revision).padStart(16, '0')}-`)) as string;

test('every revision and time is restored with whole transactions and the leases, and the job changes nothing', async (t) => {
  const [setup, client] = [new BackupSetup(t), await startClient(t)];
  await client.put('old', '1', { lease: await client.grantLease(300) });
  const backup = await setup.start(client, { intervalMs: 3_600_000 });
  await client.transaction().do(op.put('a', '1'), op.put('b', ''), op.delete('old')).commit();
  await client.put('c', '1', { lease: await client.grantLease(700) });
  await backup.flush();
  const timeMs = await nextMillisecond();
  await client.delete({ prefix: '' });
  assert.equal(await backup.stop(), true);
  assert.deepEqual(await setup.keysAt({ revision: 2 }), ['old=1/300']);
  assert.deepEqual(await setup.keysAt({ revision: 3 }), ['a=1', 'b=']);
  assert.deepEqual(await setup.keysAt({ timeMs }), ['a=1', 'b=', 'c=1/700']);
  assert.deepEqual(await setup.keysAt(), []);
  await assert.rejects(setup.keysAt({ revision: 6 }), /nearest.*\n {2}revision 5,/);
  await assert.rejects(setup.keysAt({ revision: 1 }), /nearest.*\n {2}revision 2,/);
  await assert.rejects(setup.keysAt({ timeMs: timeMs + 60_000 }), /nearest.*\n {2}revision 5,/);
  assert.equal((await client.maintenance.status()).revision, 5);
  assert.deepEqual(setup.warnings, []);
});

test('a transaction that needs several responses is saved whole, and proves the history after a restart', async (t) => {
  const [setup, client] = [new BackupSetup(t), await startClient(t, { 'max-request-bytes': 200_000 })];
  const keys = Array.from({ length: 60 }, (_, i) => `${i}`.padEnd(30_000, 'k'));
  await Promise.all(keys.map((key) => client.put(key, '')));
  await (await setup.start(client)).stop();
  let fragments = 0;
  const counting = observed(withLowLimit(client), ({ fragment }) => {
    if (fragment) fragments++;
  });
  // A job that is behind by large values asks for fragments.
  const putLargeValues = () => Promise.all(Array.from({ length: 20 }, () => client.put('a', 'x'.repeat(10_000))));
  await putLargeValues();
  await client.delete({ prefix: '' });
  await (await setup.start(counting)).stop();
  assert.deepEqual(await setup.keysAt(), []);
  await putLargeValues();
  await client.put('a', '1');
  await (await setup.start(counting)).stop();
  assert.deepEqual(await setup.keysAt(), ['a=1']);
  assert.ok(fragments > 1);
  assert.equal(setup.names('snapshots').length, 1);
});

test('a large delete is not fetched in fragments, for which etcd needs minutes', async (t) => {
  const [setup, client] = [new BackupSetup(t), await startClient(t, { 'max-txn-ops': 10_000 })];
  const keys = Array.from({ length: 40_000 }, (_, i) => `${i}`.padEnd(70, 'k'));
  for (let i = 0; i < keys.length; i += 10_000) {
    await client
      .transaction()
      .do(...keys.slice(i, i + 10_000).map((key) => op.put(key, '')))
      .commit();
  }
  let fragments = 0;
  const counting = observed(withLowLimit(client), ({ fragment }) => {
    if (fragment) fragments++;
  });
  await (await setup.start(counting)).stop();
  for (let i = 0; i < 20; i++) await client.put('a', '1');
  await client.delete({ prefix: '' });
  const backup = await setup.start(counting);
  await backup.stop();
  await client.put('b', '1');
  await (await setup.start(counting)).stop();
  assert.equal(fragments, 0);
  assert.deepEqual(await setup.keysAt(), ['b=1']);
  assert.deepEqual(setup.warnings, []);
});

test('a job that was stopped catches up, but does not guess the times of that period', async (t) => {
  const [setup, client] = [new BackupSetup(t), await startClient(t)];
  await client.put('a', '1');
  await (await setup.start(client)).stop();
  const stoppedMs = Date.now();
  await client.put('b', '1');
  setup.clock.wallMs = () => Date.now() + 600_000;
  await (await setup.start(client)).stop();
  assert.deepEqual(await setup.keysAt({ revision: 3 }), ['a=1', 'b=1']);
  await assert.rejects(setup.keysAt({ timeMs: stoppedMs + 300_000 }), /unknown.*\n {2}revision 2,.*\n {2}revision 3,/);
  assert.deepEqual(await setup.keysAt({ timeMs: stoppedMs }), ['a=1']);
  assert.equal(setup.names('snapshots').length, 1);
});

test('a watch that skips a revision is opened again, and the timeline continues', async (t) => {
  const [setup, client] = [new BackupSetup(t), await startClient(t)];
  let isDropping = false;
  const dropping = observed(client, () => {
    const keeps = !isDropping;
    isDropping = false;
    return keeps;
  });
  const backup = await setup.start(dropping);
  await putEach(client, backup, 'a');
  isDropping = true;
  await client.put('b', '1');
  await until('the lost response', () => !isDropping);
  await putEach(client, backup, 'c');
  assert.deepEqual(await setup.keysAt({ revision: 3 }), ['a=1', 'b=1']);
  assert.deepEqual(setup.warnings, []);
});

test('a time that the clock has shown twice is refused, and other times keep their revisions', async (t) => {
  const [setup, client] = [new BackupSetup(t), await startClient(t)];
  let offsetMs = 0;
  setup.clock.wallMs = () => Date.now() + offsetMs;
  const backup = await setup.start(client);
  await putEach(client, backup, 'a');
  const timeMs = await nextMillisecond();
  await backup.flush();
  for (const key of ['b', 'c']) {
    offsetMs = key === 'b' ? 86_400_000 : -86_400_000;
    await putEach(client, backup, key);
  }
  assert.deepEqual(await setup.keysAt({ timeMs }), ['a=1']);
  await assert.rejects(setup.keysAt({ timeMs: timeMs + 3_600_000 }), /cannot be restored/);
  offsetMs = timeMs - 500 - Date.now();
  await until('the same time', () => setup.clock.wallMs() > timeMs);
  await backup.stop();
  await assert.rejects(setup.keysAt({ timeMs }), /twice, at revision 2 and at revision 4/);
});

test('a pause that only a wrong clock has made long does not count as idle', async (t) => {
  const [setup, client] = [new BackupSetup(t), await startClient(t)];
  let offsetMs = 0;
  setup.clock.wallMs = () => Date.now() + offsetMs;
  await client.put('a', '1');
  const first = await setup.start(client);
  await putEach(client, first, 'b');
  await first.stop();
  const timeMs = Date.now() + 60_000;
  offsetMs = 3_600_000;
  const second = await setup.start(client);
  await putEach(client, second, 'c');
  offsetMs = 120_000;
  await putEach(client, second, 'd');
  await second.stop();
  await assert.rejects(setup.keysAt({ timeMs }), /nearest.*\n {2}revision 3,.*\n {2}revision [45],/);
});

test('a missing or archived snapshot is reported, and the job warns once', async (t) => {
  const [setup, client] = [new BackupSetup(t), await startClient(t)];
  const backup = await setup.start(client);
  for (const role of ['a', 'b']) {
    await client.auth.addRole(role);
    await putEach(client, backup, role);
  }
  const [oldest = '', middle = ''] = setup.names('snapshots');
  setup.files.delete(oldest);
  setup.archived.add(middle);
  await until('the metric', () => /^quorate_backup_losses 3$/m.test(backup.metrics()));
  await putEach(client, backup, 'c');
  await backup.stop();
  assert.equal(setup.warnings.filter((line) => line.includes(`${middle} is archived`)).length, 1);
  assert.deepEqual(await problemsOf(setup), [
    'their snapshot is missing',
    `the snapshot ${oldest} is missing`,
    `the snapshot ${middle} is archived`,
  ]);
  for (const name of setup.files.keys()) if (name.includes('/manifests/')) flipBit(setup, name);
  assert.ok((await setup.verify()).some(({ problem }) => problem?.startsWith('the manifest is missing or damaged')));
});

test('a stop replaces a snapshot that has just vanished, and an empty cluster keeps its timeline', async (t) => {
  const [setup, client] = [new BackupSetup(t), await startClient(t)];
  const first = await setup.start(client);
  await first.stop();
  const second = await setup.start(client, {}, { listMs: 60_000 });
  assert.equal(second.status.timeline, first.status.timeline);
  await putEach(client, second, 'a');
  for (const name of setup.names('snapshots')) setup.files.delete(name);
  assert.equal(await second.stop(), true);
  assert.deepEqual(await setup.keysAt(), ['a=1']);
});

test('verify accepts a snapshot that the segments have not reached yet', async (t) => {
  const [setup, client] = [new BackupSetup(t), await startClient(t)];
  const backup = await setup.start(client);
  await putEach(client, backup, 'a', 'b');
  await client.auth.addRole('reader');
  await backup.stop();
  for (const name of setup.names('changes')) if (/\/0*\d-0*3-/.test(name)) setup.files.delete(name);
  assert.deepEqual(await problemsOf(setup), []);
});

test('the retention frees a target that is too full for a manifest', async (t) => {
  const [setup, client] = [new BackupSetup(t), await startClient(t)];
  await client.put('a', '1');
  const first = await setup.start(client, { snapshotIntervalMs: 1 });
  await until('snapshots', () => setup.names('snapshots').length > 2);
  await first.stop();
  setup.bytesMax = 0;
  const second = await setup.open(client, { retentionMs: 1 });
  await until('the removal', () => setup.names('snapshots').length === 1);
  setup.bytesMax = Infinity;
  await second.flush();
  assert.deepEqual(await problemsOf(setup), []);
});

test('while the target is away the job is unhealthy and its memory bounded, and then it loses nothing', async (t) => {
  const [setup, client] = [new BackupSetup(t), await startClient(t)];
  let received = 0;
  const counting = observed(client, ({ bytes }) => {
    received += bytes?.length ?? 0;
  });
  const backup = await setup.start(counting);
  setup.isAway = true;
  await client.put('a', '1');
  await until('the problem', () => /cannot save the changes/.test(backup.status.problem ?? ''));
  assert.equal(backup.status.healthy, false);
  assert.match(backup.metrics(), /^quorate_backup_healthy 0$/m);
  for (let i = 0; i < 30; i++) await client.put('large', 'x'.repeat(1_000_000));
  await client.delete('large');
  await assert.rejects(backup.flush({ timeoutMs: 100 }), /the store is away/);
  assert.ok(received > 0 && received < 20_000_000, `${received} bytes were read`);
  setup.isAway = false;
  await backup.flush();
  assert.equal(backup.status.healthy, true);
  await backup.stop();
  assert.deepEqual(await setup.keysAt({ revision: 33 }), ['a=1']);
});

test('a missing segment causes a snapshot, and no restore crosses it or a damaged one', async (t) => {
  const [setup, client] = [new BackupSetup(t), await startClient(t)];
  const backup = await setup.start(client);
  await putEach(client, backup, 'a', 'b', 'c', 'd');
  setup.files.delete(segmentWith(setup, 4));
  await until('the snapshot', () => setup.names('snapshots').length === 2);
  await putEach(client, backup, 'e', 'f');
  await backup.stop();
  await assert.rejects(setup.keysAt({ revision: 4 }), /\n {2}revision 3,.*\n {2}revision 5,/);
  assert.equal((await setup.keysAt()).length, 6);
  flipBit(setup, segmentWith(setup, 6));
  await assert.rejects(setup.keysAt(), /revision 7 cannot be restored.*\n {2}revision 5,/);
  const problems = (await setup.verify()).map(({ problem }) => problem?.replace(/.*: /, ''));
  assert.deepEqual(problems, ['a segment is missing', undefined, 'its checksum is wrong']);
});

test('two jobs share a target, and the files of one replace damaged ones of the other', async (t) => {
  const [setup, client] = [new BackupSetup(t), await startClient(t)];
  const first = await setup.start(client);
  await putEach(client, first, 'a');
  const second = await setup.start(client, { intervalMs: 30 });
  await putEach(client, first, 'b', 'c', 'd');
  await until('the warning', () => setup.warnings.join().includes('another job'));
  await Promise.all([first.stop(), second.stop()]);
  flipBit(setup, segmentWith(setup, 4));
  assert.deepEqual(await setup.keysAt(), ['a=1', 'b=1', 'c=1', 'd=1']);
});

test('a stop saves a change of users, and a restore tells if it must do with earlier ones', async (t) => {
  const [setup, client] = [new BackupSetup(t), await startClient(t)];
  await client.put('a', '0');
  const backup = await setup.start(client, {}, { usersMs: 60_000 });
  await client.auth.addRole('reader');
  assert.equal(await backup.stop(), true);
  assert.equal(setup.names('snapshots').length, 2);
  await client.put('a', '1');
  const again = await setup.start(client, { snapshotIntervalMs: 1 });
  await until('the snapshot', () => setup.names('snapshots').length > 2);
  await again.stop();
  const [, second = '', ...later] = setup.names('snapshots');
  for (const name of later) flipBit(setup, name);
  assert.deepEqual(await setup.keysAt(), ['a=1']);
  flipBit(setup, second);
  assert.deepEqual(await setup.keysAt(), ['a=1']);
  assert.match((await setup.usersAt()).doubt ?? '', /users and roles of this moment are unknown/);
});

test('verify compares the hash of a cluster that has compacted since the snapshot', async (t) => {
  const [setup, client] = [new BackupSetup(t), await startClient(t)];
  await client.put('a', '0');
  await (await setup.start(client)).stop();
  const catchingUp = await setup.start(client);
  await putEach(client, catchingUp, 'a', 'a', 'b');
  await client.compact(4);
  await catchingUp.stop();
  const backup = await setup.start(client, { hashIntervalMs: 1 });
  await until('the hash', () => setup.names('hashes').length > 0);
  await backup.stop();
  assert.deepEqual(await setup.verify(), [
    { timeline: backup.status.timeline, firstRevision: 2, lastRevision: 5, hashRevision: 5 },
  ]);
  const [name = ''] = setup.names('hashes');
  setup.files.set(name.replace(/\d+\.hash$/, '1.hash'), new Uint8Array(0));
  setup.files.delete(name);
  assert.match((await setup.verify())[0]?.problem ?? '', /that of the cluster was 1$/);
});

test('an encrypted backup has no text of the cluster, is merged, and needs the right key', async (t) => {
  const [setup, client] = [new BackupSetup(t), await startClient(t)];
  const [key, other] = [await generateKey(), await generateKey()];
  await client.put('secret', '1');
  const backup = await setup.start(client, { recipients: [key.recipient] }, { mergeMs: 20 });
  await putEach(client, backup, 'a', 'b');
  const replaced = async () => (await loadCatalog(setup.openStore()))[0]?.replaced ?? [];
  await until('the merge', async () => (await replaced()).some(({ file }) => file.last === 4));
  await backup.stop();
  for (const { file } of await replaced()) setup.files.delete(file.name);
  for (const [name, content] of setup.files) {
    assert.ok(name.includes('/manifests/') || Buffer.from(content).includes('age-encryption.org/v1'));
    assert.ok(!Buffer.from(content).includes('secret'));
  }
  await assert.rejects(setup.start(client), /is encrypted; give its public key with --recipient/);
  await assert.rejects(setup.keysAt(), /--identity-file/);
  setup.identities = [other.identity];
  await assert.rejects(setup.keysAt(), /another key/);
  setup.identities.push(key.identity);
  assert.deepEqual(await setup.keysAt(), ['a=1', 'b=1', 'secret=1']);
  await (await setup.start(client, { recipients: [other.recipient] })).stop();
  await (await setup.start(client, { unencrypted: true })).stop();
  await (await setup.start(client)).stop();
  assert.equal((await loadCatalog(setup.openStore())).length, 3);
});

test('startBackup rejects options that could result in a backup without encryption, and repeats no secret', async (t) => {
  const options = { client: await startClient(t), to: 'unused' };
  const { identity } = await generateKey();
  await assert.rejects(startBackup({ ...options, recipient: 'age1' } as typeof options), /unknown option recipient;/);
  await assert.rejects(startBackup({ ...options, recipients: [''] }), /no public key/);
  await assert.rejects(
    startBackup({ ...options, recipients: [identity] }),
    /^CodedError: recipient 1 is a secret key;[^1]*$/,
  );
  await assert.rejects(startBackup({ ...options, retentionMs: 0 }), /^TypeError: retentionMs must be/);
});
