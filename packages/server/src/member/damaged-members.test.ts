import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { services } from '@quorate/api';
import { latin1FromBytes, utf8ToBytes } from '@quorate/base';
import { startTimed, type TimedMember } from './testing/timed-cluster.ts';

const { Range } = services.KV.methods;
const autopilot = ['--autopilot', '--initial-cluster-token=secret'];
const value = 'a value that rots'.padEnd(40_000, '.');
const key = utf8ToBytes('a');
const readAt = (node: TimedMember) => node.statusOf(Range, { key, serializable: true });

/** Starts members that have the value only in their files. */
async function startWithValue(t: TestContext, size: number, flags: readonly string[] = []) {
  const tuning = { caches: { pageCacheBytes: 4096, recordCacheSlots: 1 } };
  const started = await startTimed(t, { size, flags, tuning });
  await started.leader.put('a', value);
  await started.leader.put('b');
  for (const node of started.cluster.nodes) await node.call(services.Maintenance.methods.Defragment, {});
  return started;
}

/** Overwrites each copy of the value in the database, and also in the log if that must not help. */
async function damage({ disk, member }: TimedMember, ...folders: string[]): Promise<void> {
  for (const folder of folders.map((name) => `${member.config.dataDir}/member/${name}`))
    for (const path of (await disk.list(folder)).map((name) => `${folder}/${name}`))
      for (const { index } of latin1FromBytes(await disk.readFile(path)).matchAll(/a value that rots/g))
        disk.damage(path, index + 100, new Uint8Array(20_000).fill(1));
}

test('a member whose log has a damaged value stops for a repair, but not more than three times in a row', async (t) => {
  const { cluster, leader } = await startWithValue(t, 1);
  for (const repairs of [1, 2, 3]) {
    await damage(leader, 'snap');
    assert.equal(await readAt(leader), 'MemberStalled');
    await cluster.until(() => leader.failures.length === repairs);
    await cluster.restart(leader);
    await leader.call(services.Maintenance.methods.Defragment, {});
  }
  await damage(leader, 'snap');
  await readAt(leader);
  await cluster.until(() => leader.member.serving.keepsDamage);
  assert.equal(leader.failures.length, 3);
});

test('a member that nothing can repair serves its intact keys, and lets another member lead', async (t) => {
  for (const size of [1, 3]) {
    const { cluster, clock, leader } = await startWithValue(t, size);
    await damage(leader, 'snap', 'wal');
    await readAt(leader);
    await cluster.until(() => leader.member.serving.keepsDamage);
    await clock.advanceAsync(2000);
    assert.deepEqual(
      [await readAt(leader), leader.has('b'), leader.failures, leader.member.isLeader()],
      ['DamagedPage', true, [], size === 1],
    );
  }
});

test('with the autopilot a damaged leader hands over, and leaves for a replacement only if a majority is intact', async (t) => {
  for (const isMajorityIntact of [true, false]) {
    const { cluster, clock, leader, follower } = await startWithValue(t, 3, autopilot);
    await clock.advanceAsync(6000);
    await damage(leader, 'snap', 'wal');
    if (!isMajorityIntact) follower.member.peerRequestHandler.hashKeys = () => Promise.reject(new Error('damaged too'));
    await readAt(leader);
    await cluster.until(() => leader.failures.length > 0 || leader.member.serving.keepsDamage);
    assert.deepEqual(
      [leader.failures.length, leader.member.serving.keepsDamage],
      [Number(isMajorityIntact), !isMajorityIntact],
    );
    if (!isMajorityIntact) continue;
    const { id } = leader;
    await cluster.stop(leader);
    assert.notEqual(cluster.leader.id, id);
    await cluster.restart(leader);
    assert.deepEqual([leader.id === id, await readAt(leader)], [false, 'OK']);
  }
});
