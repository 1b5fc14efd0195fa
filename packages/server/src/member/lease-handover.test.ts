import assert from 'node:assert/strict';
import { test } from 'node:test';
import { delay, hasCode, silentLogger } from '@quorate/base';
import { double, ManualClock } from '@quorate/base/testing';
import { createConfState } from '@quorate/raft';
import { type Cluster, LeaseExpiry, Lessor } from '@quorate/state-machine';
import { createMemoryBackend } from '@quorate/storage';
import { LeaseHandover } from './lease-handover.ts';

const electionMs = 1_000;
const latencyMs = 20;
/** A lease that a new leader has just restarted has this time left. */
const fullMs = 8_000 + electionMs;

/** Creates three members whose first leader has granted leases of 8 s at the time 0. Their ids begin at 1. */
function start(leases = 1) {
  const clock = new ManualClock();
  const network = {
    requests: 0,
    respond: async (url: string, request: string): Promise<string | undefined> =>
      members[Number(url) - 1]?.handover.handle(request),
  };
  const leaseTimes = async (url: string, request: string) => {
    network.requests++;
    await delay(clock, 0);
    const response = await network.respond(url, request);
    await delay(clock, latencyMs);
    return response;
  };
  const make = (memberId: bigint) => {
    const lessor = new Lessor({ backend: createMemoryBackend({ clock }) }, { ttlSecondsMin: 2 });
    const revoked: bigint[] = [];
    const expiry = new LeaseExpiry({ clock, lessor, revoke: (ids) => revoked.push(...ids) });
    const replica = { predecessor: undefined as bigint | undefined, term: 2 };
    const cluster = double<Cluster>({ member: (id: bigint) => ({ peerUrls: [String(id)] }) });
    const leasing = { lessor, expiry, peerClient: { leaseTimes } };
    const deps = { clock, logger: silentLogger, memberId, cluster, replica, ...leasing };
    const handover = new LeaseHandover(deps, electionMs);
    /** Applies the first entry of a term. */
    const enter = (term: number, leader: bigint, predecessor?: bigint) => {
      const isLeader = leader === memberId;
      Object.assign(replica, { term, predecessor: isLeader ? predecessor : undefined });
      if (isLeader) expiry.promote(electionMs);
      else expiry.demote();
      const status = { term, leader, isLeader, configuration: createConfState({}), isRestoring: false };
      handover.entriesApplied({ appliedTerm: term, appliedIndex: term, appliedBytes: 0 }, status);
    };
    return { lessor, expiry, handover, revoked, enter, expiryMs: (id = 1n) => lessor.get(id)?.expiryMs };
  };
  const members = [make(1n), make(2n), make(3n)] as const;
  const elect = (term: number, leader: bigint, predecessor?: bigint) => {
    for (const { enter } of members) enter(term, leader, predecessor);
  };
  elect(2, 1n);
  for (const { lessor } of members) for (let id = 1; id <= leases; id++) lessor.grant(BigInt(id), 8);
  return { clock, network, members, elect };
}

test('a lease ends in time and never early, although the leadership moves every second', async () => {
  const { clock, members, elect } = start();
  const revoked = () => members.flatMap((member) => member.revoked);
  for (let i = 0; i < 7; i++) {
    await clock.advanceAsync(1_000);
    elect(3 + i, BigInt(((i + 1) % 3) + 1), BigInt((i % 3) + 1));
  }
  await clock.advanceAsync(1_000);
  assert.deepEqual([revoked(), members[1].expiryMs()], [[], 8_000 + 7 * latencyMs]);
  await clock.advanceAsync(500);
  assert.deepEqual(revoked(), [1n]);
});

test('a lease that is renewed, or granted again under its id, during the handover keeps its new time', async () => {
  const { clock, members, elect } = start(3);
  const { expiry, lessor, expiryMs } = members[1];
  await clock.advanceAsync(5_000);
  elect(3, 2n, 1n);
  expiry.renew(2n);
  lessor.revoke(3n);
  lessor.grant(3n, 8);
  await clock.advanceAsync(latencyMs);
  assert.deepEqual([1n, 2n, 3n].map(expiryMs), [8_000 + latencyMs, 5_000 + fullMs, 13_000]);
});

