import assert from 'node:assert/strict';
import { test } from 'node:test';
import { crc32c, SeededRandom } from '@quorate/base';
import { ManualClock } from '@quorate/base/testing';
import { watchedDeps } from '../testing/watched-disk.ts';
import { type OutlineOptions, outlineLog, visitLogEnd } from './log-outline.ts';
import { readWal } from './read-wal.ts';
import { rewriteWal, syncWal } from './rewrite-wal.ts';
import { scanWal } from './scan-wal.ts';
import { directory, entriesText, entryOf, metadata, stateText, writeScript } from './testing/log-script.ts';
import type { Entry } from './types.ts';
import { Wal } from './wal.ts';

async function outlineOf(script: string, options: Partial<OutlineOptions> = {}) {
  const deps = watchedDeps(new ManualClock({ turns: 'automatic' }));
  const paths = await writeScript(deps.disk, script);
  const outline = await outlineLog(deps, directory, { durableIndex: 0, ...options });
  assert.deepEqual(deps.disk.openPaths, []);
  return { deps, paths, outline, end: outline.end };
}

/** Each case has a script, the expected summary of the outline, and optionally the durable index. */
async function assertOutlines(cases: [string, string, number?][]): Promise<void> {
  for (const [script, expected, durableIndex = 0] of cases) {
    const { outline, end } = await outlineOf(script, { durableIndex });
    const summary = [
      `${end.firstIndex ?? ''}-${end.lastIndex} ${stateText(end.hardState)}`,
      end.errors.length > 0 && `${end.errors.length} lost`,
      outline.isTorn && 'torn',
      outline.isEndUncertain && 'uncertain',
      outline.beginsWithSyncMark && 'marked',
    ];
    assert.equal(summary.filter(Boolean).join(', '), expected, script);
  }
}

test('the end of a log begins after its last gap, unless a crash explains that gap', () =>
  assertOutlines([
    ['', '-0 no state'],
    ['E1 E2 |3 E3 H2/2', '1-3 H2/2'],
    ['E1 E2 E3 E2/3 H3/1', '1-2 H3/1'],
    ['E1 E2 E5 E6', '5-6 no state'],
    ['E1 E2 rot E4 E5 H2/4', '4-5 H2/4, 1 lost'],
    ['E1 H2/1 rot E3', '3-3 no state, 1 lost'],
    ['E1 rot E4 E5 E3/3 H3/1', '3-3 H3/1, 1 lost'],
    ['E1 H2/1 torn', '1-1 H2/1, torn'],
    ['E1 H2/1 torn', '-0 no state, 1 lost', 2],
    ['E1 H2/1 hole x E4 H2/4', '1-1 H2/1, torn, uncertain', 1],
    ['E1 H2/1 hole x E4 H2/4', '4-4 H2/4, 1 lost', 2],
    ['E1 H2/1 hole x H2/4', '1-1 H2/1, torn'],
    ['sync E1 H2/1 hole x E4 H2/4', '1-1 H2/1, torn, marked'],
    ['E1 H2/1 hole sync E4 H2/4', '4-4 H2/4, 1 lost'],
    ['E1 H2/1 hole x E4 sync E5 H2/4', '4-5 H2/4, 1 lost'],
    ['E1 H2/1 hole x E4 hole x E7', '1-1 H2/1, torn, uncertain'],
    ['E1 H2/1 hole x E4 rot E7 H2/7', '7-7 H2/7, 2 lost'],
    ['E1 hole x E4 |5 E5 H2/5', '4-5 H2/5, 1 lost'],
    ['E1 T9 E2 H2/2', '2-2 H2/2, 1 lost'],
    ['E1 M1/2 E2 H2/2', '2-2 H2/2, 1 lost'],
    ['E1 garbage E2 H2/2', '2-2 H2/2, 1 lost'],
    [`${'rot E1 '.repeat(17)}H2/1`, '1-1 H2/1, 16 lost'],
  ]));

test('a snapshot replaces the entries when the log continues after it with another history', () =>
  assertOutlines([
    ['S9/3 H3/9', '10-9 H3/9'],
    ['E1 S9/3 H3/9', '10-9 H3/9'],
    ['E1 S9/3 H3/8', '1-1 H3/8'],
    ['E1 S1/3 H3/1', '2-1 H3/1'],
    ['E1 E2 E3 S2/2 H2/2', '1-3 H2/2'],
    ['E1 E2 E3 S2/3 H3/2', '3-2 H3/2'],
    ['E1 E2 E3 S2/3 E3/3', '3-3 no state'],
    ['E1 E2 S2/3 E2/3', '1-2 no state'],
    ['E1 H2/1 rot S9/3 H3/9', '-0 H3/9, 1 lost'],
    ['E1 rot E2 S9/3 H3/9', '10-9 H3/9, 1 lost'],
    ['E1 rot E5 S9/3 S3/2 H3/9', '10-9 H3/9, 1 lost'],
    ['E1 S9/3 rot E5/3 H3/9', '5-5 H3/9, 1 lost'],
  ]));

test('an end that is behind an earlier part of the log has no hard state', () =>
  assertOutlines([
    ['E1 H3/1 rot E2 H2/2', '2-2 no state, 1 lost'],
    ['E1 E2 H2/2 rot E3 H2/1', '3-3 no state, 1 lost'],
    ['E1 E2 E3 H2/1 rot E2 H2/1', '2-2 no state, 1 lost'],
    ['E1 E2 E3 rot E1 rot E2 H2/1', '2-2 no state, 2 lost'],
    ['E1 E2 E3 H2/1 rot E2/3 H3/1', '2-2 H3/1, 1 lost'],
    ['E1 E2 H2/1 rot E2 H2/1', '2-2 H2/1, 1 lost'],
  ]));

