import assert from 'node:assert/strict';
import { test } from 'node:test';
import { findDamage } from '@quorate/base';
import { ManualClock } from '@quorate/base/testing';
import { watchedDeps } from '../testing/watched-disk.ts';
import { EntryReader } from './entry-reader.ts';
import { lastSnapshotEntries, readWal, repairWal, salvageEntries, verifyWal, visitWal } from './read-wal.ts';
import { directory, entriesText, entryOf, stateText, writeScript } from './testing/log-script.ts';
import { zeroSnapshot } from './types.ts';
import { Wal } from './wal.ts';

const options = { directory, segmentBytes: 8192 };

async function logOf(script: string) {
  const deps = watchedDeps(new ManualClock({ turns: 'automatic' }));
  const paths = await writeScript(deps.disk, script);
  return { ...deps, paths, last: paths.at(-1) as string };
}

test('the opening returns the entries after its snapshot, or rejects the log and leaves no file open', async () => {
  const cases: [script: string, snapshot: string, expected: string][] = [
    ['E1 E2 |3 E3 E2/3 H3/1', '0/0', 'E1 E2/3, last 2, complete'],
    ['E1 E2 torn', '0/0', 'E1 E2, last 2, torn'],
    ['E1 hole x E4', '0/0', 'E1, last 1, complete'],
    ['E1 S9/3', '0/0', 'E1, last 9, complete'],
    ['E1 E2 S1/2', '1/2', 'E2, last 2, complete'],
    ['E1 E2 E3 S2/2 E1/3', '2/2', ', last 2, complete'],
    ['E1 E2 E3 S2/3 H3/2', '2/3', ', last 2, complete'],
    ['E1 E2 E3 S2/3 H3/3', '2/3', 'E3, last 3, complete'],
    ['E1 E2 E3 H3/2', '2/3', 'E3, last 3, complete, WAL has no record of the snapshot'],
    ['rot |3 E3 S3/2 E4', '3/2', 'E4, last 4, complete'],
    ['E1 S1/3', '1/2', 'wal/snapshot-mismatch'],
    ['E1 E3', '0/0', 'wal/slice-out-of-range'],
    ['E1 |2 M1/7', '0/0', 'wal/metadata-conflict'],
    ['E1 T9', '0/0', 'wal/corrupt'],
    ['E1 garbage', '0/0', 'wal/corrupt'],
    ['E1 rot', '0/0', 'wal/crc-mismatch'],
    ['E1 hole |3 E3', '0/0', 'wal/crc-mismatch'],
    ['E1 torn |3 E3', '0/0', 'wal/unexpected-eof'],
    ['E1 hole sync E3', '0/0', 'wal/corrupt'],
    ['E1 hole x E4 sync E5', '0/0', 'wal/corrupt'],
    ['E1 hole x E4 hole sync E7', '0/0', 'wal/corrupt'],
  ];
  for (const [script, snapshot, expected] of cases) {
    const log = await logOf(script);
    const [index = 0, term = 0] = snapshot.split('/').map(Number);
    const result = await Wal.open(log, options, { index, term }).then(
      async ({ wal, content, ending }) => {
        await wal.close();
        return [entriesText(content.entries), `last ${wal.lastIndex}`, ending, ...log.warnings].join(', ');
      },
      (error) => findDamage(error)?.place === 'log' && error.code,
    );
    assert.deepEqual([result, log.disk.openPaths], [expected, []], script);
  }
});

test('a reader needs all segments from its snapshot on, and warns only about foreign files', async () => {
  const log = await logOf('E1 |2 E2 |3 E3 S3/2 H2/3');
  const foreign = ['notes', `${'f'.repeat(16)}-${'0'.repeat(16)}.wal`, `${'0'.repeat(16)}-${'f'.repeat(16)}.wal`];
  for (const name of ['0.tmp', 'a.lock', 'a.broken', 'quorate.instance', 'aside-1', ...foreign])
    await log.disk.put(`${directory}/${name}`);
  assert.equal(stateText(await verifyWal(log, directory, zeroSnapshot)), 'H2/3');
  assert.deepEqual([log.warnings.length, log.disk.openPaths], [foreign.length, []]);
  await log.disk.remove(log.paths[1] as string);
  await assert.rejects(readWal(log, directory, zeroSnapshot), /a segment is missing/);
  await log.disk.remove(log.paths[0] as string);
  await assert.rejects(readWal(log, directory, { index: 2, term: 2 }), /no segment begins at or before index 2/);
  assert.deepEqual((await readWal(log, directory, { index: 3, term: 2 })).entries, []);
  await assert.rejects(
    visitWal(log, '/missing', 0, () => {}),
    { code: 'wal/not-found' },
  );
  await assert.rejects(readWal(await logOf('E1 rot'), directory, zeroSnapshot), { code: 'wal/crc-mismatch' });
  assert.equal((await readWal(await logOf('E1 torn'), directory, zeroSnapshot)).entries.length, 1);
});

