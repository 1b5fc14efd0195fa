import assert from 'node:assert/strict';
import { test } from 'node:test';
import { etcdserverpb } from '@quorate/api';
import { deleteOp, putOp, txnOp } from '../apply/testing/test-machine.ts';
import { checkTxnRequest } from './request-checks.ts';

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
  for (const success of [
    [deleteAll, keep],
    [deleteAll, nested(keep)],
    [nested(deleteAll), keep],
    [nested(deleteAll), nested(keep)],
  ]) {
    assert.equal(check({ success }), 'ErrGRPCDuplicateKey');
  }
  assert.equal(check({ success: [txnOp({ success: [deleteAll], failure: [keep] })] }), undefined);
  assert.equal(check({ success: [deleteOp('c', '\0'), nested(keep)] }), undefined);
});
