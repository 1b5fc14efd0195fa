import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { GrpcStatus, usersDigestStatus } from '@quorate/api';
import { type Client, EtcdError } from '@quorate/client';
import { waitUntil } from '@quorate/testing/network';
import { startQuorate } from 'quorate';
import { baseNameOf, hex32 } from './format/names.ts';
import type { JobClient } from './job/contract.ts';
import type { Backup } from './node/start-backup.ts';
import { chooseUsers } from './restore/choose-users.ts';
import { withPlan } from './restore/plan.ts';
import { BackupSetup } from './testing/backup-setup.ts';
import { observed } from './testing/clients.ts';

const until = (what: string, condition: () => boolean | Promise<boolean>) => waitUntil(what, 30_000, condition, 5);
const otherJobThan = (job: string) => hex32((Number.parseInt(job, 16) + 2 ** 31) >>> 0);
const add = (client: Client, name: string) => client.auth.addUser(name, 'pw');

/** Starts a member with the users `leaver` and `root`, at revision 1. */
async function start(t: TestContext) {
  const member = await startQuorate({ inMemory: true, flags: { 'bcrypt-cost': 4 } });
  t.after(() => member.stop());
  const client = member.client();
  for (const name of ['leaver', 'root']) await add(client, name);
  return { setup: new BackupSetup(t), client, member };
}

/** Writes a key, and waits for its segment. Unlike `flush`, this does not hasten a snapshot. */
async function put(client: Client, backup: Backup): Promise<number> {
  await client.put('key', '1');
  const { revision } = await client.maintenance.status();
  await until('the segment', () => backup.status.savedRevision >= revision);
  return revision;
}

/** Starts a job that polls only for segments, and whose next snapshot for users waits for a flush. */
async function startThrottled(setup: BackupSetup, client: Client): Promise<Backup> {
  const backup = await setup.start(client, {}, { usersMs: 3_600_000, idleMs: 3_600_000 });
  await client.auth.addRole('first');
  await backup.flush();
  return backup;
}

async function now(): Promise<number> {
  const startMs = Date.now();
  await until('the clock', () => Date.now() > startMs + 1);
  return startMs + 1;
}

test('a restore takes the users of a later snapshot that provably has those of the moment', async (t) => {
  const { setup, client } = await start(t);
  const backup = await startThrottled(setup, client);
  const [early, last] = [await put(client, backup), await put(client, backup)];
  await client.auth.deleteUser('leaver');
  const revision = await put(client, backup);
  const timeMs = await now();
  await put(client, backup);
  await backup.stop();
  assert.deepEqual(await setup.usersAt({ revision: early }), { names: ['leaver', 'root'] });
  for (const [name, moment] of [
    ['a revision', { revision }],
    ['a time', { timeMs }],
    ['the latest state', {}],
  ] as const)
    assert.deepEqual(await setup.usersAt(moment), { names: ['root'] }, name);
  assert.deepEqual(await setup.usersGaps(), []);

  // The user was deleted while the cluster had this revision.
  const [, before = '', after = ''] = setup.names('snapshots').map((name) => baseNameOf({ name }));
  const { names, doubt = '', alternatives = [] } = await setup.usersAt({ revision: last });
  assert.deepEqual(names, ['leaver', 'root']);
  assert.match(doubt, /they have changed after \d+ \(revision 3\)/);
  assert.deepEqual(
    alternatives.map(({ change }) => change.revision ?? change.usersFrom),
    [after, early, revision],
  );

  // Further members must get the users that the flags name.
  assert.deepEqual(await setup.usersAt({ revision, snapshot: before, usersFrom: after }), { names: ['root'] });
  const pinned = await setup.usersAt({ revision, snapshot: before });
  assert.deepEqual([pinned.names, pinned.alternatives?.[0]?.change.usersFrom], [['leaver', 'root'], after]);
  await assert.rejects(setup.usersAt({ revision, usersFrom: 'other' }), /no usable snapshot "other"/);

  setup.files.get(setup.names('snapshots')[2] ?? '')?.fill(1, 100, 200);
  assert.match((await setup.usersAt({ revision })).doubt ?? '', /they have changed/);
});

