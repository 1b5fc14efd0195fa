import assert from 'node:assert/strict';
import { test } from 'node:test';
import { etcdserverpb } from '@quorate/api';
import { deleteOp, putOp, rangeOp, txnOp } from '../apply/testing/test-machine.ts';
import { hasOverlap, putsDeletedKey } from './txn-overlap.ts';

const nested = (...success: etcdserverpb.RequestOp[]) => txnOp({ success });

test('a put overlaps a delete of its own key, and an earlier nested change of it', () => {
  const rows: readonly [etcdserverpb.RequestOp[], boolean][] = [
    [[deleteOp('a'), putOp('a')], true],
    [[deleteOp('a'), putOp('a\0'), rangeOp('a\0')], false],
    [[deleteOp('\0', '\0a'), putOp('\0\x01')], true],
    [[deleteOp('a', 'c'), deleteOp('b', 'd')], false],
    [[nested(putOp('a')), nested(putOp('a'))], true],
    [[nested(deleteOp('a')), nested(putOp('a'))], true],
    [[nested(putOp('a')), nested(deleteOp('a'))], false],
    [[txnOp({ success: [putOp('a')], failure: [putOp('a')] })], false],
    [[deleteOp('b', '\0'), putOp('b')], false],
    [[deleteOp('b', '\0'), putOp('b', '', { ignoreLease: true })], true],
    [[deleteOp('b', '\0'), nested(putOp('a', '', { ignoreLease: true }), putOp('c', '', { ignoreLease: true }))], true],
  ];
  for (const [i, [operations, expected]] of rows.entries()) assert.equal(hasOverlap(operations), expected, `row ${i}`);
});

test('a put inside a delete without an end is found in either branch and at any depth', () => {
  const rest = deleteOp('b', '\0');
  const rows: readonly [etcdserverpb.RequestOp[], boolean][] = [
    [[rest, putOp('b')], true],
    [[putOp('a'), putOp('c'), rest, deleteOp('d', '\0')], true],
    [[rest, putOp('a')], false],
    [[nested(rest), putOp('c')], true],
    [[nested(nested(rest), putOp('c'))], true],
    [[nested(putOp('c')), nested(deleteOp('b', 'd'))], false],
    [[putOp('c')], false],
  ];
  for (const [i, [operations, expected]] of rows.entries())
    for (const branch of ['success', 'failure'])
      assert.equal(putsDeletedKey(etcdserverpb.TxnRequest.create({ [branch]: operations })), expected, `row ${i}`);
});
