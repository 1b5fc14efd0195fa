import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { BackupStore } from '../backup-store.ts';
import { emptyManifest, encodeManifest, type Manifest, type Predecessor } from '../format/manifest.ts';
import { manifestName } from '../format/names.ts';
import { BackupSetup } from '../testing/backup-setup.ts';
import { jobs, previewBuildSegment, segment, snapshot, timelineId, timelineWith } from '../testing/named-files.ts';
import { lostFilesOf } from './gaps.ts';
import { loadCatalog } from './load-catalog.ts';
import { periodsOf } from './periods.ts';
import { Succession } from './succession.ts';
import type { Timeline } from './timeline.ts';

const entry = (timeline: string, more: Partial<Predecessor> = {}): Predecessor => ({
  timeline,
  runMs: 3000,
  revision: 3,
  sinceRunMs: 0,
  pausedMs: 0,
  ...more,
});
const named = (id: string, ...predecessors: Predecessor[]) => timelineWith([segment(1, 3)], { predecessors }, id);
const idsOf = (timelines: readonly Timeline[]) => timelines.map(({ id }) => id).join('');
const latestOf = (...timelines: Timeline[]) => idsOf(new Succession(timelines).latest);

test('a timeline follows another one only as long as that has not grown', () => {
  assert.equal(latestOf(named('a'), named('b', entry('a'))), 'b');
  for (const stale of [entry('a', { runMs: 2999 }), entry('a', { revision: 2 }), entry('gone')])
    assert.equal(latestOf(named('a'), named('b', stale)), 'ab');
  assert.equal(latestOf(named('a'), timelineWith([], { predecessors: [entry('a')] }, 'b')), 'a');
  assert.equal(latestOf(named('a', entry('b')), named('b', entry('a'))), 'ab');
});

test('the rivals of a timeline are the latest ones that have no order with it', () => {
  const timelines = [named('c', entry('a'), entry('b')), named('b', entry('a')), named('a'), named('d')];
  const succession = new Succession(timelines);
  assert.equal(idsOf(succession.timelines), 'adbc');
  assert.deepEqual(
    timelines.map((one) => idsOf(succession.rivalsOf(one))),
    ['d', 'd', 'd', 'c'],
  );
});

test('the timelines of a preview build follow each other by the wall clock, unless they overlap', () => {
  const preview = (id: string, fromMs: number) =>
    timelineWith([previewBuildSegment(1, 3, { fromMs, untilMs: fromMs + 10 })], {}, id);
  assert.equal(latestOf(preview('b', 20), preview('a', 10)), 'b');
  assert.equal(latestOf(preview('b', 19), preview('a', 10)), 'ba');
  assert.equal(latestOf(named('a'), preview('b', 9000)), 'ab');
});

function targetOf(setup: BackupSetup) {
  const saveManifest = (runMs: number, change: Partial<Manifest>) => {
    const name = manifestName(timelineId, runMs, jobs.first);
    setup.files.set(name, encodeManifest({ ...emptyManifest, ...change }));
    return name;
  };
  for (const { name } of [segment(1, 3), snapshot(1), { name: 'other/file' }]) setup.files.set(name, Uint8Array.of(0));
  return { saveManifest, store: setup.openStore() };
}

test('a listing merges the readable manifests, and reports a timeline without any', async (t) => {
  const setup = new BackupSetup(t);
  const { saveManifest, store } = targetOf(setup);
  const problems = async () => (await loadCatalog(store)).flatMap((one) => lostFilesOf(one, periodsOf(one)));
  setup.files.set(saveManifest(1, {}), Uint8Array.of(1));
  setup.archived.add(saveManifest(2, { instance: 'archived' }));
  assert.match((await problems())[0]?.problem ?? '', /^the manifest is missing or damaged/);
  saveManifest(3, { instance: 'a' });
  saveManifest(4, { isEncrypted: true });
  assert.deepEqual(
    (await loadCatalog(store)).map(({ id, manifest }) => [id, manifest.instance, manifest.isEncrypted]),
    [[timelineId, 'a', true]],
  );
  assert.deepEqual(await problems(), []);
  await assert.rejects(loadCatalog({ ...store, read: () => assert.fail('away') }), /away/);
});

test('a listing in doubt is repeated if the job has replaced its manifest, at most three times', async (t) => {
  const { snapshots } = timelineWith([snapshot(2)]).manifest;
  /** The job writes the next of these manifests after each listing of the manifests. */
  const instanceAfter = async (
    removes: boolean,
    first: Partial<Manifest> | undefined,
    ...next: Partial<Manifest>[]
  ) => {
    const setup = new BackupSetup(t);
    const { saveManifest, store } = targetOf(setup);
    let name = first === undefined ? '' : saveManifest(9, first);
    const list: BackupStore['list'] = async (folder) => {
      const found = await store.list(folder);
      const change = folder.endsWith('manifests') ? next.shift() : undefined;
      if (change !== undefined && removes) setup.files.delete(name);
      if (change !== undefined) name = saveManifest(next.length, change);
      return found;
    };
    return (await loadCatalog({ ...store, list }))[0]?.manifest.instance;
  };
  const last = { instance: 'last' };
  assert.equal(await instanceAfter(false, undefined, last), 'last');
  assert.equal(await instanceAfter(false, { snapshots }, last), 'last');
  assert.equal(await instanceAfter(false, {}, last), undefined);
  assert.equal(await instanceAfter(true, {}, {}, last), 'last');
  assert.equal(await instanceAfter(true, {}, {}, {}, last), undefined);
});
