import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Deferred, MemoryDisk, SeededRandom } from '@quorate/base';
import { ManualClock } from '@quorate/base/testing';
import { stateOf, watchedDeps } from '../testing/watched-disk.ts';
import { encodeWalMetadata } from './raft-codec.ts';
import { readWal, walExists } from './read-wal.ts';
import { scanWal } from './scan-wal.ts';
import { segmentName } from './segment-name.ts';
import { directory, entryOf, metadata, stateText } from './testing/log-script.ts';
import { newDisk } from './testing/new-disk.ts';
import { emptyHardState, zeroSnapshot } from './types.ts';
import { Wal, type WalOptions } from './wal.ts';

const options = { directory, segmentBytes: 8192 };

async function newDeps() {
  const deps = watchedDeps(new ManualClock({ turns: 'automatic' }));
  await deps.disk.put('/member/other');
  return deps;
}

const create = (deps: Awaited<ReturnType<typeof newDeps>>, changes: Partial<WalOptions> = {}) =>
  Wal.create(deps, { ...options, ...changes }, encodeWalMetadata(metadata));

async function newLog(changes: Partial<WalOptions> = {}) {
  const deps = await newDeps();
  const wal = await create(deps, changes);
  const write = (bytes = 20) => {
    wal.append(undefined, [entryOf(wal.lastIndex + 1, 2, bytes)]);
    return wal.sync();
  };
  return { ...deps, wal, write };
}

test('a new log is durable even without later syncs, and keeps only the files that were set aside', async () => {
  const leftovers = ['0.tmp', 'a.lock', 'a.broken', 'quorate.instance', '.gitkeep', '.touch', '.DS_Store', 'new.tmp/a'];
  for (const names of [[], [...leftovers, 'aside-1/a', 'lost+found/a']]) {
    const deps = await newDeps();
    for (const name of names) await deps.disk.put(`${directory}/${name}`);
    await deps.disk.put(`${directory}.tmp/${segmentName(0, 0)}`);
    await create(deps, { unsafeNoSync: true });
    assert.equal(deps.disk.openPaths.length, 1);
    deps.disk.losePower();
    const kept = names.length > 0 ? ['aside-1', 'lost+found'] : [];
    assert.deepEqual(await deps.disk.list(directory), [segmentName(0, 0), ...kept]);
    assert.equal((await readWal(deps, directory, zeroSnapshot)).snapshotFound, true);
    await assert.rejects(create(deps), { code: 'disk/exists', message: /file already exists/ });
  }
  const deps = await newDeps();
  await deps.disk.put(`${directory}/notes`);
  await assert.rejects(create(deps), { code: 'disk/exists', message: /contains notes/ });
});

test('a crash at any step of the creation and of two cuts keeps each synced entry', async () => {
  for (const mode of ['synced', 'reordered'] as const) {
    for (let step = 0, synced = 0; synced < 3; step++) {
      const deps = await newDeps();
      let left = step;
      synced = -1;
      deps.disk.onOperation = (kind) =>
        !['read', 'open', 'list'].includes(kind) && left-- === 0 ? 'crash' : undefined;
      await (async () => {
        const wal = await create(deps, { marksSyncs: true });
        for (synced = 0; synced < 3; synced++) {
          wal.append({ term: 2, vote: 1n, commit: synced }, [entryOf(synced + 1, 2, synced === 1 ? 100 : 9000)]);
          await wal.sync();
        }
      })().catch(() => undefined);
      deps.disk.fail();
      deps.disk.crash(new SeededRandom(step), mode);
      const exists = await walExists(deps, directory);
      const wal = exists ? (await Wal.open(deps, options)).wal : await create(deps);
      assert.ok((exists || synced < 0) && wal.lastIndex >= synced, `${mode}, step ${step}`);
    }
  }
});

