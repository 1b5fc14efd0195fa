// These tests cover what readers, watchers and the lessor see of a write transaction.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { etcdserverpb, mvccpb } from '@quorate/api';
import { emptyBytes, finishSteps, latin1FromBytes, latin1ToBytes, SplitBytes } from '@quorate/base';
import type { StoreEvent } from './contract.ts';
import { PutCall } from './put-call.ts';
import type { RangeResult } from './range-reader.ts';
import type { MvccStore } from './store.ts';
import { RecordedMetrics } from './testing/recorded-metrics.ts';
import { createStore, keyAt, numberedKeys, rangeOfAll, throwDamage } from './testing/test-store.ts';

const [key, k, l] = ['key', 'k', 'l'].map(latin1ToBytes) as [Uint8Array, Uint8Array, Uint8Array];
const textOf = (record: Uint8Array | string | undefined) =>
  record instanceof Uint8Array ? latin1FromBytes(mvccpb.KeyValue.decode(record).value) : record;
const callOf = (init: Partial<etcdserverpb.PutRequest>) =>
  new PutCall().set(etcdserverpb.PutRequest.create({ key, ...init }));

function observe(store: MvccStore, hasWatchers = true) {
  const [calls, events] = [[] as string[], [] as StoreEvent[]];
  store.setObserver({
    hasWatchers,
    changed(revision, changes) {
      calls.push(`${changes.length} events at ${revision}`);
      events.push(...changes);
    },
    *changedWithoutEvents(revision) {
      calls.push(`history at ${revision}`);
      yield;
    },
    compacted: (previous) => calls.push(`compacted after ${previous}`),
  });
  return { calls, events };
}

/** Returns a store whose lessor has all leases, and the calls of that lessor. */
function createWithLeases() {
  const calls: string[] = [];
  const leases = {
    has: () => true,
    attach: (lease: bigint, name: string) => calls.push(`+${lease}${name}`),
    detach: (lease: bigint, name: string) => calls.push(`-${lease}${name}`),
  };
  return { calls, ...createStore({}, { leases }) };
}

test('readers see nothing of a transaction while it is suspended, and watchers read it from the history', () => {
  const { store, write, change } = createStore();
  write({ key: 'old', kept: 'old' });
  const { calls } = observe(store);
  const view = () => {
    const { count, revision } = store.range(rangeOfAll()) as RangeResult;
    const found = [store.get(key), store.getShort(key, 100), store.get(latin1ToBytes('k1')), store.get(k)];
    return [revision, count, ...found.map(textOf)];
  };
  store.begin();
  assert.deepEqual(view(), [2, 2, 'old', 'old', undefined, undefined]);
  change({ key: 'new', k1: 'new' });
  store.suspend();
  assert.deepEqual(view(), [2, 2, 'old', 'long', undefined, undefined]);
  store.resume();
  assert.deepEqual(view(), [3, 3, 'new', 'new', 'new', undefined]);
  finishSteps(store.end() ?? assert.fail('no steps'));
  store.suspend();
  store.resume();
  assert.equal(write({ key: 'a pause between two transactions changes neither' }), undefined);
  write({ missing: null });
  store.close();
  for (const revision of [2, 3]) store.compact(revision);
  assert.deepEqual(calls, ['history at 3', '1 events at 4', 'compacted after -1', 'compacted after 2']);
});

test('a transaction has no events without watchers, or if several changes replace more than 4 MiB', () => {
  const { store, write } = createStore();
  const unwatched = observe(store, false);
  // The record of such a value takes at least 46 more bytes in its page.
  const valueOfSize = (bytes: number) => 'v'.repeat(bytes - 46);
  const half = 2 * 1024 * 1024;
  write({ a: valueOfSize(half), b: valueOfSize(half), c: valueOfSize(2 * half + 2), d: valueOfSize(2 * half + 2) });
  assert.equal(store.superseded.liveBytes(1), half);
  const { calls } = observe(store);
  write({ a: '', b: '' });
  write({ c: '' });
  store.deleteKeys(['d', 'a']);
  assert.deepEqual([unwatched.calls, calls], [[], ['2 events at 3', '1 events at 4', 'history at 5']]);
});

test('a short read returns a record up to its limit, and caches records of up to 2 KiB', (t) => {
  for (const [valueLength, reads] of [
    [2034, 1],
    [2035, 2],
  ] as const) {
    const { backend, store, write } = createStore();
    write({ key: 'v'.repeat(valueLength) });
    const { mock } = t.mock.method(backend, 'getRevision');
    const size = store.superseded.liveBytes(1);
    assert.deepEqual([store.getShort(key, size - 1), store.getShort(k, 0)], ['long', undefined]);
    for (const record of [store.getShort(key, size), store.get(key)]) assert.equal(record?.length, valueLength + 14);
    assert.equal(mock.callCount(), reads);
  }
});

test('keys that share a slot of the cache get their own current values', () => {
  const { store, write } = createStore({ recordCacheSlots: 1 });
  write({ k: '1', l: '2' });
  assert.deepEqual(
    [k, l, k].map((one) => textOf(store.get(one))),
    ['1', '2', '1'],
  );
  write({ k: '3' });
  assert.equal(textOf(store.get(k)), '3');
});

