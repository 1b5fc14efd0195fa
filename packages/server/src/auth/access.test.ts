import assert from 'node:assert/strict';
import { test } from 'node:test';
import { errors, etcdserverpb } from '@quorate/api';
import { SeededRandom, silentLogger, utf8ToBytes } from '@quorate/base';
import { NodeClock } from '@quorate/base/node';
import { double } from '@quorate/base/testing';
import { AuthStore, anonymous, type Identity } from '@quorate/state-machine';
import { createMemoryBackend } from '@quorate/storage';
import type { Call } from '@quorate/transport';
import type { ProposalOutcome } from '../replica/proposals.ts';
import { WritePipeline, type WritePipelineDeps } from '../writes/write-pipeline.ts';
import { Access, type PermissionCheck } from './access.ts';
import { SimpleTokens } from './simple-tokens.ts';

const clock = new NodeClock();
const outcome: ProposalOutcome = { applied() {}, failed() {} };

/** Creates the access checks of a member with the users root and alice. */
function setUp({ clientCertAuth = false } = {}) {
  const tokens = new SimpleTokens({ clock, random: new SeededRandom(1) }, 60_000);
  const auth = new AuthStore({
    backend: createMemoryBackend({ clock }),
    leases: { attachedTo: () => undefined },
    tokens,
  });
  let appliedIndex = 0;
  let committedIndex = 0;
  const proposed: { bytes: string; identity: Identity | undefined }[] = [];
  const access = new Access(
    {
      auth,
      tokens,
      appliedIndex: () => appliedIndex,
      committedIndex: () => Math.max(appliedIndex, committedIndex),
      logger: silentLogger,
      fingerprint: (token) => token,
    },
    { clientCertAuth },
  );
  const writes = new WritePipeline(
    double<WritePipelineDeps>({
      access,
      quota: { allows: () => true },
      capacity: { isOpen: true },
      compatibility: { inspects: () => false },
      proposals: {
        propose: (_field: number, request: Uint8Array, _outcome: unknown, identity?: Identity) =>
          proposed.push({ bytes: String(request), identity }),
      },
    }),
  );
  const propose = (call: Call, request: Uint8Array, permission?: PermissionCheck) =>
    writes.admit({ call, field: 4, request, outcome, permission });
  const apply = (request: Partial<etcdserverpb.InternalRaftRequest>) => {
    appliedIndex++;
    const entry = etcdserverpb.InternalRaftRequest.create(request);
    const result = auth.apply(entry, { username: 'root', authRevision: 1 }, appliedIndex);
    access.entriesApplied();
    return result;
  };
  const addUser = (name: string) =>
    apply({ authUserAdd: etcdserverpb.AuthUserAddRequest.create({ name, hashedPassword: 'AAAA' }) });
  addUser('root');
  addUser('alice');
  apply({ authUserGrantRole: etcdserverpb.AuthUserGrantRoleRequest.create({ user: 'root', role: 'root' }) });
  const enable = () => apply({ authEnable: etcdserverpb.AuthEnableRequest.create() });
  const authenticate = (name: string, simpleToken: string) =>
    apply({ authenticate: etcdserverpb.InternalAuthenticateRequest.create({ name, simpleToken }) });
  const commit = (entries: number) => {
    committedIndex = appliedIndex + entries;
    return appliedIndex;
  };
  const identities = () => proposed.map(({ identity }) => identity);
  return { access, propose, proposed, identities, enable, authenticate, addUser, commit };
}

interface FakeCall extends Call {
  readonly failures: string[];
  cancel(): void;
}

function callWith(metadata: Record<string, string>, commonName?: string, verified = true): FakeCall {
  const failures: string[] = [];
  const call = {
    metadata: new Map(Object.entries(metadata)),
    peer: { certificate: commonName === undefined ? null : { commonName, verified } },
    cancelled: false,
    failures,
    onCancel: () => assert.fail('only the handler may register for the cancellation'),
    fail: (_code: number, message: string) => failures.push(message),
    cancel: () => {
      call.cancelled = true;
    },
  };
  return double<FakeCall>(call);
}

/** Returns the identity that `admit` accepts, or the error that it fails the call with. */
function identityOrError(access: Access, call: FakeCall): string {
  let accepted = '';
  const check = (identity: Identity) => {
    accepted = identity === anonymous ? 'nobody' : `${identity.username} at ${identity.authRevision}`;
    return undefined;
  };
  access.admit(call, check, () => {});
  return call.failures[0] ?? accepted;
}

test('while authentication is disabled all calls are served and entries carry no identity', () => {
  const { propose, access, identities } = setUp();
  const call = callWith({ token: 'forged.1' });
  let served = 0;
  access.asAdmin(call, () => served++);
  access.asUser(call, () => served++);
  propose(call, utf8ToBytes('a'), access.checkAdmin);
  propose(call, utf8ToBytes('b'));
  assert.equal(served, 2);
  assert.deepEqual(identities(), [undefined, undefined]);
  assert.equal(access.refuseAdmin('forged.1'), undefined);
});

