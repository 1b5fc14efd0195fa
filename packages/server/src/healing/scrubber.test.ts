import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { CodedError, Deferred, latin1FromBytes, MemoryDisk, silentLogger, utf8ToBytes } from '@quorate/base';
import { double, ManualClock } from '@quorate/base/testing';
import { type Backend, layoutOf, Wal, writeFileDurably } from '@quorate/storage';
import { MetricsRegistry } from '@quorate/telemetry';
import { RecordedLog, seriesOf } from '../start/testing/observations.ts';
import { Scrubber } from './scrubber.ts';

const mebibyte = 1024 * 1024;
const intervalMs = 240_000;
const firstPassMs = intervalMs / 24;
const layout = layoutOf('/data');
const damageText = 'found damage in the log; saving a snapshot, so that a start does not need that part';

/** Sets up a log with three entries, and a database of three pages of which each takes one step. */
async function setUp(t: TestContext, pageBytes = 0) {
  const [disk, clock, log, metrics] = [new MemoryDisk(), new ManualClock(), new RecordedLog(), new MetricsRegistry()];
  await disk.makeDirectory(layout.snap);
  const walDeps = { disk, clock: new ManualClock({ turns: 'automatic' }), logger: silentLogger, metrics };
  const wal = await Wal.create(walDeps, { directory: layout.wal, segmentBytes: 8192 }, Uint8Array.of(8, 1));
  const append = (index: number) =>
    wal.append(undefined, [{ term: 1, index, type: 0, data: utf8ToBytes(`entry ${index}`) }]);
  for (const index of [1, 2, 3]) {
    append(index);
    await wal.sync();
  }
  const path = `${layout.wal}/${wal.writtenEnd.name}`;
  const stepsMs: number[] = [];
  const member = {
    damagedPages: [] as number[],
    rewrittenIds: [] as number[],
    snapshots: 0,
    saveSnapshot: async () => {},
    async scrub(id: number, skipsDamage: boolean) {
      stepsMs.push(clock.nowMs());
      if (!skipsDamage && member.damagedPages.includes(id)) throw new Error(`page ${id} is damaged`);
      const rewrittenIds = member.rewrittenIds.filter((each) => each === id);
      return { nextId: id < 2 ? id + 1 : undefined, readBytes: pageBytes, rewrittenIds };
    },
  };
  const backend = () => double<Backend>({ sizeInUse: () => 3 * pageBytes, protection: member });
  const leaveLogBehind = () => {
    member.snapshots++;
    return member.saveSnapshot();
  };
  const start = (everyMs = intervalMs) => {
    const scrubber = new Scrubber({ clock, disk, logger: log, metrics, layout, backend, wal, leaveLogBehind }, everyMs);
    t.after(() => scrubber.stop());
    scrubber.start();
    return scrubber;
  };
  t.after(() => wal.close());
  const positionOf = async (text: string) => latin1FromBytes(await disk.readFile(path)).indexOf(text);
  const flip = async (text: string) => disk.rot(path, await positionOf(text), 1);
  const findings = (place: string) => seriesOf(metrics, `quorate_scrub_findings{place="${place}"}`);
  const passes = () =>
    log.fieldsOf('scrubbed the files').map((fields) => [fields['damaged-pages'], fields['gaps-in-log']]);
  return { disk, clock, log, metrics, wal, path, member, stepsMs, append, start, positionOf, flip, findings, passes };
}

test('the scrubber reads 8 MiB in a second, first after a 24th of its interval, and then once in each', async (t) => {
  const { clock, log, metrics, stepsMs, start, passes } = await setUp(t, 8 * mebibyte);
  start();
  await clock.advanceAsync(intervalMs + 2 * firstPassMs);
  assert.deepEqual(stepsMs.map(Math.round), [10_000, 11_000, 12_000, 250_000, 251_000, 252_000]);
  assert.equal(passes().join(' '), '0,0 0,0');
  assert.match(String(log.fieldsOf('scrubbed')[0]?.took), /^300\d\.\dms$/);
  assert.equal(Math.floor(Number(seriesOf(metrics, 'quorate_scrub_last_pass_timestamp_seconds'))), 253);
  assert.equal(Math.floor(Number(seriesOf(metrics, 'quorate_scrub_read_bytes_total')) / mebibyte), 48);
  assert.deepEqual(log.takeProblems(), []);
});

test('the scrubber reads a large database within half of its interval', async (t) => {
  const { clock, stepsMs, start } = await setUp(t, 1024 * mebibyte);
  start();
  await clock.advanceAsync(intervalMs);
  assert.deepEqual(stepsMs.map(Math.round), [10_000, 50_000, 90_000]);
});

test('the scrubber rests for half of its interval after a slow pass', async (t) => {
  const { clock, member, stepsMs, start, flip } = await setUp(t);
  const saved = new Deferred();
  member.saveSnapshot = () => saved.promise;
  await flip('entry 2');
  start();
  await clock.advanceAsync(intervalMs);
  saved.resolve();
  await clock.advanceAsync(intervalMs / 2);
  assert.deepEqual([...new Set(stepsMs)], [firstPassMs, 1.5 * intervalMs]);
});

