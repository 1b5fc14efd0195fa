// These are the edge cases of KV, leases and alarms on which etcd's tests and clients rely.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { etcdserverpb } from '@quorate/api';
import { latin1FromBytes, latin1ToBytes } from '@quorate/base';
import { NodeClock } from '@quorate/base/node';
import { bytesOf } from '../mvcc/index.ts';
import { compare, deleteOp, putOp, rangeOp, TestMachine, txnOp } from './testing/test-machine.ts';

const clock = new NodeClock();
const { SortOrder, SortTarget, AlarmAction, AlarmType } = etcdserverpb;
const { EQUAL, GREATER, LESS, NOT_EQUAL } = etcdserverpb.CompareResult;
const { CREATE, LEASE, MOD, VALUE, VERSION } = etcdserverpb.CompareTarget;
const bytes = latin1ToBytes;
const all = { key: bytes('\0'), rangeEnd: bytes('\0') };

/** Puts a, b and c with the values 3, 2 and 1 at the revisions 2, 3 and 4. */
async function openWithKeys(): Promise<TestMachine> {
  const machine = await TestMachine.open(clock);
  for (const [i, key] of ['a', 'b', 'c'].entries()) machine.put(key, String(3 - i));
  return machine;
}

function read(result: etcdserverpb.RangeResponse | string): string {
  if (typeof result === 'string') return result;
  const keys = result.kvs.map((kv) => `${latin1FromBytes(kv.key)}=${latin1FromBytes(kv.value)}`).join(' ');
  return `[${keys}] count ${result.count}${result.more ? ' more' : ''} rev ${result.header?.revision}`;
}

const descending = { ...all, sortOrder: SortOrder.DESCEND };
const byValue = { ...all, sortTarget: SortTarget.VALUE };
const rangeRows: [string, Partial<etcdserverpb.RangeRequest>, string][] = [
  ['an empty key', { key: bytes('') }, 'ErrGRPCEmptyKey'],
  ['all keys', all, '[a=3 b=2 c=1] count 3 rev 4'],
  ['an empty interval', { key: bytes('c'), rangeEnd: bytes('c') }, '[] count 0 rev 4'],
  ['an inverted interval', { key: bytes('d'), rangeEnd: bytes('b') }, '[] count 0 rev 4'],
  ['a limit below the count', { ...all, limit: 2 }, '[a=3 b=2] count 3 more rev 4'],
  ['a limit equal to the count', { ...all, limit: 3 }, '[a=3 b=2 c=1] count 3 rev 4'],
  ['a negative limit', { ...all, limit: -3 }, '[a=3 b=2 c=1] count 3 rev 4'],
  ['a limit and a filter', { ...all, limit: 1, minModRevision: 3 }, '[b=2] count 3 more rev 4'],
  ['count_only', { ...all, countOnly: true, limit: 1, minModRevision: 4 }, '[] count 3 rev 4'],
  ['count_only and keys_only', { ...all, countOnly: true, keysOnly: true }, '[] count 3 rev 4'],
  [
    'a descending order by equal versions',
    { ...descending, sortTarget: SortTarget.VERSION },
    '[a=3 b=2 c=1] count 3 rev 4',
  ],
  ['no sort order and the target CREATE', { ...all, sortTarget: SortTarget.CREATE }, '[a=3 b=2 c=1] count 3 rev 4'],
  ['no sort order, the target VALUE and a limit', { ...byValue, limit: 1 }, '[c=1] count 3 more rev 4'],
  ['an unknown sort target', { ...all, sortTarget: 100 }, 'ErrGRPCInvalidSortOption'],
  ['an unknown sort order', { ...all, sortOrder: -1 }, 'ErrGRPCInvalidSortOption'],
  ['a future revision', { ...all, revision: 5 }, 'ErrGRPCFutureRev'],
  ['revision -1', { ...all, revision: -1 }, '[a=3 b=2 c=1] count 3 rev 4'],
  ['an old revision', { ...all, revision: 3 }, '[a=3 b=2] count 2 rev 4'],
  ['keys_only', { ...all, keysOnly: true }, '[a= b= c=] count 3 rev 4'],
  ['a descending order and a limit', { ...descending, limit: 2 }, '[c=1 b=2] count 3 more rev 4'],
  ['one key', { key: bytes('b') }, '[b=2] count 1 rev 4'],
  ['one key and a filter', { key: bytes('b'), maxModRevision: 2 }, '[] count 1 rev 4'],
  ['a missing key', { key: bytes('bb') }, '[] count 0 rev 4'],
  ['one key at a revision before it existed', { key: bytes('b'), revision: 2 }, '[] count 0 rev 4'],
];

