import assert from 'node:assert/strict';
import { test } from 'node:test';
import { etcdserverpb, mvccpb } from '@quorate/api';
import { emptyBytes, latin1FromBytes, latin1ToBytes } from '@quorate/base';
import { ChunkedList } from './chunked-list.ts';
import { PageCounts } from './page-counts.ts';
import {
  indexOrderFields,
  isInIndexOrder,
  isPlainGet,
  plainGetFields,
  type RangeReader,
  type RangeResult,
} from './range-reader.ts';
import type { MvccStore } from './store.ts';
import { createStore, keyAt, numberedKeys, rangeOfAll } from './testing/test-store.ts';
import { ValueOrder } from './value-order.ts';

type Init = Partial<etcdserverpb.RangeRequest>;
const { ASCEND, DESCEND } = etcdserverpb.SortOrder;
const { CREATE, MOD, VALUE, VERSION } = etcdserverpb.SortTarget;

const open = (store: MvccStore, init: Init = {}) => store.openRange(rangeOfAll(init)) as RangeReader;
const keysOf = ({ kvs }: Pick<RangeResult, 'kvs'>) =>
  kvs.map((one) => latin1FromBytes(mvccpb.KeyValue.decode(one).key));

/** Returns the number of key-values that each step adds. */
function countsOfSteps(reader: RangeReader, items: number): number[] {
  const counts: number[] = [];
  while (!reader.isDone) {
    assert.equal(reader.step(items), reader.isDone);
    counts.push(reader.drainKeyValues().length);
  }
  return counts;
}

test('filters include their bounds, and a limit applies after the filter and the sort', () => {
  const { store, write } = createStore();
  // The revisions of the creation and the last change are ka: 2 and 6, kb: 3 and 3, kc: 4 and 7.
  for (const changes of [{ ka: '1' }, { kb: '3' }, { kc: '0' }, { ka: '0' }, { ka: '2' }, { kc: '1' }]) write(changes);
  const rows: readonly [Init, string][] = [
    [{ minModRevision: 6 }, 'ka,kc'],
    [{ maxModRevision: 6 }, 'ka,kb'],
    [{ minCreateRevision: 3 }, 'kb,kc'],
    [{ maxCreateRevision: 3 }, 'ka,kb'],
    [{ minCreateRevision: 3, limit: 1 }, 'kb and more'],
    [{ minCreateRevision: 3, limit: 2 }, 'kb,kc'],
    [{ maxModRevision: 6, limit: 1, sortOrder: DESCEND }, 'kb and more'],
    [{ limit: 3 }, 'ka,kb,kc'],
    [{ limit: -1, sortTarget: MOD }, 'kb,ka,kc'],
    [{ limit: 1, sortTarget: VERSION, sortOrder: ASCEND }, 'kb and more'],
    [{ limit: 2, sortTarget: CREATE, sortOrder: DESCEND }, 'kc,kb and more'],
    [{ limit: 1, sortTarget: VALUE, sortOrder: ASCEND }, 'kc and more'],
    [{ limit: 1, sortTarget: VALUE }, 'kc and more'],
    [{ limit: 1, sortTarget: VALUE, minModRevision: 1 }, 'kc and more'],
  ];
  for (const [init, expected] of rows) {
    const result = store.range(rangeOfAll(init)) as RangeResult;
    assert.equal(`${keysOf(result)}${result.more ? ' and more' : ''}`, expected, JSON.stringify(init));
    assert.equal(result.count, 3);
  }
});

test('a step visits the requested number of keys, and counts each KiB that it reads as one more key', () => {
  for (const [valueLength, expected] of [
    [1, [9, 1]],
    [2048, [3, 3, 3, 1]],
  ] as const) {
    const { store, write } = createStore();
    write(numberedKeys(10, () => 'v'.repeat(valueLength)));
    for (const init of [{}, { sortOrder: DESCEND }]) assert.deepEqual(countsOfSteps(open(store, init), 9), expected);
    const filtered = countsOfSteps(open(store, { minModRevision: 1 }), 9);
    assert.deepEqual(filtered, valueLength === 1 ? [0, 8, 2] : [0, 3, 3, 3, 1]);
  }
});

test('a sort by value reads at most 16 short values in a step, and reports its memory', () => {
  const { store, write } = createStore();
  write(numberedKeys(40, (i) => (i < 16 ? 'v' : 'v'.repeat(3072))));
  const reader = open(store, { sortTarget: VALUE, keysOnly: true });
  const sizes = [100, 100, 4].map((items) => !reader.step(items) && reader.sortedBytes);
  // A key takes 32 bytes, and the copy of its value 100 bytes more than the value.
  assert.deepEqual(sizes, [16 * 133, 16 * 133 + 4 * 3204, 16 * 133 + 5 * 3204]);
  assert.ok(Math.max(...countsOfSteps(reader, 20)) <= 17, 'a key of a long record counts as that record');
  assert.ok(open(store, { sortTarget: VALUE }).step(Number.POSITIVE_INFINITY));
});

