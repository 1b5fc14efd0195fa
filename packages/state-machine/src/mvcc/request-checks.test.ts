import assert from 'node:assert/strict';
import { test } from 'node:test';
import { etcdserverpb } from '@quorate/api';
import { compare, deleteOp, putOp, rangeOp, txnOp } from '../apply/testing/test-machine.ts';
import { checkRangeStreamRequest, checkTxnRequest, isReadOnlyTxn, isSerializableTxn } from './request-checks.ts';
import { rangeOfAll } from './testing/test-store.ts';

const { RequestOp, TxnRequest } = etcdserverpb;

const check = (init: Partial<etcdserverpb.TxnRequest>, operationsMax = 128) =>
  checkTxnRequest(TxnRequest.create(init), operationsMax);

const twice = [putOp('a'), putOp('a')];

test('a transaction that changes a key twice is rejected, at any depth and in either branch', () => {
  assert.equal(check({ success: twice }), 'ErrGRPCDuplicateKey');
  assert.equal(check({ failure: twice }), 'ErrGRPCDuplicateKey');
  assert.equal(check({ success: [txnOp({ failure: [txnOp({ success: twice })] })] }), 'ErrGRPCDuplicateKey');
  assert.equal(check({ failure: [putOp('a'), txnOp({ success: [deleteOp('a')] })] }), 'ErrGRPCDuplicateKey');
  assert.equal(check({ success: [putOp('a'), txnOp({ success: [putOp('b')] })], failure: [putOp('a')] }), undefined);
});

test('an invalid operation is reported before a duplicate key, wherever it is in the transaction', () => {
  const parts: readonly [etcdserverpb.RequestOp, string][] = [
    [RequestOp.create(), 'ErrGRPCKeyNotFound'],
    [putOp(''), 'ErrGRPCEmptyKey'],
    [deleteOp(''), 'ErrGRPCEmptyKey'],
    [putOp('z', 'v', { ignoreValue: true }), 'ErrGRPCValueProvided'],
    [putOp('z', '', { ignoreLease: true, lease: 1n }), 'ErrGRPCLeaseProvided'],
    [txnOp({ compare: [etcdserverpb.Compare.create()] }), 'ErrGRPCEmptyKey'],
  ];
  for (const [wrong, symbol] of parts) {
    const places: Partial<etcdserverpb.TxnRequest>[] = [
      { success: [...twice, wrong] },
      { success: twice, failure: [wrong] },
      { success: [txnOp({ success: twice }), wrong] },
      { success: [txnOp({ success: twice, failure: [wrong] })] },
      { success: [txnOp({ failure: twice })], failure: [txnOp({ success: [wrong] })] },
    ];
    for (const [i, place] of places.entries()) assert.equal(check(place), symbol, `${symbol}, place ${i}`);
  }
  assert.equal(check({ success: [...twice, txnOp({ success: [putOp('b')] })] }, 3), 'ErrGRPCTooManyOps');
});

test('a put that keeps its value is rejected if a delete without an end may have removed the key, at any depth', () => {
  const keep = putOp('b', '', { ignoreValue: true });
  const nested = (...success: etcdserverpb.RequestOp[]) => txnOp({ success: [txnOp({ failure: success })] });
  const deleteAll = deleteOp('a', '\0');
  for (const [name, success] of [
    ['nothing is nested', [deleteAll, keep]],
    ['the put is nested', [deleteAll, nested(keep)]],
    ['the delete is nested', [nested(deleteAll), keep]],
    ['both are nested', [nested(deleteAll), nested(keep)]],
  ] as const) {
    assert.equal(check({ success: [...success] }), 'ErrGRPCDuplicateKey', name);
  }
  assert.equal(check({ success: [txnOp({ success: [deleteAll], failure: [keep] })] }), undefined);
  assert.equal(check({ success: [deleteOp('c', '\0'), nested(keep)] }), undefined);
});

test('a range stream accepts only the order of the keys, and no filter', () => {
  const rows: readonly [string, Partial<etcdserverpb.RangeRequest>, string | undefined][] = [
    ['no options', {}, undefined],
    ['ascending keys', { sortOrder: 1 }, undefined],
    ['a sort target without an order', { sortTarget: 4 }, undefined],
    ['descending keys', { sortOrder: 2 }, 'RangeStreamSortOrder'],
    ['ascending versions', { sortOrder: 1, sortTarget: 1 }, 'RangeStreamSortOrder'],
    ['a revision filter', { maxModRevision: 1 }, 'RangeStreamRevisionFilter'],
    ['an empty key', { key: new Uint8Array(0) }, 'ErrGRPCEmptyKey'],
    ['an order above the valid ones', { sortOrder: 3 }, 'ErrGRPCInvalidSortOption'],
    ['a negative order', { sortOrder: -1 }, 'ErrGRPCInvalidSortOption'],
    ['an unknown sort target', { sortTarget: 5 }, 'ErrGRPCInvalidSortOption'],
  ];
  for (const [name, init, expected] of rows) assert.equal(checkRangeStreamRequest(rangeOfAll(init)), expected, name);
});

test('a nested transaction may have as many operations as its outer transactions leave', () => {
  const two = [rangeOp('a'), rangeOp('b')];
  for (const branch of ['success', 'failure']) {
    for (const inner of [{ success: two }, { failure: two }, { compare: [compare('a', {}), compare('b', {})] }]) {
      const init = { [branch]: [txnOp(inner)] };
      assert.deepEqual(
        [check(init, 3), check(init, 2)],
        [undefined, 'ErrGRPCTooManyOps'],
        `${Object.keys(inner)} within ${branch}`,
      );
    }
  }
});

test('a transaction is read-only or serializable only if each operation of both branches is', () => {
  const [local, linearizable] = [rangeOp('a', { serializable: true }), rangeOp('a')];
  for (const [name, other, ...expected] of [
    ['a serializable range', local, true, true],
    ['a linearizable range', linearizable, true, false],
    ['a put', putOp('a'), false, false],
    ['a nested transaction', txnOp({}), false, false],
  ] as const) {
    for (const branch of ['success', 'failure']) {
      const request = TxnRequest.create({ success: [local], failure: [local], [branch]: [local, other] });
      assert.deepEqual([isReadOnlyTxn(request), isSerializableTxn(request)], expected, `${name} in ${branch}`);
    }
  }
});
