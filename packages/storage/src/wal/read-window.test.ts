import assert from 'node:assert/strict';
import { test } from 'node:test';
import { MemoryDisk, nextBelow, noMetrics, SeededRandom, silentLogger } from '@quorate/base';
import { NodeClock } from '@quorate/base/node';
import { type EntryPlace, EntryReader } from './entry-reader.ts';
import type { Entry, WalDeps } from './types.ts';
import { Wal } from './wal.ts';

const options = { directory: '/wal', segmentBytes: 100_000 };
const summary = ({ index, term, data }: Entry) => `${index}/${term}/${data.length}/${data[0]}`;

test('a read window skips only entries that are committed and applied, and returns the others unchanged', async () => {
  for (let seed = 1; seed <= 6; seed++) {
    const random = new SeededRandom(seed);
    const deps: WalDeps = { disk: new MemoryDisk(), clock: new NodeClock(), logger: silentLogger, metrics: noMetrics };
    const wal = await Wal.create(deps, options, new Uint8Array(9));
    const log: Entry[] = [];
    let commit = 0;
    for (let term = 1; term <= 200; term++) {
      // Each leader replaces some entries that are not committed.
      log.length -= nextBelow(random, log.length - commit + 1);
      const data = new Uint8Array(1000).fill(term);
      const entries = [1, 2, 3, 4].map((offset): Entry => ({ term, index: log.length + offset, type: 0, data }));
      log.push(...entries);
      commit += nextBelow(random, log.length - commit + 1);
      wal.append({ term, vote: 1n, commit }, entries);
    }
    await wal.close();
    const appliedIndex = log.length - nextBelow(random, 50);
    const keeps = ({ index }: Entry) => index % 10 === 0;
    const bytesMax = 1 + nextBelow(random, 20_000);
    const placesMax = seed % 2 === 0 ? 1000 : nextBelow(random, 300);
    const opened = await Wal.open(deps, { ...options, readWindow: { bytesMax, appliedIndex, keeps, placesMax } });
    await opened.wal.close();
    const { entries, skipped } = opened.content;
    const index = skipped?.last.index ?? 0;
    assert.ok(entries.length < 80 && index <= Math.min(commit, appliedIndex), `seed ${seed}: skipped ${index}`);
    assert.equal(skipped?.last.term, log[index - 1]?.term, `seed ${seed}`);
    assert.deepEqual(entries.map(summary), log.slice(index).map(summary), `seed ${seed}`);
    assert.deepEqual(skipped?.kept.map(summary), log.slice(0, index).filter(keeps).map(summary), `seed ${seed}`);
    const { places = [], previousTerm, bytes } = skipped ?? {};
    const first = Math.max(0, index - placesMax);
    const reader = await EntryReader.open(deps.disk, places);
    const reread = places.map((place) => summary(reader.read(place)));
    assert.deepEqual(reread, log.slice(first, index).map(summary), `seed ${seed}`);
    assert.deepEqual([previousTerm, bytes], [log[first - 1]?.term ?? 0, 1000 * index], `seed ${seed}`);
    await reader.close();
  }
});

test('the check of the end gets the kept entries, and a skipped entry is read after a removal but not after damage', async () => {
  const disk = new MemoryDisk();
  const deps: WalDeps = { disk, clock: new NodeClock(), logger: silentLogger, metrics: noMetrics };
  const wal = await Wal.create(deps, options, new Uint8Array(9));
  const log = [1, 2, 3].map((index): Entry => ({ term: 1, index, type: 0, data: new Uint8Array(1000).fill(index) }));
  wal.append({ term: 1, vote: 1n, commit: 3 }, log);
  await wal.close();
  let checked: number[] = [];
  const checkEnd = (_: number, entries: readonly Entry[]) => {
    checked = entries.map(({ index }) => index);
  };
  const readWindow = { bytesMax: 1500, appliedIndex: 3, keeps: ({ index }: Entry) => index === 1, placesMax: 2 };
  const opened = await Wal.open(deps, { ...options, readWindow, checkEnd });
  await opened.wal.close();
  assert.deepEqual(checked, [1, 3]);
  const [first, second] = (opened.content.skipped?.places ?? []) as [EntryPlace, EntryPlace];
  const reader = await EntryReader.open(disk, [first, second]);
  const file = await disk.open(second.path, { write: true });
  await file.write([Uint8Array.of(9)], second.position + 500);
  await file.close();
  await disk.remove(first.path);
  assert.equal(summary(reader.read(first)), '1/1/1000/1');
  assert.throws(() => reader.read(second), { code: 'wal/crc-mismatch' });
  await reader.close();
});