test('a second writer is refused, and that is no damage', async () => {
  const log = await logOf('E1 |2 E2');
  await (await log.disk.open(log.last)).tryLock('shared');
  const isLocked = (error: { code: string }) => error.code === 'wal/locked' && findDamage(error) === undefined;
  await assert.rejects(Wal.open(log, options), isLocked);
  assert.deepEqual(log.disk.openPaths, [log.last]);
});

test('a visit gets the records from the segment of its index on, and then the damage', async () => {
  const log = await logOf('E1 |2 E2 sync H2/2 S2/2 torn');
  const kindsFrom = async (index: number) => {
    const kinds: string[] = [];
    await assert.rejects(
      visitWal(log, directory, index, ({ kind }) => kinds.push(kind)),
      { code: 'wal/unexpected-eof' },
    );
    return kinds.join(' ');
  };
  assert.equal(await kindsFrom(1), 'metadata snapshot entry metadata entry state snapshot');
  assert.equal(await kindsFrom(2), 'metadata entry state snapshot');
  await log.disk.remove(log.paths[0] as string);
  assert.deepEqual([await kindsFrom(0), log.disk.openPaths], ['metadata entry state snapshot', []]);
  await assert.rejects(
    visitWal(log, directory, 0, () => assert.fail('own error')),
    /own error/,
  );
});

test('a long visit pauses between its slices, and only when their time is over', async () => {
  const log = await logOf(Array.from({ length: 200 }, (_, i) => `E${i + 1}`).join(' '));
  for (const [name, recordMs, expected] of [
    ['records that take no time', 0, 0],
    ['fast records', 1 / 32, 1],
    ['slow records', 1, 3],
  ] as const) {
    let pauses = 0;
    await visitWal(
      log,
      directory,
      0,
      () => log.clock.skip(recordMs),
      async () => void pauses++,
    );
    assert.equal(pauses, expected, name);
  }
});

test('the salvage returns the entries up to the first gap, and names damage that no crash explains', async () => {
  const cases: [string, number, string, RegExp][] = [
    ['E1 E2 E3 E4 H2/1 E3/3', 1, 'E2 E3/3', /^undefined$/],
    ['E1 E2 E3 E1/3', 1, '', /^undefined$/],
    ['E1 E2 torn', 0, 'E1 E2', /^undefined$/],
    ['E1 E2 rot E4', 0, 'E1 E2', /crc mismatch/],
    ['E1 E2 E4', 0, 'E1 E2', /the entries before 4 are missing/],
  ];
  for (const [script, index, expected, reason] of cases) {
    const log = await logOf(script);
    const { entries, damage } = await salvageEntries(log, directory, index);
    assert.deepEqual([entriesText(entries), log.disk.openPaths], [expected, []], script);
    assert.match(String(damage), reason, script);
  }
  const log = await logOf('E1');
  assert.match(String((await salvageEntries(log, '/missing', 0)).damage), /file not found/);
  log.disk.stop();
  await assert.rejects(salvageEntries(log, directory, 0), { code: 'io/stopped' });
});

test('the snapshots of the last segments count up to the commit index', async () => {
  const log = await logOf('E1 S1/2 |2 E2 S2/2 S3/2 H2/2 torn');
  const found = async (count: number) => {
    const { snapshots, isWhole } = await lastSnapshotEntries(log, directory, count);
    return [snapshots.map(({ index }) => index), isWhole];
  };
  assert.deepEqual([await found(1), await found(2), log.disk.openPaths], [[[2], false], [[0, 1, 2], true], []]);
  await assert.rejects(lastSnapshotEntries(await logOf('rot'), directory, 1), { code: 'wal/crc-mismatch' });
});

