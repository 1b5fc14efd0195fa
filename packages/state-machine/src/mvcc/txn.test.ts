import assert from 'node:assert/strict';
import { test } from 'node:test';
import { etcdserverpb } from '@quorate/api';
import { CodedError, finishSteps, latin1FromBytes, latin1ToBytes } from '@quorate/base';
import { NodeClock } from '@quorate/base/node';
import { compare, deleteOp, putOp, rangeOp, TestMachine, txnOp } from '../apply/testing/test-machine.ts';
import { bytesOf } from './encoded.ts';
import { discardedDraft, newDraft } from './response-draft.ts';
import { readTxn, runTxn, type TxnResult, writesIgnoringReads, writeTxn } from './txn.ts';

const { CompareResult, CompareTarget, ResponseOp, TxnRequest } = etcdserverpb;
const { EQUAL, GREATER, LESS, NOT_EQUAL } = CompareResult;
const { CREATE, LEASE, MOD, VALUE, VERSION } = CompareTarget;
const rangeEnd = latin1ToBytes('z');
const repeat = <Item>(count: number, item: Item): Item[] => Array(count).fill(item);

/** Opens a machine that has written `count` keys from k1000 on at revision 2. */
async function open(count = 1, value = 'old'): Promise<TestMachine> {
  const machine = await TestMachine.open(new NodeClock());
  machine.txn({ success: Array.from({ length: count }, (_, i) => putOp(`k${1000 + i}`, value)) }, count);
  return machine;
}

function responsesOf(result: TxnResult | string): etcdserverpb.ResponseOp[] {
  assert.ok(typeof result !== 'string', String(result));
  return result.responses.map((response) => ResponseOp.decode(bytesOf(response)));
}

function describeRange({ responseRange }: etcdserverpb.ResponseOp): string {
  const { kvs, more, header } = responseRange ?? assert.fail('no range');
  return `${kvs.map(({ value }) => latin1FromBytes(value))}${more ? ' and more' : ''} at ${header?.revision}`;
}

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

const targets: Record<string, (offset: number) => Partial<etcdserverpb.Compare>> = {
  version: (offset) => ({ target: VERSION, version: 2 + offset }),
  'create revision': (offset) => ({ target: CREATE, createRevision: 3 + offset }),
  'mod revision': (offset) => ({ target: MOD, modRevision: 4 + offset }),
  lease: (offset) => ({ target: LEASE, lease: BigInt(5 + offset) }),
  value: (offset) => ({ target: VALUE, value: latin1ToBytes(`${6 + offset}`) }),
};
for (const [name, operandOf] of Object.entries(targets)) {
  test(`a compare orders the ${name} of a key against a lower, an equal and a higher operand`, async () => {
    const machine = await open();
    machine.grant(5n);
    for (const value of ['0', '6']) machine.put('a', value, { lease: 5n });
    const holds = (init: Partial<etcdserverpb.Compare>) =>
      (machine.txn({ compare: [compare('a', init)] }) as etcdserverpb.TxnResponse).succeeded;
    const offsetsOf = (result: number) => [-1, 0, 1].filter((offset) => holds({ result, ...operandOf(offset) }));
    assert.deepEqual([EQUAL, NOT_EQUAL, GREATER, LESS].map(offsetsOf), [[0], [-1, 1], [-1], [1]]);
  });
}

test('a compare of a long range fails for a single key, wherever that key is', async () => {
  for (const key of ['k1000', 'k1251', 'k1252', 'k1299']) {
    const machine = await open(300);
    const conditions = [compare('k', { rangeEnd, version: 1 }), compare('none', { version: 0 })];
    const holds = () => (machine.txn({ compare: conditions }) as etcdserverpb.TxnResponse).succeeded;
    machine.put(key, 'new');
    assert.equal(holds(), false, key);
    machine.delete(key);
    assert.equal(holds(), true, key);
  }
});

