import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { latin1FromBytes, latin1ToBytes } from '@quorate/base';
import { Database } from '@quorate/bbolt';
import { BucketId } from '@quorate/storage';
import { loadCatalog } from '../catalog/load-catalog.ts';
import { type Timeline, timelineOf } from '../catalog/timeline.ts';
import { baseNameOf } from '../format/names.ts';
import { FakeCluster } from '../testing/fake-cluster.ts';
import { SimulatedSetup } from '../testing/simulated-setup.ts';
import { loadTimelines, withPlan } from './plan.ts';
import { withKeys } from './read-keys.ts';
import { highestRevisionOf, loadRestores } from './restore-records.ts';
import { verify } from './verify.ts';
import { compactDatabase, withStore } from './with-store.ts';
import { writeDatabase } from './write-database.ts';

/** Saves the revisions 2 to 8, each with its number in the key `a`. Snapshots have the revisions 2 and 5. */
async function savedCluster(t: TestContext) {
  const setup = new SimulatedSetup(t);
  setup.cluster.write('a=2');
  const job = await setup.run({ hashIntervalMs: 900 });
  await setup.write('a=3', 'a=4', 'a=5');
  setup.cluster.addUser('ann');
  await setup.finish(job.flush());
  await setup.write('a=6', 'a=7', 'a=8');
  await setup.pass(1000);
  await setup.stop(job);
  const segmentOf = (last: number) =>
    setup.names('changes').find((name) => RegExp(`${last - 1}-0+${last}-`).test(name));
  const damage = (name = '') => {
    const bytes = setup.files.get(name) as Uint8Array;
    setup.files.set(name, bytes.with(-1, (bytes.at(-1) as number) ^ 1));
  };
  return { setup, segmentOf, damage };
}

const verdictsOf = async (setup: SimulatedSetup) =>
  (await setup.verify()).map(
    (one) => `${one.firstRevision}-${one.lastRevision} ${one.problem?.replace(/^\S+\.\w+ /, '') ?? one.hashRevision}`,
  );

test('a restore begins with the last snapshot before its revision, or with the named one', async (t) => {
  const { setup } = await savedCluster(t);
  const deps = await setup.deps();
  const [older, newer] = setup.names('snapshots').map((name) => baseNameOf({ name }));
  const changesOf = async (revision: number, snapshot?: string) =>
    (await withPlan(deps, { revision, snapshot }, (plan) => writeDatabase(deps, plan, '/db'))).changes;
  assert.deepEqual([await changesOf(2), await changesOf(4), await changesOf(5), await changesOf(8)], [0, 2, 0, 3]);
  assert.equal(await changesOf(8, older), 6);
  await assert.rejects(changesOf(4, newer), /revision 4 cannot be restored from the snapshot/);
  await assert.rejects(changesOf(1), /revision 1 cannot be restored; the nearest .*:\n {2}revision 2, [^\n]*$/);
  await assert.rejects(changesOf(9), /revision 9 cannot be restored; the nearest .*:\n {2}revision 8, [^\n]*$/);
  await assert.rejects(setup.keysAt({ timeline: 'other' }), /there is no timeline "other"; the backup has:\n {2}2001/);
  assert.deepEqual(setup.warnings, []);
});

test('a restore takes the users, the roles and the state of authentication from one snapshot', async (t) => {
  const setup = new SimulatedSetup(t);
  const { cluster } = setup;
  const buckets = [BucketId.auth, BucketId.authUsers, BucketId.authRoles] as const;
  const pairsOf = (age: string) => buckets.flatMap((id) => [age, 'shared'].map((key) => [id, key, age] as const));
  cluster.pairs = pairsOf('old');
  cluster.write('a=2');
  const job = await setup.run();
  await setup.write('a=3', 'a=4');
  cluster.pairs = pairsOf('new');
  cluster.addUser('ann');
  await setup.stop(job);
  const deps = await setup.deps();
  for (const [position, expected] of [
    [0, ['old', undefined, 'old']],
    [1, [undefined, 'new', 'new']],
  ] as const) {
    await withPlan(deps, { revision: 3 }, (plan) =>
      writeDatabase(deps, { ...plan, usersFrom: plan.period.snapshots[position] ?? assert.fail() }, '/db'),
    );
    await withStore(deps, '/db', async (store, backend) => {
      assert.equal(store.currentRevision, 3);
      for (const id of buckets) {
        const values = ['old', 'new', 'shared'].map((key) => backend.get(id, latin1ToBytes(key)));
        assert.deepEqual(
          values.map((value) => value && latin1FromBytes(value)),
          expected,
        );
      }
    });
  }
});

