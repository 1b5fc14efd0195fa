import assert from 'node:assert/strict';
import { test } from 'node:test';
import { delay } from '@quorate/base';
import { PermissionDeniedError } from '@quorate/client';
import type { FakeCluster } from '../testing/fake-cluster.ts';
import { SimulatedSetup } from '../testing/simulated-setup.ts';
import { TimelineWriter } from './timeline-writer.ts';

const [firstReason, usersReason] = ['the changes need a snapshot', 'users or roles may have changed'];

test('a snapshot follows after the interval, also if no job has run in that time', async (t) => {
  const setup = new SimulatedSetup(t);
  const job = await setup.run({ snapshotIntervalMs: 5000 });
  await setup.pass(4900 - setup.time.nowMs());
  assert.deepEqual(setup.snapshotReasons, [firstReason]);
  await setup.pass(500);
  assert.deepEqual(setup.snapshotReasons, [firstReason, 'the interval is over']);
  await setup.stop(job);
  await setup.pass(5000);
  await setup.run({ snapshotIntervalMs: 5000 });
  assert.equal(setup.snapshotReasons.length, 3);
  assert.equal(
    setup.metric('last_snapshot_timestamp_seconds'),
    ((await setup.timelines())[0]?.snapshots[2]?.timeMs ?? 0) / 1000,
  );
});

test('each revision is restored with the users that it has ended with', async (t) => {
  const setup = new SimulatedSetup(t);
  const job = await setup.run();
  await setup.write('a=2', 'a=3');
  setup.cluster.addUser('ann');
  await setup.write('a=4', 'a=5', 'a=6');
  setup.cluster.addUser('bob');
  await setup.pass(8000);
  await setup.write('a=7', 'a=8');
  assert.deepEqual(setup.snapshotReasons, [firstReason, usersReason, usersReason]);
  await setup.stop(job);
  assert.deepEqual(await setup.usersAt({ revision: 2 }), { names: [] });
  assert.deepEqual(await setup.usersAt({ revision: 4 }), { names: ['ann'] });
  assert.deepEqual(await setup.usersAt({ revision: 7 }), { names: ['ann', 'bob'] });
  assert.deepEqual(await setup.usersAt(), { names: ['ann', 'bob'] });
  assert.match((await setup.usersAt({ revision: 3 })).doubt ?? '', /they have changed after \d+ \(revision 3\)/);
  assert.deepEqual(await setup.usersGaps(), []);
});

test('a new job saves the users again, because an equal count of their changes proves nothing', async (t) => {
  const setup = new SimulatedSetup(t);
  setup.cluster.addUser('ann');
  await setup.stop(await setup.run());
  setup.cluster.users[0] = 'bob';
  await setup.run();
  assert.deepEqual([setup.snapshotReasons, await setup.usersAt()], [[firstReason, usersReason], { names: ['bob'] }]);
});

test('a reconnection causes no snapshot if the digest of the users is unchanged', async (t) => {
  const setup = new SimulatedSetup(t);
  setup.cluster.addUser('ann');
  const job = await setup.run();
  for (let i = 0; i < 3; i++) {
    await setup.write('a=1');
    setup.cluster.disconnect();
    for (const change of ['b=1', 'b=2']) setup.cluster.write(change);
    await setup.pass(6000);
  }
  await setup.write('c=1');
  assert.deepEqual([await setup.stop(job), setup.snapshotReasons], [undefined, [firstReason]]);
  for (const revision of [4, 7, 10, 11]) assert.deepEqual(await setup.usersAt({ revision }), { names: ['ann'] });
  assert.match((await setup.usersAt({ revision: 6 })).doubt ?? '', /unknown/);
});

test('a reconnection causes a snapshot unless a digest proves the saved users', async (t) => {
  const cases: Record<string, readonly [instance: string, change: (cluster: FakeCluster) => unknown, string[]]> = {
    'a change': ['one', (cluster) => cluster.addUser('bob'), ['ann', 'bob']],
    'a reset, and another change with the same count': ['one', ({ users }) => users.fill('bob'), ['bob']],
    'etcd, which has no digest': ['', () => {}, ['ann']],
  };
  for (const [name, [instance, change, names]] of Object.entries(cases)) {
    const setup = new SimulatedSetup(t);
    const { cluster } = setup;
    cluster.instance = instance;
    cluster.addUser('ann');
    await setup.run();
    await setup.write('a=1');
    cluster.disconnect();
    change(cluster);
    await setup.pass(6000);
    await setup.write('a=2');
    assert.deepEqual([setup.snapshotReasons, await setup.usersAt()], [[firstReason, usersReason], { names }], name);
  }
});