test('a restore does not take the users of another job, which may have saved a copy of the cluster', async (t) => {
  const { setup, client } = await start(t);
  const backup = await startThrottled(setup, client);
  await client.auth.deleteUser('leaver');
  const revision = await put(client, backup);
  await put(client, backup);
  await backup.stop();
  assert.deepEqual(await setup.usersAt({ revision }), { names: ['root'] });
  const deps = await setup.deps();
  const { doubt } = await withPlan(deps, { revision }, (plan) => {
    const segments = plan.period.segments.flatMap((one) => [one, { ...one, job: otherJobThan(one.job) }]);
    return chooseUsers(deps, { ...plan, period: { ...plan.period, segments } }, {});
  });
  assert.match(doubt ?? '', /they have changed/);
});

test('users that no snapshot has are unknown, and list shows them while they are the latest', async (t) => {
  const { setup, client } = await start(t);
  const backup = await startThrottled(setup, client);
  await put(client, backup);
  // The job still runs, so only the segment confirms the users.
  assert.deepEqual(await setup.usersAt(), { names: ['leaver', 'root'] });
  await client.auth.deleteUser('leaver');
  const revision = await put(client, backup);
  const timeMs = await now();
  await put(client, backup);
  assert.match((await setup.usersAt()).doubt ?? '', /they have changed/);
  const [gap] = await setup.usersGaps();
  assert.deepEqual([gap?.firstRevision, gap?.lastRevision, gap?.isOpen], [2, 4, true]);
  await add(client, 'joiner');
  await backup.stop();
  for (const moment of [{ revision }, { timeMs }]) assert.match((await setup.usersAt(moment)).doubt ?? '', /changed/);
  assert.deepEqual(await setup.usersAt(), { names: ['joiner', 'root'] });
});