test('a target without a backup is named, with a hint if it is a timeline', async (t) => {
  const deps = await new SimulatedSetup(t).deps();
  const load = (location: string) => loadTimelines({ ...deps, store: { ...deps.store, location } }, undefined);
  await assert.rejects(load('/backup'), { code: 'backup/empty', message: 'there is no backup in /backup' });
  await assert.rejects(load('/backup/20261226T045127Z-ab-0000000f'), /this is a timeline/);
});

test('a restore does without a damaged snapshot', async (t) => {
  const { setup, damage } = await savedCluster(t);
  damage(setup.names('snapshots')[1]);
  assert.deepEqual(await setup.keysAt(), ['a=8']);
  assert.match(setup.warnings.join('\n'), /^.* its checksum is wrong .*$/);
  assert.deepEqual(await verdictsOf(setup), ['2-5 5', '5-8 is damaged: its checksum is wrong']);
  damage(setup.names('snapshots')[0]);
  await assert.rejects(setup.keysAt(), /cannot be restored: the backup has no usable snapshot/);
});

test('a restore that fails names the snapshots that are missing or have the wrong size', async (t) => {
  const { setup } = await savedCluster(t);
  const [first = '', second = ''] = setup.names('snapshots');
  setup.files.set(first, new Uint8Array(3));
  setup.files.delete(second);
  await assert.rejects(setup.keysAt(), /no usable snapshot/);
  assert.match(setup.warnings.join('\n'), RegExp(`^.*${first} is damaged.*\n.*${second} is missing.*$`));
});

test('a damaged, missing or archived segment costs only the revisions up to the next snapshot', async (t) => {
  const { setup, segmentOf, damage } = await savedCluster(t);
  const name = segmentOf(4) ?? '';
  const nearest = /; the nearest that the backup has:\n {2}revision 3, .*\n {2}revision 5, /;
  setup.archived.add(name);
  await assert.rejects(setup.keysAt({ revision: 4 }), /until its archived files are brought back/);
  setup.archived.clear();
  damage(name);
  await assert.rejects(setup.keysAt({ revision: 4 }), RegExp(`restored${nearest.source}`));
  assert.deepEqual([await setup.keysAt({ revision: 3 }), await setup.keysAt()], [['a=3'], ['a=8']]);
  assert.deepEqual(await verdictsOf(setup), ['2-5 is damaged: its checksum is wrong', '5-8 8']);
  setup.files.delete(name);
  assert.deepEqual(await verdictsOf(setup), ['4-4 a segment is missing', '2-3 3', '5-8 8']);
  damage(segmentOf(8));
  await assert.rejects(setup.keysAt(), /revision 8 cannot be restored/);
});

test('a restore plans again if a file is removed while it runs', async (t) => {
  const { setup } = await savedCluster(t);
  const deps = await setup.deps();
  const { changes } = await withPlan(deps, {}, (plan) => {
    if (plan.snapshot.high === 5) setup.files.delete(plan.snapshot.name);
    return writeDatabase(deps, plan, '/db');
  });
  assert.deepEqual([changes, /was removed during the restore/.test(setup.warnings[0] ?? '')], [6, true]);
});

test('a check compares each snapshot with the last hash before the next one, by default only the newest', async (t) => {
  const { setup, segmentOf, damage } = await savedCluster(t);
  assert.deepEqual(await verdictsOf(setup), ['2-5 5', '5-8 8']);
  const deps = await setup.deps();
  const newest = [];
  for await (const one of verify(deps, await setup.timelines(), false, '/db')) newest.push(one.hashRevision);
  assert.deepEqual(newest, [8]);
  const last = setup.names('hashes').at(-1) ?? '';
  setup.files.set(last.replace(/\d+\.hash/, '1.hash'), Uint8Array.of(0));
  setup.files.delete(last);
  assert.match(
    (await verdictsOf(setup))[1] ?? '',
    /^5-8 the hash at revision 8 is \d+, but that of the cluster was 1$/,
  );
  for (const name of setup.names('hashes')) setup.files.delete(name);
  assert.deepEqual(await verdictsOf(setup), ['2-5 undefined', '5-8 undefined']);
  damage(segmentOf(8));
  assert.deepEqual(await verdictsOf(setup), ['2-5 undefined', '5-8 is damaged: its checksum is wrong']);
});