test('the token has precedence over the authorization header, and both over the certificate', () => {
  const { access, enable, authenticate } = setUp({ clientCertAuth: true });
  enable();
  authenticate('alice', 'a');
  const invalid = errors.ErrGRPCInvalidAuthToken.message;
  assert.equal(identityOrError(access, callWith({ token: 'a.4' })), 'alice at 4');
  assert.equal(identityOrError(access, callWith({ token: 'Bearer a.4' })), 'alice at 4');
  assert.equal(identityOrError(access, callWith({ authorization: 'a.4', token: 'b.4' })), invalid);
  assert.equal(identityOrError(access, callWith({ token: '' }, 'root')), invalid);
  assert.equal(identityOrError(access, callWith({}, 'root')), 'root at 4');
  assert.equal(identityOrError(access, callWith({}, 'root', false)), 'nobody');
  // As in etcd, an empty common name is a user without a name, to whom no role grants anything.
  assert.equal(identityOrError(access, callWith({}, '')), ' at 4');
  assert.equal(identityOrError(access, callWith({ 'grpcgateway-accept': 'application/json' }, 'root')), 'nobody');
  assert.equal(identityOrError(access, callWith({})), 'nobody');
});

test('a client certificate identifies a user only when client-cert-auth is enabled', () => {
  const { access, enable } = setUp();
  enable();
  assert.equal(identityOrError(access, callWith({}, 'root')), 'nobody');
});

test('a proposal carries the identity of its caller and a copy of the request', () => {
  const { propose, access, enable, authenticate, identities } = setUp();
  enable();
  authenticate('alice', 'a');
  const bytes = utf8ToBytes('x');
  propose(callWith({ token: 'a.4' }), bytes);
  propose(callWith({}), bytes);
  propose(callWith({ token: 'a.4' }), bytes, access.checkUser);
  const withoutToken = callWith({});
  propose(withoutToken, bytes, access.checkUser);
  const denied = callWith({ token: 'a.4' });
  propose(denied, bytes, access.checkAdmin);
  const alice = { username: 'alice', authRevision: 4 };
  assert.deepEqual(identities(), [alice, anonymous, alice]);
  assert.deepEqual(withoutToken.failures, [errors.ErrGRPCUserEmpty.message]);
  assert.deepEqual(denied.failures, [errors.ErrGRPCPermissionDenied.message]);
});

test('a call waits until the entry of its token is applied, and a cancelled call is dropped', () => {
  const { propose, enable, authenticate, addUser, commit, proposed } = setUp();
  enable();
  const applied = commit(3);
  const bytes = utf8ToBytes('x');
  const valid = callWith({ token: `b.${applied + 1}` });
  const cancelled = callWith({ token: `b.${applied + 1}` });
  const forged = callWith({ token: `c.${applied + 1}` });
  for (const call of [valid, cancelled, forged]) propose(call, bytes);
  // The receive buffer is reused in the meantime.
  bytes[0] = 0;
  cancelled.cancel();
  addUser('bob');
  assert.deepEqual([proposed.length, forged.failures.length], [0, 0]);
  authenticate('alice', 'b');
  assert.deepEqual(
    proposed.map(({ bytes }) => bytes),
    [String(utf8ToBytes('x'))],
  );
  assert.deepEqual([valid.failures, cancelled.failures], [[], []]);
  assert.deepEqual(forged.failures, [errors.ErrGRPCInvalidAuthToken.message]);
});

test('a token of the next, uncommitted entry is invalid at once', () => {
  const { access, enable, commit } = setUp();
  enable();
  const call = callWith({ token: `x.${commit(0)}` });
  assert.equal(identityOrError(access, call), errors.ErrGRPCInvalidAuthToken.message);
});

test('the number of calls that wait for entries is limited', () => {
  const { access, enable } = setUp();
  enable();
  const calls = Array.from({ length: 10_000 }, () => callWith({ token: 'x.99' }));
  for (const call of calls) assert.equal(identityOrError(access, call), '');
  assert.equal(identityOrError(access, callWith({ token: 'x.99' })), errors.ErrGRPCInvalidAuthToken.message);
  calls[0]?.cancel();
  assert.equal(identityOrError(access, callWith({ token: 'x.99' })), '');
  assert.equal(identityOrError(access, callWith({ token: 'x.99' })), errors.ErrGRPCInvalidAuthToken.message);
});

test('a promotion forwarded by another member needs the token of an administrator', () => {
  const { access, enable, authenticate } = setUp();
  enable();
  authenticate('alice', 'a');
  authenticate('root', 'r');
  assert.equal(access.refuseAdmin(undefined), 'ErrGRPCUserEmpty');
  assert.equal(access.refuseAdmin('a.4'), 'ErrGRPCPermissionDenied');
  assert.equal(access.refuseAdmin('x.4'), 'ErrGRPCInvalidAuthToken');
  assert.equal(access.refuseAdmin('Bearer r.5'), undefined);
});
