import assert from 'node:assert/strict';
import { test } from 'node:test';
import { utf8ToBytes } from '@quorate/base';
import { ManualClock } from '@quorate/base/testing';
import { stateOf, watchedDeps } from '../testing/watched-disk.ts';
import type { Backend } from './backend.ts';
import { type BackendOptions, openBackend } from './bbolt-backend.ts';
import { BucketId } from './bucket-id.ts';
import { inspectDatabase } from './inspect-database.ts';

const key = utf8ToBytes('key');
const putBytes = (backend: Backend, size: number, main = 1) =>
  backend.putRevision(main, 0, false, new Uint8Array(size));

async function newBackend(options: Partial<BackendOptions> = {}) {
  const deps = watchedDeps(new ManualClock({ turns: 'automatic' }));
  const fatal: unknown[] = [];
  const open = (changes: Partial<BackendOptions> = {}) =>
    openBackend(deps, '/db', { onFatal: (error) => fatal.push(error), lockTimeoutMs: 0, ...options, ...changes });
  deps.clock.skip(7000);
  return { ...deps, fatal, open, backend: await open() };
}

test('a batch is committed when its first deadline or one of its limits is reached', async () => {
  const cases: [string, (backend: Backend) => void, dueMs: number][] = [
    ['a revision', (backend) => putBytes(backend, 1), 1000],
    ['a deleted revision', (backend) => backend.deleteRevision(1, 0, false), 1000],
    ['a lease', (backend) => backend.put(BucketId.lease, key, key), 1000],
    ['a meta key', (backend) => backend.delete(BucketId.meta, key), 1000],
    ['a user', (backend) => backend.put(BucketId.authUsers, key, key), 100],
    ['a removed member', (backend) => backend.delete(BucketId.members, key), 100],
    ['less than 512 KiB', (backend) => putBytes(backend, 2 ** 19 - 65), 1000],
    ['512 KiB', (backend) => putBytes(backend, 2 ** 19 - 64), 50],
    ['almost a fourth of the pending bytes', (backend) => putBytes(backend, 600_000 - 65), 50],
    ['a fourth of the pending bytes', (backend) => putBytes(backend, 600_000 - 64), 0],
  ];
  const { backend, clock } = await newBackend({
    batchIntervalMs: 1000,
    urgentIntervalMs: 100,
    pendingBytesMax: 2_400_000,
  });
  for (const [name, write, dueMs] of cases) {
    write(backend);
    if (dueMs > 0) await clock.advanceAsync(dueMs - 1);
    assert.ok(backend.pendingBytes() > 0, name);
    await clock.advanceAsync(Math.min(dueMs, 1));
    assert.deepEqual([backend.pendingBytes(), clock.timerCount], [0, 0], name);
  }
  putBytes(backend, 1);
  await clock.advanceAsync(950);
  backend.put(BucketId.alarm, key, key);
  assert.equal(clock.nextTimerMs(), 50);
});

test('a running commit shows its start, its bytes and its records, and then its duration', async () => {
  const { backend, clock, disk } = await newBackend({ pendingBytesMax: 20_128 });
  const syncs = disk.operations('datasync');
  await backend.commit();
  assert.equal(disk.operations('datasync'), syncs);
  const unblock = disk.block('datasync');
  putBytes(backend, 10_000);
  await clock.advanceAsync(30);
  const sizeBefore = backend.sizeInUse();
  putBytes(backend, 10_000, 2);
  assert.deepEqual(
    [backend.commitSinceMs, backend.pendingBytes(), backend.isFull, backend.whenBelow(), backend.sizeInUse()],
    [7000, 20_128, false, undefined, sizeBefore + 8192],
  );
  assert.ok(backend.size() >= backend.sizeInUse());
  assert.deepEqual(
    [1, 2, 3].map((main) => backend.locateRevision?.(main, 0)?.length),
    [10_000, 10_000, undefined],
  );
  backend.deleteRevision(1, 0, false);
  assert.deepEqual([backend.isFull, backend.locateRevision?.(1, 0)], [true, undefined]);
  unblock();
  await backend.whenBelow();
  assert.equal(backend.lastCommitMs, 30);
  await backend.commit();
  assert.deepEqual([backend.commitSinceMs, backend.locateRevision?.(2, 0)?.length], [undefined, 10_000]);
});

