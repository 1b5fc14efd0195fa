import assert from 'node:assert/strict';
import { test } from 'node:test';
import { etcdserverpb } from '@quorate/api';
import { latin1FromBytes, latin1ToBytes } from '@quorate/base';
import { NodeClock } from '@quorate/base/node';
import { compare, putOp, TestMachine } from './testing/test-machine.ts';

const { CompareResult, CompareTarget } = etcdserverpb;

test('a compare of an empty range is that of a missing key', async () => {
  const machine = await TestMachine.open(new NodeClock());
  const exists = {
    rangeEnd: latin1ToBytes('c'),
    target: CompareTarget.VERSION,
    result: CompareResult.GREATER,
    version: 0,
  };
  const holds = () => {
    const response = machine.txn({ compare: [compare('a', exists)], success: [putOp('x')] });
    return typeof response === 'string' ? response : response.succeeded;
  };
  assert.equal(holds(), false);
  machine.put('b', 'v');
  assert.equal(holds(), true);
});

test('a put in a transaction returns the previous value', async () => {
  const machine = await TestMachine.open(new NodeClock());
  machine.put('a', 'old');
  const response = machine.txn({ success: [putOp('a', 'new', { prevKv: true }), putOp('b', 'new', { prevKv: true })] });
  assert.ok(typeof response !== 'string');
  const previous = response.responses.map(({ responsePut }) => responsePut?.prevKv?.value);
  assert.deepEqual(
    previous.map((value) => value && latin1FromBytes(value)),
    ['old', undefined],
  );
});
