import assert from 'node:assert/strict';
import { test } from 'node:test';
import { outlineLog, visitLogEnd } from './log-outline.ts';
import { encodeWalMetadata } from './raft-codec.ts';
import { segmentName } from './segment-name.ts';
import { newDisk } from './testing/new-disk.ts';
import type { Entry } from './types.ts';
import { Wal } from './wal.ts';

const directory = '/member/wal';
const firstPath = `${directory}/${segmentName(0, 0)}`;
const entryOf = (index: number, term = 2): Entry => ({ term, index, type: 0, data: new Uint8Array(100).fill(term) });

/** Returns an open log with one write for each of 20 entries, and the positions of these writes. */
async function newLog(segmentBytes = 16_384) {
  const { disk, deps } = await newDisk();
  const options = { directory, segmentBytes, marksSyncs: true };
  const wal = await Wal.create(deps, options, encodeWalMetadata({ nodeId: 1n, clusterId: 2n }));
  const positions = [0];
  for (let index = 1; index <= 20; index++) {
    positions.push(wal.offset);
    wal.append({ term: 2, vote: 1n, commit: index - 1 }, [entryOf(index)]);
    await wal.sync();
  }
  return { disk, deps, options, wal, positions };
}

test('a misplaced block of old records does not count as the end of the log', async () => {
  const { disk, deps, wal, positions } = await newLog();
  await wal.close();
  const bytes = await disk.readFile(firstPath);
  disk.damage(firstPath, (positions[20] as number) - 64, bytes.subarray(positions[2], positions[8]));
  const { end } = await outlineLog(deps, directory, { durableIndex: 4 });
  assert.equal(end.continues(4), false);
});

test('a hard state from before a gap does not count as the last one', async () => {
  const { disk, deps, wal } = await newLog();
  const position = wal.offset;
  wal.append({ term: 3, vote: 7n, commit: 19 }, []);
  for (let index = 21; index <= 24; index++) {
    await wal.sync();
    wal.append(undefined, [entryOf(index, 3)]);
  }
  await wal.close();
  disk.damage(firstPath, position, new Uint8Array(64));
  const { end } = await outlineLog(deps, directory, { durableIndex: 0 });
  assert.deepEqual([end.lastIndex, end.hardState], [24, undefined]);
});

test('the end of a log has only the entries that no later leader has replaced', async () => {
  const { deps, wal } = await newLog();
  wal.append({ term: 3, vote: 0n, commit: 21 }, [entryOf(20, 3), entryOf(21, 3)]);
  await wal.close();
  const { end } = await outlineLog(deps, directory, { durableIndex: 0 });
  const terms: number[] = [];
  await visitLogEnd(deps, directory, end, { afterIndex: 18 }, ({ term }) => terms.push(term));
  assert.deepEqual(terms, [2, 3, 3]);
});

test('a log does not open if its last segment is empty', async () => {
  const { disk, deps, options, wal } = await newLog(1024);
  const path = `${directory}/${wal.segments.at(-1)?.name}`;
  await wal.close();
  disk.cut(path, 0);
  await assert.rejects(Wal.open(deps, options), { code: 'wal/corrupt' });
});

test('a log does not open if a flipped bit has turned a hard state into an entry', async () => {
  const { disk, deps, options, wal } = await newLog();
  wal.append(undefined, [entryOf(21)]);
  const position = wal.offset;
  wal.append({ term: 2, vote: 0n, commit: 21 }, []);
  await wal.close();
  disk.rot(firstPath, position + 9, 1);
  await assert.rejects(Wal.open(deps, options), { code: 'wal/corrupt' });
});

test('a purge keeps a needed segment that is no longer open', async () => {
  const { deps, wal } = await newLog(1024);
  await wal.release(20);
  assert.equal((await wal.purge(1, 10)).length, 1);
  await wal.close();
  const { end } = await outlineLog(deps, directory, { durableIndex: 0 });
  assert.ok(end.continues(9));
});

test('a log that is zeroed or cut from any block on does not open as complete, and an intact log does', async () => {
  for (let length = 0; length < 400; length += 8) {
    const { disk, deps, options, wal } = await newLog(65_536);
    // For some of these lengths, a record or the whole write would end where the first block ends.
    const data = new Uint8Array(4096 - wal.offset - length).fill(1);
    wal.append({ term: 2, vote: 1n, commit: 20 }, [{ ...entryOf(21), data }]);
    await wal.close();
    const intact = await Wal.open(deps, options);
    intact.wal.append(undefined, [{ ...entryOf(22), data: new Uint8Array(500).fill(1) }]);
    await intact.wal.close();
    if (length % 16 === 0) disk.damage(firstPath, 4096, new Uint8Array(4096));
    else disk.cut(firstPath, 4096);
    assert.ok((await outlineLog(deps, directory, { durableIndex: 0 })).isTorn);
    const damaged = await Wal.open(deps, options);
    await damaged.wal.close();
    assert.deepEqual([length, intact.ending, damaged.ending === 'complete'], [length, 'complete', false]);
  }
});
