import assert from 'node:assert/strict';
import { test } from 'node:test';
import { CodedError, Deferred, type DiskOperation, MemoryDisk } from '@quorate/base';
import { ManualClock } from '@quorate/base/testing';
import { MetricsRegistry } from '@quorate/telemetry';
import { RecordedLog, seriesOf } from '../start/testing/observations.ts';
import { DiskSpace } from './disk-space.ts';
import { mebibyte, Volume, watch } from './testing/watched-volume.ts';

const bytes = [Uint8Array.of(1, 2, 3)];
const noSpace = new CodedError('disk/no-space', 'no space');
const volumeWith = (changes: Partial<Volume>) => Object.assign(new Volume(), changes);
const files = { databaseBytes: () => 0, allocateLog() {} };

/** Returns the space of a member that still opens its files. */
async function opening(disk: MemoryDisk, walDir = '') {
  for (const directory of ['/data/member', '/log']) await disk.makeDirectory(directory);
  const deps = { clock: new ManualClock(), disk, logger: new RecordedLog(), metrics: new MetricsRegistry() };
  const start = new AbortController();
  const checkWanted = () => start.signal.throwIfAborted();
  const space = new DiskSpace({ ...deps, checkWanted }, { dataDir: '/data', walDir, unsafeNoFsync: false });
  const write = async () => (await space.disk.open('/data/member/file', { write: true, create: true })).write(bytes, 0);
  return { ...deps, start, space, write };
}

test('the metrics show the free space, the reserve and a full disk', async () => {
  const { volume, metrics, pass, create } = await watch();
  const shown = () => [
    ...['available', 'wanted', 'reserve'].map(
      (name) => Number(seriesOf(metrics, `quorate_disk_${name}_bytes{directory="data"}`)) / mebibyte,
    ),
    ...['full', 'no_space_total'].map((name) => seriesOf(metrics, `quorate_disk_${name}`)),
  ];
  await pass(10);
  assert.deepEqual(shown(), [15, 4, 1, 0, 0]);
  volume.fill();
  await (await create('db')).write(bytes, 0);
  await pass(0.25);
  assert.deepEqual(shown(), [1, 4, 0, 1, 1]);
  volume.otherBytes = 0;
  await pass(0.25);
  assert.deepEqual(shown(), [16, 4, 1, 0, 1]);
});

test('a member wants room for a copy of its database and 256 MiB, and warns each time that it has less', async () => {
  const { volume, lines, pass } = await watch(volumeWith({ totalBytes: 4096 * mebibyte }), true);
  const warningsWith = async (availableBytes: number) => {
    volume.otherBytes = volume.totalBytes - availableBytes;
    await pass(10);
    return lines.splice(0).length;
  };
  const counts = [];
  for (const moreBytes of [0, -1, -1, 0, -1]) counts.push(await warningsWith(356 * mebibyte + moreBytes));
  assert.deepEqual(counts, [0, 1, 0, 0, 1]);
});

test('a volume without inodes is reported by a check, and at once by a change that fails', async () => {
  const { volume, metrics, lines, pass, create } = await watch();
  const shown = () => [seriesOf(metrics, 'quorate_disk_lacks_inodes{directory="data"}'), lines.splice(0)];
  volume.lacksInodes = true;
  await pass(10);
  assert.deepEqual(shown(), [1, ['the volume has no free inodes']]);
  volume.lacksInodes = false;
  await pass(10);
  assert.deepEqual(shown(), [0, []]);
  volume.lacksInodes = true;
  volume.fill();
  await (await create('db')).write(bytes, 0);
  assert.equal(shown()[0], 1);
});

test('a member checks its space every ten seconds, on request if 250 ms have passed, and not after a stop', async () => {
  const { volume, space, clock } = await watch();
  const checksAfter = async (timeMs: number, action: () => unknown = () => {}) => {
    volume.measurements = 0;
    await action();
    await clock.advanceAsync(timeMs);
    return volume.measurements;
  };
  const refresh = () => space.refresh();
  assert.deepEqual([await checksAfter(9_999), await checksAfter(1), await checksAfter(249)], [0, 1, 0]);
  assert.deepEqual([await checksAfter(1, refresh), await checksAfter(0, refresh)], [0, 1]);
  assert.equal(await checksAfter(9_999, () => space.start(files)), 0);
  assert.equal(await checksAfter(20_000, () => space.stop()), 0);
  assert.deepEqual([await checksAfter(0, refresh), await checksAfter(0, () => space.start(files))], [0, 0]);
});