test('after a new password of the job, the backup shows that it has keys without their users', async (t) => {
  const { setup, client, member } = await start(t);
  await client.auth.grantRole('root', 'root');
  await client.auth.grantRole('leaver', 'root');
  await client.auth.enable();
  const clientOf = (user: string, password: string) => member.client({ credentials: { user, password } });
  const root = clientOf('root', 'pw');
  const backup = await setup.start(clientOf('leaver', 'pw'));
  await put(root, backup);
  await root.auth.changePassword('leaver', 'new');
  await until('the problem', () => /cannot read the users/.test(backup.status.problem ?? ''));
  const revision = await put(root, backup);
  assert.match((await setup.usersAt()).doubt ?? '', /rejected the job's user or password/);
  const gapsOf = async () => (await setup.usersGaps()).map(({ lastRevision, isOpen }) => [lastRevision, isOpen]);
  assert.deepEqual(await gapsOf(), [[revision, true]]);
  await root.put('key', '2');
  await (await setup.start(clientOf('leaver', 'new'))).stop();
  assert.deepEqual(await gapsOf(), [[revision, false]]);
  assert.match((await setup.usersAt({ revision })).doubt ?? '', /rejected/);
  assert.equal((await setup.usersAt()).doubt, undefined);
});

test('an equal count of changes does not prove the users of a time without a job, but a count of zero does', async (t) => {
  const member = await startQuorate({ inMemory: true });
  t.after(() => member.stop());
  const [setup, client] = [new BackupSetup(t), member.client()];
  const writeBetweenJobs = async () => {
    await (await setup.start(client)).stop();
    for (const value of ['1', '2']) await client.put('key', value);
    setup.clock.wallMs = (
      (before) => () =>
        before() + 60_000
    )(setup.clock.wallMs.bind(setup.clock));
    await (await setup.start(client)).stop();
  };
  await writeBetweenJobs();
  assert.deepEqual([await setup.usersAt({ revision: 2 }), await setup.usersGaps()], [{ names: [] }, []]);
  await client.auth.addRole('reader');
  await writeBetweenJobs();
  assert.match((await setup.usersAt({ revision: 4 })).doubt ?? '', /no job has read them/);
  assert.deepEqual(
    (await setup.usersGaps()).map(({ firstRevision, lastRevision }) => [firstRevision, lastRevision]),
    [[3, 4]],
  );
});

test('a reconnection causes a snapshot only if a password has changed meanwhile', async (t) => {
  const { setup, client, member } = await start(t);
  await client.auth.grantRole('root', 'root');
  await client.auth.enable();
  const root = member.client({ credentials: { user: 'root', password: 'pw' } });
  let [isCut, cuts] = [false, 0];
  const cuttable = observed(root, ({ created }) => {
    // Only the responses of a watch have this field.
    if (!isCut || created === undefined) return;
    cuts++;
    throw new Error('the connection is lost');
  });
  const backup = await setup.start(cuttable);
  const snapshotsAfter = async (meanwhile: () => Promise<unknown>) => {
    await put(root, backup);
    [isCut, cuts] = [true, 0];
    await root.put('key', '2');
    await until('the end of the watch', () => cuts > 0);
    await meanwhile();
    isCut = false;
    await put(root, backup);
    await backup.flush();
    assert.equal((await setup.usersAt()).doubt, undefined);
    return setup.names('snapshots').length;
  };
  assert.equal(await snapshotsAfter(async () => {}), 1);
  assert.equal(await snapshotsAfter(() => root.auth.changePassword('leaver', 'new')), 2);
  assert.equal(await snapshotsAfter(async () => {}), 2);
});

test('the digest of the users tells apart equal counts of changes, and only root gets it', async (t) => {
  const digestOf = (client: Client) => client.call(usersDigestStatus, {});
  const digestAfter = async (change: (client: Client) => Promise<unknown>) => {
    await using member = await startQuorate({ inMemory: true, flags: { 'bcrypt-cost': 4 } });
    await change(member.client());
    const { authRevision, digest } = await digestOf(member.client());
    assert.equal(authRevision, 2);
    return digest;
  };
  const changes = [
    (client: Client) => client.auth.addRole('a'),
    (client: Client) => client.auth.addRole('a'),
    (client: Client) => client.auth.addRole('b'),
    (client: Client) => client.auth.addUser('a', 'one'),
    (client: Client) => client.auth.addUser('a', 'two'),
  ];
  const digests = await Promise.all(changes.map(digestAfter));
  assert.deepEqual(
    digests.map((digest) => digests.indexOf(digest)),
    [0, 0, 2, 3, 4],
  );

  const { client, member } = await start(t);
  await client.auth.grantRole('root', 'root');
  await client.auth.enable();
  const clientOf = (user: string) => member.client({ credentials: { user, password: 'pw' } });
  assert.match((await digestOf(clientOf('root'))).digest ?? '', /^[0-9a-f]{64}$/);
  await assert.rejects(digestOf(clientOf('leaver')), /permission denied/);
  await assert.rejects(digestOf(client), /user name is empty/);
});

test('a restore of etcd 3.4 warns that the job cannot see a new password', async (t) => {
  const { setup, client } = await start(t);
  const unimplemented = new EtcdError('unknown method', { code: GrpcStatus.Unimplemented });
  const old: JobClient = {
    call: (method, ...args) =>
      method.name === 'AuthStatus' ? Promise.reject(unimplemented) : client.call(method, ...args),
    stream: (...args) => client.stream(...args),
  };
  await (await setup.start(old)).stop();
  assert.match((await setup.usersAt()).doubt ?? '', /etcd 3\.4 does not report a new password/);
});

test('slow snapshots do not delay the first changes of users, and the throttle leaves the job healthy', async (t) => {
  const { setup, client } = await start(t);
  const { clock } = setup;
  const [nowMs, wallMs] = [clock.nowMs.bind(clock), clock.wallMs.bind(clock)];
  let [skippedMs, isSlow] = [0, true];
  Object.assign(clock, { nowMs: () => nowMs() + skippedMs, wallMs: () => wallMs() + skippedMs });
  // Each snapshot takes 20 seconds. Its last response has the digest.
  const slow = observed(client, (response) => {
    if (isSlow && (response as { blob?: Uint8Array }).blob?.length === 32) skippedMs += 20_000;
  });
  const backup = await setup.start(slow, {}, { stallMs: 3_600_000 });
  const hasUser = async (name: string) => (await setup.usersAt()).names.includes(name);
  for (const name of ['a', 'b', 'c']) {
    await add(client, name);
    await until('the snapshot', () => hasUser(name));
  }
  await add(client, 'd');
  await put(client, backup);
  skippedMs += 60_000;
  await until('the throttle', () => backup.status.healthy && /change too often/.test(backup.status.problem ?? ''));
  assert.equal(await hasUser('d'), false);
  [skippedMs, isSlow] = [skippedMs + 200_000, false];
  await until('the snapshot', () => hasUser('d'));
  await until('the end of the problem', () => backup.status.problem === undefined);
});