const deleteWithPrevious = etcdserverpb.RequestOp.create({
  requestDeleteRange: etcdserverpb.DeleteRangeRequest.create({ key: latin1ToBytes('k'), rangeEnd, prevKv: true }),
});
// A step has 256 keys. An operation counts as 4 keys in each pass over it, and a KiB counts as one key.
const pauses: [string, Partial<etcdserverpb.TxnRequest>, pauses: number, keys?: number, valueKiB?: number][] = [
  ['63 compares', { compare: repeat(63, compare('none', {})) }, 0],
  ['64 compares', { compare: repeat(64, compare('none', {})) }, 1],
  ['64 deletes', { success: repeat(64, deleteOp('none')) }, 2],
  ['64 nested transactions', { success: repeat(64, txnOp({})) }, 3],
  ['a compare of 252 keys', { compare: [compare('k', { rangeEnd, version: 1 })] }, 0, 252],
  ['a compare of 253 keys', { compare: [compare('k', { rangeEnd, version: 1 })] }, 1, 253],
  ['ranges of long values', { success: repeat(4, rangeOp('k', { rangeEnd })) }, 1, 1, 100],
  ['a delete that returns a long value', { success: [deleteWithPrevious, putOp('a')] }, 1, 1, 256],
];
for (const [name, init, expected, keys, valueKiB = 0] of pauses) {
  test(`a transaction with ${name} takes ${expected + 1} steps`.replace('1 steps', 'one step'), async () => {
    const { store } = await open(keys, 'v'.repeat(valueKiB * 1024));
    assert.equal([...writeTxn(store, TxnRequest.create(init), newDraft())].length, expected);
  });
}

/** Runs a read-only transaction up to a pause before its operations. */
function beginRead({ store }: TestMachine, success: etcdserverpb.RequestOp[]) {
  const steps = readTxn(store, TxnRequest.create({ compare: repeat(64, compare('none', {})), success }));
  assert.equal(steps.next().done, false);
  return steps;
}

test('a read-only transaction does not see what is written during its pauses', async () => {
  const machine = await open(2);
  machine.put('k1000', 'current');
  const ranges = [{}, { revision: -1 }, { revision: 2 }, { rangeEnd, limit: 1 }].map((init) => rangeOp('k1000', init));
  const steps = beginRead(machine, ranges);
  machine.put('k1000', 'later');
  assert.deepEqual(responsesOf(finishSteps(steps)).map(describeRange), [
    'current at 3',
    'current at 3',
    'old at 3',
    'current and more at 3',
  ]);
});

test('a read-only transaction pins the oldest revision that it reads, shows progress, and releases the pin', async (t) => {
  const machine = await open();
  for (const value of ['3', '4']) machine.put('a', value);
  const added = t.mock.method(machine.store.pins, 'add').mock;
  const ranges = [2, 3, 0, -1].map((revision) => rangeOp('a', { revision }));
  finishSteps(beginRead(machine, ranges));
  machine.store.pins.breakAll();
  assert.deepEqual(added.calls[0]?.result, { revision: 2, isUsed: true, isBroken: false, owner: undefined });
});

test('a read-only transaction whose pin is broken fails without reading further ranges', async (t) => {
  const machine = await open();
  const steps = beginRead(machine, [rangeOp('k', { rangeEnd })]);
  machine.store.pins.breakAll();
  const { mock } = t.mock.method(machine.backend, 'getRevision');
  assert.deepEqual([finishSteps(steps), mock.callCount()], ['ResponseAborted', 0]);
});

test('a read-only transaction fails if only the pin of one of its ranges is broken', async (t) => {
  const { store } = await open(600);
  const { mock } = t.mock.method(store.pins, 'add');
  const steps = readTxn(store, TxnRequest.create({ success: [rangeOp('k', { rangeEnd })] }));
  steps.next();
  (mock.calls[1]?.result ?? assert.fail('the range has no pin')).isBroken = true;
  assert.equal(finishSteps(steps), 'ResponseAborted');
});