test('an outline has the terms, snapshots, samples and metadata of the log', async () => {
  const { outline, end } = await outlineOf('E1 S1/2 rot E3 E4 E5 E4/3 E5/4 H4/3', { sampled: new Set([1, 2, 4]) });
  assert.deepEqual(
    [2, 3, 4, 5, 6].map((index) => end.termAt(index)),
    [undefined, 2, 3, 4, undefined],
  );
  assert.deepEqual(
    [1, 2, 5, 6].map((index) => end.continues(index)),
    [false, true, true, false],
  );
  assert.deepEqual([outline.snapshots, outline.metadata], [[{ index: 1, term: 2 }], metadata]);
  assert.deepEqual(
    [...outline.samples],
    [entryOf(1), entryOf(4, 3)].map(({ index, data }) => [index, crc32c(0, data)]),
  );
  assert.equal((await outlineOf('E1')).end.continues(0), false);
  assert.equal((await outlineOf('E1 |2 E2 |3 E3', { fromIndex: 2 })).end.firstIndex, 2);
  for (const other of ['M7/2', 'M1/7'])
    await assert.rejects(outlineOf(`E1 |2 ${other} |2`), { code: 'wal/metadata-conflict' });
});

test('a visit of the end gets the final entries between two indexes, and fails if they are gone', async () => {
  const { deps, paths, end } = await outlineOf('E1 E2 E3 E4 E2/3 E3/3 E3/4 E4/4 H4/1');
  const visit = async (bounds: { afterIndex: number; lastIndex?: number }) => {
    const entries: Entry[] = [];
    await visitLogEnd(deps, directory, end, bounds, (entry) => entries.push(entry));
    return entriesText(entries);
  };
  assert.equal(await visit({ afterIndex: 0 }), 'E1 E2/3 E3/4 E4/4');
  assert.equal(await visit({ afterIndex: 1, lastIndex: 3 }), 'E2/3 E3/4');
  deps.disk.cut(paths[0] as string, (await deps.disk.readFile(paths[0] as string)).length - 40);
  await assert.rejects(visit({ afterIndex: 0 }), /entry 4 could not be read again/);
});

test('a scan finds records at any distance after a gap, and takes an empty segment for damage', async () => {
  const { deps, paths } = await outlineOf('E1 hole sync E4 |5');
  const kinds = async () => {
    const found: string[] = [];
    await scanWal(deps, directory, (event) =>
      found.push(event.kind === 'gap' && event.mayBeTorn ? 'tear' : event.kind),
    );
    return found.slice(3).join(' ');
  };
  const [first, last] = paths as [string, string];
  const bytes = await deps.disk.readFile(first);
  const hole = Buffer.from(bytes).indexOf(Buffer.alloc(48));
  for (const distance of [256 * 1024 - 64, 256 * 1024 - 56, 256 * 1024 - 48, 600_000]) {
    await deps.disk.put(
      first,
      Buffer.concat([bytes.subarray(0, hole + 8), Buffer.alloc(distance), bytes.subarray(hole + 8)]),
    );
    assert.equal(await kinds(), 'gap sync entry metadata', `${distance}`);
  }
  await deps.disk.put(last);
  assert.equal(await kinds(), 'gap sync entry gap');
  await deps.disk.put(last, 'short');
  assert.equal(await kinds(), 'gap sync entry gap');
});

test('a crash at any step of a rewrite keeps the end of the log, and a finished rewrite is durable', async () => {
  const snapshot = { index: 4, term: 2 };
  for (let step = 0, isDone = false; !isDone; step++) {
    const { deps, outline } = await outlineOf('E1 rot |3 E3 E4 E5 |6 E6 H2/3');
    const { disk } = deps;
    await disk.put(`${directory}/rewrite.tmp`, 'old'.repeat(1000));
    let left = step;
    disk.onOperation = (kind) => (!['read', 'open', 'list'].includes(kind) && left-- === 0 ? 'crash' : undefined);
    const options = { outline, metadata, snapshot, brokenPathOf: (path: string) => `${path}.broken` };
    isDone = await rewriteWal(deps, directory, options).then(
      () => true,
      () => false,
    );
    assert.deepEqual(disk.openPaths, []);
    disk.fail();
    disk.crash(new SeededRandom(step), isDone ? 'synced' : 'reordered');
    const { end } = await outlineLog(deps, directory, { durableIndex: 6 });
    assert.ok(end.continues(4) && end.lastIndex === 6, `step ${step}`);
    if (!isDone) continue;
    const names = (await disk.list(directory)).filter((name) => !name.endsWith('.broken'));
    assert.deepEqual(names, ['0000000000000003-0000000000000004.wal']);
    const { content, ending } = await Wal.open(deps, { directory, segmentBytes: 8192 }, snapshot);
    assert.deepEqual(
      [entriesText(content.entries), stateText(content.hardState), ending],
      ['E5 E6', 'H2/4', 'complete'],
    );
  }
});

test('syncWal() makes the last segment and its name durable', async () => {
  const { deps, paths } = await outlineOf('E1 |2 E2');
  const { disk } = deps;
  const path = paths[1] as string;
  const bytes = await disk.readFile(path);
  await disk.remove(path);
  await disk.syncDirectory(directory);
  const file = await disk.open(path, { write: true, create: true });
  await file.write([bytes], 0);
  await file.close();
  await syncWal(deps, directory);
  assert.deepEqual(disk.openPaths, []);
  disk.losePower();
  assert.equal(entriesText((await readWal(deps, directory, { index: 0, term: 0 })).entries), 'E1 E2');
});
