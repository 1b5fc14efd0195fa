import assert from 'node:assert/strict';
import { test } from 'node:test';
import { etcdserverpb } from '@quorate/api';
import { latin1ToBytes } from '@quorate/base';
import { NodeClock } from '@quorate/base/node';
import { putOp, TestMachine } from '../apply/testing/test-machine.ts';
import { runTxn } from './txn.ts';

test('transactions, range deletes and single-key deletes also run in one synchronous call', async () => {
  const { store } = await TestMachine.open(new NodeClock());
  const keys = ['a', 'b', 'c'];
  const txn = etcdserverpb.TxnRequest.create({ success: keys.map((key) => putOp(key, 'v')) });
  const result = runTxn(store, txn);
  assert.ok(typeof result === 'object' && result.succeeded);
  assert.equal(result.responses.length, 3);
  assert.deepEqual([store.currentRevision, store.keyCount], [2, 3]);
  store.begin();
  assert.equal(store.deleteRange(latin1ToBytes('a'), latin1ToBytes('c'), false).deleted, 2);
  store.end();
  store.deleteKeys(['c', 'none']);
  assert.deepEqual([store.currentRevision, store.keyCount], [4, 0]);
});
