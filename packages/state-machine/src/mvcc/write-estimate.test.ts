import assert from 'node:assert/strict';
import { test } from 'node:test';
import { etcdserverpb } from '@quorate/api';
import { finishSteps, latin1ToBytes, nextBelow, SeededRandom } from '@quorate/base';
import { NodeClock } from '@quorate/base/node';
import { compare, deleteOp, putOp, rangeOp, TestMachine, txnOp } from '../apply/testing/test-machine.ts';
import { newDraft } from './response-draft.ts';
import { writeTxn } from './txn.ts';
import { hasOverlap } from './txn-overlap.ts';
import { estimateWrite } from './write-estimate.ts';

const { TxnRequest, CompareTarget } = etcdserverpb;
const keyCount = 3000;
const keyAt = (i: number) => `k${String(i).padStart(4, '0')}`;
const rangeEnd = latin1ToBytes('l');

const machine = await TestMachine.open(new NodeClock());
for (let i = 0; i < keyCount; i++) machine.put(keyAt(i), 'v'.repeat(1000));
await machine.backend.commit();
const { store } = machine;
const estimate = (init: Partial<etcdserverpb.TxnRequest>) => estimateWrite(store, TxnRequest.create(init));
const times = <Item>(count: number, item: Item): Item[] => new Array<Item>(count).fill(item);

test('the estimate of a response is that of the larger branch, and reads no record', (t) => {
  const reads = t.mock.method(store.backend, 'getRevision');
  const kilobytes = (init: Partial<etcdserverpb.TxnRequest>) => Math.round(estimate(init).responseBytes / 1060);
  const ten = rangeOp('k', { rangeEnd, limit: 10 });
  assert.equal(kilobytes({ success: [rangeOp(keyAt(1)), putOp(keyAt(2), '', { prevKv: true })], failure: [ten] }), 10);
  assert.equal(kilobytes({ success: [txnOp({ failure: [ten, ten] }), ten] }), 30);
  assert.equal(kilobytes({ success: [rangeOp('k', { rangeEnd, countOnly: true }), deleteOp('k', 'l')] }), 0);
  assert.ok(Math.abs(kilobytes({ success: [rangeOp('k', { rangeEnd })] }) - keyCount) < 30);
  assert.equal(reads.mock.callCount(), 0);
});

test('a write may read the whole store, in one range or in many, but not again and again', () => {
  const all = compare('k', { rangeEnd, target: CompareTarget.VALUE });
  const parts = Array.from({ length: 100 }, (_, i) => deleteOp(keyAt(30 * i), keyAt(30 * i + 30)));
  assert.equal(estimate({ compare: [all], success: [rangeOp('k', { rangeEnd }), ...parts] }).isExcessive, false);
  assert.equal(estimate({ success: times(128, rangeOp('k', { rangeEnd, limit: 1 })) }).isExcessive, false);
  assert.equal(estimate({ success: times(128, deleteOp('k', 'l')) }).isExcessive, true);
  assert.equal(estimate({ compare: times(128, all) }).isExcessive, true);
});

test('a transaction reads only the first values, and holds little memory for the others', (t) => {
  const reads = t.mock.method(store.backend, 'getRevision');
  const { size, pin } = newDraft();
  finishSteps(writeTxn(store, TxnRequest.create({ success: times(10, rangeOp('k', { rangeEnd })) }), { size, pin }));
  assert.ok(size.bytes > 30_000_000 && size.heldBytes < 70_000 && reads.mock.callCount() < 40);
});

test('a put conflicts with exactly those deletes that contain its key', () => {
  const random = new SeededRandom(1);
  const letter = () => String.fromCharCode(0x61 + nextBelow(random, 20));
  for (let round = 0; round < 2000; round++) {
    const ranges = Array.from({ length: nextBelow(random, 6) }, () => [letter(), letter()] as const);
    const key = letter();
    const deletes = ranges.map((range, i) => (i % 2 ? deleteOp(...range) : txnOp({ success: [deleteOp(...range)] })));
    const isCovered = ranges.some(([start, end]) => start <= key && key < end);
    assert.equal(hasOverlap([...deletes, putOp(key)]), isCovered, `${key} in ${ranges.join(' ')}`);
  }
});