test('no check begins while the volume hangs in another check, and a stop in that time leaves no timer', async () => {
  const { volume, space, clock, allocations } = await watch();
  const [responded, measure] = [new Deferred(), volume.space.bind(volume)];
  volume.space = () => measure().then((found) => responded.promise.then(() => found));
  await clock.advanceAsync(11_000);
  space.refresh();
  allocations[0]?.onLow();
  assert.equal(clock.timerCount, 0);
  await space.stop();
  responded.resolve();
  await clock.advanceAsync(0);
  assert.deepEqual([clock.timerCount, allocations.length], [0, 1]);
});

test('a change is repeated after pauses that double up to 500 ms, and fails with any other error', async () => {
  const { disk, clock, metrics, logger, write } = await opening(new MemoryDisk());
  const timesMs: number[] = [];
  disk.onOperation = (operation) =>
    operation !== 'write' ? undefined : timesMs.push(clock.nowMs()) < 9 ? 'no-space' : 'fail';
  await Promise.all([assert.rejects(write(), { code: 'io/EIO' }), clock.advanceAsync(5_000)]);
  assert.deepEqual(timesMs, [0, 0, 20, 60, 140, 300, 620, 1120, 1620]);
  assert.deepEqual(
    [seriesOf(metrics, 'quorate_disk_no_space_total'), logger.takeProblems()],
    [8, ['the disk is full']],
  );
});

test('a cancelled start ends the wait for space, but has no effect on a member that runs', async () => {
  for (const isRunning of [false, true]) {
    const volume = volumeWith({ isOverQuota: true });
    const { clock, space, start, write } = await opening(volume);
    if (isRunning) space.start(files);
    const result = write().then(() => 'written', String);
    await clock.advanceAsync(1_000);
    start.abort('cancelled');
    await clock.advanceAsync(1_000);
    volume.isOverQuota = false;
    await clock.advanceAsync(1_000);
    assert.deepEqual([await result, space.hasGivenUp], isRunning ? ['written', false] : ['cancelled', true]);
  }
});

test('a disk without a size has no reserve, and is full only while a change waits', async () => {
  const { disk, clock, logger, space, write } = await opening(new MemoryDisk());
  space.start(files);
  disk.onOperation = (operation) => (operation === 'write' ? 'no-space' : undefined);
  const written = Promise.all([write(), write()]);
  await clock.advanceAsync(2_000);
  assert.deepEqual([space.isFull, logger.takeProblems()], [true, ['the disk is full']]);
  disk.onOperation = undefined;
  await Promise.all([written, clock.advanceAsync(1_000)]);
  await clock.advanceAsync(1_000);
  assert.deepEqual([space.isFull, await disk.list('/data/member')], [false, ['file']]);
  assert.deepEqual(
    logger.lines.map(({ message }) => message),
    ['the disk has room again'],
  );
});

test('a separate log has its own reserve, and its volume decides about the blocks of the log', async () => {
  const volume = new Volume();
  const { clock, space, write } = await opening(volume, '/log');
  const measure = volume.space.bind(volume);
  const logSpace = { totalBytes: 8 * mebibyte, availableBytes: 8 * mebibyte };
  Object.assign(volume, { space: async (path: string) => (path === '/log' ? logSpace : measure()) });
  const allocated: number[] = [];
  space.start({ ...files, allocateLog: (allocation) => void allocated.push(allocation.bytes / mebibyte) });
  await clock.advanceAsync(0);
  const reserves = async () => [volume.reserveBytes, (await volume.readFile('/log/quorate.reserve.tmp')).length];
  assert.deepEqual([await reserves(), allocated], [[mebibyte, mebibyte / 2], [0.25]]);
  volume.fill();
  await write();
  assert.deepEqual(await reserves(), [0, 0]);
});

test('the log takes blocks only if the volume has room for two reserves, and is not full', async () => {
  const allocationsWith = async (availableBytes: number, unsafeNoFsync = false) =>
    (await watch(volumeWith({ otherBytes: 16 * mebibyte - availableBytes }), unsafeNoFsync)).allocations.length;
  assert.deepEqual([await allocationsWith(2 * mebibyte), await allocationsWith(2 * mebibyte - 1)], [1, 0]);
  assert.equal(await allocationsWith(16 * mebibyte, true), 0);
  const { volume, pass, create, allocations } = await watch();
  volume.isOverQuota = true;
  const written = (await create('db')).write(bytes, 0);
  await pass(2);
  assert.deepEqual([allocations.length, volume.reserveBytes], [1, 0]);
  volume.isOverQuota = false;
  await Promise.all([written, pass(1)]);
});

test('a volume that never had room for a reserve is not full', async () => {
  const { space, volume } = await watch(volumeWith({ otherBytes: 15 * mebibyte }));
  assert.deepEqual([space.isFull, volume.reserveBytes], [false, undefined]);
});

