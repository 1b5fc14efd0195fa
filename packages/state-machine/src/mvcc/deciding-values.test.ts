import assert from 'node:assert/strict';
import { test } from 'node:test';
import { etcdserverpb } from '@quorate/api';
import { latin1ToBytes } from '@quorate/base';
import { compare, deleteOp, putOp, rangeOp, txnOp } from '../apply/testing/test-machine.ts';
import { readDecidingValues } from './deciding-values.ts';
import { createStore, keyAt, numberedKeys } from './testing/test-store.ts';

type Init = Partial<etcdserverpb.TxnRequest>;
const { VALUE, MOD } = etcdserverpb.CompareTarget;
const all = compare('k', { target: VALUE, rangeEnd: latin1ToBytes('l') });
const ofValue = (i: number) => compare(keyAt(i), { target: VALUE });
const keep = (i: number) => putOp(keyAt(i), '', { ignoreValue: true });

/** Returns the numbers of the keys whose values are read. Key 1 is deleted. */
function readsOf(init: Init, hasDamage = false): number[] {
  const { backend, store, write, reportDamage } = createStore();
  write(numberedKeys(hasDamage ? 1030 : 10));
  write({ [keyAt(1)]: null });
  if (hasDamage) reportDamage();
  const [reads, read] = [[] as number[], backend.getRevision.bind(backend)];
  backend.getRevision = (main, sub) => {
    reads.push(sub);
    return read(main, sub);
  };
  readDecidingValues(store, etcdserverpb.TxnRequest.create(init));
  return reads;
}

test('the values that a write compares or keeps are read, in both branches and at any depth, but no others', () => {
  const nested = txnOp({ compare: [ofValue(4)], failure: [keep(5)] });
  assert.deepEqual(readsOf({ compare: [ofValue(2)], success: [keep(3)], failure: [nested] }), [2, 3, 4, 5]);
  assert.deepEqual(readsOf({ compare: [ofValue(1), ofValue(99)] }), []);
  const success = [putOp(keyAt(3), '', { prevKv: true }), rangeOp(keyAt(4)), deleteOp(keyAt(5))];
  assert.deepEqual(readsOf({ compare: [compare(keyAt(2), { target: MOD })], success }), []);
});

test('a write visits four keys for its values, and 1024 keys if the database has damage', () => {
  assert.deepEqual(readsOf({ compare: [all], success: [keep(9)] }), [0, 2, 3]);
  assert.equal(readsOf({ compare: [all] }, true).at(-1), 1023);
});
