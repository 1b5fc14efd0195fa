import assert from 'node:assert/strict';
import { test } from 'node:test';
import { etcdserverpb } from '@quorate/api';
import { outerTxnCost, Quota, txnCost } from './quota.ts';
import { deleteOp, putOp, rangeOp, txnOp } from './testing/test-machine.ts';

/** It costs 256 bytes, its key and its value. */
const put = putOp('k', 'val');
const nested = txnOp({ success: [put], failure: [put, txnOp({ success: [put] })] });
const costs: [string, Partial<etcdserverpb.TxnRequest>, all: number, outer: number][] = [
  ['no put', { success: [deleteOp('a'), rangeOp('a')] }, 0, 0],
  ['puts in both branches', { success: [put], failure: [put, put] }, 520, 520],
  ['nested puts on success', { success: [put, nested], failure: [put] }, 780, 260],
  ['nested puts on failure', { success: [put], failure: [put, nested] }, 780, 260],
];
for (const [name, init, all, outer] of costs) {
  test(`a transaction with ${name} costs ${all} bytes, and its outermost operations cost ${outer}`, () => {
    const request = etcdserverpb.TxnRequest.create(init);
    assert.deepEqual([txnCost(request), outerTxnCost(request)], [all, outer]);
  });
}

test('a quota of 0 means 2 GiB, and a negative quota means no limit', () => {
  assert.deepEqual(
    [0, -1, 1].map((bytes) => new Quota(() => 0, bytes).bytes),
    [2 ** 31, Number.POSITIVE_INFINITY, 1],
  );
});

const checks: [string, Quota, cost: number, isAllowed: boolean][] = [
  ['stays below it', new Quota(() => 900, 1000), 99, true],
  ['reaches it', new Quota(() => 900, 1000), 100, false],
  ['costs nothing in a full database', new Quota(() => 2000, 1000), 0, true],
  ['fits with the largest share that counts', new Quota(() => 899, 1000, 0.1), 500, true],
  [
    'fits without the compacted history',
    new Quota(
      () => 2000,
      1000,
      1,
      () => 900,
    ),
    99,
    true,
  ],
];
for (const [name, quota, cost, isAllowed] of checks) {
  test(`the quota ${isAllowed ? 'allows' : 'rejects'} a write that ${name}`, () => {
    assert.equal(quota.allows(cost), isAllowed);
  });
}
