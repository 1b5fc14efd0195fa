import assert from 'node:assert/strict';
import { test } from 'node:test';
import { etcdserverpb, services } from '@quorate/api';
import { silentLogger } from '@quorate/base';
import { double } from '@quorate/base/testing';
import { Access, type AccessDeps } from '../auth/access.ts';
import { RequestField } from '../replica/proposals.ts';
import { ScriptedCall } from '../services/testing/scripted-call.ts';
import { type Write, WritePipeline, type WritePipelineDeps } from './write-pipeline.ts';

const { Put } = services.KV.methods;
const request = Uint8Array.of(1);

/** Creates the checks of a member that has applied 10 entries. A token is a name and the index before its entry. */
function setUp(changes: object = {}) {
  const proposed: unknown[][] = [];
  const reads: { readable(): void }[] = [];
  const state = { applied: 10, committed: 10 };
  const auth = { isEnabled: true, revision: 5, permissions: {} };
  const deps = {
    ...{
      auth,
      logger: silentLogger,
      fingerprint: String,
      appliedIndex: () => state.applied,
      committedIndex: () => state.committed,
    },
    tokens: {
      entryIndexOf: (token: string) => Number(token.split('.')[1]),
      identify: (token: string) => (token.startsWith('al.') ? { username: 'al', authRevision: 5 } : undefined),
    },
    quota: { allows: () => true },
    compatibility: { inspects: () => false, revokerOf: () => ({ username: 'revoker' }) },
    capacity: { isOpen: true },
    reads: { linearizableRead: (read: { readable(): void }) => reads.push(read) },
    proposals: {
      propose: (
        field: number,
        _: unknown,
        outcome: Write['outcome'] & { name?: string },
        user?: { username: string },
        from?: object,
        extraBytes?: number,
      ) => proposed.push([field, outcome.name, user?.username, from !== undefined, extraBytes]),
    },
    ...changes,
  };
  const access = new Access(double<AccessDeps>(deps), { clientCertAuth: false });
  const callOf = (token = 'al.1') => new ScriptedCall(Put, { metadata: { token } });
  const writes = new WritePipeline(double<WritePipelineDeps>({ ...deps, access }));
  const propose = (field: number, write: Partial<Write> = {}, call = callOf()) => {
    const outcome = { ...double<Write['outcome']>({ extraBytes: 7 }), name: 'own' };
    writes.admit({ call, field, request, outcome, ...write });
    return call;
  };
  return { writes, access, auth, state, reads, proposed, callOf, propose };
}

test('only the requests of leases skip the turns of the connections, and only a revocation has another user', () => {
  const { proposed, propose } = setUp();
  const { put, leaseGrant, leaseRevoke } = RequestField;
  for (const field of [put, leaseGrant, leaseRevoke]) propose(field);
  assert.deepEqual(proposed, [
    [put, 'own', 'al', true, 7],
    [leaseGrant, 'own', 'al', false, 7],
    [leaseRevoke, 'own', 'revoker', false, 7],
  ]);
});

/** Returns checks that record their names. The check `last` keeps the write. */
function recordingChecks(seen: string[], last: string) {
  const passes = (name: string) => seen.push(name) > 0 && name !== last;
  const checkTxn = () => {
    passes('cost');
    return 'ErrGRPCPermissionDenied';
  };
  const deps = {
    auth: { isEnabled: true, revision: 5, permissions: { checkTxn } },
    quota: { allows: (bytes: number) => passes('quota') && bytes === 9 },
    noSpace: { raise: (then: () => void) => passes('alarm') && then() },
    compatibility: {
      inspects: () => true,
      unlessAffected: (_call: unknown, _ids: unknown, then: () => void) => passes('differences') && then(),
      pass: (_proposal: unknown, then: () => void) => passes('compatibility') && then(),
    },
    capacity: {
      isOpen: false,
      admit: (_call: unknown, _field: number, bytes: Uint8Array, then: (bytes: Uint8Array) => void) =>
        passes('capacity') && then(bytes),
    },
    limits: { admit: () => (passes('limits') ? { name: 'counted' } : undefined) },
  };
  const write: Partial<Write> = {
    quotaCost: 9,
    beginSpan: () => passes('span'),
    permission: () => (passes('user') ? undefined : 'ErrGRPCPermissionDenied'),
    reads: etcdserverpb.TxnRequest.create(),
    differences: ['delete-and-put'],
  };
  return { deps, write };
}

