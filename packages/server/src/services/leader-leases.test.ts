import assert from 'node:assert/strict';
import { test } from 'node:test';
import { double, ManualClock } from '@quorate/base/testing';
import { LeaderConfirmation } from '@quorate/replica/core';
import { type Cluster, LeaseExpiry, Lessor } from '@quorate/state-machine';
import { createMemoryBackend } from '@quorate/storage';
import type { PendingRead } from '../replica/member-replica.ts';
import { noPeerClient } from '../replica/peer-network.ts';
import { LeaderLeases } from './leader-leases.ts';

/** Creates a new leader that has lease 5, with a TTL of two seconds. Any other leader renews for seven seconds. */
function start() {
  const reads: PendingRead[] = [];
  const clock = new ManualClock({ turns: 'automatic' });
  const state = { appliedIndex: 10, isAlone: false, hasEtcd: false };
  const lessor = new Lessor({ backend: createMemoryBackend({ clock }) }, { ttlSecondsMin: 2 });
  const expiry = new LeaseExpiry({ clock, lessor, revoke() {} });
  const confirmation = new LeaderConfirmation(clock);
  const replica = {
    leader: 1n,
    roleListeners: new Set<() => void>(),
    term: 2,
    committedIndex: 10,
    hasOfferedLeadership: false,
    confirmation,
    isReadable: () => state.isAlone,
    linearizableRead: (read: PendingRead) => void reads.push(read),
  };
  const peerClient = { ...noPeerClient };
  peerClient.renewLease = async () => ({ kind: 'found', lease: 7 });
  const member = (id: bigint) => (id === 0n ? undefined : { id, peerUrls: ['http://leader'] });
  const cluster = double<Cluster>({ member });
  const releases = { areAllQuorate: () => !state.hasEtcd };
  const leases = new LeaderLeases(
    {
      clock,
      lessor,
      expiry,
      cluster,
      peerClient,
      replica,
      releases,
      appliedIndex: () => state.appliedIndex,
      whenAdopted: () => undefined,
    },
    { requestTimeoutMs: 7_000, electionMs: 1_000 },
  );
  confirmation.roleChanged(true);
  expiry.promote(1_000);
  lessor.grant(5n, 2);
  const follow = (leader: bigint) => {
    replica.leader = leader;
    confirmation.roleChanged(false);
    expiry.demote();
    for (const listener of replica.roleListeners) listener();
  };
  /** Returns the result of a call after some time, or 'waiting'. */
  const after = async (delayMs: number, result: unknown) => {
    await clock.advanceAsync(delayMs);
    return Promise.race([result, 'waiting']);
  };
  return { leases, lessor, reads, clock, state, replica, confirmation, peerClient, follow, after };
}

const renewed = (ttlSeconds: number) => ({ kind: 'found', lease: ttlSeconds });
const failed = (symbol: string) => ({ kind: 'failed', symbol });
const notFound = { kind: 'not-found' };

test('the only voter renews without a confirmation', () => {
  const { leases, clock, state } = start();
  state.isAlone = true;
  clock.advance(1_500);
  assert.deepEqual([leases.renew(5n), leases.renew(6n)], [renewed(2), notFound]);
});

test('a leader renews at once for nine tenths of an election timeout after it has sent a confirmed heartbeat', async () => {
  const { leases, clock, confirmation, reads, after } = start();
  clock.advance(100);
  confirmation.requested(1);
  clock.advance(600);
  confirmation.requested(2);
  confirmation.responded(1);
  clock.advance(300);
  assert.deepEqual(leases.renew(5n), renewed(2));
  clock.advance(1);
  const late = leases.renew(5n);
  assert.equal(await after(1_200, late), 'waiting');
  confirmation.responded(2);
  assert.deepEqual(await late, renewed(2));
  assert.equal(reads.length, 0);
});

test('a lease does not expire while its renewal waits for a heartbeat that is recent enough', async () => {
  const { leases, clock, confirmation, after } = start();
  clock.advance(999);
  confirmation.requested(1);
  clock.advance(901);
  confirmation.requested(2);
  const renewal = leases.renew(5n);
  confirmation.responded(1);
  assert.equal(await after(1_400, renewal), 'waiting');
  confirmation.responded(2);
  assert.deepEqual(await after(0, renewal), renewed(2));
});

