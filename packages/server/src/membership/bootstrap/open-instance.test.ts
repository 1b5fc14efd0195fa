import assert from 'node:assert/strict';
import { test } from 'node:test';
import { MemoryDisk, noMetrics, SeededRandom, silentLogger } from '@quorate/base';
import { double } from '@quorate/base/testing';
import { type Instance, layoutOf, readInstanceRecord, writeInstanceRecord } from '@quorate/storage';
import { ClusterInstance } from '../instance/cluster-instance.ts';
import type { FirstStart } from './first-start-contract.ts';
import type { MemberStorage } from './member-storage.ts';
import { openInstance, recordFirstStart, recordForcedStart } from './open-instance.ts';

test('a restored member keeps an id that it has adopted, but not one that is left from before the restore', async () => {
  const [disk, layout] = [new MemoryDisk(), layoutOf('/data')];
  await disk.makeDirectory(layout.member);
  const deps = { disk, random: new SeededRandom(1), logger: silentLogger, metrics: noMetrics, onFatal: assert.ifError };
  const files = { raftStorage: { lastIndex: () => 3 }, backend: { consistentTerm: 1 }, directory: { layout } };
  const storage = double<MemberStorage>({ ...files, found: 'restored', clusterId: 7n, memberId: 1n });
  const start = async (revision: number) =>
    new ClusterInstance({ ...deps, isMember: () => true }, await openInstance(deps, storage, revision));
  const id = 'a'.repeat(16);
  const adopt = (instance: ClusterInstance, revision: number) => {
    instance.adopt({ origin: 'restored', revision, id });
    return instance.whenSaved();
  };
  await adopt(await start(36), 36);
  const restarted = await start(36);
  assert.equal(restarted.current.id, id);
  restarted.logHasGrown();
  await restarted.whenSaved();
  const restoredAgain = await start(36);
  assert.equal(restoredAgain.current.id, undefined);
  await adopt(restoredAgain, 36);
  assert.equal((await start(50)).current.id, undefined);
});

const ids = { clusterId: 7n, memberId: 1n };

/** Creates a directory whose log ends with entry 3. */
async function directoryWith(instance: Instance, owner = ids) {
  const [disk, layout] = [new MemoryDisk(), layoutOf('/data')];
  for (const path of [layout.wal, '/log']) await disk.makeDirectory(path);
  await writeInstanceRecord(disk, layout, { ...owner, instance, confirmedIds: [2n], formerIds: [] });
  const deps = { disk, random: new SeededRandom(1) };
  const open = (consistentTerm = 1, walDir?: string) => {
    const files = {
      raftStorage: { lastIndex: () => 3 },
      backend: { consistentTerm },
      directory: { layout: layoutOf('/data', walDir) },
    };
    return openInstance(deps, double<MemberStorage>({ ...files, ...ids, found: 'complete' }), 1);
  };
  return { deps, layout, open };
}

test('only a member that sees the log from its beginning trusts the first candidate in it', async () => {
  for (const [name, origin, consistentTerm, watchedIndex] of [
    ['a founder in the first term', 'founded', 1, 0],
    ['a founder in a later term', 'founded', 2, 3],
    ['an unknown origin', 'unknown', 1, 3],
    ['a member that has joined', 'joined', 1, Number.POSITIVE_INFINITY],
  ] as const)
    assert.equal((await (await directoryWith({ origin })).open(consistentTerm)).watchedIndex, watchedIndex, name);
});

test('the record of another member or cluster does not count', async () => {
  for (const owner of [
    { ...ids, clusterId: 8n },
    { ...ids, memberId: 2n },
  ]) {
    const { record } = await (await directoryWith({ origin: 'founded', id: 'a'.repeat(16) }, owner)).open();
    assert.deepEqual([record.instance, record.confirmedIds], [{ origin: 'unknown' }, []]);
  }
});

test('a directory is paired with its log once, and only while the log has a directory of its own', async () => {
  const { open } = await directoryWith({ origin: 'founded' });
  const pairIds = [];
  for (const walDir of [undefined, '/log', '/log', undefined]) pairIds.push((await open(1, walDir)).record.pairId);
  assert.ok(pairIds[1]);
  assert.deepEqual(pairIds, [undefined, pairIds[1], pairIds[1], undefined]);
});

test('each forced start gets a new id, and remembers the last 16 former ids', async () => {
  const { deps, layout, open } = await directoryWith({ origin: 'founded' });
  const given: unknown[] = [];
  for (let i = 0; i < 18; i++) {
    await recordForcedStart(deps, layout, ids);
    const { instance, formerIds, confirmedIds } = (await open()).record;
    assert.deepEqual([instance.origin, formerIds, confirmedIds], ['forced', given.slice(-16), []]);
    given.push(instance.id);
  }
  assert.equal(new Set(given).size, 18);
});

test('a first start records whether it founds or joins, unless it knows the instance', async () => {
  const known = { origin: 'forced', id: 'a'.repeat(16) } as const;
  for (const [name, first, expected] of [
    ['a founder', { bootstrap: double<FirstStart['bootstrap']>({}) }, { origin: 'founded' }],
    ['a member that joins', { bootstrap: undefined }, { origin: 'joined' }],
    ['a known instance', { bootstrap: undefined, instance: known }, known],
  ] as const) {
    const { deps, layout } = await directoryWith({ origin: 'unknown' });
    await recordFirstStart(deps.disk, layout, { ...ids, firstPeers: [], ...first });
    assert.deepEqual((await readInstanceRecord(deps.disk, layout))?.instance, expected, name);
  }
});
