import assert from 'node:assert/strict';
import { test } from 'node:test';
import { etcdserverpb, hasDifference } from '@quorate/api';
import { latin1FromBytes, utf8FromBytes } from '@quorate/base';
import { NodeClock } from '@quorate/base/node';
import { AuthMachine } from '../auth/testing/auth-machine.ts';
import { compare, deleteOp, putOp, rangeOp, TestMachine, txnOp } from './testing/test-machine.ts';

const { AlarmAction, AlarmType } = etcdserverpb;
const releases = ['3.4.23', '3.5.7', '3.5.28', '3.5.30', '3.5.37', '3.6.0', '3.6.18', '3.7.0', '3.7.5'];
const all34To36 = '3.4.23 3.5.7 3.5.28 3.5.30 3.5.37 3.6.0 3.6.18';

/**
 * Starts a machine whose user al may read and write [a, c), and may write w. The key x has lease 1, and revision 2 is
 * compacted.
 */
async function start(clusterVersion: string) {
  const machine = await TestMachine.open(new NodeClock());
  machine.grant(1n);
  for (const key of ['a', 'b', 'x']) machine.put(key, 'v', { lease: key === 'x' ? 1n : 0n });
  machine.compact(3);
  const auth = new AuthMachine(machine);
  auth.setUp('user-add root', 'user-grant root root', 'user-add al', 'role-add r', 'user-grant al r');
  auth.setUp('grant r readwrite a c', 'grant r write w', 'enable').as('al');
  machine.clusterVersion = clusterVersion;
  machine.divergences.length = 0;
  /** Returns the releases that apply the last entry differently. */
  const diverging = () => {
    const [divergence, ...more] = machine.divergences.splice(0);
    assert.deepEqual(more, []);
    const causes = divergence?.causes ?? [[]];
    return releases.filter((one) => causes.every((ids) => ids.some((id) => hasDifference(one, id)))).join(' ');
  };
  const setAlarm = (type: number, isActive = true) =>
    machine.alarm(isActive ? AlarmAction.ACTIVATE : AlarmAction.DEACTIVATE, 1n, type);
  return { machine, auth, diverging, setAlarm };
}

const denied = 'ErrGRPCPermissionDenied';
const never = compare('a', { version: 99 });
const transactions: readonly [string, Partial<etcdserverpb.TxnRequest>, error: string, diverging: string][] = [
  ['a denied put', { success: [putOp('z')] }, denied, ''],
  ['a denied compare', { compare: [compare('z', {})], success: [txnOp({ success: [putOp('z')] })] }, denied, ''],
  ['a denied nested put', { success: [txnOp({ success: [putOp('z')] })] }, denied, '3.4.23 3.5.7 3.6.0'],
  ['a denied nested put and a denied put', { success: [txnOp({ success: [putOp('z')] }), putOp('y')] }, denied, ''],
  [
    'a denied nested put that would not run',
    { compare: [never], success: [txnOp({ success: [putOp('z')] })] },
    denied,
    '',
  ],
  ['a foreign lease', { success: [putOp('b', 'v', { lease: 1n })] }, denied, '3.4.23 3.5.7 3.5.28 3.6.0'],
  [
    'a nested foreign lease',
    { success: [txnOp({ success: [putOp('b', 'v', { lease: 1n })] })] },
    denied,
    '3.4.23 3.5.7 3.5.28 3.6.0',
  ],
  ['a denied previous value', { success: [putOp('w', 'v', { prevKv: true })] }, denied, '3.4.23 3.5.7 3.5.28 3.6.0'],
  ['a denied read', { success: [deleteOp('a'), rangeOp('z')] }, denied, all34To36],
  ['a compacted read', { success: [putOp('a'), rangeOp('a', { revision: 2 })] }, 'ErrGRPCCompacted', all34To36],
  ['a future read', { success: [putOp('a'), rangeOp('a', { revision: 99 })] }, 'ErrGRPCFutureRev', all34To36],
  [
    'a nested compacted read',
    { success: [putOp('a'), txnOp({ success: [rangeOp('a', { revision: 2 })] })] },
    'ErrGRPCCompacted',
    '',
  ],
  [
    'a compacted read and an unknown lease',
    { success: [rangeOp('a', { revision: 2 }), putOp('a', 'v', { lease: 7n })] },
    'ErrGRPCCompacted',
    '',
  ],
];
for (const [name, txn, error, expected] of transactions) {
  test(`a transaction with ${name} changes nothing, and is reported for the releases that apply it`, async () => {
    const { machine, diverging } = await start('3.4.0');
    assert.equal(machine.txn(txn), error);
    assert.equal(machine.store.currentRevision, 4);
    assert.equal(diverging(), expected);
    machine.clusterVersion = '3.7.0';
    machine.txn(txn);
    assert.deepEqual(machine.divergences, []);
  });
}

test('the first cause of a report is the check that has refused a nested put', async () => {
  const { machine } = await start('3.5.0');
  for (const put of [putOp('z'), putOp('b', 'v', { lease: 1n })]) machine.txn({ success: [txnOp({ success: [put] })] });
  assert.deepEqual(
    machine.divergences.map(({ causes }) => causes[0]),
    [['nested-permissions'], ['put-permissions']],
  );
});