for (const [name, request, expected] of rangeRows) {
  test(`a range request with ${name} returns ${expected}`, async () => {
    assert.equal(read((await openWithKeys()).range(request)), expected);
  });
}

test('a range request to a new store returns revision 1', async () => {
  assert.equal(read((await TestMachine.open(clock)).range(all)), '[] count 0 rev 1');
});

test('a range request succeeds at the compacted revision and fails below it', async () => {
  const machine = await openWithKeys();
  machine.compact(3);
  assert.equal(read(machine.range({ ...all, revision: 3 })), '[a=3 b=2] count 2 rev 4');
  assert.equal(read(machine.range({ ...all, revision: 2 })), 'ErrGRPCCompacted');
  machine.compact(4);
  assert.equal(read(machine.range({ ...all, revision: 4 })), '[a=3 b=2 c=1] count 3 rev 4');
});

test('an invalid put is rejected, and a valid one replaces the lease', async () => {
  const machine = await openWithKeys();
  machine.grant(7n);
  assert.equal(machine.put('', 'v'), 'ErrGRPCEmptyKey');
  assert.equal(machine.put('a', 'v', { ignoreValue: true }), 'ErrGRPCValueProvided');
  assert.equal(machine.put('a', 'v', { ignoreLease: true, lease: 7n }), 'ErrGRPCLeaseProvided');
  assert.equal(machine.put('x', '', { ignoreValue: true }), 'ErrGRPCKeyNotFound');
  assert.equal(machine.put('x', '', { ignoreLease: true }), 'ErrGRPCKeyNotFound');
  assert.equal(machine.put('x', 'v', { lease: 9n }), 'ErrGRPCLeaseNotFound');
  assert.equal(machine.put('x', '', { lease: 9n, ignoreValue: true }), 'ErrGRPCLeaseNotFound');
  assert.equal(read(machine.range(all)), '[a=3 b=2 c=1] count 3 rev 4');
  machine.put('a', 'leased', { lease: 7n });
  assert.deepEqual(machine.lessor.keysOf(7n), ['a']);
  assert.deepEqual(machine.put('a', '', { ignoreValue: true }), { kind: 'put', revision: 6 });
  assert.deepEqual(machine.lessor.keysOf(7n), []);
  assert.equal(read(machine.range({ key: bytes('a') })), '[a=leased] count 1 rev 6');
});

test('a range request with keys_only returns no lease, unless it sorts by value', async () => {
  const machine = await openWithKeys();
  machine.grant(7n);
  machine.put('a', 'x', { lease: 7n });
  const lease = (init: Partial<etcdserverpb.RangeRequest>) => {
    const result = machine.range({ key: bytes('a'), rangeEnd: bytes('b'), keysOnly: true, ...init });
    assert.ok(typeof result !== 'string');
    return result.kvs[0]?.lease;
  };
  assert.equal(lease({}), 0n);
  assert.equal(lease({ sortTarget: SortTarget.VALUE }), 7n);
});

