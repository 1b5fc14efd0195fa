import assert from 'node:assert/strict';
import { test } from 'node:test';
import { services } from '@quorate/api';
import { lost, ScriptedMembers, statusOf, track } from '../testing/scripted-members.ts';
import { Leases } from './leases.ts';

const { LeaseGrant, LeaseRevoke, LeaseKeepAlive } = services.Lease.methods;

function setUp(endpoints = ['a']) {
  const members = new ScriptedMembers(endpoints);
  members.handle(LeaseGrant, ({ id, ttl }) => ({ id, ttl }));
  members.handle(LeaseRevoke, () => ({}));
  members.handle(LeaseKeepAlive, ({ id }) => ({ id, ttl: 3 }));
  const grant = async (ttlSeconds = 3) =>
    (await Promise.all([members.client.grantLease(ttlSeconds), members.advance()]))[0];
  /** Returns the leases whose revocation the client has requested since the last call. */
  const revoked = async (afterMs = 0) => {
    await members.advance(afterMs);
    const ids = members.of(LeaseRevoke).map(({ requests }) => requests[0]?.id);
    members.exchanges.length = 0;
    return [...new Set(ids)];
  };
  const { leases } = members.client;
  assert.ok(leases instanceof Leases);
  return { members, client: members.client, leases, grant, revoked };
}

test('a grant that takes more than half of the time to live is revoked and repeated, three times at most', async () => {
  for (const [delayMs, state, grants, revocations] of [
    [500, 'resolved', 1, 0],
    [501, 'UnavailableError', 3, 3],
  ] as const) {
    const { members, client } = setUp();
    members.delaysMs.set('a', delayMs);
    const call = track(client.grantLease(0.5));
    await members.advance(delayMs * grants);
    assert.deepEqual(
      [call.state, members.of(LeaseGrant).length, members.of(LeaseRevoke).length],
      [state, grants, revocations],
    );
  }
});

test('a grant and a revocation succeed if their first response was lost, and a foreign lease is not taken', async () => {
  const { members, client } = setUp();
  const script = [
    lost,
    statusOf('ErrGRPCLeaseExist'),
    statusOf('ErrGRPCLeaseExist'),
    lost,
    statusOf('ErrGRPCPermissionDenied'),
  ];
  members.handle(LeaseGrant, () => script.shift());
  const calls = [];
  for (let i = 0; i < 3; i++) {
    calls.push(track(client.leases.grantOnce(1)));
    await members.advance(100);
  }
  assert.deepEqual(
    calls.map(({ state }) => state),
    ['resolved', 'EtcdError', 'UnknownOutcomeError'],
  );
  assert.equal(calls[0]?.value, members.of(LeaseGrant)[0]?.requests[0]?.id);
  script.push(lost, statusOf('ErrGRPCLeaseNotFound'));
  members.handle(LeaseRevoke, () => script.shift());
  await Promise.all([client.leases.revoke(5n), members.advance(100)]);
  await assert.rejects(client.grantLease(Number.NaN), { name: 'InvalidRequestError' });
});

test('a revocation ends the lease and its renewals at once, also by its id or with its own signal', async () => {
  const { members, client, grant, revoked } = setUp();
  const [one, two] = [await grant(), await grant()];
  await members.advance(1_000);
  const stream = members.last(LeaseKeepAlive);
  track(client.leases.revoke(one.id));
  assert.deepEqual([one.isAlive, one.signal.aborted, two.isAlive], [false, true, true]);
  await members.advance(1_000);
  assert.deepEqual(
    stream.requests.map(({ id }) => id),
    [one.id, two.id, two.id],
  );
  await Promise.all([two.revoke({ signal: two.signal }), members.advance()]);
  assert.deepEqual([await revoked(150), stream.isOver, members.clock.timerCount], [[one.id, two.id], true, 0]);
  assert.deepEqual([await members.leftovers(), await revoked()], [0, []]);
});

