import assert from 'node:assert/strict';
import { test } from 'node:test';
import { services } from '@quorate/api';
import { silentLogger } from '@quorate/base';
import { RequestField } from '../replica/proposals.ts';
import { Access, type AccessDeps } from './access.ts';
import { ScriptedCall } from './testing/scripted-call.ts';

const { Put } = services.KV.methods;
const request = Uint8Array.of(1);

/** Creates the checks of a member that has applied 10 entries. A token is a name and the index before its entry. */
function setUp(changes: object = {}) {
  const proposed: unknown[][] = [];
  const reads: { readable(): void }[] = [];
  const state = { applied: 10, committed: 10 };
  const auth = { isEnabled: true, revision: 5 };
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
    gate: { inspects: () => false, revokerOf: () => ({ username: 'revoker' }) },
    writeAdmission: { isOpen: true },
    reads: { linearizableRead: (read: { readable(): void }) => reads.push(read) },
    proposals: {
      propose: (
        field: number,
        _: unknown,
        outcome: { name: string },
        user?: { username: string },
        from?: object,
        extraBytes?: number,
      ) => proposed.push([field, outcome.name, user?.username, from !== undefined, extraBytes]),
    },
    ...changes,
  };
  const access = new Access(deps as unknown as AccessDeps, { clientCertAuth: false });
  const callOf = (token = 'al.1') => new ScriptedCall(Put, { metadata: { token } });
  const propose = (field: number, call = callOf()) => {
    access.propose(call, field, request, { name: 'own', extraBytes: 7 } as never);
    return call;
  };
  return { access, auth, state, reads, proposed, callOf, propose };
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

test('a write passes the admission, the check of the disk and the limits, each of which may keep it from the log', () => {
  const outcomeOf = (changes: object) => {
    const { proposed, propose } = setUp(changes);
    return [propose(RequestField.put).status, ...proposed.map(([, name]) => name)];
  };
  const admission = (admits: boolean) => ({
    writeAdmission: {
      isOpen: false,
      admit: (_c: unknown, _f: number, bytes: Uint8Array, then: (of: Uint8Array) => void) => admits && then(bytes),
    },
  });
  assert.deepEqual([outcomeOf(admission(true)), outcomeOf(admission(false))], [['open', 'own'], ['open']]);
  assert.deepEqual(
    [outcomeOf({ lacksSpaceFor: () => false }), outcomeOf({ lacksSpaceFor: () => true })],
    [['open', 'own'], ['DiskFull']],
  );
  const limits = (admitted?: object) => ({ limits: { admit: () => admitted } });
  assert.deepEqual([outcomeOf(limits({ name: 'counted' })), outcomeOf(limits())], [['open', 'counted'], ['open']]);
});

test('the gate gets a write again, with the user of that time, when the member is up to date', () => {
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
  const { auth, proposed, propose } = setUp({ gate: { inspects: () => true, pass } });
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

test('a call has the user of its token, and a read that has begun survives the end of authentication', () => {
  const { access, auth, callOf } = setUp();
  assert.deepEqual(
    [callOf(), callOf('x.1'), new ScriptedCall(Put)].map((call) => access.userOf(call)),
    ['al', '', ''],
  );
  let recheck: (() => unknown) | undefined;
  access.admit(
    callOf(),
    () => undefined,
    (given) => {
      recheck = given;
    },
  );
  Object.assign(auth, { isEnabled: false, revision: 6 });
  assert.deepEqual(
    [recheck === undefined, recheck?.(), access.waitForToken(callOf('al.99'), assert.fail)],
    [false, undefined, false],
  );
});
