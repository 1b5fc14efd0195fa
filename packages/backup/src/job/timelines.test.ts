import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { FakeCluster } from '../testing/fake-cluster.ts';
import { SimulatedSetup } from '../testing/simulated-setup.ts';

/** Saves the revisions 2 to 4, with a snapshot and a hash of revision 2. */
async function savedCluster(t: TestContext, settings?: Parameters<SimulatedSetup['run']>[0]) {
  const setup = new SimulatedSetup(t);
  setup.cluster.write('a=1');
  const job = await setup.run(settings);
  await setup.write('b=1', 'c=1');
  return { setup, job, cluster: setup.cluster };
}

const rewrite =
  (revision: number, ...changes: string[]) =>
  (cluster: FakeCluster) => {
    cluster.rollBack(revision);
    for (const change of changes) cluster.write(change);
  };
const assign = (fields: Partial<FakeCluster>) => (cluster: FakeCluster) => Object.assign(cluster, fields);
const [restored, all] = [/^the cluster was restored, or has lost/, 'a=1,b=1,c=1'];

const ends: readonly (readonly [string, (cluster: FakeCluster) => unknown, RegExp, string])[] = [
  ['has another cluster id', assign({ clusterId: 0xbbn }), /another cluster/, all],
  ['has other ids', assign({ clusterId: 0xbbn, instance: 'two' }), /another cluster/, all],
  ['has another instance id', assign({ instance: 'two' }), restored, all],
  ['has an earlier term', assign({ raftTerm: 1 }), restored, all],
  ['has begun a new raft log', assign({ raftIndex: 11 }), restored, all],
  ['has lost its last revision', rewrite(3), restored, 'a=1,b=1'],
  ['has another last revision', rewrite(3, 'c=2'), restored, 'a=1,b=1,c=2'],
  ['repeats only the last revision', rewrite(2, 'b=2', 'c=1'), restored, 'a=1,b=2,c=1'],
  ['gives another hash', assign({ hashError: 1 }), /has other keys/, all],
  [
    'has compacted unsaved revisions',
    (cluster) => {
      rewrite(4, 'd=1', 'd')(cluster);
      cluster.compactRevision = 6;
    },
    /was compacted/,
    all,
  ],
];

for (const [what, change, reason, keys] of ends)
  for (const isRunning of [true, false])
    test(`a ${isRunning ? 'running' : 'new'} job begins a new timeline if the cluster ${what}`, async (t) => {
      const { setup, job, cluster } = await savedCluster(t);
      const { timeline } = job.status;
      if (!isRunning) await setup.stop(job);
      cluster.disconnect();
      change(cluster);
      const next = isRunning ? job : setup.launch();
      await setup.pass(1500);
      await setup.finish(next.flush());
      assert.equal(setup.endReasons.length, 1);
      assert.match(setup.endReasons[0] ?? '', reason);
      assert.deepEqual([(await setup.keysAt()).join(), (await setup.keysAt({ timeline })).join()], [keys, all]);
      const continuedBy = what.includes('compacted') ? next.status.timeline : undefined;
      const predecessors = (await setup.timelines())[1]?.manifest.predecessors;
      assert.deepEqual(
        predecessors?.map((one) => [one.timeline, one.revision, one.continuedBy]),
        [[timeline, 4, continuedBy]],
      );
    });

test('a new job continues the timeline with the changes that it has missed, and needs no snapshot', async (t) => {
  const { setup, job, cluster } = await savedCluster(t);
  await setup.stop(job);
  await setup.write('a', 'd=1');
  await setup.pass(60_000);
  cluster.raftTerm++;
  cluster.isSilent = false;
  const next = setup.launch();
  await next.started;
  assert.ok(next.status.lagSeconds >= 62 && next.status.lagSeconds < 64, `${next.status.lagSeconds}`);
  await setup.finish(next.flush());
  assert.deepEqual([next.status.timeline, next.status.healthy], [job.status.timeline, true]);
  assert.deepEqual(await setup.keysAt({ revision: 5 }), ['b=1', 'c=1']);
  assert.deepEqual([setup.snapshotReasons.length, setup.logged(/^continuing a timeline/).length], [1, 1]);
  assert.deepEqual([setup.metric('timelines_total'), setup.endReasons], [1, []]);
  assert.equal([...setup.files.keys()].filter((name) => name.includes('/manifests/')).length, 1);
});

for (const isRunning of [true, false])
  test(`a ${isRunning ? 'running' : 'new'} job replaces a snapshot whose hash a compaction hides`, async (t) => {
    const { setup, job, cluster } = await savedCluster(t);
    if (!isRunning) await setup.stop(job);
    cluster.compactRevision = 4;
    cluster.disconnect();
    if (!isRunning) setup.launch();
    await setup.pass(2000);
    assert.deepEqual([setup.endReasons, setup.snapshotReasons.slice(1)], [[], ['no hash confirms the last snapshot']]);
  });

test('only an instance id proves a timeline without any change', async (t) => {
  for (const instance of ['one', '']) {
    const setup = new SimulatedSetup(t);
    setup.cluster.instance = instance;
    await setup.stop(await setup.run());
    await setup.run();
    setup.cluster.disconnect();
    await setup.pass(2000);
    const unproven = 'the cluster cannot show that it has the saved history';
    assert.deepEqual(setup.endReasons, instance === '' ? [unproven, unproven] : []);
  }
});

