// These tests calculate the parts of an estimate for stores whose records all have the same size.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { etcdserverpb } from '@quorate/api';
import { latin1ToBytes } from '@quorate/base';
import { compare, deleteOp, putOp, rangeOp, txnOp } from '../apply/testing/test-machine.ts';
import { createStore, keyAt, numberedKeys } from './testing/test-store.ts';
import { estimateWrite } from './write-estimate.ts';

type Init = Partial<etcdserverpb.TxnRequest>;
const { CompareTarget, SortTarget, TxnRequest } = etcdserverpb;
/** A record takes 50 bytes, and a key without its value is estimated at 37. */
const [record, keyOnly, storeBytes] = [50, 37, 1_000_000];

/** The store has 3000 keys, of which the first 100 are deleted. */
const { backend, store, write } = createStore();
write(numberedKeys(3000, () => 'vv'));
write(numberedKeys(100, () => null));

function estimate(init: Init, sizeInUse = storeBytes) {
  backend.sizeInUse = () => sizeInUse;
  return estimateWrite(store, TxnRequest.create(init));
}

const endAt = (to: number) => latin1ToBytes(to === Number.POSITIVE_INFINITY ? '\0' : keyAt(to));
const range = (from: number, to: number, init: Partial<etcdserverpb.RangeRequest> = {}) =>
  rangeOp(keyAt(from), { rangeEnd: endAt(to), ...init });
const compareAll = (from: number, to: number, target: number = CompareTarget.VALUE) =>
  compare(keyAt(from), { rangeEnd: endAt(to), target });
const remove = (from: number, to: number, prevKv = false) =>
  etcdserverpb.RequestOp.create({
    requestDeleteRange: { key: latin1ToBytes(keyAt(from)), rangeEnd: endAt(to), prevKv },
  });
const one = (operation: etcdserverpb.RequestOp): Init => ({ success: [operation] });
const live = keyAt(100);

const rows: readonly [string, Init, keys: number, scans: number, ownReadBytes: number, responseBytes: number][] = [
  ['a plain put and a delete of one key', { success: [putOp(live), deleteOp(live)] }, 0, 0, 0, 0],
  ['a put that keeps its value', one(putOp(live, '', { ignoreValue: true })), 0, 0, record, 0],
  ['a put that returns a value', one(putOp(live, '', { prevKv: true })), 0, 0, record, record],
  ['reads of a live and a deleted key', { success: [rangeOp(live), rangeOp(keyAt(0))] }, 0, 0, 0, record],
  ['a read of one key without its value', one(rangeOp(live, { keysOnly: true })), 0, 0, 0, 0],
  ['a compare of a version', { compare: [compare(live, {})] }, 0, 0, 0, 0],
  ['a compare of a value', { compare: [compare(live, { target: CompareTarget.VALUE })] }, 0, 0, record, 0],
  ['a compare of versions', { compare: [compareAll(90, 110, CompareTarget.VERSION)] }, 20, 1, 0, 0],
  ['a compare of values', { compare: [compareAll(90, 110)] }, 20, 1, 10 * record, 0],
  ['a range', one(range(90, 110)), 20, 1, 0, 10 * record],
  ['a range of keys', one(range(90, 110, { keysOnly: true })), 20, 1, 0, 10 * keyOnly],
  ['a current count', one(range(90, 110, { countOnly: true })), 0, 0, 0, 0],
  ['an old count', one(range(90, 110, { countOnly: true, revision: 2 })), 20, 1, 0, 0],
  ['a limit', one(range(90, 110, { limit: 3 })), 13, 0, 0, 3 * record],
  ['a limit at a revision', one(range(90, 110, { limit: 3, revision: 2 })), 20, 1, 0, 3 * record],
  ['a limit with a filter', one(range(90, 110, { limit: 3, minModRevision: 1 })), 20, 1, 0, 3 * record],
  ['a sort by value', one(range(90, 110, { limit: 3, sortTarget: SortTarget.VALUE })), 20, 1, 10 * record, 3 * record],
  ['a delete with previous values', one(remove(90, 110, true)), 20, 1, 0, 10 * record],
  ['both branches', { success: [range(100, 102)], failure: [txnOp(one(range(100, 103)))] }, 5, 2, 0, 3 * record],
  ['the longest exact range', one(range(100, 1124)), 1024, 1, 0, 1024 * record],
  // A longer range may have all deleted keys, and values of the size of the store.
  ['the shortest estimated range', one(range(100, 1125)), 1025 + 100, 1, 0, 1025 * record],
  ['a long range with a limit', one(range(0, 3000, { limit: 2000 })), 2000 + 100, 0, 0, 2000 * record],
  ['a long sort with a limit', one(range(0, 3000, { limit: 5, sortTarget: SortTarget.MOD })), 3000, 1, 0, 5 * record],
  ['a long delete', one(remove(0, 3000)), 3000, 1, 0, 0],
  ['adjacent long compares', { compare: [compareAll(1500, 3000), compareAll(0, 1500)] }, 3000, 2, storeBytes, 0],
  [
    'overlapping long compares',
    { compare: [compareAll(1499, Infinity), compareAll(0, 1500)] },
    3101,
    2,
    2 * storeBytes,
    0,
  ],
];
for (const [name, init, keys, scans, ownReadBytes, responseBytes] of rows) {
  test(`the estimate of ${name} has ${keys} keys and a response of ${responseBytes} bytes`, () => {
    const { deleteBytes, ...actual } = estimate(init);
    assert.deepEqual(actual, {
      keys,
      scans,
      readBytes: ownReadBytes + responseBytes,
      responseBytes,
      isExcessive: false,
    });
  });
}

test('only long deletes need memory, 100 bytes more than each key, and no key counts twice', () => {
  const bytesOf = (...success: etcdserverpb.RequestOp[]) => estimate({ success }).deleteBytes;
  assert.deepEqual([bytesOf(remove(100, 1124)), bytesOf(range(0, 3000))], [0, 0]);
  assert.deepEqual([bytesOf(remove(0, 2100)), bytesOf(remove(0, 3000), remove(0, 3000))], [2000 * 105, 2900 * 105]);
});

test('an estimated response is no larger than the store, unless its sample is', () => {
  const bytesIn = (sizeInUse: number) => estimate(one(range(100, 3000)), sizeInUse).responseBytes;
  assert.deepEqual([bytesIn(100_000), bytesIn(10)], [100_000, 1024 * record]);
});

test('after 32768 keys, the estimate looks at only eight keys of each range', () => {
  const earlier = Array(32).fill(remove(100, 1124));
  const afterEarlier = (last: etcdserverpb.RequestOp, skipped = 0) =>
    estimate({ success: [...earlier.slice(skipped), last] });
  assert.equal(afterEarlier(range(92, 110), 1).responseBytes, 10 * record);
  const { keys, responseBytes } = afterEarlier(range(92, 110));
  assert.deepEqual([keys, responseBytes], [32_768 + 10 + 100, 0]);
});

test('a write is excessive above four passes over the keys plus 200,000, or two over the bytes plus 200 MB', () => {
  const passes = Array(70).fill(remove(0, 3000));
  const visits = [2000, 2001].map((to) => estimate({ success: [...passes, remove(0, to)] }));
  assert.deepEqual(
    visits.map(({ keys, isExcessive }) => [keys, isExcessive]),
    [
      [212_000, false],
      [212_001, true],
    ],
  );
  const compare = Array(3).fill(compareAll(0, 3000));
  assert.deepEqual(
    [200_000_000, 200_000_001].map((size) => estimate({ compare }, size).isExcessive),
    [false, true],
  );
});