test('a write passes the checks in their order, and no later check sees a write that a check has kept', () => {
  const order = ['quota', 'span', 'user', 'cost', 'differences', 'user', 'compatibility', 'capacity', 'limits'];
  const through = (last: string) => order.slice(0, order.indexOf(last) + 1);
  for (const [last, status, expected] of [
    ['quota', 'ErrGRPCNoSpace', ['quota', 'alarm']],
    ['user', 'ErrGRPCPermissionDenied', through('user')],
    ...['differences', 'compatibility', 'capacity', 'limits'].map((name) => [name, 'open', through(name)] as const),
    ['none', 'open', order],
  ] as const) {
    const seen: string[] = [];
    const { deps, write } = recordingChecks(seen, last);
    const { propose, proposed } = setUp(deps);
    assert.deepEqual([propose(RequestField.put, write).status, seen], [status, expected], last);
    assert.deepEqual(proposed, last === 'none' ? [[RequestField.put, 'counted', 'al', true, 7]] : []);
  }
});

test('a write with invalid fields fails with the error of the quota only if the quota refuses its size', () => {
  const { writes, callOf } = setUp(recordingChecks([], 'none').deps);
  const statuses = [9, 10].map((quotaCost) => {
    const call = callOf();
    writes.refuseInvalid(call, 'ErrGRPCEmptyKey', quotaCost);
    return call.status;
  });
  assert.deepEqual(statuses, ['ErrGRPCEmptyKey', 'ErrGRPCNoSpace']);
});

test('a write that waits for its token keeps its keys, and passes the quota only once', () => {
  const seen: unknown[] = [];
  const checkTxn = (_user: unknown, { compare }: etcdserverpb.TxnRequest) => seen.push(compare[0]?.key[0]);
  const { access, state, proposed, propose, callOf } = setUp({
    auth: { isEnabled: true, revision: 5, permissions: { checkTxn } },
    quota: { allows: () => seen.push('quota') > 0 },
  });
  const key = Uint8Array.of(42);
  const reads = etcdserverpb.TxnRequest.create({ compare: [etcdserverpb.Compare.create({ key })] });
  state.committed = 12;
  propose(RequestField.txn, { reads }, callOf('al.11'));
  key[0] = 0;
  state.applied = 12;
  access.entriesApplied();
  assert.deepEqual([seen, proposed.length], [['quota', 42], 1]);
});

test('the check of the compatibility gets a write again, with the user of that time, when the member is up to date', () => {
  const seen: unknown[] = [];
  const pass = (
    { identity, isUpToDate }: { identity: { username: string }; isUpToDate: boolean },
    propose: () => void,
    repeat: () => void,
  ) => {
    seen.push(identity.username, isUpToDate);
    auth.isEnabled = true;
    (isUpToDate ? propose : repeat)();
  };
  const { auth, proposed, propose } = setUp({ compatibility: { inspects: () => true, pass } });
  auth.isEnabled = false;
  propose(RequestField.put);
  assert.deepEqual([seen, proposed.length], [['', false, 'al', true], 1]);
});

test('only a token beyond the commit index costs a read, after which its call goes on once, unless it is cancelled', async () => {
  const { access, state, reads, callOf } = setUp();
  state.committed = 12;
  const resumed: string[] = [];
  const calls = ['al.9', 'al.11', 'al.12', 'al.13', 'al.98', 'al.99'].map((token) => {
    const call = callOf(token);
    access.admit(
      call,
      () => undefined,
      () => resumed.push(token),
    );
    return call;
  });
  await Promise.resolve();
  assert.deepEqual([resumed.splice(0), reads.length], [['al.9'], 3]);
  state.applied = state.committed = 13;
  access.entriesApplied();
  assert.deepEqual(resumed.splice(0), ['al.11', 'al.12', 'al.13']);
  calls[4]?.cancel();
  for (const read of reads) read.readable();
  state.applied = 100;
  access.entriesApplied();
  assert.deepEqual(resumed, ['al.99']);
});

test('a call has the user of its token, and waits for no token while authentication is off', () => {
  const { access, auth, callOf } = setUp();
  assert.deepEqual(
    [callOf(), callOf('x.1'), new ScriptedCall(Put)].map((call) => access.userOf(call)),
    ['al', '', ''],
  );
  Object.assign(auth, { isEnabled: false, revision: 6 });
  assert.equal(access.waitForToken(callOf('al.99'), assert.fail), false);
});
