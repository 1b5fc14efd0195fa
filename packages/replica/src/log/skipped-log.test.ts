import assert from 'node:assert/strict';
import { test } from 'node:test';
import { silentLogger } from '@quorate/base';
import { createEntry, type Entry, EntryType, emptyConfState } from '@quorate/raft';
import type { EntryPlace } from '@quorate/storage';
import { raftStorageOf } from './recovery.ts';
import { SkippedLog } from './skipped-log.ts';

const compacted = { code: 'raft/compacted' };
const indexesOf = (entries: readonly Entry[]) => entries.map(({ index }) => index);

/** The entries 3 to 6 are in segments, and 7 to 9 are in memory. The term of each entry is its index. */
function setUp() {
  const entryAt = (index: number) => createEntry(index, index, EntryType.Normal, new Uint8Array(100));
  const state = { reads: 0, isClosed: false, isDamaged: false };
  const reader = {
    read: ({ term }: EntryPlace) => {
      state.reads++;
      return state.isDamaged ? assert.fail('the checksum is wrong') : entryAt(term);
    },
    close: async () => {
      state.isClosed = true;
    },
  };
  const last = { index: 6, term: 6 };
  const hardState = { term: 9, vote: 0n, commit: 9 };
  const newer = raftStorageOf({ ...last, confState: emptyConfState }, { hardState, entries: [7, 8, 9].map(entryAt) });
  const places = [3, 4, 5, 6].map((term) => ({ term, length: 100 }) as EntryPlace);
  const log = new SkippedLog({ logger: silentLogger, reader, newer }, { last, places, previousTerm: 2 });
  return { log, newer, state };
}

test('a log has the skipped entries before the newer entries, and reads only what it returns', () => {
  const { log, state } = setUp();
  assert.deepEqual([log.firstIndex(), log.lastIndex()], [3, 9]);
  for (let index = 2; index <= 9; index++) assert.equal(log.term(index), index);
  for (let probes = 0; probes < 3; probes++) assert.deepEqual(indexesOf(log.entries(4, 10, 250)), [4, 5]);
  assert.equal(state.reads, 2);
  assert.deepEqual(indexesOf(log.entries(3, 10, 0)), [3]);
  assert.deepEqual(indexesOf(log.entries(5, 10, Infinity)), [5, 6]);
  assert.deepEqual(indexesOf(log.entries(7, 10, Infinity)), [7, 8, 9]);
  assert.throws(() => log.term(1), compacted);
  assert.throws(() => log.entries(2, 10, Infinity), compacted);
});

test('a compaction drops skipped entries, and the last one closes the segments', () => {
  const { log, state } = setUp();
  for (const index of [0, 4, 3]) log.compact(index);
  assert.deepEqual([log.firstIndex(), log.term(4), state.isClosed], [5, 4, false]);
  log.compact(8);
  assert.deepEqual([log.firstIndex(), log.term(6), state.isClosed], [7, 6, true]);
});

test('the skipped entries count as compacted after a gap, and after a failed read', () => {
  const gap = setUp();
  gap.newer.compact(7);
  assert.equal(gap.log.firstIndex(), 8);
  assert.throws(() => gap.log.entries(5, 10, Infinity), compacted);
  gap.log.compact(0);
  const damaged = setUp();
  damaged.state.isDamaged = true;
  assert.throws(() => damaged.log.entries(5, 10, Infinity), compacted);
  assert.deepEqual([damaged.log.firstIndex(), damaged.state.isClosed, gap.state.isClosed], [7, true, true]);
});
