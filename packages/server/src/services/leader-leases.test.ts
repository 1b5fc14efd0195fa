import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ManualClock } from '@quorate/base/testing';
import type { Cluster, LeaseExpiry, Lessor } from '@quorate/state-machine';
import type { PendingRead } from '../replica/member-replica.ts';
import { noPeerClient } from '../replica/peer-network.ts';
import { LeaderLeases } from './leader-leases.ts';

/** Creates the leases of a leader: a single member, or one in a cluster whose ReadIndex responses the test controls. */
function start(isSingleMember: boolean) {
  const readRequests: PendingRead[] = [];
  const clock = new ManualClock({ turns: 'automatic' });
  const role = { term: 2, committedIndex: 10, appliedIndex: 10, hasOfferedLeadership: false };
  const expiry = { isPrimary: true, renewals: 0, renew: () => 60 + expiry.renewals++ };
  const peerClient = { ...noPeerClient };
  peerClient.renewLease = async () => ({ kind: 'found', lease: 7 });
  const leases = new LeaderLeases(
    {
      clock,
      lessor: { get: () => undefined } as unknown as Lessor,
      expiry: expiry as unknown as LeaseExpiry,
      cluster: { member: (id: bigint) => ({ id, peerUrls: ['http://leader'] }) } as unknown as Cluster,
      peerClient,
      replica: Object.assign(role, {
        leader: 1n,
        isReadable: () => isSingleMember,
        linearizableRead: (read: PendingRead) => void readRequests.push(read),
      }),
      appliedIndex: () => role.appliedIndex,
    },
    { requestTimeoutMs: 7_000, electionMs: 1_000 },
  );
  /** Renews a lease. Returns whether that needed the confirmation of a quorum, which it gets. */
  const asksQuorum = async (): Promise<boolean> => {
    const renewal = leases.renew(5n, leases.leadershipChecks);
    readRequests.pop()?.readable();
    assert.equal((await renewal).kind, 'found');
    return renewal instanceof Promise;
  };
  return { leases, expiry, readRequests, clock, role, peerClient, asksQuorum };
}

const renewed = (ttlSeconds: number) => ({ kind: 'found', lease: ttlSeconds });
const notPrimary = { kind: 'failed', symbol: 'NotPrimaryLessor' };

test('a leader without other members renews at once', () => {
  const { leases, readRequests } = start(true);
  assert.deepEqual(leases.renew(5n, leases.leadershipChecks), renewed(60));
  assert.equal(readRequests.length, 0);
});

test('a leader with other members renews only after a quorum has confirmed its leadership', async () => {
  const { leases, expiry, readRequests } = start(false);
  const waiting = leases.renew(5n, leases.leadershipChecks);
  assert.ok(waiting instanceof Promise);
  assert.equal(expiry.renewals, 0);
  readRequests[0]?.readable();
  assert.deepEqual(await waiting, renewed(60));
});

test('a leader that no quorum confirms renews nothing', async () => {
  const { leases, expiry, readRequests } = start(false);
  const unconfirmed = leases.renew(5n, leases.leadershipChecks);
  readRequests[0]?.failed('ErrGRPCTimeout');
  assert.deepEqual(await unconfirmed, notPrimary);
  const demoted = leases.renew(5n, leases.leadershipChecks);
  expiry.isPrimary = false;
  readRequests[1]?.readable();
  assert.deepEqual(await demoted, notPrimary);
  assert.equal(expiry.renewals, 0);
});

test('a leader that is replaced during a renewal forwards the renewal to the new leader', async () => {
  const { leases, expiry, readRequests, role } = start(false);
  const renewal = leases.renew(5n, leases.leadershipChecks);
  role.term++;
  expiry.isPrimary = false;
  readRequests[0]?.failed('ErrGRPCLeaderChanged');
  assert.deepEqual(await renewal, renewed(7));
  assert.equal(expiry.renewals, 0);
});

test('a renewal that waits for a frozen leader goes to the next leader', async () => {
  const { leases, expiry, role, clock, peerClient } = start(false);
  expiry.isPrimary = false;
  const { renewLease } = peerClient;
  peerClient.renewLease = () => new Promise(() => {});
  const renewal = leases.renew(5n, leases.leadershipChecks);
  await clock.advanceAsync(1_500);
  peerClient.renewLease = renewLease;
  Object.assign(role, { leader: 2n });
  await clock.advanceAsync(100);
  assert.deepEqual(await renewal, renewed(7));
});

test('a leader says that a lease does not exist only after a quorum has confirmed its leadership', async () => {
  const { leases, readRequests, clock } = start(false);
  const unconfirmed = leases.timeToLive(5n, false);
  await clock.settleAsync();
  readRequests.pop()?.failed('ErrGRPCLeaderChanged');
  assert.deepEqual(await unconfirmed, { kind: 'failed', symbol: 'ErrGRPCLeaderChanged' });
  const confirmed = leases.timeToLive(5n, false);
  await clock.settleAsync();
  readRequests.pop()?.readable();
  assert.deepEqual(await confirmed, { kind: 'not-found' });
});

test('renewals share the check of the first one for a twentieth of the election timeout', async () => {
  const { asksQuorum, clock } = start(false);
  assert.equal(await asksQuorum(), true);
  clock.advance(49);
  assert.equal(await asksQuorum(), false);
  clock.advance(1);
  assert.equal(await asksQuorum(), true);
});

test('a confirmation is valid from the start of its check', async () => {
  const { leases, readRequests, clock, asksQuorum } = start(false);
  const slow = leases.renew(5n, leases.leadershipChecks);
  clock.advance(600);
  readRequests.pop()?.readable();
  assert.deepEqual(await slow, renewed(60));
  assert.equal(await asksQuorum(), true);
});

test('a quorum confirms again after a new term, after an offer to another member, and while entries are not applied', async () => {
  const { asksQuorum, role } = start(false);
  assert.equal(await asksQuorum(), true);
  role.term++;
  assert.equal(await asksQuorum(), true);
  assert.equal(await asksQuorum(), false);
  role.committedIndex++;
  assert.equal(await asksQuorum(), true);
  role.appliedIndex++;
  assert.equal(await asksQuorum(), false);
  role.hasOfferedLeadership = true;
  assert.equal(await asksQuorum(), true);
});

test('a confirmed check is valid for all renewals that arrived before it', async () => {
  const { leases, readRequests, clock } = start(false);
  const before = leases.leadershipChecks;
  const first = leases.renew(5n, before);
  const during = leases.leadershipChecks;
  clock.advance(600);
  readRequests[0]?.readable();
  await first;
  assert.deepEqual(leases.renew(6n, before), renewed(61));
  assert.ok(leases.renew(7n, during) instanceof Promise);
  assert.equal(readRequests.length, 2);
});