test('a snapshot that is ahead of the segments is no loss, unless a hash shows that they have existed', async (t) => {
  const { setup } = await savedCluster(t);
  const removeFrom = (revision: number, names: string[], pattern: RegExp) => {
    for (const name of names) if (Number(pattern.exec(name)?.[1]) >= revision) setup.files.delete(name);
  };
  removeFrom(4, setup.names('changes'), /changes\/\d+-(\d+)/);
  removeFrom(5, setup.names('hashes'), /hashes\/(\d+)/);
  assert.equal((await verdictsOf(setup))[0], '4-4 a segment is missing');
  removeFrom(4, setup.names('hashes'), /hashes\/(\d+)/);
  assert.deepEqual(await verdictsOf(setup), ['2-3 3', '5-5 undefined']);
});

test('a check compacts the restored keys as the cluster had compacted them', async (t) => {
  const setup = new SimulatedSetup(t);
  const job = await setup.run({ hashIntervalMs: 900 });
  await setup.write('a=1', 'a=2', 'b=1');
  setup.cluster.compactRevision = 4;
  await setup.write('b', 'c=1');
  await setup.pass(1000);
  await setup.stop(job);
  assert.deepEqual(await verdictsOf(setup), ['1-6 6']);
});

test('a check compares no hash from before the compaction of its snapshot', async (t) => {
  const setup = new SimulatedSetup(t);
  const { cluster } = setup;
  const job = await setup.run({ hashIntervalMs: 900 });
  await setup.write('a=1', 'a=2');
  await setup.pass(1000);
  const early = setup.names('hashes');
  cluster.compactRevision = 3;
  cluster.addUser('ann');
  await setup.stop(job);
  for (const name of setup.names('hashes')) if (!early.includes(name)) setup.files.delete(name);
  assert.deepEqual(await verdictsOf(setup), ['1-3 3', '3-3 undefined']);
});

test('a timeline without any snapshot is a loss only if no later timeline follows it', async (t) => {
  const setup = new SimulatedSetup(t);
  const job = await setup.run({ hashIntervalMs: 0 });
  await setup.write('a=1');
  await setup.stop(job);
  setup.cluster.instance = 'two';
  await setup.stop(await setup.run({ hashIntervalMs: 0 }));
  const [first, second] = await setup.timelines();
  const emptied = ({ id, stored, manifest, manifestFiles }: Timeline) =>
    timelineOf(id, [...stored.segments, ...manifestFiles], { ...manifest, snapshots: [] });
  const problemsOf = async (...timelines: Timeline[]) => {
    const problems = [];
    for await (const one of verify(await setup.deps(), timelines, true, '/db'))
      problems.push(one.problem !== undefined);
    return problems;
  };
  assert.ok(first && second);
  assert.deepEqual([await problemsOf(emptied(first), second), await problemsOf(emptied(first))], [[false], [true]]);
});

test('a restore applies each change once, although the segments of two jobs overlap', async (t) => {
  const setup = new SimulatedSetup(t);
  setup.cluster.write('a=2');
  const jobs = [await setup.run({ intervalMs: 2000 }), await setup.run({ intervalMs: 3000 })];
  await setup.write(...Array.from({ length: 8 }, (_, i) => `a=${i + 3}`));
  for (const job of jobs) await setup.stop(job);
  const deps = await setup.deps();
  for (let revision = 2; revision <= 10; revision++) {
    const { changes } = await withPlan(deps, { revision }, (plan) => writeDatabase(deps, plan, '/db'));
    assert.deepEqual([changes, await setup.keysAt({ revision })], [revision - 2, [`a=${revision}`]]);
  }
});

test('the record that a restore of an earlier release has written is read, and is no timeline', async (t) => {
  const { store } = await new SimulatedSetup(t).deps();
  await store.write('restores/5-1000000000-0000000a-0000000b.json', new Uint8Array(1));
  const restores = await loadRestores(store);
  assert.deepEqual(
    [restores.length, highestRevisionOf([], restores), await loadCatalog(store)],
    [1, 1_000_000_005, []],
  );
});

