// These tests cover what the log shows about the state of a database of etcd 3.4 at its index.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { etcdserverpb } from '@quorate/api';
import { ManualClock } from '@quorate/base/testing';
import { createMemoryBackend } from '@quorate/storage';
import { Lessor } from '../lease/index.ts';
import { AlarmStore } from './alarm-store.ts';
import { entriesAfter, entriesInDoubt, isNeededForRewind, rewindToIndex } from './rewind.ts';
import { putOp, txnOp } from './testing/test-machine.ts';

const { AlarmAction, AlarmType, CompactionRequest, InternalRaftRequest, PutRequest, TxnRequest } = etcdserverpb;
const alarmOf = (action: number, memberId = 1n) => ({ alarm: { action, memberId, alarm: AlarmType.NOSPACE } });
const requests: Record<string, Partial<etcdserverpb.InternalRaftRequest>> = {
  put: { put: PutRequest.create() },
  leased: { put: PutRequest.create({ lease: 7n }) },
  nested: { txn: TxnRequest.create({ failure: [txnOp({ success: [putOp('k', '', { lease: 7n })] })] }) },
  grant: { leaseGrant: { id: 7n, ttl: 60 } },
  revoke: { leaseRevoke: { id: 7n } },
  compact: { compaction: CompactionRequest.create() },
  raise: alarmOf(AlarmAction.ACTIVATE),
  raiseOther: alarmOf(AlarmAction.ACTIVATE, 2n),
  disarm: alarmOf(AlarmAction.DEACTIVATE),
  list: alarmOf(AlarmAction.GET),
};
const dataOf = (name: string) => InternalRaftRequest.encode(InternalRaftRequest.create(requests[name]));

/** The first entry of the log is the last one before the index of the database. */
function laterIn(log: string, isWholeLog = false) {
  return entriesAfter(
    1,
    log.split(' ').map((name, i) => ({ index: i + 1, term: 1, data: dataOf(name) })),
    isWholeLog,
  );
}

/** Returns a database that has the lease 7 and the alarm of member 1, or neither. */
function databaseWith(hasBoth: boolean) {
  const backend = createMemoryBackend({ clock: new ManualClock() });
  if (hasBoth) new Lessor({ backend }, { ttlSecondsMin: 1 }).grant(7n, 60);
  new AlarmStore(backend).activate(hasBoth ? 1n : 3n, AlarmType.NOSPACE);
  return backend;
}

test('only grants and alarms are needed from before the index, and reads and compactions are left out after it', () => {
  const needed = Object.keys(requests).filter((name) => isNeededForRewind(dataOf(name)));
  assert.equal(needed.join(' '), 'grant raise raiseOther disarm list');
  assert.deepEqual(
    laterIn('put compact list put revoke').map(({ index }) => index),
    [4, 5],
  );
});

test('a rewind resets a lease or an alarm only if the log shows its state at the index', () => {
  const rows = [
    ['put grant raise', true, true, [false, false]],
    ['put grant raise', false, true, [true, true]],
    ['grant grant', true, true, [true, true]],
    ['raise disarm', false, false, [false, true]],
    ['disarm raise', false, true, [true, false]],
    ['raiseOther disarm', false, false, [false, false]],
    ['list raise', false, true, [true, true]],
  ] as const;
  for (const [log, isWholeLog, hasBoth, expected] of rows) {
    const backend = databaseWith(hasBoth);
    rewindToIndex(backend, laterIn(log, isWholeLog));
    const hasAlarm = new AlarmStore(backend).list(AlarmType.NOSPACE).some(({ memberId }) => memberId === 1n);
    assert.deepEqual([new Lessor({ backend }, { ttlSecondsMin: 1 }).has(7n), hasAlarm], expected, log);
  }
});

test('an entry is in doubt only if the database has the effect of a later grant or alarm on which it depends', () => {
  const rows = [
    ['put leased put nested grant leased', true, [2, 4]],
    ['put leased grant', false, []],
    ['put put revoke raise revoke', true, [3]],
    ['put put revoke raise', false, []],
    ['put put raiseOther revoke disarm put', false, [2, 4]],
    ['put put disarm', true, []],
    ['raise put disarm', false, []],
  ] as const;
  for (const [log, hasBoth, expected] of rows)
    assert.deepEqual([...entriesInDoubt(databaseWith(hasBoth), laterIn(log)).keys()], expected, log);
});