test('a repair durably cuts a torn record off, and copies the segment if that takes a fourth of the space', async () => {
  for (const room of ['unknown', 'enough', 'scarce', 'no blocks', 'no files']) {
    const log = await logOf('E1 torn');
    const { disk, last } = log;
    const size = (await disk.readFile(last)).length;
    const space = async () => ({ totalBytes: 1e9, availableBytes: 4 * size - (room === 'scarce' ? 1 : 0) });
    if (room !== 'unknown') Object.assign(disk, { space });
    if (room.startsWith('no')) disk.fail(room === 'no files' ? 'create' : 'write', '.broken', 'no-space');
    assert.deepEqual([await repairWal(log, directory), disk.openPaths], [true, []]);
    disk.losePower();
    await visitWal(log, directory, 0, () => {});
    const copied = (await disk.readFile(`${last}.broken`).catch(() => undefined))?.length;
    const expected = room === 'no files' ? undefined : ['unknown', 'enough'].includes(room) ? size : 0;
    assert.deepEqual([copied, log.warnings.length], [expected, expected === size ? 0 : 1], room);
  }
});

test('a repair changes neither an intact nor a damaged segment, and reports a failed copy', async () => {
  for (const script of ['E1', 'E1 rot', 'E1 torn']) {
    const log = await logOf(script);
    const before = await log.disk.readFile(log.last);
    log.disk.fail('write', '.broken');
    const result = await repairWal(log, directory).catch(({ code }) => code);
    assert.equal(result, { E1: true, 'E1 rot': false }[script] ?? 'io/EIO');
    assert.deepEqual(await log.disk.readFile(log.last), before);
  }
});

test('a record counts as torn only if it has a whole sector of zeros in the last segment', async () => {
  const cases: [string, number, number, boolean, string][] = [
    ['a whole sector', 512, 512, true, 'wal/unexpected-eof'],
    ['one byte less than a sector', 512, 511, true, 'wal/crc-mismatch'],
    ['most of two sectors', 513, 1022, true, 'wal/crc-mismatch'],
    ['a whole sector in an earlier segment', 512, 512, false, 'wal/crc-mismatch'],
  ];
  for (const [name, position, count, isLast, code] of cases) {
    const log = await logOf('');
    const { wal } = await Wal.open(log, options);
    wal.append(undefined, [entryOf(1, 2, 3000)]);
    if (!isLast) wal.beginSegment();
    await wal.close();
    log.disk.damage(log.last, position, new Uint8Array(count));
    await assert.rejects(
      visitWal(log, directory, 0, () => {}),
      { code, data: { file: log.last, position: 64 } },
      name,
    );
  }
});

test('a read window returns the places of the newest skipped entries, and the term before them', async () => {
  const script = 'E1 E2/3 H3/2 |3 E3/4 E4/5 H5/4 E5/5 H5/5';
  const cases: [name: string, bytesMax: number, placesMax: number, string, number[], number][] = [
    ['a window of one entry', 180, 2, 'E5/5', [4, 5], 3],
    ['a window that is too small for an entry', 179, 9, '', [2, 3, 4, 5, 5], 0],
    ['a window of three entries without places', 540, 0, 'E3/4 E4/5 E5/5', [], 3],
  ];
  for (const [name, bytesMax, placesMax, rest, terms, previousTerm] of cases) {
    const log = await logOf(script);
    const readWindow = { bytesMax, placesMax, appliedIndex: 5, keeps: () => false };
    const { wal, content } = await Wal.open(log, { ...options, readWindow });
    await wal.close();
    const skipped = content.skipped ?? assert.fail();
    const reader = await EntryReader.open(log.disk, skipped.places);
    assert.deepEqual(
      [
        entriesText(content.entries),
        skipped.places.map((place) => reader.read(place).term),
        skipped.previousTerm,
        skipped.bytes,
      ],
      [rest, terms, previousTerm, 20 * skipped.last.index],
      name,
    );
    await reader.close();
    log.disk.fail('open', log.last);
    if (placesMax > 0) await assert.rejects(EntryReader.open(log.disk, skipped.places), { code: 'io/EIO' }, name);
    assert.deepEqual(log.disk.openPaths, [], name);
  }
});