test('a read-only transaction fails if its response exceeds the limit', async () => {
  const { store } = await open(1, 'v'.repeat(100));
  const read = (count: number) =>
    finishSteps(readTxn(store, TxnRequest.create({ success: repeat(count, rangeOp('k1000')) }), newDraft(200)));
  assert.deepEqual([responsesOf(read(1)).length, read(2)], [1, 'ResponseTooLarge']);
});

test('a transaction reads at the compacted revision and at the current revision', async () => {
  const machine = await open();
  machine.put('k1000', 'new');
  machine.compact(2);
  const success = [2, 3, 0].map((revision) => rangeOp('k1000', { revision }));
  const responses = responsesOf(runTxn(machine.store, TxnRequest.create({ success })));
  assert.deepEqual(responses.map(describeRange), ['old at 3', 'new at 3', 'new at 3']);
});

test('a transaction whose response is discarded writes, but encodes nothing', async () => {
  const { store } = await open(2);
  const success = [putOp('a'), rangeOp('a'), deleteOp('k1000'), txnOp({ success: [putOp('b')] })];
  const result = finishSteps(writeTxn(store, TxnRequest.create({ success }), discardedDraft()));
  assert.deepEqual([result, store.keyCount], [{ succeeded: true, responses: [] }, 3]);
});

test('a put in a transaction reads the previous value once', async (t) => {
  const machine = await open();
  const { mock } = t.mock.method(machine.backend, 'getRevision');
  machine.txn({ success: [putOp('k1000', 'new', { prevKv: true })] });
  assert.equal(mock.callCount(), 1);
});

test('a damaged page fails a read-only transaction, but only the response of a transaction that writes', async (t) => {
  const machine = await open();
  t.mock.method(machine.backend, 'getRevision', () => {
    throw new CodedError('bbolt/corrupt', 'damaged');
  });
  assert.throws(() => machine.txn({ success: [rangeOp('k1000')] }), { code: 'bbolt/corrupt' });
  assert.equal(machine.txn({ success: [rangeOp('k1000'), putOp('a')] }), 'AppliedResponseDamaged');
  assert.equal(machine.store.keyCount, 2);
});

test('the metrics count a transaction only if its chosen branch has several operations', async (t) => {
  const machine = await open();
  const { mock } = t.mock.method(machine.store.metrics.txns, 'add');
  const branches = { success: [putOp('a')], failure: [putOp('a'), putOp('b')] };
  machine.txn(branches);
  assert.equal(mock.callCount(), 0);
  machine.txn({ ...branches, compare: [compare('none', { version: 1 })] });
  assert.equal(mock.callCount(), 1);
});

test('a failed outermost range prevents no write of a member that skips such ranges, but a nested range does', async () => {
  const { store } = await open();
  const future = rangeOp('a', { revision: 9 });
  const outcomeOf = (read: etcdserverpb.RequestOp) => {
    const request = TxnRequest.create({ success: [putOp('a'), read, deleteOp('b')] });
    const { keys, hasFailedRead } = finishSteps(writesIgnoringReads(store, request));
    return [keys.map((key) => latin1FromBytes(key)).join(), hasFailedRead];
  };
  assert.deepEqual([future, txnOp({ success: [future] })].map(outcomeOf), [
    ['a,b', true],
    ['', false],
  ]);
});

test('the responses of nested transactions are nested like their operations', async () => {
  const { store } = await open();
  const nested = txnOp({ success: [putOp('a'), txnOp({}), txnOp({ success: [deleteOp('b')] })] });
  const shapeOf = ({ responseTxn, responsePut }: etcdserverpb.ResponseOp): unknown =>
    responseTxn?.responses.map(shapeOf) ?? (responsePut ? 'put' : 'delete');
  const responses = responsesOf(runTxn(store, TxnRequest.create({ success: [nested, putOp('c')] })));
  assert.deepEqual(responses.map(shapeOf), [['put', [], ['delete']], 'put']);
});

test('a transaction reads a short key from the cache of records', async (t) => {
  const machine = await open();
  const { mock } = t.mock.method(machine.backend, 'getRevision');
  machine.txn({ success: repeat(3, rangeOp('k1000')) });
  assert.equal(mock.callCount(), 1);
});