test('a job does not continue after a last segment that is damaged, or that an old etcd cannot confirm', async (t) => {
  for (const isDamaged of [true, false]) {
    const { setup, job, cluster } = await savedCluster(t);
    await setup.stop(job);
    if (isDamaged) for (const name of setup.names('changes')) setup.files.set(name, Uint8Array.of(1));
    else Object.assign(cluster, { compactRevision: 4, isSilent: true });
    await setup.finish(setup.launch({ timing: { stallMs: 1000 } }).started);
    assert.deepEqual(setup.endReasons, ['the cluster cannot show that it has the saved history']);
    assert.equal(setup.logged(/^cannot continue a timeline/).length, Number(isDamaged));
  }
});

test('a job records the instance id that its cluster gets later', async (t) => {
  const setup = new SimulatedSetup(t);
  setup.cluster.instance = '';
  await setup.run();
  setup.cluster.instance = 'late';
  await setup.pass(6000);
  assert.equal((await setup.timelines())[0]?.manifest.instance, 'late');
});

test('a job writes plain text after an encrypted timeline only with the permission', async (t) => {
  const { setup, job } = await savedCluster(t, { keys: 'first' });
  await setup.stop(job);
  await assert.rejects(setup.finish(setup.launch().started), /is encrypted; give its public key/);
  for (const settings of [{ keys: 'first' }, { keys: 'second' }, { allowsPlainText: true }, {}])
    await setup.stop(await setup.run(settings));
  const timelines = await setup.timelines();
  assert.deepEqual(
    timelines.map(({ manifest, snapshots }) => [manifest.isEncrypted, snapshots[0]?.isEncrypted].join()),
    ['true,true', 'true,true', 'false,false'],
  );
  const last = timelines.at(-1);
  assert.deepEqual(
    last?.manifest.predecessors.map(({ continuedBy }) => continuedBy),
    [last?.id, last?.id],
  );
  assert.deepEqual(setup.endReasons, []);
});

test('a cluster that returns with its old volume continues its old timeline', async (t) => {
  const { setup, job } = await savedCluster(t);
  await setup.stop(job);
  const wiped = Object.assign(new FakeCluster(setup.time), { instance: 'two' });
  await setup.stop(await setup.run({ cluster: wiped }));
  assert.deepEqual(await setup.keysAt(), []);
  assert.equal((await setup.run()).status.timeline, job.status.timeline);
  assert.equal((await setup.keysAt()).join(), all);
});

test('behind a proxy, an election or a failed probe makes the job prove the history again', async (t) => {
  for (const endpoint of ['proxy', 'member'] as const) {
    const setup = new SimulatedSetup(t);
    const { cluster } = setup;
    cluster.endpoint = endpoint;
    await setup.run();
    await setup.pass(2000);
    const sessions = cluster.count('Txn');
    cluster.raftTerm++;
    await setup.pass(1000);
    cluster.onCall = () => Promise.reject(new Error('away'));
    await setup.pass(250);
    assert.ok(setup.logged(/^cannot follow the cluster/).length > 0);
    cluster.onCall = () => undefined;
    await setup.pass(2000);
    assert.equal(Math.min(2, cluster.count('Txn') - sessions), endpoint === 'proxy' ? 2 : 0);
    assert.deepEqual(setup.logged(/do not respond/), []);
  }
});

test('two jobs of one cluster share its timeline, and each warns once of the other', async (t) => {
  const settings = { timing: { listMs: 1000 } };
  const { setup, job } = await savedCluster(t, settings);
  const second = await setup.run(settings);
  await setup.write('d=1', 'a', 'b');
  assert.deepEqual([second.status.timeline, setup.endReasons], [job.status.timeline, []]);
  assert.equal(setup.logged(/^another job writes to this target/).length, 2);
  assert.deepEqual(await setup.keysAt(), ['c=1', 'd=1']);
});

test('of two copies of a cluster, the one that has changed first keeps the timeline', async (t) => {
  const settings = { timing: { listMs: 3000 } };
  const { setup, job, cluster } = await savedCluster(t, settings);
  const copy = Object.assign(new FakeCluster(setup.time), { events: [...cluster.events], raftIndex: 20 });
  const second = await setup.run({ ...settings, cluster: copy });
  const { timeline } = job.status;
  await setup.write('d=first');
  copy.write('d=second');
  await setup.pass(8000);
  assert.deepEqual(setup.endReasons, ['another job has continued the timeline from another cluster']);
  assert.equal(job.status.timeline, timeline);
  assert.equal((await setup.keysAt({ timeline })).at(-1), 'd=first');
  assert.equal((await setup.keysAt({ timeline: second.status.timeline })).at(-1), 'd=second');
});

test('a job takes over the timeline of a job that has begun with it, once that job has stopped', async (t) => {
  const setup = new SimulatedSetup(t);
  setup.cluster.write('a=1');
  const settings = { timing: { listMs: 1000, idleMs: 2000 } };
  const [job, rival] = [setup.launch(settings), setup.launch(settings)];
  await setup.pass(7000);
  assert.equal(setup.logged(/^the target has a timeline of another job/).length, 2);
  await setup.stop(rival);
  await setup.pass(3000);
  await assert.rejects(setup.keysAt(), { code: 'backup/choice' });
  await setup.pass(4000);
  assert.deepEqual(await setup.keysAt(), ['a=1']);
  const [entry] = (await setup.timelines())[1]?.manifest.predecessors ?? [];
  assert.deepEqual([entry?.timeline, entry?.continuedBy], [rival.status.timeline, job.status.timeline]);
});