test('a young member writes its reserve at once on a full disk and below 1 GiB of free space', async () => {
  const gibibyte = 1024 * mebibyte;
  const triesReserve = async (availableBytes: number, becomesFull = false) => {
    const volume = volumeWith({ totalBytes: 2 * gibibyte, otherBytes: 2 * gibibyte - availableBytes });
    let [hasTried, isFull] = [false, becomesFull];
    volume.onOperation = (operation, path) => {
      hasTried ||= operation === 'create' && path.endsWith('reserve');
      if (operation !== 'write' || !(isFull || hasTried)) return undefined;
      isFull = false;
      return 'no-space';
    };
    const { create, pass } = await watch(volume);
    if (becomesFull) await (await create('db')).write(bytes, 0);
    await pass(1);
    return hasTried;
  };
  const results = [await triesReserve(gibibyte), await triesReserve(gibibyte - 1), await triesReserve(gibibyte, true)];
  assert.deepEqual(results, [false, true, true]);
});

test('a reserve that does not fit into a quota keeps the disk full, and is tried after pauses that double', async () => {
  const { volume, space, clock, create } = await watch();
  const file = await create('db');
  for (let round = 0; round < 2; round++) {
    const [startMs, timesMs] = [clock.nowMs(), [] as number[]];
    let isFirst = true;
    volume.onOperation = (operation: DiskOperation, path: string) => {
      if (operation !== 'write') return undefined;
      const fails = path.endsWith('reserve') ? timesMs.push(clock.nowMs() - startMs) < 4 : isFirst;
      isFirst = false;
      return fails ? 'no-space' : undefined;
    };
    await file.write(bytes, 0);
    await clock.advanceAsync(7_249);
    assert.deepEqual([space.isFull, timesMs], [true, [250, 1250, 3250]]);
    await clock.advanceAsync(1);
    assert.deepEqual([space.isFull, volume.reserveBytes], [false, mebibyte]);
  }
});

test('another failure of the reserve gives a warning, and keeps neither a change nor the member waiting', async () => {
  const { volume, space, lines, pass, create } = await watch();
  const file = await create('db');
  const faults: 'no-space'[] = ['no-space'];
  volume.onOperation = (_, path) => (path.endsWith('reserve') ? 'fail' : faults.pop());
  await file.write(bytes, 0);
  const warning = 'failed to keep the reserve of disk space';
  assert.deepEqual(lines.splice(0), ['the disk is full', warning]);
  await pass(1);
  assert.equal(space.isFull, false);
  const failing = volumeWith({});
  failing.onOperation = (operation) => (operation === 'write' ? 'fail' : undefined);
  assert.deepEqual((await watch(failing)).lines, [warning]);
});

test('a stop interrupts the writing of the reserve', async () => {
  const volume = new Volume();
  const { clock, logger, space } = await opening(volume);
  volume.onOperation = (operation) => void (operation === 'datasync' && space.stop());
  space.start(files);
  await clock.advanceAsync(0);
  assert.deepEqual([volume.reserveBytes, clock.timerCount, logger.lines], [mebibyte / 4, 0, []]);
});

test('a snapshot that fails for another reason does not make the disk full', async () => {
  const { space } = await watch();
  await assert.rejects(space.receiveSnapshot(() => Promise.reject(new Error('reset'))));
  assert.equal(space.isFull, false);
  await assert.rejects(space.receiveSnapshot(() => Promise.reject(new Error('cannot save', { cause: noSpace }))));
  assert.equal(space.isFull, true);
});

test('the lack of space for a snapshot ends with 1 MiB more, with a snapshot that fits, or after a minute', async () => {
  const isFullAfter = async (seconds: number, freedBytes: number, then?: (space: DiskSpace) => Promise<void>) => {
    const { volume, space, clock } = await watch(volumeWith({ otherBytes: 4 * mebibyte }));
    await clock.advanceAsync(100_000);
    const save = async () => {
      volume.otherBytes -= freedBytes;
      throw noSpace;
    };
    await assert.rejects(space.receiveSnapshot(save));
    await clock.advanceAsync(seconds * 1000);
    await Promise.all([then?.(space), clock.advanceAsync(250)]);
    return space.isFull;
  };
  assert.deepEqual([await isFullAfter(0, mebibyte - 1), await isFullAfter(0, mebibyte)], [true, false]);
  assert.deepEqual([await isFullAfter(59.5, 0), await isFullAfter(59.75, 0)], [true, false]);
  assert.equal(await isFullAfter(30, 0, (space) => space.receiveSnapshot(async () => {})), false);
});

test('a member refuses a snapshot only after a pause, because the leader repeats it at once', async () => {
  const { space, clock } = await watch();
  await assert.rejects(space.receiveSnapshot(() => Promise.reject(noSpace)));
  const refusedMs = space.receiveSnapshot(async () => {}).catch(() => clock.nowMs());
  await clock.advanceAsync(2_000);
  assert.equal(await refusedMs, 1_000);
});