test('the estimate of the size counts a key of a batch once', async () => {
  const { backend } = await newBackend();
  const before = backend.sizeInUse();
  for (let i = 0; i < 3; i++) backend.put(BucketId.lease, key, new Uint8Array(4096 - 33));
  assert.deepEqual([backend.sizeInUse() - before, backend.pendingBytes()], [4096, 3 * (4096 - 33 + 3 + 64)]);
  putBytes(backend, 4096 - 33);
  assert.equal(backend.sizeInUse() - before, 8192);
});

test('a failure and an abandonment reject each waiting caller, and leave no timer', async () => {
  for (const isAbandoned of [false, true]) {
    const { backend, clock, disk, fatal } = await newBackend({ pendingBytesMax: 1000 });
    const unblock = disk.block('write');
    putBytes(backend, 1);
    const first = stateOf(backend.commit());
    putBytes(backend, 2000, 2);
    const later = [backend.commit(), backend.whenBelow()].map(stateOf);
    if (isAbandoned) backend.abandon();
    else disk.fail('datasync');
    unblock();
    await clock.settleAsync();
    await assert.rejects(backend.whenBelow() ?? Promise.resolve(), {
      message: isAbandoned ? /has stopped/ : /failed: \w+: datasync/,
    });
    assert.deepEqual(
      [first(), ...later.map((state) => state()), clock.timerCount, fatal.length],
      [isAbandoned ? 'resolved' : 'backend/failed', 'backend/failed', 'backend/failed', 0, isAbandoned ? 0 : 1],
    );
    await backend.close();
    assert.deepEqual(disk.openPaths, []);
  }
});

test('a held batch is committed after its release, and close() commits an index without writes', async () => {
  const log = await newBackend();
  const { backend, clock } = log;
  backend.holdBatch();
  putBytes(backend, 1);
  await clock.advanceAsync(1000);
  assert.ok(backend.pendingBytes() > 0);
  backend.releaseBatch();
  await clock.settleAsync();
  assert.equal(backend.pendingBytes(), 0);
  backend.setConsistentIndex(9, 3);
  await backend.commit();
  backend.setConsistentIndex(10, 0);
  await backend.close();
  assert.deepEqual(await inspectDatabase(log, '/db'), { consistentIndex: 10, consistentTerm: 3 });
  assert.deepEqual(log.disk.openPaths, []);
});

test('a closed backend rejects each call, also after an abandonment', async () => {
  const { backend } = await newBackend();
  await backend.close();
  backend.abandon();
  await backend.close();
  const calls = [
    () => backend.get(BucketId.meta, key),
    () => backend.range(BucketId.meta, key, undefined, 1, () => true),
    () => backend.getRevision(1, 0),
    () => backend.locateRevision?.(1, 0),
    () => backend.checkRevision?.(1, 0),
    () => backend.prefetch?.([]),
    () => backend.rangeRevisions(0, 0, 9, () => true),
    () => backend.scanRevisions(0, 0, 9, () => true),
    () => backend.scanCommitted?.(0, 0, () => true),
    () => backend.size(),
    () => backend.openReads(),
    () => putBytes(backend, 1),
    () => backend.commit(),
  ];
  for (const call of calls) await assert.rejects(async () => call(), { code: 'backend/closed' });
});

test('views, snapshots and hashes hold their pages only until they end', async () => {
  const { backend } = await newBackend();
  putBytes(backend, 10_000);
  const readers = [await backend.openView(), await backend.snapshot()];
  backend.deleteRevision(1, 0, false);
  await backend.hash();
  assert.deepEqual([backend.openReads(), backend.freedBytes?.()], [3, 4 * 4096]);
  for (const reader of readers) reader.close();
  assert.deepEqual([backend.openReads(), backend.freedBytes?.()], [1, 0]);
});

test('a read-only backend keeps its writes in memory, and a complete file opens without a write', async () => {
  const { backend, open, clock, disk } = await newBackend();
  await backend.close();
  const writes = disk.operations('write');
  const reader = await open({ readOnly: true });
  putBytes(reader, 5);
  await clock.advanceAsync(1000);
  assert.equal(reader.getRevision(1, 0)?.length, 5);
  await reader.close();
  await (await open()).close();
  assert.equal(disk.operations('write'), writes);
});