test('the next segment is prepared from half of the current one on, without old content', async () => {
  const { disk, clock, wal, write } = await newLog({ preallocation: 'sparse' });
  const prepared = async () => {
    await clock.turnAsync();
    return (await disk.list(directory)).filter((name) => name.endsWith('.tmp'));
  };
  await write(3900);
  assert.deepEqual(await prepared(), []);
  await disk.put(`${directory}/0.tmp`, 'old'.repeat(1000));
  for (const bytes of [200, 20]) await write(bytes);
  assert.deepEqual(await prepared(), ['0.tmp']);
  assert.ok(Buffer.alloc(8192).equals(await disk.readFile(`${directory}/0.tmp`)));
  for (let i = 0; i < 2; i++) await write(4500);
  assert.deepEqual([await prepared(), wal.writtenEnd], [['1.tmp'], { name: segmentName(1, 5), position: wal.offset }]);
  await wal.close();
  assert.deepEqual([await prepared(), disk.openPaths], [[], []]);
});

test('a segment ends when an append reaches its size, and a failed preparation fails the log', async () => {
  const probe = await newLog();
  await probe.write();
  for (const extra of [0, 1]) {
    const { wal, write } = await newLog({ segmentBytes: probe.wal.offset + extra });
    await write();
    assert.equal(wal.segments.length, 2 - extra);
  }
  const { disk, wal, write, warnings } = await newLog();
  disk.fail('sync', '.tmp');
  await assert.rejects(write(9000), { code: 'wal/failed' });
  const calls = [() => wal.release(1), () => wal.purge(0), () => wal.saveSnapshot(zeroSnapshot)];
  for (const call of calls) await assert.rejects(call(), { code: 'wal/failed' });
  await wal.close();
  assert.deepEqual([disk.openPaths, warnings], [[], ['WAL failed']]);
});

test('a new term or vote must be synced, and an empty append changes nothing', async () => {
  const { wal } = await newLog({ marksSyncs: true });
  const { offset } = wal;
  for (const state of [undefined, emptyHardState]) wal.append(state, []);
  assert.deepEqual([wal.offset, wal.mustSync], [offset, false]);
  const needs: boolean[] = [];
  for (const change of [{ commit: 1 }, { term: 1 }, { vote: 1n }, { commit: 2 }, {}]) {
    wal.append({ ...wal.hardState, ...change }, []);
    needs.push(wal.mustSync);
    await wal.sync();
  }
  assert.deepEqual(needs, [false, true, true, false, false]);
});

test('close() writes a commit index that no sync has written, and waits for a running sync', async () => {
  const log = await newLog();
  log.wal.append({ term: 0, vote: 0n, commit: 1 }, []);
  await log.wal.close();
  log.disk.losePower();
  assert.equal(stateText((await readWal(log, directory, zeroSnapshot)).hardState), 'H0/1');
  const { disk, clock, wal, write } = await newLog();
  const unblock = disk.block('datasync');
  const states = [write(), wal.sync(), wal.close()].map(stateOf);
  await clock.turnAsync();
  assert.deepEqual(
    states.map((state) => state()),
    ['pending', 'pending', 'pending'],
  );
  unblock();
  await clock.turnAsync();
  assert.deepEqual(
    states.map((state) => state()),
    ['resolved', 'resolved', 'resolved'],
  );
  await wal.close();
  await wal.whenDurable();
  assert.throws(() => write(), { code: 'wal/closed' });
});

test('each write begins with one sync mark, unless the log makes no syncs', async () => {
  for (const unsafeNoSync of [false, true]) {
    const log = await newLog({ marksSyncs: true, unsafeNoSync });
    const syncs = log.disk.operations('datasync');
    log.wal.append(undefined, [entryOf(1)]);
    await log.write();
    await log.wal.saveSnapshot({ index: 1, term: 2 });
    await log.write(9000);
    const kinds: string[] = [];
    await scanWal(log, directory, ({ kind }) => kinds.push(kind));
    const expected = 'metadata snapshot sync entry entry sync snapshot sync entry metadata';
    assert.equal(kinds.join(' '), unsafeNoSync ? expected.replaceAll('sync ', '') : expected);
    assert.equal(log.disk.operations('datasync') === syncs, unsafeNoSync);
  }
});

test('a sync of more than a second causes a warning, and a late event loop does not', async () => {
  const { disk, clock, wal, write, warnings } = await newLog();
  for (const [diskMs, count] of [
    [1000, 0],
    [1001, 1],
  ] as const) {
    Object.assign(clock, { timeIo: (operation: Promise<unknown>) => operation.then(() => diskMs) });
    const unblock = disk.block('datasync');
    const written = write();
    clock.skip(diskMs + 500);
    unblock();
    await written;
    assert.deepEqual([warnings.length, wal.loopWaitMs], [count, 500 * (count + 1)]);
  }
});