test('a sort takes many steps, and more if it must read its values for each comparison', () => {
  const stepsOf = (sortTarget: number, sortedBytesMax: number) => {
    const { store, write } = createStore({ sortedBytesMax });
    const expected = Array.from({ length: 128 }, (_, i) => keyAt((i * 37) % 128));
    // The first bytes decide only between the two halves.
    for (const [i, key] of expected.entries()) write({ [key]: `${i >> 6}------${keyAt(i)}` });
    const reader = open(store, { sortTarget });
    let steps = 1;
    while (!reader.step(16)) steps++;
    assert.deepEqual(keysOf(reader.result), expected);
    return steps;
  };
  // There are eight steps each for the scan, the ranks, the runs, three merges and the result.
  const [numbers, values, stored] = [stepsOf(MOD, 0), stepsOf(VALUE, 1e9), stepsOf(VALUE, 0)];
  assert.ok(values >= 54 && values <= 57 && numbers >= 54 && numbers <= 57, `${values} and ${numbers} steps`);
  assert.ok(stored > 90 && stored < 150, `${stored} steps`);
});

test('a range at the current revision visits no key that its response does not need', (t) => {
  const { store, write } = createStore();
  write(numberedKeys(20));
  write(numberedKeys(5, () => null));
  const finds = t.mock.method(store.index, 'findAt').mock;
  const rows: readonly [Init, count: number, visits: number][] = [
    [{ countOnly: true }, 15, 0],
    [{ rangeEnd: latin1ToBytes(keyAt(5)) }, 0, 0],
    [{ limit: 2 }, 15, 7],
    [{ limit: 2, sortOrder: DESCEND }, 15, 2],
    [{ limit: 2, minModRevision: 1 }, 15, 10],
    [{ limit: 2, revision: 2 }, 20, 20],
    [{ limit: 2, revision: 2, minModRevision: 1 }, 20, 22],
    [{ countOnly: true, revision: 2 }, 20, 20],
  ];
  for (const [init, ...expected] of rows) {
    finds.resetCalls();
    const { count } = store.range(rangeOfAll(init)) as RangeResult;
    assert.deepEqual([count, finds.callCount()], expected, JSON.stringify(init));
  }
});

test('a reader pins its revision between steps, shows progress, and releases only a pin of its own', (t) => {
  const { store, write } = createStore();
  write(numberedKeys(5));
  write({ other: '' });
  const adds = t.mock.method(store.pins, 'add').mock;
  const [whole, finished, closed, broken, borrower] = [0, 1, 2, 3, 4].map(() => open(store, { revision: 2 }));
  borrower?.pinWith(store.pins.add(1));
  whole?.step(10);
  for (const reader of [finished, closed, broken, borrower]) reader?.step(1);
  for (const reader of [finished, borrower]) reader?.step(10);
  closed?.close();
  store.pins.breakAll();
  const pins = adds.calls.map(({ result }) => [result?.revision, result?.isUsed, result?.isBroken]);
  assert.deepEqual(pins, [
    [1, true, true],
    [2, true, false],
    [2, false, false],
    [2, false, true],
  ]);
  assert.deepEqual([broken?.step(10), broken?.error, broken?.result.kvs.length], [true, 'ResponseAborted', 1]);
  assert.deepEqual([closed?.isDone, finished?.error], [true, undefined]);
});

test('the rest of a range is read in slices, which end when their time is over', async (t) => {
  const { clock, store, write } = createStore();
  write(numberedKeys(300));
  const slices = t.mock.method(store.slices, 'run').mock;
  for (const stepMs of [0, 10]) {
    clock.stepMs = stepMs;
    slices.resetCalls();
    const reader = open(store);
    assert.equal(await reader.finish(), undefined);
    assert.deepEqual([reader.result.kvs.length, slices.callCount()], [300, stepMs === 0 ? 1 : 3]);
  }
});

test('the count after a page is remembered only for an ascending list with a revision, a rest and short keys', () => {
  const rows: readonly [name: string, Init, endLength: number, number | undefined][] = [
    ['the longest range end', {}, 4090, 3],
    ['a range end that is one byte too long', {}, 4091, undefined],
    ['no revision', { revision: 0 }, 1, undefined],
    ['a descending order', { sortOrder: DESCEND, limit: 4 }, 1, undefined],
    ['a page that starts at a later key', { key: latin1ToBytes(keyAt(1)), limit: 1 }, 1, 3],
  ];
  for (const [name, init, endLength, expected] of rows) {
    const { store, write } = createStore();
    write(numberedKeys(5));
    const request = rangeOfAll({ rangeEnd: latin1ToBytes('l'.repeat(endLength)), revision: 2, limit: 2, ...init });
    store.range(request);
    assert.equal(store.pageCounts.find({ ...request, key: latin1ToBytes(`${keyAt(1)}\0`) }), expected, name);
  }
});