test('a renewal of a leader that steps down goes to the next leader, or fails after the request timeout', async () => {
  for (const next of [2n, 0n]) {
    const { leases, clock, follow, after } = start();
    clock.advance(1_000);
    const renewal = leases.renew(5n);
    follow(0n);
    assert.equal(await after(6_000, renewal), 'waiting');
    follow(next);
    assert.deepEqual(await after(1_100, renewal), next === 0n ? failed('ErrGRPCNoLeader') : renewed(7));
  }
});

test('a renewal that waits for a frozen leader goes to the next leader', async () => {
  const { leases, peerClient, follow, after } = start();
  follow(2n);
  const { renewLease } = peerClient;
  peerClient.renewLease = () => new Promise(() => {});
  assert.deepEqual(await after(7_100, leases.renew(5n)), failed('ErrGRPCTimeout'));
  const renewal = leases.renew(5n);
  assert.equal(await after(1_500, renewal), 'waiting');
  peerClient.renewLease = renewLease;
  follow(3n);
  assert.deepEqual(await after(100, renewal), renewed(7));
});

test('after an offer of the leadership, a renewal needs a later heartbeat only beside etcd', async () => {
  const { leases, clock, replica, state, after } = start();
  clock.advance(1);
  replica.hasOfferedLeadership = true;
  assert.deepEqual(leases.renew(5n), renewed(2));
  state.hasEtcd = true;
  assert.equal(await after(500, leases.renew(5n)), 'waiting');
});

test('a renewal waits for a committed revocation, but not for a long entry', async () => {
  const { leases, lessor, replica, state, after } = start();
  replica.committedIndex++;
  assert.deepEqual(await after(100, leases.renew(5n)), renewed(2));
  replica.committedIndex++;
  const renewal = leases.renew(5n);
  assert.equal(await after(50, renewal), 'waiting');
  lessor.revoke(5n);
  state.appliedIndex = replica.committedIndex;
  assert.deepEqual(await after(10, renewal), notFound);
});

test('an expired lease holds the request of a follower for a second, and that of a client until its revocation', async () => {
  const { leases, lessor, clock, state, after } = start();
  state.isAlone = true;
  clock.advance(2_000);
  const own = leases.renew(5n);
  assert.deepEqual(await after(1_000, leases.renewAsLeader(5n)), failed('ErrGRPCTimeoutWaitAppliedIndex'));
  assert.equal(await after(3_000, own), 'waiting');
  lessor.revoke(5n);
  assert.deepEqual(await after(50, own), notFound);
});

test('a leader says that a lease does not exist only if no other member can lead', async () => {
  for (const method of ['renewAsLeader', 'timeToLive'] as const) {
    const { leases, reads, clock, replica, after } = start();
    const ask = () => leases[method](6n, false);
    clock.advance(50);
    const [unconfirmed, confirmed] = [ask(), ask()];
    await clock.settleAsync();
    reads.shift()?.failed('ErrGRPCTimeout');
    reads.shift()?.readable();
    assert.deepEqual([await unconfirmed, await confirmed], [failed('ErrGRPCLeaderChanged'), notFound]);
    clock.advance(49);
    assert.deepEqual(await after(0, ask()), notFound);
    replica.hasOfferedLeadership = true;
    assert.equal(await after(0, ask()), 'waiting');
  }
});

test('streams get a smaller limit while many renewals wait, and much smaller limits without batches', async () => {
  for (const [hasBatches, ...expected] of [
    [true, 1024, 4096, 32],
    [false, 32, 64, 1],
  ] as const) {
    const { leases, peerClient, follow } = start();
    peerClient.batchesRenewals = () => hasBatches;
    follow(2n);
    const limit = leases.activePerStreamMax;
    const renewals = [];
    while (leases.activePerStreamMax === limit) renewals.push(leases.renew(5n));
    assert.deepEqual([limit, renewals.length, leases.activePerStreamMax], expected);
    await Promise.all(renewals);
    assert.equal(leases.activePerStreamMax, limit);
  }
});
