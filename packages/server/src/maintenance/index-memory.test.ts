import assert from 'node:assert/strict';
import { test } from 'node:test';
import { etcdserverpb } from '@quorate/api';
import { utf8FromBytes, utf8ToBytes } from '@quorate/base';
import { double } from '@quorate/base/testing';
import type { MvccStore } from '@quorate/state-machine';
import { MetricsRegistry } from '@quorate/telemetry';
import { RequestField } from '../replica/proposals.ts';
import { IndexMemory } from './index-memory.ts';
import { MaintenanceSetup } from './testing/maintenance-setup.ts';

/** Watches an index that may take 10,000 bytes, and that has the key `old`. */
function watch(history?: { isCompacting: boolean }, indexBytes = 10_000, voterBytes = indexBytes) {
  const { logger, lines, fields } = new MaintenanceSetup();
  const index = { historyBytes: 0, find: (key: Uint8Array) => Number(utf8FromBytes(key) === 'old') };
  const store = { indexBytes: 0, index, superseded: { bytes: 0 } };
  const lessor = { size: 0 };
  const deps = { logger, lessor, history, metrics: new MetricsRegistry(), store: () => double<MvccStore>(store) };
  const voterLimits = () => ({ quotaBytes: 0, indexBytes: voterBytes });
  const memory = new IndexMemory({ ...deps, voterLimits }, { indexBytes, limitBytes: 2 * indexBytes });
  const at = (bytes: number) => {
    store.indexBytes = bytes;
    memory.entriesApplied();
    return [memory.availability(), ...lines.splice(0).map((line) => /half|used up|enough/.exec(line)?.[0])].join();
  };
  return { memory, store, lessor, fields, at };
}

test('the index warns at half of its memory and refuses keys at all of it, and each level ends 5% lower', () => {
  const { at } = watch();
  const script = [
    [4999, 'available'],
    [5000, 'available,half'],
    [9999, 'available'],
    [10_000, 'none,used up'],
    [9500, 'none'],
    [9499, 'available,half'],
    [4750, 'available'],
    [4749, 'available,enough'],
  ] as const;
  assert.deepEqual(
    script.map(([bytes]) => [bytes, at(bytes)]),
    script,
  );
  assert.equal(watch(undefined, Number.POSITIVE_INFINITY).at(1e15), 'available');
});

test('leases count from the start on, and a compaction frees memory without a further entry', () => {
  const { memory, store, lessor, fields } = watch();
  [store.indexBytes, store.index.historyBytes, lessor.size] = [6000, 5000, 10];
  memory.start();
  assert.deepEqual([memory.inUseBytes, memory.availability()], [10_000, 'none']);
  assert.match(String(fields[0]?.hint), /^Compact the history/);
  store.indexBytes = 1000;
  assert.equal(memory.availability(), 'available');
});

test('with the autopilot new keys wait for a compaction, if one can free history, and fail only if none would help', () => {
  const history = { isCompacting: false };
  const { store, fields, at } = watch(history);
  store.index.historyBytes = 3000;
  assert.equal(at(10_000), 'available,half');
  assert.match(String(fields[0]?.hint), /^The member compacts/);
  store.superseded.bytes = 1;
  assert.deepEqual([at(9999), at(10_000)], ['available', 'after-compaction']);
  [store.superseded.bytes, history.isCompacting] = [0, true];
  assert.deepEqual([at(12_999), at(13_000)], ['after-compaction', 'none,used up']);
});

test('a grant and the put of a new key grow the index, in any branch of a transaction', () => {
  const { PutRequest, RequestOp, TxnRequest, DeleteRangeRequest } = etcdserverpb;
  const { memory } = watch();
  const put = (key: string) => PutRequest.create({ key: utf8ToBytes(key) });
  const op = (key: string) => RequestOp.create({ requestPut: put(key) });
  const remove = RequestOp.create({ requestDeleteRange: DeleteRangeRequest.create({ key: utf8ToBytes('new') }) });
  const inner = (key: string) => RequestOp.create({ requestTxn: TxnRequest.create({ failure: [remove, op(key)] }) });
  for (const key of ['old', 'new']) {
    const txns = [{ success: [op('old'), op(key)] }, { failure: [op(key)] }, { success: [remove, inner(key)] }];
    const grows = txns.map((txn) => memory.growsBy(RequestField.txn, TxnRequest.encode(TxnRequest.create(txn))));
    assert.deepEqual(
      [memory.growsBy(RequestField.put, PutRequest.encode(put(key))), ...grows],
      new Array(4).fill(key === 'new'),
    );
  }
  const { leaseGrant, leaseRevoke, deleteRange } = RequestField;
  assert.deepEqual(
    [leaseGrant, leaseRevoke, deleteRange].map((field) => memory.growsBy(field, new Uint8Array(0))),
    [true, false, false],
  );
});

test('a member with less memory than the voters refuses keys at once, because no compaction comes', () => {
  const { store, at, fields } = watch({ isCompacting: false }, 10_000, 50_000);
  store.index.historyBytes = 9_000;
  assert.equal(at(10_000), 'none,used up');
  assert.match(JSON.stringify(fields), /restart the member with a higher memory limit/);
});
