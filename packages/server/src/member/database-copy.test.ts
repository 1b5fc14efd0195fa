import assert from 'node:assert/strict';
import { test } from 'node:test';
import { MemoryDisk } from '@quorate/base';
import { ManualClock } from '@quorate/base/testing';
import { restoreSnapshot } from '@quorate/recovery';
import { makeBootstrap } from '@quorate/state-machine';
import { layoutOf } from '@quorate/storage';
import { makeConfig } from '../config/config.ts';
import { parseArguments } from '../config/parse.ts';
import { put, read } from '../testing/local-cluster.ts';
import { memberDeps } from '../testing/member-deps.ts';
import { Member } from './member.ts';

const tuning = { walShape: { segmentBytes: 32_768, preallocation: 'sparse' } } as const;

/** Writes two keys a second, and restores a copy of the running member's database 0.7 s after the write of `copied`. */
async function restoredValue(copied: number, ...flags: readonly string[]): Promise<string | undefined> {
  const [disk, clock] = [new MemoryDisk(), new ManualClock({ turns: 'automatic' })];
  const deps = { ...memberDeps(disk), clock };
  const start = async (dataDir: string) => {
    const member = await Member.open(deps, {
      ...makeConfig(parseArguments([`--data-dir=${dataDir}`, ...flags])),
      tuning,
    });
    await member.start();
    return member;
  };
  const original = await start('/original');
  // The start has its own checkpoints.
  await clock.advanceAsync(10_000);
  for (let i = 1; i <= copied + 1; i++) {
    await put(original, `key${i}`, 'value');
    await clock.advanceAsync(i <= copied ? 500 : 200);
  }
  const bytes = await disk.readFile(layoutOf('/original').database);
  await original.stop();

  const createDatabase = async (path: string) => {
    const file = await disk.open(path, { write: true, create: true });
    await file.write([bytes], 0);
    await file.close();
  };
  const bootstrap = makeBootstrap(deps.sha1, [{ name: 'default', peerUrls: ['http://localhost:2380'] }], 'token');
  const member = { memberId: bootstrap.members[0]?.id ?? 0n, clusterId: bootstrap.clusterId, bootstrap };
  const layout = layoutOf('/restored');
  await restoreSnapshot(deps, { layout, member, bumpRevision: 0, walSegmentBytes: 32_768, createDatabase });
  const restored = await start('/restored');
  return read(restored, `key${copied}`).finally(() => restored.stop());
}

test('a copy of the database of a member with two puts a second restores each write that is 0.7 s old', async () => {
  for (const copied of [1, 2, 23, 24]) assert.equal(await restoredValue(copied), 'value', `write ${copied}`);
});

test('--backend-batch-interval delays the checkpoint', async () => {
  assert.equal(await restoredValue(2, '--backend-batch-interval=15s'), undefined);
});