test('a snapshot after a reconnection has the users of the polls before and after it', async (t) => {
  const setup = new SimulatedSetup(t);
  setup.cluster.addUser('ann');
  await setup.run({ snapshotIntervalMs: 20_000 });
  await setup.write('a=1');
  setup.cluster.disconnect();
  await setup.pass(20_000);
  setup.cluster.disconnect();
  await setup.pass(6000);
  await setup.write('a=2');
  setup.files.delete(setup.names('snapshots')[0] ?? '');
  assert.deepEqual(setup.snapshotReasons, [firstReason, 'the interval is over']);
  assert.deepEqual(await setup.usersAt(), { names: ['ann'] });
});

test('changes of users cause a snapshot at most every five seconds, unless a flush waits', async (t) => {
  const setup = new SimulatedSetup(t);
  const job = await setup.run();
  for (const name of ['a', 'b', 'c', 'd']) {
    setup.cluster.addUser(name);
    await setup.write(`${name}=1`);
  }
  assert.equal(setup.snapshotReasons.length, 2);
  await setup.finish(job.flush(800));
  assert.deepEqual(await setup.usersAt(), { names: ['a', 'b', 'c', 'd'] });
});

test('a snapshot during which the users change is followed by another one', async (t) => {
  const setup = new SimulatedSetup(t);
  const { cluster } = setup;
  cluster.onCall = (name) => void (name === 'Snapshot' && cluster.users.length === 0 && cluster.addUser('ann'));
  await setup.run();
  await setup.pass(1000);
  const snapshots = (await setup.timelines())[0]?.snapshots ?? [];
  assert.deepEqual(
    snapshots.map(({ span, users }) => span !== undefined && users !== '00000000'),
    [false, true],
  );
});