test('a delete of a missing key keeps the revision, and one of a range returns the previous key-values', async () => {
  const machine = await openWithKeys();
  const missing = machine.delete('x');
  assert.ok(typeof missing !== 'string' && missing.kind === 'delete');
  assert.deepEqual([missing.deleted, missing.revision, missing.prevKvs.length], [0, 4, 0]);
  assert.equal(machine.delete(''), 'ErrGRPCEmptyKey');
  const result = machine.delete('a', 'c', true);
  assert.ok(typeof result !== 'string' && result.kind === 'delete');
  assert.deepEqual([result.deleted, result.revision], [2, 5]);
  assert.deepEqual(
    etcdserverpb.DeleteRangeResponse.decode(bytesOf(result.prevKvs)).prevKvs.map((kv) => latin1FromBytes(kv.key)),
    ['a', 'b'],
  );
  const none = machine.txn({ success: [deleteOp('x')] });
  assert.ok(typeof none !== 'string');
  assert.equal(none.header?.revision, 5);
});

const ops = (count: number) => Array.from({ length: count }, (_, i) => putOp(`key ${i}`));
const nested = (...success: etcdserverpb.RequestOp[]) => txnOp({ success });
const nestedPut = nested(putOp('a'));
const nestedDelete = nested(deleteOp('a'));
const putInBoth = txnOp({ success: [putOp('a')], failure: [putOp('a')] });
const duplicate = 'ErrGRPCDuplicateKey';
const checkRows: [string, Partial<etcdserverpb.TxnRequest>, string][] = [
  ['129 compares', { compare: Array.from({ length: 129 }, () => compare('a', {})) }, 'ErrGRPCTooManyOps'],
  ['129 operations in the success branch', { success: ops(129) }, 'ErrGRPCTooManyOps'],
  ['129 operations in the failure branch', { failure: ops(129) }, 'ErrGRPCTooManyOps'],
  ['128 operations', { success: ops(128) }, 'ok'],
  [
    '127 operations, of which one has two nested ones,',
    { success: [...ops(126), nested(putOp('x'), putOp('y'))] },
    'ErrGRPCTooManyOps',
  ],
  ['127 operations, of which one has one nested one,', { success: [...ops(126), nested(putOp('x'))] }, 'ok'],
  ['two puts of one key', { success: [putOp('a'), putOp('a')] }, duplicate],
  ['a put inside a later delete', { success: [putOp('abc'), deleteOp('a', 'b')] }, duplicate],
  ['a put inside an earlier delete', { failure: [deleteOp('a', 'b'), putOp('abc')] }, duplicate],
  ['a put after the end of a delete', { success: [putOp('abc'), deleteOp('abb', 'abc')] }, 'ok'],
  ['a put and a nested delete of its key', { success: [putOp('a'), nestedDelete] }, duplicate],
  ['a put of one key in both branches of a nested transaction', { success: [putInBoth] }, 'ok'],
  ['a put of one key in two nested transactions', { success: [putInBoth, nestedPut] }, duplicate],
  ['a nested put and a later nested delete', { success: [nestedPut, nestedDelete] }, 'ok'],
  ['a nested delete and a later nested put', { success: [nestedDelete, nestedPut] }, duplicate],
  ['an empty operation', { failure: [etcdserverpb.RequestOp.create()] }, 'ErrGRPCKeyNotFound'],
  ['a compare without a key', { compare: [compare('', {})] }, 'ErrGRPCEmptyKey'],
  ['a range without a key', { success: [rangeOp('')] }, 'ErrGRPCEmptyKey'],
  ['a nested put inside a delete', { success: [deleteOp('a', 'c'), txnOp({ failure: [putOp('b')] })] }, duplicate],
  ['overlapping deletes', { success: [deleteOp('a', 'c'), deleteOp('b')] }, 'ok'],
  ['a put inside a delete without an end', { success: [putOp('b'), deleteOp('a', '\0')] }, 'ok'],
  [
    'a put with ignore_value inside a delete without an end',
    { success: [deleteOp('a', '\0'), putOp('b', '', { ignoreValue: true })] },
    duplicate,
  ],
];

