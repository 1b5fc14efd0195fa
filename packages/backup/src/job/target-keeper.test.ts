import assert from 'node:assert/strict';
import { test } from 'node:test';
import { periodsOf } from '../catalog/periods.ts';
import { SimulatedSetup } from '../testing/simulated-setup.ts';

const values = (count: number) => Array.from({ length: count }, (_, i) => `a=${i}`);
const brief = { retentionMs: 6000, snapshotIntervalMs: 3000 };

test('a job removes what is older than the retention, and no removal looks like a loss', async (t) => {
  const setup = new SimulatedSetup(t);
  const job = await setup.run(brief);
  await setup.write(...values(18));
  const [timeline] = await setup.timelines();
  const [period] = periodsOf(timeline ?? assert.fail());
  const ageMs = setup.wallMs - (period?.fromMs ?? 0);
  assert.ok(ageMs >= 6000 && ageMs <= 6000 + 3000 + 1500, `${ageMs}`);
  assert.equal(timeline?.manifest.keptFrom.high, period?.firstRevision);
  assert.ok((timeline?.manifest.snapshots.length ?? 0) <= (timeline?.snapshots.length ?? 0) + 1);
  assert.deepEqual([timeline?.lostSnapshots, timeline?.manifestFiles.length, job.status.healthy], [[], 1, true]);
  assert.deepEqual(setup.logged(/is lost|are missing|another job/), []);
  assert.equal(
    setup.logged(/^removing expired files.*"snapshots":1,.*"kept-from-revision":(\d+)/).at(-1),
    `${period?.firstRevision}`,
  );
  assert.deepEqual(await setup.usersAt({ revision: period?.firstRevision }), { names: [] });
});

test('a job removes nothing while its member is corrupt', async (t) => {
  const setup = new SimulatedSetup(t);
  await setup.run(brief);
  await setup.write(...values(4));
  setup.cluster.errors = ['alarm:CORRUPT'];
  await setup.write('b=1');
  await setup.pass(15_000);
  assert.deepEqual(await setup.keysAt({ revision: 1 }), []);
});

test('an ended timeline expires, except for its last state if no timeline continues its history', async (t) => {
  for (const change of [{ instance: 'two' }, { compactRevision: 7 }]) {
    const setup = new SimulatedSetup(t);
    const job = await setup.run(brief);
    await setup.write(...values(4));
    await setup.stop(job);
    await setup.write('b=1', 'b=2');
    Object.assign(setup.cluster, change);
    await setup.run(brief);
    await setup.pass(9000);
    const timelines = await setup.timelines();
    const old = timelines.filter(({ id }) => id === job.status.timeline);
    assert.deepEqual(
      old.map(({ snapshots, lostSnapshots }) => [snapshots.length, lostSnapshots.length]),
      'instance' in change ? [[1, 0]] : [],
    );
    assert.equal(timelines.at(-1)?.manifest.predecessors.length, old.length);
    assert.deepEqual(setup.logged(/is lost/), []);
  }
});

for (const kind of ['snapshots', 'changes'] as const)
  test(`a job notices lost ${kind}, warns once, and saves a new snapshot`, async (t) => {
    const setup = new SimulatedSetup(t);
    const job = await setup.run({ timing: { listMs: 1000 } });
    await setup.write('a=1', 'b=1', 'c=1');
    setup.files.delete(setup.names(kind).find((name) => kind === 'snapshots' || /2-0+3-/.test(name)) ?? '');
    await setup.write('d=1', 'e=1', 'f=1');
    assert.equal(setup.logged(/^files of the backup are missing/).length, 1);
    const losses = setup.logged(/^a part of the backup is lost.*"first-revision":"(\d+)"/);
    assert.deepEqual(losses, kind === 'snapshots' ? ['1', '1'] : ['3']);
    assert.equal(setup.metric('losses'), losses.length);
    assert.deepEqual([job.status.healthy, setup.snapshotReasons.length, (await setup.keysAt()).length], [true, 2, 6]);
  });

test('a stop looks for lost files once more', async (t) => {
  const setup = new SimulatedSetup(t);
  const job = await setup.run();
  await setup.write('a=1');
  for (const name of setup.names('snapshots')) setup.files.delete(name);
  assert.equal(await setup.stop(job), undefined);
  assert.deepEqual(await setup.keysAt(), ['a=1']);
});

test('a job writes a lost manifest again, and a new job enters the snapshots that no manifest has', async (t) => {
  const setup = new SimulatedSetup(t);
  const manifests = () => [...setup.files.keys()].filter((name) => name.includes('/manifests/'));
  const membersOfEntries = async () => (await setup.timelines())[0]?.manifest.snapshots.map(({ members }) => members);
  setup.cluster.write('a=1');
  const job = await setup.run({ timing: { listMs: 1000 } });
  await setup.pass(1000);
  const before = manifests();
  await setup.pass(3000);
  assert.deepEqual(manifests(), before);
  for (const name of before) setup.files.delete(name);
  await setup.pass(1000);
  assert.deepEqual(await membersOfEntries(), [['1']]);
  await setup.stop(job);
  for (const name of manifests()) setup.files.delete(name);
  await setup.run();
  assert.deepEqual(await membersOfEntries(), [[]]);
});

test('a job saves no change of a new timeline before its manifest, and a flush waits for the manifest', async (t) => {
  const setup = new SimulatedSetup(t);
  const { write } = setup.openStore();
  let isFull = true;
  const failing: typeof write = (name, content) =>
    isFull && name.includes('/manifests/') ? Promise.reject(new Error('full')) : write(name, content);
  const job = setup.launch({ store: { write: failing } });
  await setup.pass(3000);
  assert.deepEqual([setup.files.size, job.status.problem], [0, 'cannot save the manifest: full']);
  isFull = false;
  await setup.finish(job.flush());
  isFull = true;
  setup.cluster.addUser('ann');
  await assert.rejects(setup.finish(job.flush(3000)), /cannot save the manifest/);
});

test('a job looks for unfinished files in its first listing, and then in every thirtieth', async (t) => {
  const setup = new SimulatedSetup(t);
  const timesMs: number[] = [];
  const removeUnfinished = async () => void timesMs.push(setup.time.nowMs());
  await setup.run({ timing: { listMs: 100 }, store: { removeUnfinished } });
  await setup.pass(6000 - setup.time.nowMs());
  assert.deepEqual(timesMs, [0, 3000, 6000]);
});

test('a job merges its small segments, but not across a jump of the clock, and later removes the parts', async (t) => {
  const setup = new SimulatedSetup(t);
  const job = await setup.run({ timing: { mergeMs: 4000, probeMs: 1000 } });
  await setup.write(...values(6));
  setup.wallErrorMs = 3_600_000;
  await setup.write(...values(6));
  await setup.stop(job);
  const { replaced, segments } = (await setup.timelines())[0] ?? assert.fail();
  assert.equal(new Set(replaced.map(({ by }) => by.name)).size, 3);
  for (const { file, by } of replaced)
    assert.ok(by.after <= file.after && file.last <= by.last && Math.abs(by.fromMs - file.untilMs) < 6000, file.name);
  await setup.run({ timing: { probeMs: 2000, listMs: 65_000 } });
  await setup.pass(66_000);
  assert.ok(replaced.every(({ file }) => !setup.files.has(file.name)));
  assert.ok(segments.every(({ name }) => setup.files.has(name)));
  for (const revision of [3, 8, 13]) assert.deepEqual(await setup.keysAt({ revision }), [`a=${(revision - 2) % 6}`]);
});
