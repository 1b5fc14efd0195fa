import assert from 'node:assert/strict';
import { test } from 'node:test';
import { hasTooManyFields } from './field-limit.ts';
import { PutRequest, RequestOp, TxnRequest, WatchCreateRequest } from './generated/etcdserverpb.ts';
import { parseJson } from './json-parse.ts';

test('the fields of sub-messages and the elements of packed lists count, and the bytes of a value do not', () => {
  const requestPut = PutRequest.create({ key: Uint8Array.of(1), value: new Uint8Array(1000).fill(0x08) });
  const txn = TxnRequest.encode(TxnRequest.create({ success: new Array(10).fill(RequestOp.create({ requestPut })) }));
  assert.deepEqual([hasTooManyFields(TxnRequest, txn, 40), hasTooManyFields(TxnRequest, txn, 39)], [false, true]);
  const watch = WatchCreateRequest.encode(WatchCreateRequest.create({ filters: new Array(100).fill(1) }));
  assert.equal(hasTooManyFields(WatchCreateRequest, watch, 99), true);
  assert.equal(hasTooManyFields(TxnRequest, txn.subarray(0, 1500), 39), false, 'the decoder reports a cut message');
});

test('a JSON text may have only the given number of values', () => {
  assert.ok(parseJson('{"a":[1,2,{}]}', 0, 5));
  assert.throws(() => parseJson('{"a":[1,2,{}]}', 0, 4), /more than 4 values/);
});

test('the fields in an unknown group count, and cannot hide the fields after the group', () => {
  const [open, close, compare] = [0x7b, 0x7c, 0x0a];
  const nested = Uint8Array.from([...Array(20).fill(open), ...Array(20).fill(close)]);
  assert.deepEqual([hasTooManyFields(TxnRequest, nested, 40), hasTooManyFields(TxnRequest, nested, 39)], [false, true]);
  const afterMalformed = Uint8Array.from([open, compare, 1, 0xff, close, ...Array(40).fill([compare, 0]).flat()]);
  assert.equal(hasTooManyFields(TxnRequest, afterMalformed, 39), true);
});