test('the counts of the last 32 pages are remembered', () => {
  const counts = new PageCounts();
  const restAt = (revision: number) => ({ revision, key: emptyBytes, rangeEnd: emptyBytes });
  for (let revision = 1; revision <= 33; revision++) counts.add(restAt(revision), revision);
  assert.deepEqual(
    [1, 2, 33].map((revision) => counts.find(restAt(revision))),
    [undefined, 2, 33],
  );
  assert.equal(counts.find({ ...restAt(2), key: Uint8Array.of(1) }), undefined);
});

test('only a request for one current key-value without further options is a plain get', () => {
  const isPlain = (init: Init) => isPlainGet(rangeOfAll({ rangeEnd: emptyBytes, ...init }));
  for (const init of [{}, { revision: -1 }, { limit: 1 }]) assert.equal(isPlain(init), true, JSON.stringify(init));
  const others: Init[] = [{ rangeEnd: Uint8Array.of(0) }, { revision: 1 }, { countOnly: true }, { keysOnly: true }];
  for (const bound of ['minMod', 'maxMod', 'minCreate', 'maxCreate']) others.push({ [`${bound}Revision`]: 1 });
  for (const init of others) assert.equal(isPlain(init), false, JSON.stringify(init));
});

test('a fast path of a range takes a request with a field only if its table supports that field', () => {
  for (const [takes, table] of [
    [isPlainGet, plainGetFields],
    [isInIndexOrder, indexOrderFields],
  ] as const) {
    const found = etcdserverpb.RangeRequest.fields.map(({ key, kind }) => {
      const value = kind === 'bytes' ? Uint8Array.of(1) : kind === 'bool' ? true : 1;
      return [key, takes(etcdserverpb.RangeRequest.create({ [key]: value })) ? 'supports' : 'default'];
    });
    assert.deepEqual(Object.fromEntries(found), table);
  }
});

test('a chunked list keeps its elements beyond the first chunk', () => {
  const list = new ChunkedList<number>();
  for (let i = 0; i < 9000; i++) list.push(i);
  for (const i of [0, 1, 4095, 4096, 4097, 8192, 8999]) assert.equal(list.at(i), i);
});

test('keys_only at an old revision reads no record, unless the key was deleted later', (t) => {
  const { store, write } = createStore();
  for (let round = 0; round < 60; round++) write({ ka: 'v', kb: 'v' });
  const reads = t.mock.method(store, 'record');
  const versionsAt = (revision: number) => {
    const reader = open(store, { keysOnly: true, revision });
    reader.step(Number.POSITIVE_INFINITY);
    return reader.result.kvs
      .map((one) => mvccpb.KeyValue.decode(one))
      .map((one) => `${one.createRevision} ${one.version}`);
  };
  for (let version = 1; version <= 60; version++)
    assert.deepEqual(versionsAt(version + 1), [`2 ${version}`, `2 ${version}`]);
  assert.equal(reads.mock.callCount(), 0);
  write({ kb: null });
  for (let round = 0; round < 100; round++) write({ kb: 'again' });
  reads.mock.resetCalls();
  assert.deepEqual(versionsAt(31), ['2 30', '2 30']);
  assert.equal(reads.mock.callCount(), 1);
});

test('a sort by a number with a small limit does not collect the other keys', () => {
  const { store, write } = createStore();
  for (let i = 0; i < 300; i++) write({ [keyAt(i)]: 'v' });
  const reader = open(store, { sortTarget: CREATE, sortOrder: DESCEND, limit: 1 });
  for (; !reader.step(16);) assert(reader.sortedBytes < 100);
  assert.deepEqual([keysOf(reader.result), reader.result.more], [[keyAt(299)], true]);
});

test('a sort of values with a long common beginning compares no whole values', (t) => {
  const { store, write } = createStore();
  write(numberedKeys(300, (i) => `${'x'.repeat(2000)}${keyAt((i * 7) % 300)}`));
  const comparisons = t.mock.method(ValueOrder.prototype, 'compare');
  const reader = open(store, { sortTarget: VALUE, sortOrder: ASCEND, limit: 3 });
  while (!reader.step(64));
  assert.deepEqual([keysOf(reader.result), comparisons.mock.callCount()], [[0, 43, 86].map(keyAt), 0]);
});
