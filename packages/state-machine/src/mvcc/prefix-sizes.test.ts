import assert from 'node:assert/strict';
import { test } from 'node:test';
import { etcdserverpb } from '@quorate/api';
import {
  emptyBytes,
  finishSteps,
  latin1FromBytes,
  latin1ToBytes,
  nextBelow,
  openEnd,
  SeededRandom,
  silentLogger,
} from '@quorate/base';
import { NodeClock } from '@quorate/base/node';
import { createMemoryBackend } from '@quorate/storage';
import { measurePrefix, type PrefixSizesOptions, revisionsPerSearch, type SizedEntry } from './prefix-sizes.ts';
import { RangeSizes } from './range-sizes.ts';
import { openStore } from './restore.ts';
import type { MvccStore } from './store.ts';
import { recordOverheadBytes } from './superseded-records.ts';

const all: PrefixSizesOptions = { prefix: '', separator: '/', depth: 1, limit: 100 };

function newStore(clock = new NodeClock(), backend = createMemoryBackend({ clock })) {
  const deps = { backend, clock, logger: silentLogger };
  return openStore({ ...deps, random: new SeededRandom(1) }, { compactionPauseMs: 0 });
}

function put(store: MvccStore, key: string, valueBytes: number): void {
  store.begin();
  store.putRequest(etcdserverpb.PutRequest.create({ key: latin1ToBytes(key), value: new Uint8Array(valueBytes) }));
  store.end();
}

/** Reads every record of the database, and adds it to each of its folders. */
function naiveSizes(store: MvccStore, { prefix, separator, depth, limit }: PrefixSizesOptions) {
  const zero = { keys: 0, liveBytes: 0, historyRecords: 0, historyBytes: 0 };
  const total = { ...zero };
  const byName = new Map<string, SizedEntry>();
  store.backend.scanRevisions(0, 0, Number.MAX_SAFE_INTEGER, (main, _sub, _isTombstone, record) => {
    const { keyStart, keyEnd } = store.fields.read(record);
    const key = latin1FromBytes(record, keyStart, keyEnd);
    if (!key.startsWith(prefix)) return true;
    const id = store.liveId(record, keyStart, keyEnd);
    const isLive = id !== 0 && store.index.main(id) === main;
    const sums = [total];
    for (let level = 1, from = Math.max(1, prefix.length); level <= depth && from > 0; level++) {
      const cut = key.indexOf(separator, from);
      from = cut < 0 ? 0 : cut + separator.length;
      const entry = { key: cut < 0 ? key : key.slice(0, from), isFolder: cut >= 0, depth: level };
      const name = JSON.stringify(entry);
      byName.set(name, byName.get(name) ?? { ...entry, ...zero });
      sums.push(byName.get(name) as SizedEntry);
    }
    for (const sum of sums) {
      sum[isLive ? 'keys' : 'historyRecords'] += 1;
      sum[isLive ? 'liveBytes' : 'historyBytes'] += record.length + recordOverheadBytes;
    }
    return true;
  });
  const byKey = (a: SizedEntry, b: SizedEntry) => Number(a.key > b.key) - Number(a.key < b.key) || a.depth - b.depth;
  const entries = [...byName.values()]
    .sort((a, b) => b.liveBytes + b.historyBytes - a.liveBytes - a.historyBytes || a.depth - b.depth || byKey(a, b))
    .slice(0, limit)
    .sort(byKey);
  return { total, entries, omitted: byName.size - entries.length };
}

test('the sizes of prefixes equal the sums of the records in the database', async () => {
  for (let seed = 1; seed <= 4; seed++) {
    const random = new SeededRandom(seed);
    const pick = <T>(list: readonly T[]) => list[nextBelow(random, list.length)] as T;
    const text = (length: number) => Array.from({ length }, () => pick(['a', 'b', '/', '/', ':', '\xff'])).join('');
    const store = await newStore();
    for (let i = 0; i < 1000; i++) {
      const key = text(1 + nextBelow(random, 6));
      if (nextBelow(random, 4) === 0) store.deleteKeys([key]);
      else put(store, key, nextBelow(random, 3));
      if (i === 500 && seed % 2 === 0) await store.compact(store.currentRevision - 100).physical;
    }
    for (let i = 0; i < 12; i++) {
      const [separator, depth, limit] = [pick(['/', '::', '/a']), pick([1, 2, 8]), pick([1, 7, 1000])];
      const options = { prefix: text(i % 3), separator, depth, limit };
      const context = `seed ${seed}: ${JSON.stringify(options)}`;
      assert.deepEqual(finishSteps(measurePrefix(store, options)), naiveSizes(store, options), context);
    }
  }
});

test('the record that raises the revision in a recovery counts as no key', async () => {
  const before = await newStore();
  put(before, '\0', 1);
  before.backend.putRevision(1_000_000_000, 0, false, emptyBytes);
  const store = await newStore(undefined, before.backend);
  const sizes = finishSteps(measurePrefix(before, all));
  assert.deepEqual([store.currentRevision, store.keyCount, sizes.total.keys], [1_000_000_000, 1, 1]);
  assert.deepEqual(finishSteps(measurePrefix(store, all)), sizes);
  const [limited] = new RangeSizes(store).track([{ key: '', end: openEnd }]);
  await store.slices.finish(() => limited?.keys !== 0);
  assert.deepEqual([limited?.keys, limited?.bytes], [1, sizes.total.liveBytes]);
});

test('many keys, a long history of one key, and large old values each take many steps', async () => {
  const store = await newStore();
  for (let i = 0; i < 3000; i++) put(store, `many/${i}`, 0);
  for (let i = 0; i < 2 * revisionsPerSearch + 1; i++) put(store, 'long/key', 1);
  for (let i = 0; i < 12; i++) put(store, 'large/key', 300_000);
  store.deleteKeys(['long/key']);
  for (const prefix of ['many/', 'long/', 'large/']) {
    const options = { ...all, prefix };
    assert.ok([...measurePrefix(store, options)].length > 10, prefix);
    assert.deepEqual(finishSteps(measurePrefix(store, options)), naiveSizes(store, options));
  }
});

test('a compaction and new keys between two steps leave the sizes of the other keys exact', async () => {
  const store = await newStore();
  for (let i = 0; i < 100; i++) put(store, 'a/old', 1);
  for (let i = 0; i < 600; i++) put(store, `${i % 2 === 0 ? 'b' : 'c'}/${i}`, 1);
  store.deleteKeys(['a/old', ...Array.from({ length: 300 }, (_, i) => `b/${2 * i}`)]);
  put(store, 'd', 1);
  const steps = measurePrefix(store, all);
  steps.next();
  await store.compact(store.currentRevision).physical;
  // These keys get the ids of the removed keys.
  for (let i = 0; i < 600; i++) put(store, `0/${i % 300}`, 1);
  const { entries, total } = finishSteps(steps);
  assert.deepEqual(entries.slice(-2), naiveSizes(store, all).entries.slice(-2));
  assert.equal(total.keys, 301);
  assert.ok(total.historyRecords < 100);
});