test('a revocation that fails continues in the background, unless the cluster has refused it', async () => {
  const aborted = AbortSignal.abort();
  for (const [name, options, response, repeats] of [
    ['a timeout', { timeoutMs: 10 }, undefined, true],
    ['an aborted signal', { signal: aborted }, undefined, true],
    ['a denied request', {}, statusOf('ErrGRPCPermissionDenied'), false],
  ] as const) {
    const { members, grant } = setUp();
    const lease = await grant();
    members.handle(LeaseRevoke, () => response);
    const call = track(lease.revoke(options));
    await members.advance(10);
    assert.notEqual(call.state, 'resolved', name);
    assert.equal(members.last(LeaseRevoke).timeoutMs === 60_000, repeats, name);
  }
});

test('a lease that was not renewed is revoked, and after a long outage again at the next grant and at the close', async () => {
  const { members, leases, grant, revoked } = setUp();
  const [lease, kept] = [await grant(), await grant()];
  leases.keepAfterLoss(kept);
  members.handle(LeaseKeepAlive, () => undefined);
  members.handle(LeaseRevoke, () => undefined);
  assert.deepEqual([await revoked(2_999), await revoked(1), kept.signal.aborted], [[], [lease.id], true]);
  leases.cleanUp(lease.id);
  assert.deepEqual(await revoked(), []);
  await revoked(60_000);
  members.handle(LeaseRevoke, () => ({}));
  const next = await grant();
  assert.deepEqual(await revoked(), [lease.id]);
  members.handle(LeaseRevoke, () => undefined);
  leases.abandon(next, 'abandoned');
  assert.deepEqual([next.isAlive, await revoked()], [false, [next.id]]);
  void members.client.close();
  assert.deepEqual(await revoked(), [next.id]);
});

test('a close revokes leases after their tasks, lets the others expire, and grants no further lease', async () => {
  const { members, client, leases, grant, revoked } = setUp();
  const [plain, quick, slow] = [await grant(), await grant(), await grant()];
  leases.keepFor(quick, new Promise((resolve) => void members.clock.setTimer(500, resolve)));
  leases.keepFor(slow, new Promise(() => {}));
  members.handle(LeaseGrant, () => undefined);
  const late = track(client.grantLease(3));
  await members.advance();
  const closed = track(client.close());
  const refused = track(client.grantLease(3));
  await members.advance();
  members.last(LeaseGrant).respond({ id: 9n, ttl: 3 });
  assert.equal(members.of(LeaseGrant).length, 4);
  assert.deepEqual([await revoked(499), await revoked(1), slow.isAlive], [[plain.id, 9n], [quick.id], true]);
  assert.deepEqual([await revoked(500), slow.isAlive, await members.leftovers()], [[], false, 0]);
  assert.deepEqual([closed.state, late.state, refused.state], ['resolved', 'ClosedError', 'ClosedError']);
});

test('renewals leave a member that does not respond, and a new stream follows a broken one after 100 ms', async () => {
  const { members, grant } = setUp(['a', 'b']);
  const lease = await grant();
  members.handle(LeaseKeepAlive, ({ id }, { endpoint }) => (endpoint === 'b' ? { id, ttl: 3 } : undefined));
  await members.advance(2_000);
  assert.deepEqual([members.sent(LeaseKeepAlive), lease.remainingMs], [['a@1000', 'b@1900'], 2_900]);
  assert.equal(members.last(LeaseKeepAlive).metadata.hasleader, 'true');
  await members.advance(850);
  members.last(LeaseKeepAlive).respond({ id: lease.id, ttl: 0 });
  assert.ok(lease.isAlive, 'a response without a request does not count');
  members.last(LeaseKeepAlive).respond(statusOf('ErrGRPCTimeout'));
  await members.advance(200);
  assert.equal(members.sent(LeaseKeepAlive).at(-1), 'b@3000');
});

test('a grant does not go through the revocations that are in progress', async (t) => {
  const { members, leases, grant } = setUp();
  members.handle(LeaseRevoke, () => undefined);
  const { mock } = t.mock.method(leases, 'cleanUp');
  for (let i = 0; i < 20; i++) track((await grant()).revoke());
  assert.equal(mock.callCount(), 0);
});