test('the lessor learns each change of a lease once, but not the keys of a lease that it revokes', () => {
  const { calls, store, write } = createWithLeases();
  write({ a: '', b: '', c: '', d: '' }, 1n);
  write({ a: '' }, 1n);
  write({ a: '' }, 2n);
  write({ b: '', c: null, e: '' });
  write({ e: null, c: '' });
  assert.equal(calls.splice(0).join(' '), '+1a +1b +1c +1d -1a +2a -1b -1c');
  store.begin();
  finishSteps(store.deleteLeaseKeys(1n, ['a', 'c', 'd', 'missing']));
  store.end();
  write({ a: '', d: '' });
  assert.deepEqual([calls, store.keyCount, store.indexBytes], [['-2a'], 3, store.index.bytes]);
});

test('the estimate of the memory counts a key with a lease twice, and 64 bytes more', () => {
  const { store, write } = createWithLeases();
  assert.equal(store.indexBytes, 0);
  write({ a: '', b: '' });
  write({ c: '' }, 1n);
  assert.equal(store.indexBytes, 4 * 73 + 64);
});

test('a delete pauses after 128 keys, and after keys or previous values of 128 KiB', () => {
  const pausesOf = (changes: Record<string, string | null>, remove: (store: MvccStore) => Iterable<unknown>) => {
    const { store, write } = createStore();
    write(changes);
    store.begin();
    const left = Array.from(remove(store), () => store.keyCount);
    assert.equal(store.keyCount, 0);
    return left;
  };
  const [many, long] = [
    numberedKeys(300),
    Object.fromEntries([1, 2, 3, 4, 5].map((i) => [`k${i}`.padEnd(65_536), ''])),
  ];
  assert.deepEqual(
    pausesOf(many, (store) => store.deleteRangeInSteps(k, l, undefined)),
    [172, 44],
  );
  assert.deepEqual(
    pausesOf(long, (store) => store.deleteRangeInSteps(k, l, undefined)),
    [3, 1],
  );
  assert.deepEqual(
    pausesOf(numberedKeys(5), (store) => store.deleteRangeInSteps(k, l, { add: () => 65_536 })),
    [3, 1],
  );
  assert.deepEqual(
    pausesOf(many, (store) => store.deleteLeaseKeys(0n, Object.keys(many))),
    [173, 45],
  );
  assert.deepEqual(
    pausesOf(long, (store) => store.deleteLeaseKeys(0n, Object.keys(long))),
    [],
  );
});

test('a damaged previous value fails only the response of a write, but another error fails the write', () => {
  const writes = [
    (store: MvccStore) => store.put(callOf({ prevKv: true })),
    (store: MvccStore) => store.deleteRange(key, emptyBytes, true).prevKvs[0],
  ];
  for (const run of writes) {
    const { backend, store, write } = createStore();
    write({ key: 'old' });
    backend.getRevision = throwDamage;
    assert.equal(store.isResponseDamaged, false);
    store.begin();
    assert.equal(run(store), undefined);
    store.end();
    assert.deepEqual([store.currentRevision, store.isResponseDamaged], [3, true]);
    write({ key: 'a write that needs no previous value' });
    assert.equal(store.isResponseDamaged, false);
    backend.getRevision = () => assert.fail('other');
    store.begin();
    assert.throws(() => run(store), /other/);
  }
});

test('a put shares only an immutable long value without a lease, and its event has the whole record', (t) => {
  const { backend, store } = createWithLeases();
  const { events } = observe(store);
  const puts = t.mock.method(backend, 'putRevision').mock;
  const value = new Uint8Array(20_000).fill(0x76);
  const calls = [{ value }, { value }, { value, lease: 1n }, { ignoreValue: true }].map(callOf);
  for (const [i, call] of calls.entries()) {
    if (i > 0) call.isImmutable = true;
    store.begin();
    store.put(call);
    store.end();
  }
  assert.deepEqual(
    puts.calls.map((call) => call.arguments[3] instanceof SplitBytes),
    [false, true, false, false],
  );
  for (const { keyValue } of events) assert.equal(textOf(keyValue), 'v'.repeat(20_000));
});

test('old revisions have their own leases and values, also for a long key, until they are compacted', () => {
  const { store, write } = createWithLeases();
  const long = 'k'.repeat(1025);
  for (const lease of [1n, 2n, 3n]) write({ [long]: `${lease}` }, lease);
  assert.deepEqual(
    [2, 3, 4].map((at) => store.index.findAt(1, at) && store.leaseOfFound(1)),
    [1n, 2n, 3n],
  );
  store.close();
  store.compact(3);
  assert.deepEqual(
    [2, 3, 4].map((at) => textOf(store.keyValueAt(long, at))),
    [undefined, '2', '3'],
  );
});

test('the metrics count the operations, and the bytes of keys and values that are put', () => {
  const metrics = new RecordedMetrics();
  const { store, write } = createStore({}, { metrics });
  write({ [keyAt(0)]: 'abc', gone: null });
  store.begin();
  store.put(Object.assign(callOf({ value: key }), { keyStart: 1, valueStart: 2 }));
  store.end();
  for (const rangeEnd of [emptyBytes, l]) store.range(rangeOfAll({ rangeEnd }));
  const names = ['mvcc_put_total', 'mvcc_delete_total', 'mvcc_range_total', 'debugging_mvcc_total_put_size_in_bytes'];
  assert.deepEqual(
    names.map((name) => metrics.values.get(`etcd_${name}`)),
    [2, 1, 2, 11],
  );
});
