import assert from 'node:assert/strict';
import { test } from 'node:test';
import { nextBelow, SeededRandom } from '@quorate/base';
import { type Entry, EntryType, emptyBytes, emptyConfState, MemoryStorage } from '@quorate/raft';
import { PackedStorage } from './packed-storage.ts';

function outcome(call: () => unknown): unknown {
  try {
    return call();
  } catch (error) {
    return String(error);
  }
}

/** Gives a packed storage and a plain one the same random calls. Entries that were read earlier must not change. */
function compare(seed: number): void {
  const random = new SeededRandom(seed);
  const below = (end: number) => nextBelow(random, end);
  const [packed, plain] = [new PackedStorage(), new MemoryStorage()];
  const both = (call: (storage: MemoryStorage) => unknown) => {
    const results = [packed, plain].map((storage) => outcome(() => call(storage)));
    assert.deepEqual(results[0], results[1], `seed ${seed}`);
    return results;
  };
  const lengthMax = [4, 3000, 20_000][seed % 3] as number;
  const read: unknown[][] = [];
  let term = 1;
  const newEntry = (index: number): Entry => {
    term += Number(below(10) === 0);
    const type = below(30) === 0 ? EntryType.ConfChange : EntryType.Normal;
    return { term, index, type, data: new Uint8Array(below(lengthMax)).fill(index + term) };
  };
  const between = (low: number, high: number) => low + below(high - low + 1);
  for (let step = 0; step < 150; step++) {
    const from = between(packed.packedIndex, plain.lastIndex()) + 1;
    const entries = Array.from({ length: below(lengthMax < 10 ? 400 : 40) }, (_, i) => newEntry(from + i));
    both((storage) => storage.append(entries));
    const [first, last] = [plain.firstIndex(), plain.lastIndex()];
    packed.pack(between(first - 1, last));
    const lo = between(Math.max(0, first - 2), last);
    const hi = Math.min(lo + 1 + below(60), last + 1);
    const sizeMax = below(3) === 0 ? Number.POSITIVE_INFINITY : below(20 * lengthMax);
    read.push(both((storage) => storage.entries(lo, hi, sizeMax)));
    if (below(15) === 0) both((storage) => storage.compact(lo));
    if (below(100) === 0) {
      const metadata = { index: last + 5, term, confState: emptyConfState };
      both((storage) => storage.applySnapshot({ data: emptyBytes, metadata }));
    }
    both((storage) => [storage.firstIndex(), storage.lastIndex(), storage.term(storage.firstIndex() - 1)]);
    for (const index of [lo - 1, lo, hi, packed.packedIndex]) both((storage) => storage.term(index));
  }
  for (const [fromPacked, fromPlain] of read) assert.deepEqual(fromPacked, fromPlain, `seed ${seed}`);
}

test('a packed storage behaves as a plain one', () => {
  for (let seed = 0; seed < 6; seed++) compare(seed);
});

test('entries that are read again and again are unpacked once', () => {
  const storage = new PackedStorage();
  const entry = (index: number): Entry => ({ term: 1, index, type: EntryType.Normal, data: new Uint8Array(30) });
  storage.append(Array.from({ length: 5000 }, (_, i) => entry(i + 1)));
  storage.pack(4990);
  const [first, second] = [storage.entries(7, 5001, 512 * 1024), storage.entries(7, 5001, 512 * 1024)];
  assert.equal(first.length, 4994);
  assert.ok(first.every((one, i) => one === second[i]));
});