test('with an interval of 0, the scrubber only shows the time of the last healing', async (t) => {
  const { disk, clock, metrics, start } = await setUp(t);
  for (const timeMs of [5000, 7000])
    await writeFileDurably(disk, `${layout.database}.${timeMs}.broken`, Uint8Array.of(1));
  start(0);
  await clock.settleAsync();
  const timeOf = (name: string) => seriesOf(metrics, `quorate_${name}_timestamp_seconds`);
  assert.deepEqual([clock.timerCount, ...['healed', 'salvaged', 'incomplete_log'].map(timeOf)], [0, 7, 0, 0]);
});

test('a pass counts the pages that it has mended, and continues after those that stay damaged', async (t) => {
  const { clock, member, start, findings, passes } = await setUp(t);
  Object.assign(member, { damagedPages: [0], rewrittenIds: [1, 2] });
  start();
  await clock.advanceAsync(2 * firstPassMs);
  assert.deepEqual([findings('database'), findings('log'), passes(), member.snapshots], [2, 0, [[3, 0]], 0]);
});

test('damage in the log causes one snapshot, and counts until it is gone', async (t) => {
  const { clock, log, member, start, flip, findings } = await setUp(t);
  await flip('entry 2');
  start();
  await clock.advanceAsync(intervalMs + 2 * firstPassMs);
  assert.deepEqual([member.snapshots, findings('log'), log.takeProblems()], [1, 1, [damageText]]);
  await flip('dntry 2');
  await clock.advanceAsync(intervalMs);
  assert.deepEqual([member.snapshots, findings('log'), log.takeProblems()], [1, 0, []]);
});

test('a snapshot that has failed is tried again in the next pass', async (t) => {
  const { clock, log, member, start, flip, findings } = await setUp(t);
  member.saveSnapshot = () => Promise.reject(new Error('no leader'));
  await flip('entry 3');
  start();
  await clock.advanceAsync(2 * firstPassMs);
  assert.deepEqual([findings('log'), log.takeProblems()], [1, [damageText, 'the scrubber has not finished its pass']]);
  await clock.advanceAsync(intervalMs);
  assert.equal(member.snapshots, 2);
});

test('a log that ends before its last entry is damaged, but the bytes after that entry do not count', async (t) => {
  const { disk, clock, log, wal, path, append, start, passes } = await setUp(t);
  const { position } = wal.writtenEnd;
  disk.rot(path, position + 3, 0xff);
  start();
  await clock.advanceAsync(2 * firstPassMs);
  append(4);
  await wal.sync();
  const file = await disk.open(path, { write: true });
  await file.writeAndDatasync([new Uint8Array(1024)], position).finally(() => file.close());
  await clock.advanceAsync(intervalMs);
  assert.equal(passes().join(' '), '0,0 0,1');
  assert.deepEqual(log.fieldsOf(damageText)[0]?.errors, ['entry 4 is lost']);
});

test('an entry that is not written yet is no damage', async (t) => {
  const { clock, append, start, passes } = await setUp(t);
  append(4);
  start();
  await clock.advanceAsync(firstPassMs);
  while (passes().length === 0) await clock.advanceAsync(1);
  assert.deepEqual(passes(), [[0, 0]]);
});

test('a block that the device cannot read is damage, and another error only ends the pass', async (t) => {
  for (const [code, problem] of [
    ['io/EIO', damageText],
    ['io/EMFILE', 'the scrubber has not finished its pass'],
  ] as const) {
    const { disk, clock, log, start } = await setUp(t);
    const open = disk.open.bind(disk);
    const readUncached = () => Promise.reject(new CodedError(code, 'failed'));
    disk.open = async (...given) => Object.assign(await open(...given), { readUncached });
    start();
    await clock.advanceAsync(2 * firstPassMs);
    assert.deepEqual(log.takeProblems(), [problem]);
  }
});

test('a stop ends a pause and the wait for a snapshot, without a warning', async (t) => {
  for (const [name, stopMs, problems] of [
    ['before the first pass', 0, []],
    ['in a pause of the first pass', firstPassMs + 500, []],
    ['during the wait for a snapshot', 2 * firstPassMs, [damageText]],
  ] as const) {
    const { clock, log, member, start, flip, passes } = await setUp(t, 8 * mebibyte);
    member.saveSnapshot = () => new Deferred().promise;
    await flip('entry 2');
    const scrubber = start();
    await clock.advanceAsync(stopMs);
    await scrubber.stop();
    assert.deepEqual([clock.timerCount, passes(), log.takeProblems()], [0, [], problems], name);
  }
});

test('a stop waits for a running read, because the files close after it', async (t) => {
  for (const fails of [false, true]) {
    const { clock, log, member, start } = await setUp(t);
    const read = new Deferred();
    member.scrub = () => read.promise.then(() => ({ nextId: 1, readBytes: mebibyte, rewrittenIds: [] }));
    const scrubber = start();
    await clock.advanceAsync(firstPassMs);
    const stopped = scrubber.stop().then(() => 'stopped');
    assert.equal(await Promise.race([stopped, clock.settleAsync()]), undefined);
    if (fails) read.reject(new Error('closed'));
    else read.resolve();
    assert.deepEqual([await stopped, log.lines], ['stopped', []]);
  }
});