test('a lease whose time is reported during the handover keeps that time', async () => {
  const { clock, members, elect } = start(2);
  const { expiry, lessor, expiryMs } = members[1];
  await clock.advanceAsync(5_000);
  elect(3, 2n, 1n);
  assert.equal(expiry.remainingSeconds(lessor.get(2n) ?? assert.fail()), 8);
  await clock.advanceAsync(latencyMs);
  assert.deepEqual([1n, 2n].map(expiryMs), [8_000 + latencyMs, 13_000]);
});

test('a request for a TTL waits for the handover, but only briefly for a silent former leader', async () => {
  for (const isSilent of [false, true]) {
    const { clock, network, members, elect } = start();
    if (isSilent) network.respond = () => new Promise(() => {});
    elect(3, 2n, 1n);
    const waited = members[1].handover.whenAdopted()?.then(() => clock.nowMs());
    await clock.advanceAsync(1_000);
    assert.equal(await waited, isSilent ? 100 : latencyMs);
  }
});

test('the former leader tells the times only after it has stopped renewing and has applied its whole term', async () => {
  const { clock, members } = start();
  const [former, next] = members;
  await clock.advanceAsync(5_000);
  next.enter(3, 2n, 1n);
  await clock.advanceAsync(100);
  former.expiry.renew(1n);
  former.expiry.demote();
  await clock.advanceAsync(500);
  assert.equal(next.expiryMs(), 5_000 + fullMs);
  former.enter(3, 2n);
  await clock.advanceAsync(100);
  const expiryMs = next.expiryMs() ?? 0;
  assert.ok(expiryMs >= 13_100 && expiryMs < 5_000 + fullMs, `${expiryMs}`);
});

test('the times of many leases arrive in several responses', async () => {
  const { clock, network, members, elect } = start(5_001);
  await clock.advanceAsync(7_000);
  elect(3, 2n, 1n);
  await clock.advanceAsync(2 * latencyMs);
  const restarted = [...members[1].lessor.all()].filter(({ expiryMs }) => expiryMs > 7_000 + 8_000);
  assert.deepEqual([network.requests, restarted], [2, []]);
});

test('a second transfer during the handover of the first one does not restart the TTLs', async () => {
  const { clock, members, elect } = start();
  await clock.advanceAsync(5_000);
  elect(3, 2n, 1n);
  await clock.advanceAsync(latencyMs / 2);
  elect(4, 3n, 2n);
  await clock.advanceAsync(10 * latencyMs);
  const expiryMs = members[2].expiryMs() ?? 0;
  assert.ok(expiryMs >= 8_000 && expiryMs <= 8_000 + 10 * latencyMs, `${expiryMs}`);
});

test('leases start with their full TTL, and the requests end, if the former leader does not tell valid times', async () => {
  const responses = {
    'is silent': () => Promise.reject(new Error('timeout')),
    'runs etcd': async () => undefined,
    'never catches up': async () => '{"kind":"later"}',
    'sends no JSON': async () => '<html>',
    'sends a negative time': async () => '{"kind":"times","times":[["1",-1]]}',
  };
  for (const [what, respond] of Object.entries(responses)) {
    const { clock, network, members, elect } = start();
    network.respond = respond;
    await clock.advanceAsync(5_000);
    elect(3, 2n, 1n);
    await clock.advanceAsync(4 * electionMs);
    const { requests } = network;
    await clock.advanceAsync(electionMs);
    assert.deepEqual([members[1].expiryMs(), network.requests], [5_000 + fullMs, requests], what);
  }
});

test('leases start with their full TTL after an unplanned election, and if the member that is asked led another term', async () => {
  for (const [name, term, predecessor] of [
    ['an unplanned election', 3, undefined],
    ['a predecessor that led an earlier term', 4, 1n],
    ['a predecessor that has never led', 3, 3n],
  ] as const) {
    const { clock, members, elect } = start();
    await clock.advanceAsync(5_000);
    elect(term, 2n, predecessor);
    await clock.advanceAsync(electionMs);
    assert.equal(members[1].expiryMs(), 5_000 + fullMs, name);
  }
});

test('an invalid request for the times is rejected', () => {
  const [{ handover }] = start().members;
  const isBadMessage = (error: unknown) => hasCode(error, 'peer/bad-message');
  for (const text of ['', 'null', '{"leader":"1","term":0,"offset":0}', '{"leader":"1","term":2,"offset":-1}'])
    assert.throws(() => handover.handle(text), isBadMessage, text);
});