for (const [name, request, expected] of checkRows) {
  test(`a transaction with ${name} ${expected === 'ok' ? 'is accepted' : `fails with ${expected}`}`, async () => {
    const result = (await openWithKeys()).txn(request);
    assert.equal(typeof result === 'string' ? result : 'ok', expected);
  });
}

const compareAll = (init: Partial<etcdserverpb.Compare>) => compare('a', { rangeEnd: bytes('z'), ...init });
const compareRows: [string, etcdserverpb.Compare, boolean][] = [
  ...[EQUAL, GREATER, LESS, NOT_EQUAL].map((result): [string, etcdserverpb.Compare, boolean] => [
    `the value of a missing key with operator ${result}`,
    compare('x', { target: VALUE, result, value: bytes('') }),
    false,
  ]),
  ['the create revision 0 of a missing key', compare('x', { target: CREATE, createRevision: 0 }), true],
  ['a range with one key that does not match', compareAll({ target: MOD, result: LESS, modRevision: 4 }), false],
  ['a range whose keys all match', compareAll({ target: MOD, result: LESS, modRevision: 5 }), true],
  ['a lease above 0 for keys without a lease', compareAll({ target: LEASE, result: GREATER, lease: 0n }), false],
  ['lease 0 for keys without a lease', compareAll({ target: LEASE, lease: 0n }), true],
  ['an equal value', compare('a', { target: VALUE, value: bytes('3') }), true],
  ['a greater value', compare('a', { target: VALUE, result: GREATER, value: bytes('29') }), true],
  ['a field of another target, which counts as 0,', compare('a', { target: VERSION, modRevision: 1 }), false],
  ['an unknown operator', compare('x', { target: MOD, result: 9, modRevision: 7 }), true],
  ['an unknown target', compare('a', { target: 9 }), true],
  ['an unknown target and NOT_EQUAL', compare('a', { target: 9, result: NOT_EQUAL }), false],
  ['another version and NOT_EQUAL', compare('a', { target: VERSION, result: NOT_EQUAL, version: 2 }), true],
];

for (const [name, condition, expected] of compareRows) {
  test(`a compare of ${name} ${expected ? 'succeeds' : 'fails'}`, async () => {
    const result = (await openWithKeys()).txn({ compare: [condition] });
    assert.ok(typeof result !== 'string');
    assert.equal(result.succeeded, expected);
  });
}

test('an empty transaction succeeds and keeps the revision', async () => {
  const result = (await openWithKeys()).txn({});
  assert.ok(typeof result !== 'string');
  assert.deepEqual([result.succeeded, result.header?.revision, result.responses.length], [true, 4, 0]);
});

test('a nested compare reads the state before the transaction', async () => {
  const machine = await openWithKeys();
  const condition = compare('a', { target: VALUE, value: bytes('new') });
  const result = machine.txn({
    success: [putOp('a', 'new'), txnOp({ compare: [condition], failure: [putOp('n', 'old')] })],
  });
  assert.ok(typeof result !== 'string');
  assert.equal(result.responses[1]?.responseTxn?.succeeded, false);
  assert.deepEqual(result.responses[1]?.responseTxn?.header, etcdserverpb.ResponseHeader.create());
  assert.equal(read(machine.range({ key: bytes('n') })), '[n=old] count 1 rev 5');
});

test('a range in a transaction reads the operations before it', async () => {
  const result = (await openWithKeys()).txn({
    success: [rangeOp('x'), putOp('x', 'new'), rangeOp('x'), deleteOp('zz')],
  });
  assert.ok(typeof result !== 'string');
  const [first, put, second, removed] = result.responses;
  assert.deepEqual([first?.responseRange?.header?.revision, first?.responseRange?.count], [4, 0]);
  assert.equal(put?.responsePut?.header?.revision, 5);
  assert.deepEqual([second?.responseRange?.header?.revision, second?.responseRange?.count], [5, 1]);
  assert.deepEqual([removed?.responseDeleteRange?.header?.revision, removed?.responseDeleteRange?.deleted], [5, 0]);
});