test('a report has the keys that the other releases write', async () => {
  const { machine } = await start('3.5.0');
  machine.txn({ success: [putOp('a'), txnOp({ success: [deleteOp('z')], failure: [putOp('y')] })] });
  assert.deepEqual(
    machine.divergences[0]?.keys.map((key) => latin1FromBytes(key as Uint8Array)),
    ['a', 'z'],
  );
});

test('a nested put during NOSPACE is applied in a cluster of 3.4, and is reported in later clusters', async () => {
  const { machine, diverging, setAlarm } = await start('3.7.0');
  const nested = { success: [txnOp({ success: [putOp('a')] })] };
  setAlarm(AlarmType.NOSPACE);
  assert.equal(machine.txn(nested), 'ErrGRPCNoSpace');
  assert.equal(diverging(), '3.4.23 3.5.7 3.5.28 3.5.30 3.6.0 3.7.0');
  machine.clusterVersion = '3.4.0';
  assert.equal(machine.put('a', 'v'), 'ErrGRPCNoSpace');
  assert.equal(machine.txn({ ...nested, failure: [putOp('a')] }), 'ErrGRPCNoSpace');
  assert.equal(typeof machine.txn(nested), 'object');
  assert.deepEqual([machine.store.currentRevision, machine.divergences], [5, []]);
});

test('denied writes are reported only while an alarm is active', async () => {
  const { machine, auth, diverging, setAlarm } = await start('3.4.0');
  const writes = [() => machine.delete('x'), () => machine.revoke(1n), () => auth.run('user-grant al root')];
  for (const expected of ['', '3.4.23 3.5.7 3.5.28 3.5.30']) {
    for (const write of writes) assert.deepEqual([write(), diverging()], [denied, expected]);
    assert.deepEqual([auth.run('user-list'), diverging()], [denied, '']);
    setAlarm(AlarmType.NOSPACE);
  }
});

test('writes that an alarm forbids are reported after both alarms were active, until both have ended', async () => {
  const { machine, diverging, setAlarm } = await start('3.5.0');
  setAlarm(AlarmType.NOSPACE);
  setAlarm(AlarmType.CORRUPT);
  setAlarm(AlarmType.CORRUPT, false);
  assert.deepEqual([machine.put('a', 'v'), diverging()], ['ErrGRPCNoSpace', '3.4.23 3.5.7 3.5.28 3.5.30 3.5.37']);
  setAlarm(AlarmType.NOSPACE, false);
  setAlarm(AlarmType.NOSPACE);
  assert.deepEqual([machine.put('a', 'v'), diverging()], ['ErrGRPCNoSpace', '']);
});

test('requests of an administrator are reported for the releases that treat them differently', async () => {
  const { machine, auth, diverging, setAlarm } = await start('3.4.0');
  auth.as('root');
  const run = (line: string) => [auth.run(line), diverging()];
  assert.deepEqual(run('grant r read b a'), ['ErrGRPCInvalidAuthMgmt', '3.4.23 3.5.7']);
  assert.deepEqual(run("grant r read '' \\0"), ['ErrGRPCInvalidAuthMgmt', '3.4.23 3.5.7']);
  assert.deepEqual(run('grant missing read b a'), ['ErrGRPCInvalidAuthMgmt', '']);
  assert.deepEqual(run(`user-add-plain long ${'x'.repeat(73)}`), ['PasswordForNoPasswordUser', '3.4.23']);
  assert.deepEqual(run('user-add hashed'), ['ok', '3.4.23']);
  auth.run('user-add-plain plain secret');
  assert.deepEqual(machine.divergences.pop()?.causes, [['missing-options']]);
  assert.deepEqual(run('grant r write a c'), ['ok', '']);
  auth.setUp(...[...'defgh'].map((end) => `grant r read a ${end}`));
  assert.deepEqual(run('grant r read a d'), ['ok', '']);
  assert.deepEqual(run('grant r write a d'), ['ok', releases.join(' ')]);
  setAlarm(AlarmType.NONE);
  assert.equal(diverging(), '3.4.23');
  // The identity still has the auth revision from before these changes.
  assert.deepEqual([typeof machine.revoke(1n), diverging()], ['object', '3.4.23 3.5.7']);
});

test('a write to the v2 store is reported, and its other requests are not', async () => {
  const { machine, diverging } = await start('3.4.0');
  const { Request } = etcdserverpb;
  for (const [method, expected] of [
    ['PUT', '3.4.23 3.5.7 3.5.28 3.5.30 3.5.37'],
    ['QGET', ''],
    ['SYNC', ''],
  ] as const) {
    machine.applyBytes(Request.encode(Request.create({ id: 5n, method, path: '/1/k' })), 5n);
    assert.equal(diverging(), expected, method);
  }
});

test('an empty password has a hash only in a cluster of 3.4', async () => {
  for (const [version, hash] of [
    ['3.4.0', 'hash of '],
    ['3.5.0', ''],
  ] as const) {
    const { machine, auth } = await start(version);
    auth.as('root').setUp("passwd al ''");
    assert.equal(utf8FromBytes(machine.auth.records.user('al')?.password as Uint8Array), hash);
  }
});

test('an entry with another auth revision is reported for the first patches of 3.4', async () => {
  const { machine } = await start('3.4.0');
  for (const step of [-1, 1]) {
    machine.identity = { username: 'al', authRevision: machine.auth.revision + step };
    machine.put('a', 'v');
    assert.deepEqual(
      machine.divergences.splice(0).map(({ causes }) => causes),
      [[['auth-replay']]],
    );
  }
});
