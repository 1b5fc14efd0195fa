import assert from 'node:assert/strict';
import { test } from 'node:test';
import { CodedError, delay } from '@quorate/base';
import { AuthenticationError, ClosedError, PermissionDeniedError } from '@quorate/client';
import { SimulatedSetup } from '../testing/simulated-setup.ts';

const failWith = (error: Error) => () => {
  throw error;
};

test('a job saves every revision, and reports what it has saved', async (t) => {
  const setup = new SimulatedSetup(t);
  setup.cluster.write('a=1');
  const job = setup.launch();
  const starting = { healthy: false, timeline: '', savedRevision: 0, lagSeconds: 0 };
  assert.deepEqual(job.status, { ...starting, problem: 'the first snapshot is not complete' });
  await setup.finish(job.flush());
  await setup.write('b=2');
  setup.cluster.write('a', 'c=3', 'd=4');
  await setup.finish(job.flush());
  assert.deepEqual(await setup.keysAt({ revision: 2 }), ['a=1']);
  assert.deepEqual(await setup.keysAt({ revision: 3 }), ['a=1', 'b=2']);
  assert.deepEqual(await setup.keysAt(), ['b=2', 'c=3', 'd=4']);
  const { lagSeconds, ...status } = job.status;
  assert.deepEqual(status, { healthy: true, timeline: (await setup.timelines())[0]?.id, savedRevision: 4 });
  assert.ok(lagSeconds <= 0.25);
  assert.deepEqual(setup.logged(/^(\w+ \w+ \w+)/), ['the retention is', 'beginning a timeline', 'saved a snapshot']);
  job.refreshMetrics();
  assert.deepEqual(
    ['healthy', 'saved_revision', 'lag_seconds', 'timelines_total', 'losses'].map((name) => setup.metric(name)),
    [1, 4, lagSeconds, 1, 0],
  );
  for (const kind of ['changes', 'snapshots'] as const) {
    const bytes = setup.names(kind).reduce((sum, name) => sum + (setup.files.get(name)?.length ?? 0), 0);
    assert.equal(setup.metric(`written_bytes_total{kind="${kind}"}`), bytes);
  }
  const changedAt = setup.metric('last_change_timestamp_seconds');
  assert.ok(Math.abs(changedAt - setup.wallMs / 1000) <= 1);
  await setup.pass(11_000);
  assert.equal(setup.metric('last_change_timestamp_seconds'), changedAt);
  assert.ok(job.status.lagSeconds <= 0.25);
});

test('a stop saves the last changes and users, and leaves no timer and no call', async (t) => {
  const setup = new SimulatedSetup(t);
  let closes = 0;
  const job = await setup.run({ intervalMs: 60_000, store: { close: () => closes++ } });
  setup.cluster.write('a=1');
  setup.cluster.addUser('late');
  assert.equal(await setup.stop(job), undefined);
  await job.finished;
  assert.deepEqual([await setup.keysAt(), await setup.usersAt()], [['a=1'], { names: ['late'] }]);
  assert.deepEqual([setup.time.timerCount, closes, job.status.savedRevision], [0, 1, 2]);
  await assert.rejects(job.flush(), /the backup is stopped/);
  assert.equal(await setup.stop(job), 'the backup is stopped');
});

test('a job writes one segment in each interval with changes, and one in ten idle seconds', async (t) => {
  const setup = new SimulatedSetup(t);
  await setup.run({ intervalMs: 3000 });
  const segmentsIn = async (work: () => Promise<void>) => {
    const before = setup.names('changes').length;
    await work();
    return setup.names('changes').length - before;
  };
  // The first change after a pause is saved at once.
  await setup.write('b=1');
  assert.equal(await segmentsIn(() => setup.write(...Array.from({ length: 9 }, (_, i) => `a=${i}`))), 3);
  await setup.pass(3000);
  const polls = setup.cluster.count('AuthStatus');
  assert.equal(await segmentsIn(() => setup.pass(20_000)), 2);
  assert.ok(setup.cluster.count('AuthStatus') <= polls + 1, 'an idle cluster is not asked for its users');
});

test('a job that cannot reach its target is unhealthy, and loses nothing', async (t) => {
  const setup = new SimulatedSetup(t);
  const job = await setup.run();
  setup.isAway = true;
  await setup.write('a=1', 'b=2');
  const problem = 'cannot save the changes: the store is away';
  assert.deepEqual([job.status.healthy, job.status.savedRevision, job.status.problem], [false, 1, problem]);
  const sinceMs = setup.time.nowMs();
  await assert.rejects(setup.finish(job.flush(1000)), { message: problem });
  assert.equal(setup.time.nowMs() - sinceMs, 1000);
  setup.isAway = false;
  await setup.finish(job.flush());
  assert.deepEqual([job.status.healthy, await setup.keysAt()], [true, ['a=1', 'b=2']]);
  setup.isAway = true;
  setup.cluster.write('c=3');
  assert.equal(await setup.stop(job), problem);
  assert.equal(setup.time.timerCount, 0);
});