test('a transaction checks the operations of the chosen path before it executes any of them', async () => {
  const machine = await openWithKeys();
  assert.equal(machine.txn({ success: [putOp('n'), rangeOp('a', { revision: 100 })] }), 'ErrGRPCFutureRev');
  assert.equal(machine.txn({ success: [putOp('n'), rangeOp('a', { revision: 5 })] }), 'ErrGRPCFutureRev');
  assert.equal(machine.txn({ success: [putOp('n'), putOp('m', 'v', { lease: 9n })] }), 'ErrGRPCLeaseNotFound');
  assert.equal(machine.txn({ success: [putOp('n'), putOp('m', '', { ignoreValue: true })] }), 'ErrGRPCKeyNotFound');
  assert.ok(typeof machine.txn({ success: [rangeOp('a', { revision: -1 })] }) !== 'string');
  machine.compact(3);
  assert.equal(machine.txn({ success: [putOp('n'), rangeOp('a', { revision: 2 })] }), 'ErrGRPCCompacted');
  assert.equal(machine.txn({ success: [rangeOp('a', { revision: -1 })] }), 'ErrGRPCCompacted');
  assert.equal(read(machine.range({ key: bytes('n') })), '[] count 0 rev 4');
  assert.ok(typeof machine.txn({ success: [putOp('n')], failure: [putOp('m', 'v', { lease: 9n })] }) !== 'string');
});

test('a put and a delete without an end run in order', async () => {
  const machine = await openWithKeys();
  machine.txn({ success: [putOp('b', 'new'), deleteOp('a', '\0')] });
  assert.equal(read(machine.range(all)), '[] count 0 rev 5');
  machine.txn({ success: [deleteOp('a', '\0'), putOp('b', 'again')] });
  machine.txn({ success: [deleteOp('a', '\0'), putOp('b', 'last')] });
  assert.equal(read(machine.range(all)), '[b=last] count 1 rev 7');
  machine.store.index.verify();
});

test('a compaction is rejected at a compacted or future revision', async () => {
  const machine = await openWithKeys();
  assert.equal(machine.compact(-1), 'ErrGRPCCompacted');
  assert.ok(typeof machine.compact(0) !== 'string');
  assert.equal(machine.compact(0), 'ErrGRPCCompacted');
  assert.equal(machine.compact(5), 'ErrGRPCFutureRev');
  assert.ok(typeof machine.compact(3) !== 'string');
  assert.equal(machine.compact(3), 'ErrGRPCCompacted');
});

test('grants raise a short TTL, and a revocation deletes the attached keys at one revision', async () => {
  const machine = await openWithKeys();
  const ttl = (id: bigint, seconds: number) => {
    const result = machine.grant(id, seconds);
    return typeof result === 'string' ? result : result.kind === 'lease-grant' ? result.ttlSeconds : result.kind;
  };
  assert.deepEqual([ttl(1n, 0), ttl(2n, -5), ttl(3n, 1), ttl(-5n, 9)], [2, 2, 2, 9]);
  assert.deepEqual([ttl(1n, 5), ttl(9n, 9_000_000_001)], ['ErrGRPCLeaseExist', 'ErrGRPCLeaseTTLTooLarge']);
  assert.equal(machine.revoke(0n), 'ErrGRPCLeaseNotFound');
  assert.deepEqual(machine.revoke(3n), { kind: 'lease-revoke', revision: 4 });
  machine.put('y', 'v', { lease: 1n });
  machine.put('x', 'v', { lease: 1n });
  machine.put('moved', 'v', { lease: 1n });
  machine.put('moved', 'v', { lease: 2n });
  assert.deepEqual(machine.revoke(1n), { kind: 'lease-revoke', revision: 9 });
  assert.equal(read(machine.range({ ...all, minModRevision: 5 })), '[moved=v] count 4 rev 9');
  const deleted: string[] = [];
  machine.store.readChanges(9, 9, (_, event) => deleted.push(`${event.type} ${event.key}`) > 0);
  assert.deepEqual(deleted, ['1 x', '1 y']);
});