test('a job whose user is rejected is unhealthy, and the backup shows that time as a gap', async (t) => {
  const setup = new SimulatedSetup(t);
  const job = await setup.run();
  const denied = new PermissionDeniedError('denied', { code: 7 });
  setup.cluster.onCall = (name) => (name === 'AuthStatus' ? Promise.reject(denied) : undefined);
  await setup.write('a=1', 'a=2');
  const { healthy, problem, savedRevision } = job.status;
  assert.deepEqual([healthy, problem, savedRevision], [false, 'cannot read the users and roles: denied', 3]);
  assert.match((await setup.usersGaps())[0]?.reason ?? '', /has rejected the job's user/);
  assert.equal(setup.metric('failures_total{step="users"}'), 1);
  setup.cluster.onCall = () => undefined;
  await setup.pass(5000);
  await setup.write('a=3');
  assert.deepEqual([job.status.healthy, await setup.usersGaps()], [true, []]);
});

test('a snapshot that fails leaves no file, and is tried again ever more slowly', async (t) => {
  const setup = new SimulatedSetup(t);
  const { cluster } = setup;
  cluster.onCall = (name) => (name === 'Snapshot' ? { blob: new Uint8Array(544), remainingBytes: 0 } : undefined);
  const job = setup.launch();
  await setup.write('a=1');
  await setup.pass(5500);
  assert.match(job.status.problem ?? '', /^cannot save a snapshot: .* does not match its checksum/);
  assert.deepEqual([job.status.savedRevision, job.status.lagSeconds], [0, 6.5]);
  assert.deepEqual([cluster.count('Snapshot'), setup.names('snapshots')], [3, []]);
  cluster.onCall = () => undefined;
  await setup.pass(1500);
  assert.deepEqual([job.status.healthy, job.status.savedRevision], [true, 2]);
});

test('a snapshot names the revisions and the members between which it was made', async (t) => {
  const setup = new SimulatedSetup(t);
  const { cluster } = setup;
  cluster.onCall = (name) => {
    if (name !== 'Snapshot') return;
    cluster.write(`a=${cluster.revision}`);
    cluster.memberId = 2n;
  };
  await setup.run();
  assert.equal(setup.logged(/the client has moved to another member/).length, 1);
  const [timeline] = await setup.timelines();
  assert.deepEqual(
    [timeline?.snapshots.map(({ low, high }) => [low, high]), timeline?.manifest.snapshots[0]?.members],
    [[[2, 3]], ['2']],
  );
  assert.deepEqual(await setup.keysAt(), ['a=2']);
});

test('a CORRUPT alarm of its member stops a job, which then replaces the snapshot of that member', async (t) => {
  const setup = new SimulatedSetup(t);
  const { cluster } = setup;
  cluster.write('a=1');
  const job = await setup.run();
  cluster.errors = ['memberID:1 alarm:NOSPACE', 'memberID:2 alarm:CORRUPT'];
  await setup.write('b=1');
  assert.deepEqual([job.status.healthy, setup.snapshotReasons], [true, [firstReason]]);
  cluster.errors = ['memberID:1 alarm:CORRUPT'];
  await setup.write('c=1', 'd=1');
  const { healthy, savedRevision, problem } = job.status;
  const text = 'cannot trust the data of its member: member 1 has a CORRUPT alarm';
  assert.deepEqual([healthy, savedRevision, problem, cluster.count('avoidEndpoint') > 0], [false, 0, text, true]);
  assert.deepEqual(await setup.keysAt(), ['a=1', 'b=1', 'c=1']);
  assert.match((await setup.verify())[0]?.warning ?? '', /had a CORRUPT alarm later/);
  Object.assign(cluster, { memberId: 3n });
  await setup.finish(job.flush());
  await setup.pass(1000);
  assert.match(
    setup.snapshotReasons.slice(1).join(),
    /^the last snapshot may come from a member with a CORRUPT alarm$/,
  );
  assert.deepEqual([job.status.healthy, job.status.savedRevision], [true, 5]);
  assert.deepEqual(
    (await setup.verify()).map(({ hashRevision, warning }) => [hashRevision, warning].join()),
    ['5,', '5,'],
  );
});

test('a job saves a hash after each snapshot, and then at most one in each interval with changes', async (t) => {
  const revisionsWith = async (hashIntervalMs: number, hashMs = 0) => {
    const setup = new SimulatedSetup(t);
    setup.cluster.onCall = (name) => (name === 'HashKV' ? delay(setup.time, hashMs) : undefined);
    setup.cluster.write('a=2');
    setup.launch({ hashIntervalMs });
    await setup.pass(1000);
    await setup.write('a=3', 'a=4', 'a=5', 'a=6');
    await setup.pass(7000);
    return (await setup.timelines())[0]?.hashes.map(({ revision }) => revision);
  };
  assert.deepEqual(await revisionsWith(3000), [2, 5, 6]);
  assert.deepEqual(await revisionsWith(3000, 20), [2]);
  assert.deepEqual(await revisionsWith(0), []);
});

test('a job saves no hash of a member that has got a CORRUPT alarm while it computed that hash', async (t) => {
  const setup = new SimulatedSetup(t);
  await setup.run({ hashIntervalMs: 900 });
  await setup.pass(1000);
  const before = setup.names('hashes');
  setup.cluster.onCall = (name) => {
    if (name === 'HashKV') setup.cluster.errors = ['alarm:CORRUPT'];
  };
  await setup.write('a=1', 'a=2');
  assert.deepEqual([setup.cluster.errors.length, setup.names('hashes')], [1, before]);
});

test('a job saves a hash only after the changes up to its revision', async (t) => {
  const setup = new SimulatedSetup(t);
  await setup.run({ hashIntervalMs: 900 });
  await setup.pass(1000);
  const before = setup.names('hashes').length;
  setup.cluster.onCall = (name) => {
    if (name !== 'HashKV') return;
    setup.cluster.isSilent = true;
    setup.cluster.write('b=1');
  };
  await setup.write('a=1', 'a=2');
  assert.deepEqual([setup.cluster.isSilent, setup.names('hashes').length], [true, before]);
  [setup.cluster.isSilent, setup.cluster.onCall] = [false, () => undefined];
  await setup.write('a=3');
  assert.match(setup.names('hashes')[before] ?? '', /hashes\/0+3-/);
});

test('a snapshot follows when more than 256 MiB have changed since the last one', async (t) => {
  const addHead = t.mock.method(TimelineWriter.prototype, 'addHead');
  const setup = new SimulatedSetup(t);
  await setup.run();
  // The test raises the count, because real changes of this size take seconds.
  const writer = addHead.mock.calls.at(-1)?.this as TimelineWriter;
  const counts = [];
  for (const bytes of [2 ** 28, 1, 2 ** 28, 1]) {
    writer.changeBytes += bytes;
    await setup.pass(1000);
    counts.push(setup.snapshotReasons.filter((reason) => reason === 'much has changed').length);
  }
  assert.deepEqual(counts, [0, 1, 1, 2]);
});

test('a snapshot fails when its stream is silent for two minutes', async (t) => {
  const setup = new SimulatedSetup(t);
  const { cluster, time } = setup;
  const silencesMs: number[] = [];
  cluster.onCall = (name, _, signal) => {
    if (name !== 'Snapshot' || cluster.count(name) > 1) return undefined;
    const startMs = time.nowMs();
    return new Promise((_, reject) =>
      signal.addEventListener('abort', () => {
        silencesMs.push(time.nowMs() - startMs);
        reject(signal.reason);
      }),
    );
  };
  const job = setup.launch({ timing: { probeMs: 1000 } });
  await setup.pass(125_000);
  assert.deepEqual(silencesMs, [120_000]);
  assert.equal(setup.logged(/^cannot save a snapshot.*the member sends nothing/).length, 1);
  assert.deepEqual([job.status.savedRevision, setup.snapshotReasons], [1, [firstReason]]);
});
