import assert from 'node:assert/strict';
import { test } from 'node:test';
import { MemoryDisk, noMetrics, SeededRandom, silentLogger } from '@quorate/base';
import { layoutOf } from '@quorate/storage';
import type { MemberStorage } from '../bootstrap/member-storage.ts';
import { ClusterInstance } from './cluster-instance.ts';
import { openInstance } from './open-instance.ts';

test('a restored member keeps an id that it has adopted, but not one that is left from before the restore', async () => {
  const [disk, layout] = [new MemoryDisk(), layoutOf('/data')];
  await disk.makeDirectory(layout.member);
  const deps = { disk, random: new SeededRandom(1), logger: silentLogger, metrics: noMetrics, onFatal: assert.ifError };
  const files = { raftStorage: { lastIndex: () => 3 }, backend: { consistentTerm: 1 }, directory: { layout } };
  const storage = { ...files, found: 'restored', clusterId: 7n, memberId: 1n } as unknown as MemberStorage;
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