test('a job waits for a cluster that is away, ever more slowly, and then continues its timeline', async (t) => {
  const setup = new SimulatedSetup(t);
  const { cluster } = setup;
  const job = await setup.run();
  await setup.write('a=1');
  cluster.onCall = failWith(new ClosedError());
  cluster.disconnect();
  await setup.write('b=2');
  const problem = 'cannot follow the cluster: the member has stopped, or the client is closed';
  assert.deepEqual([job.status.healthy, job.status.problem], [true, problem]);
  await setup.pass(4000);
  const attempts = cluster.count('Txn');
  await setup.pass(8000);
  assert.deepEqual([job.status.healthy, cluster.count('Txn') - attempts], [false, 4]);
  cluster.onCall = () => undefined;
  await setup.finish(job.flush());
  assert.deepEqual([job.status.problem, await setup.keysAt()], [undefined, ['a=1', 'b=2']]);
  assert.deepEqual([setup.endReasons, setup.snapshotReasons.length], [[], 1]);
});

test('a job replaces a watch that has been silent for four times the stall time', async (t) => {
  const setup = new SimulatedSetup(t);
  const job = await setup.run({ timing: { stallMs: 1000 } });
  await setup.pass(5000);
  setup.cluster.isSilent = true;
  await setup.write('a=1');
  await assert.rejects(setup.finish(job.flush(2500)), /the last changes are not saved yet/);
  assert.deepEqual(setup.logged(/the watch is silent/), []);
  setup.cluster.isSilent = false;
  await setup.pass(2000);
  assert.deepEqual([setup.logged(/the watch is silent/).length, await setup.keysAt()], [1, ['a=1']]);
});

test('wrong settings end a job at its start, and other failures only if it must not wait', async (t) => {
  const outcomeOf = async (waitsAtStart: boolean, arrange: (setup: SimulatedSetup) => unknown, store = {}) => {
    const setup = new SimulatedSetup(t);
    arrange(setup);
    const job = setup.launch({ waitsAtStart, store });
    let outcome: string | undefined;
    job.finished.catch((error: Error) => {
      outcome = error.message;
    });
    await setup.pass(1500);
    if (outcome === undefined) return `waits: ${await setup.stop(job)}`;
    await assert.rejects(job.flush(), { message: outcome });
    assert.equal(setup.time.timerCount, 0);
    return outcome;
  };
  const failing = (call: string, error: Error) => (setup: SimulatedSetup) => {
    setup.cluster.onCall = (name) => (name === call ? Promise.reject(error) : undefined);
  };
  const changed = (fields: object) => (setup: SimulatedSetup) => Object.assign(setup.cluster, fields);
  const listing = (code: string) => ({ list: failWith(new CodedError(code, code)) });
  assert.equal(await outcomeOf(true, failing('Range', new AuthenticationError('who', { code: 16 }))), 'who');
  assert.equal(await outcomeOf(true, failing('AuthStatus', new PermissionDeniedError('no', { code: 7 }))), 'no');
  assert.equal(await outcomeOf(false, failing('Range', new Error('away'))), 'away');
  assert.equal(await outcomeOf(true, failing('Range', new Error('away'))), 'waits: cannot follow the cluster: away');
  for (const code of ['backup/target', 'backup/version'])
    assert.equal(await outcomeOf(true, failing('Range', new Error('away')), listing(code)), code);
  assert.match(await outcomeOf(true, () => {}, listing('backup/store')), /^waits: cannot save the changes/);
  assert.match(await outcomeOf(true, changed({ endpoint: 'namespace' })), /^the endpoint is a proxy that shows only/);
  const corrupt = changed({ errors: ['memberID:1 alarm:CORRUPT'] });
  assert.equal(await outcomeOf(false, corrupt), 'member 1 has a CORRUPT alarm');
  assert.match(await outcomeOf(true, corrupt), /^waits: cannot trust the data of its member/);
});

test('a job that must not wait tries four members before a CORRUPT alarm ends it', async (t) => {
  const setup = new SimulatedSetup(t);
  setup.cluster.errors = ['memberID:1 alarm:CORRUPT'];
  await assert.rejects(setup.finish(setup.launch({ waitsAtStart: false }).started), { code: 'backup/corrupt' });
  assert.equal(setup.cluster.count('avoidEndpoint'), 3);
});

test('a stop waits longer for a snapshot that runs, but at most four times its timeout', async (t) => {
  const stopWith = async (snapshotMs: number) => {
    const setup = new SimulatedSetup(t);
    const job = await setup.run();
    setup.cluster.onCall = (name) => (name === 'Snapshot' ? delay(setup.time, snapshotMs) : undefined);
    setup.cluster.addUser('late');
    const stopped = job.stop(2000);
    await setup.pass(1000);
    assert.deepEqual(job.snapshotProgress, { bytes: 0, totalBytes: 0 });
    return setup.finish(stopped);
  };
  assert.equal(await stopWith(7000), undefined);
  assert.equal(await stopWith(8500), 'a change of users or roles is not saved yet');
});

test('a job names its retention in days, and each jump of the wall clock', async (t) => {
  const setup = new SimulatedSetup(t);
  for (const retentionMs of [Infinity, 86_400_000, 2 * 86_400_000 + 3_600_000, 90_000])
    await setup.stop(setup.launch({ retentionMs }));
  assert.deepEqual(setup.logged(/"retention":"(.*)"/), ['unlimited', '1 day', '2 days 1h0m0s', '1m30s']);
  await setup.run();
  for (const errorMs of [1000, 6000, -1000]) {
    setup.wallErrorMs = errorMs;
    await setup.pass(500);
  }
  assert.deepEqual(setup.logged(/has jumped.*"by":"(.*)"/), ['5s ahead', '7s back']);
});