test('a lost segment is found only while a restart needs it', async () => {
  const { disk, wal, write } = await newLog();
  for (let i = 0; i < 2; i++) await write(9000);
  assert.equal(await wal.findLostSegment(), undefined);
  const [first, second] = wal.segments.map(({ name }) => `${directory}/${name}`) as [string, string];
  await disk.rename(first, second);
  assert.equal(await wal.findLostSegment(), first);
  const search = wal.findLostSegment();
  await wal.release(3);
  assert.deepEqual([await search, disk.openPaths.length], [second, 2]);
});

test('a purge keeps the segment of the needed entry, and leaves no file open', async () => {
  const { disk, wal, write } = await newLog();
  for (let i = 0; i < 3; i++) await write(9000);
  await wal.release(9);
  assert.deepEqual([await wal.purge(0), await wal.purge(1, 1), await wal.purge(4)], [[], [], []]);
  assert.deepEqual([await wal.purge(1, 2), disk.openPaths.length], [[segmentName(0, 0)], 1]);
});

test('a log takes blocks on request unless it is sparse, and a failed write of zeros fails the log', async () => {
  for (const preallocation of ['sparse', 'zeros'] as const) {
    const { disk, clock, wal, write } = await newLog({ preallocation, segmentBytes: 2 ** 20 });
    let calls = 0;
    wal.allocate({ bytes: 200_000, isUrgent: true, onLow: () => calls++ });
    await clock.turnAsync();
    assert.equal(wal.allocatedBytes >= 200_000, preallocation === 'zeros');
    wal.beginSegment();
    for (let i = 0; i < 2; i++) await write();
    assert.equal(calls, preallocation === 'zeros' ? 1 : 0);
    disk.fail('write');
    wal.allocate({ bytes: 200_000, isUrgent: true, onLow: () => calls++ });
    await clock.turnAsync();
    assert.equal(await wal.sync().catch(({ code }) => code), preallocation === 'zeros' ? 'wal/failed' : undefined);
  }
});

test('a log that has failed in the background closes only after the running write', async () => {
  const clock = new ManualClock({ turns: 'automatic' });
  let diskWait: Promise<void> | undefined;
  const { disk, deps } = await newDisk(new MemoryDisk({ settle: () => diskWait }));
  const wal = await Wal.create({ ...deps, clock }, { ...options, preallocation: 'zeros' }, encodeWalMetadata(metadata));
  await clock.turnAsync();
  const written = new Deferred();
  diskWait = written.promise;
  wal.append(undefined, [entryOf(1, 2, 20)]);
  const failed = assert.rejects(wal.sync(), { code: 'wal/failed' });
  wal.append(undefined, [entryOf(2, 2, 20)]);
  await clock.turnAsync();
  diskWait = undefined;
  disk.onOperation = (operation) => (operation === 'write' ? 'fail' : undefined);
  wal.allocate({ bytes: 8192, isUrgent: true, onLow() {} });
  await clock.turnAsync();
  const closed = wal.close();
  assert.equal(await Promise.race([closed.then(() => 'closed'), clock.settleAsync().then(() => 'open')]), 'open');
  written.resolve();
  await Promise.all([failed, closed]);
});

test('zeros that are written ahead never replace a record, and a cut waits for them', async () => {
  const log = await newLog({ segmentBytes: 150_000 });
  const { disk, clock, wal, write } = log;
  for (let i = 0; i < 20; i++) await write();
  await clock.turnAsync();
  assert.equal(wal.allocatedBytes, 0);
  await write(12_000);
  assert.ok(wal.allocatedBytes > 100_000);
  const unblock = disk.block('datasync');
  wal.allocate({ bytes: 150_000, isUrgent: false, onLow() {} });
  const writes = disk.operations('write');
  const written = write(140_000);
  await clock.turnAsync();
  assert.equal(disk.operations('write'), writes);
  unblock();
  await written;
  assert.equal((await readWal(log, directory, zeroSnapshot)).entries.length, 22);
});
