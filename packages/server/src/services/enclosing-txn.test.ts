import assert from 'node:assert/strict';
import { test } from 'node:test';
import { etcdserverpb } from '@quorate/api';
import { utf8ToBytes } from '@quorate/base';
import { enclosingTxn } from './enclosing-txn.ts';

const { TxnRequest, RequestOp, PutRequest, RangeRequest, DeleteRangeRequest } = etcdserverpb;
type Op = etcdserverpb.RequestOp;
const key = utf8ToBytes('k');
const put = RequestOp.create({ requestPut: PutRequest.create({ key, value: key, lease: 7n }) });
const remove = RequestOp.create({ requestDeleteRange: DeleteRangeRequest.create({ key }) });
const readAt = (revision: number) => RequestOp.create({ requestRange: RangeRequest.create({ key, revision }) });
const nested = (...failure: Op[]) => RequestOp.create({ requestTxn: TxnRequest.create({ failure }) });
const encode = (fields: Partial<etcdserverpb.TxnRequest>) => [...TxnRequest.encode(TxnRequest.create(fields))];

test('a write is enclosed if it is nested, and beside old releases also if it reads a past revision', () => {
  const bareput = RequestOp.create({ requestPut: PutRequest.create({ key }) });
  const table: [operations: Op[], besideNew: Op | undefined, besideOld: Op | undefined][] = [
    [[put, remove, readAt(0)], undefined, undefined],
    [[remove, readAt(3), put], undefined, bareput],
    [[readAt(3), remove], undefined, remove],
    [[remove, nested(put)], bareput, bareput],
    [[readAt(0), nested(nested(remove))], remove, remove],
    [[readAt(3), nested(readAt(3))], undefined, undefined],
  ];
  for (const [row, [operations, ...writes]] of table.entries())
    for (const branch of ['success', 'failure'])
      for (const [index, write] of writes.entries()) {
        const requestTxn = TxnRequest.create({ [branch]: operations });
        const enclosing = enclosingTxn(requestTxn, Uint8Array.from(encode(requestTxn)), index === 1);
        const actual = enclosing && [...enclosing];
        assert.deepEqual(
          actual,
          write && encode({ success: [RequestOp.create({ requestTxn })], failure: [write] }),
          `row ${row}`,
        );
      }
});