test('a replacement gets the name of the database only if it exists and its content is accepted', async () => {
  const log = await newBackend();
  const { backend, open, disk } = log;
  backend.setConsistentIndex(5, 2);
  await backend.close();
  await disk.rename('/db', '/received');
  await disk.put('/db', 'old');
  await disk.put('/db.tmp.defragment');
  const checkContent = ({ consistentIndex }: { consistentIndex: number }) => assert.fail(`index ${consistentIndex}`);
  await assert.rejects(open({ replacement: '/missing' }), { code: 'disk/not-found' });
  await assert.rejects(open({ replacement: '/received', checkContent }), /index 5/);
  await assert.rejects(inspectDatabase(log, '/received', checkContent), /index 5/);
  assert.deepEqual([await disk.text('/db'), disk.openPaths], ['old', []]);
  await open({ replacement: '/received' });
  assert.deepEqual(await disk.list('/'), ['db']);
  disk.losePower();
  assert.equal((await open()).consistentIndex, 5);
});

test('a file counts as lost when another program removes it, but not when the backend replaces it', async () => {
  const { backend, disk, clock } = await newBackend();
  assert.equal(await backend.isFileLost?.(), false);
  const unblock = disk.block('rename');
  const defragmented = backend.defragment();
  await clock.settleAsync();
  assert.equal(await backend.isFileLost?.(), false);
  unblock();
  await defragmented;
  await disk.remove('/db');
  assert.equal(await backend.isFileLost?.(), true);
  await assert.rejects(backend.defragment(), /deleted or replaced during the defragmentation/);
  assert.deepEqual([await disk.list('/'), backend.openReads(), disk.openPaths.length], [[], 1, 1]);
  await backend.retire();
  assert.equal(await backend.isFileLost?.(), false);
});

test('a defragmentation keeps the commits before, during and after its pause', async () => {
  const { backend, disk, clock, open } = await newBackend();
  const [unblockCopy, unblockRename] = [disk.block('sync'), disk.block('rename')];
  putBytes(backend, 1, 1);
  const defragmented = backend.defragment();
  await clock.settleAsync();
  putBytes(backend, 2, 2);
  await backend.commit();
  unblockCopy();
  await clock.settleAsync();
  putBytes(backend, 3, 3);
  const states = [backend.commit(), backend.retire(), backend.close()].map(stateOf);
  await clock.settleAsync();
  assert.deepEqual(
    states.map((state) => state()),
    ['pending', 'pending', 'pending'],
  );
  unblockRename();
  await defragmented;
  await clock.settleAsync();
  assert.deepEqual([states.map((state) => state()), disk.openPaths], [['resolved', 'resolved', 'resolved'], []]);
  disk.losePower();
  const reopened = await open();
  assert.deepEqual(
    [1, 2, 3].map((main) => reopened.getRevision(main, 0)?.length),
    [1, 2, 3],
  );
});

test('a failed copy leaves the backend usable, and a failed rename stops it', async () => {
  const { backend, disk, fatal } = await newBackend();
  disk.fail('write', '.defragment');
  await assert.rejects(backend.defragment(), { code: 'io/EIO' });
  assert.deepEqual([backend.openReads(), fatal], [1, []]);
  disk.fail('rename');
  await assert.rejects(backend.defragment(), { code: 'backend/failed' });
  assert.deepEqual([await disk.list('/'), fatal.length], [['db'], 1]);
  await assert.rejects(backend.commit(), { code: 'backend/failed' });
});

test('further writes do not delay the commit of a batch', async () => {
  const { backend, clock } = await newBackend({ batchIntervalMs: 600 });
  const pending: number[] = [];
  for (let main = 1; main <= 6; main++) {
    putBytes(backend, 36, main);
    await clock.advanceAsync(200);
    pending.push(backend.pendingBytes());
  }
  assert.deepEqual([pending, clock.timerCount], [[100, 200, 0, 100, 200, 0], 0]);
  putBytes(backend, 1, 7);
  backend.abandon();
  assert.equal(clock.timerCount, 0);
});