test('an alarm rejects writes until it is deactivated', async () => {
  const machine = await openWithKeys();
  machine.alarm(AlarmAction.ACTIVATE, 123n, AlarmType.NOSPACE);
  assert.equal(machine.put('a', 'v'), 'ErrGRPCNoSpace');
  assert.equal(machine.grant(4n), 'ErrGRPCNoSpace');
  assert.equal(machine.txn({ success: [deleteOp('a')], failure: [putOp('a')] }), 'ErrGRPCNoSpace');
  assert.equal(
    machine.txn({ success: [deleteOp('a')], failure: [txnOp({ failure: [putOp('a')] })] }),
    'ErrGRPCNoSpace',
  );
  assert.ok(typeof machine.txn({ success: [deleteOp('a')] }) !== 'string');
  assert.ok(typeof machine.delete('b') !== 'string');
  assert.ok(typeof machine.compact(3) !== 'string');
  const again = await TestMachine.open(clock, { backend: machine.backend });
  assert.equal(again.put('a', 'v'), 'ErrGRPCNoSpace');
  const listed = again.alarm(AlarmAction.GET, 0n, AlarmType.NONE);
  assert.ok(typeof listed !== 'string' && listed.kind === 'alarm');
  assert.deepEqual(listed.alarms, [etcdserverpb.AlarmMember.create({ memberId: 123n, alarm: AlarmType.NOSPACE })]);
  const count = (action: number, member: bigint, type: number) => {
    const result = again.alarm(action, member, type);
    return typeof result !== 'string' && result.kind === 'alarm' ? result.alarms.length : -1;
  };
  assert.equal(count(AlarmAction.ACTIVATE, 123n, AlarmType.NOSPACE), 1);
  assert.equal(count(AlarmAction.ACTIVATE, 5n, AlarmType.NONE), 0);
  assert.equal(count(AlarmAction.DEACTIVATE, 5n, AlarmType.NOSPACE), 0);
  assert.equal(count(9, 123n, AlarmType.NOSPACE), 0);
  assert.equal(count(AlarmAction.DEACTIVATE, 123n, AlarmType.NOSPACE), 1);
  assert.ok(typeof again.put('a', 'v') !== 'string');
  again.alarm(AlarmAction.ACTIVATE, 1n, AlarmType.CORRUPT);
  assert.equal(again.put('a', 'v'), 'ErrGRPCCorrupt');
  assert.equal(again.delete('a'), 'ErrGRPCCorrupt');
  assert.equal(again.txn({ success: [deleteOp('a')] }), 'ErrGRPCCorrupt');
  assert.equal(again.compact(4), 'ErrGRPCCorrupt');
  assert.equal(again.revoke(4n), 'ErrGRPCCorrupt');
  assert.equal(again.grant(4n), 'ErrGRPCCorrupt');
  assert.equal(read(again.range({ key: bytes('c') })), '[c=1] count 1 rev 7');
});

test('a write that exceeds the quota succeeds, and requests the alarm', async () => {
  let size = 0;
  const machine = await TestMachine.open(clock, { quotaBytes: 1000, size: () => size });
  assert.ok(typeof machine.put('a', 'v') !== 'string');
  size = 1000 - 258;
  assert.deepEqual(machine.put('b', 'v'), { kind: 'put', revision: 3 });
  assert.equal(machine.overQuota, 1);
  assert.ok(typeof machine.txn({ failure: [putOp('c')], success: [deleteOp('a')] }) !== 'string');
  assert.ok(typeof machine.delete('b') !== 'string');
  assert.equal(read(machine.range(all)), '[] count 0 rev 5');
  size -= 1;
  assert.ok(typeof machine.put('b', 'v') !== 'string');
  assert.equal(machine.overQuota, 2);
});