test('a restore does not mix the histories of two copies of a cluster', async (t) => {
  const setup = new SimulatedSetup(t);
  const { cluster } = setup;
  cluster.write('a=2');
  await setup.run();
  await setup.write('a=3');
  const copy = Object.assign(new FakeCluster(setup.time), { events: [...cluster.events], raftIndex: 20 });
  await setup.run({ cluster: copy });
  copy.write('a=other');
  await setup.write('a=4', 'a=5');
  assert.deepEqual(await setup.keysAt({ revision: 3 }), ['a=3']);
  await assert.rejects(setup.keysAt(), { code: 'backup/diverged', message: /nearest revision before that is 3$/ });
});

test('the leases of restored keys have their TTLs, or a minute if the job could not ask for them', async (t) => {
  const setup = new SimulatedSetup(t);
  const { cluster } = setup;
  cluster.leases.set(1n, 100).set(2n, 200);
  await setup.run();
  cluster.leases.delete(1n);
  cluster.leases.set(2n, 222).set(3n, 300);
  await setup.write('a=x/1', 'b=x/2', 'c=x/3', 'd=x/4', 'e=x/5', 'e=y');
  cluster.onCall = (name) => (name === 'LeaseTimeToLive' ? Promise.reject(new Error('away')) : undefined);
  cluster.leases.set(6n, 600);
  await setup.write('f=x/6');
  cluster.onCall = () => undefined;
  await setup.write('c');
  cluster.leases.set(3n, 333);
  await setup.write('c=x/3');
  assert.equal((await setup.keysAt({ revision: 8 })).join(' '), 'a=x/100 b=x/222 c=x/300 d=x/60 e=y f=x/600');
  assert.equal((await setup.keysAt())[2], 'c=x/333');
  const deps = await setup.deps();
  const written = await withPlan(deps, {}, (plan) => writeDatabase(deps, plan, '/db'));
  assert.deepEqual(written, { changes: 9, unknownLeases: 1 });
  assert.equal(await withKeys(deps, '/db', async (keys) => keys.grantedSeconds(5n)), 0);
});

test('a restored database has no alarms, gives its keys by prefix in pages, and can lose its history', async (t) => {
  const setup = new SimulatedSetup(t);
  const { cluster } = setup;
  cluster.errors = ['memberID:1 alarm:NOSPACE'];
  const job = await setup.run();
  const names = Array.from({ length: 1002 }, (_, i) => `ab${9999 - i}`);
  cluster.write('a=1', 'ac=1', 'bb=1', ...names.map((name) => `${name}=1`));
  cluster.write('ab9999');
  await setup.stop(job);
  const progress = new Map<string, number>();
  const onProgress = (step: string, bytes: number, total: number) => progress.set(step, total - bytes);
  const deps = { ...(await setup.deps()), onProgress };
  await withPlan(deps, {}, (plan) => writeDatabase(deps, plan, '/db'));
  assert.deepEqual(Object.fromEntries(progress), { snapshot: 32, changes: 0 });
  await compactDatabase(deps, '/db');
  const pages: string[][] = [];
  await withKeys(deps, '/db', async (keys) => {
    for await (const page of keys.pages(latin1ToBytes('ab'))) pages.push(page.map(({ key }) => latin1FromBytes(key)));
  });
  assert.deepEqual([pages.map(({ length }) => length), pages.flat()], [[1000, 1], names.slice(1).reverse()]);
  await withStore(deps, '/db', async (store, backend) => {
    const alarm = backend.get(BucketId.alarm, latin1ToBytes(cluster.errors.join()));
    assert.deepEqual([store.compactRevision, alarm], [3, undefined]);
  });
});

test('a restore commits after 16 MiB of changes, and keeps the changes on both sides of that commit', async (t) => {
  const setup = new SimulatedSetup(t);
  const job = await setup.run({ hashIntervalMs: 0 });
  const value = 'x'.repeat(4 * 1024 * 1024);
  await setup.write(...['a', 'b', 'c', 'd'].map((key) => `${key}=${value}`), 'e=1', 'f=1');
  await setup.stop(job);
  const deps = await setup.deps();
  const beginWrite = t.mock.method(Database.prototype, 'beginWrite');
  const { changes } = await withPlan(deps, {}, (plan) => writeDatabase(deps, plan, '/db'));
  assert.deepEqual([changes, beginWrite.mock.callCount()], [6, 2]);
  await withStore(deps, '/db', async (store, backend) => {
    const hasRevision = (main: number) => backend.getRevision(main, 0) !== undefined;
    assert.deepEqual([store.currentRevision, [2, 5, 6, 7].every(hasRevision)], [7, true]);
  });
});
