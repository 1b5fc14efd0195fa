import assert from 'node:assert/strict';
import { test } from 'node:test';
import { etcdserverpb } from '@quorate/api';
import { double, ManualClock } from '@quorate/base/testing';
import type { Caller } from '../connection/caller.ts';
import type { StreamHandlers } from '../connection/stream-call.ts';
import { Lease, type LeaseOwner } from './lease.ts';
import { LeaseRenewal } from './lease-renewal.ts';

const { LeaseKeepAliveRequest, LeaseKeepAliveResponse } = etcdserverpb;

/** A clock whose wall time can be set, and which can stand still like that of a sleeping machine. */
class MachineClock extends ManualClock {
  private wallOffsetMs = 0;

  override wallMs(): number {
    return super.wallMs() + this.wallOffsetMs;
  }

  setWall(byMs: number): void {
    this.wallOffsetMs += byMs;
  }
}

/** A member that renews leases. */
function setUp({ ttl = 9, isSilent = false } = {}) {
  const clock = new MachineClock();
  const member = { ttl, isSilent, renewals: 0, delayMs: 0, moves: 0 };
  const caller = double<Caller>({
    stream: (_path: string, handlers: StreamHandlers) => ({
      start: () => handlers.onOpen(),
      cancel() {},
      moveAway: () => {
        member.moves++;
        handlers.onEnd(14, 'moved');
      },
      write: (bytes: Uint8Array) => {
        const { id } = LeaseKeepAliveRequest.decode(bytes);
        if (member.isSilent) return;
        member.renewals++;
        const response = LeaseKeepAliveResponse.create({ id, ttl: member.ttl });
        const { moves } = member;
        clock.setTimer(member.delayMs, () => {
          if (member.moves === moves) handlers.onMessage(LeaseKeepAliveResponse.encode(response));
        });
      },
    }),
  });
  const renewal = new LeaseRenewal(clock, caller);
  const owner: LeaseOwner = { clock, revoke: async () => {} };
  const lease = new Lease(owner, 7n, ttl, clock.nowMs());
  renewal.add(lease);
  return { clock, member, lease, renewal, owner };
}

test('a lease is renewed after a third of its time to live', () => {
  const { clock, member, lease } = setUp();
  clock.advance(2_900);
  assert.equal(member.renewals, 0);
  clock.advance(200);
  assert.equal(member.renewals, 1);
  clock.advance(60_000);
  assert.equal(member.renewals, 21);
  assert.equal(lease.isAlive, true);
});

test('a lease is renewed while the program grants other leases all the time', () => {
  const { clock, member, lease, renewal, owner } = setUp();
  for (let i = 0; i < 1_000; i++) {
    const other = new Lease(owner, BigInt(100 + i), 9, clock.nowMs());
    renewal.add(other);
    clock.advance(20);
    renewal.remove(other);
  }
  assert.deepEqual([lease.isAlive, member.renewals], [true, 6]);
});

test('a client keeps its lease on a slow cluster, and leaves a silent member quickly again afterwards', () => {
  const { clock, lease, member } = setUp({ ttl: 30 });
  member.delayMs = 5_000;
  clock.advance(120_000);
  assert.deepEqual([lease.isAlive, member.moves], [true, 2]);
  member.delayMs = 0;
  clock.advance(20_000);
  member.isSilent = true;
  clock.advance(lease.renewedAtMs + 12_300 - clock.nowMs());
  assert.equal(member.moves, 3);
});

test('a lease that nobody renews is lost when its time to live is over, and not later', () => {
  const { clock, lease, member } = setUp({ ttl: 5, isSilent: true });
  clock.advance(4_999);
  assert.deepEqual([lease.isAlive, lease.signal.aborted], [true, false]);
  clock.advance(1);
  assert.deepEqual([lease.isAlive, lease.signal.aborted], [false, true]);
  member.isSilent = false;
  clock.advance(10_000);
  assert.equal(member.renewals, 0, 'a lost lease is not renewed');
});

test('the time to live counts from the request of a renewal, however late the response comes', () => {
  for (const delayMs of [0, 700, 1_900]) {
    const { clock, lease, member } = setUp();
    member.delayMs = delayMs;
    clock.advance(5_000);
    member.isSilent = true;
    clock.advance(6_999);
    assert.deepEqual([member.renewals, lease.isAlive], [1, true]);
    clock.advance(1);
    assert.deepEqual([lease.isAlive, lease.signal.aborted], [false, true], `a delay of ${delayMs} ms`);
  }
});

test('a lease that the cluster does not know is lost at once', () => {
  const { clock, lease, member } = setUp();
  member.ttl = 0;
  clock.advance(3_200);
  assert.deepEqual([lease.isAlive, lease.signal.aborted], [false, true]);
});

test('after a suspension of the process the first code that runs finds the lease lost', () => {
  const { clock, lease, member } = setUp();
  clock.advance(1_000);
  let isAlive: boolean | undefined;
  clock.setTimer(1, () => {
    isAlive = lease.isAlive;
  });
  // The timers that were due meanwhile run one after the other when the process continues.
  clock.skip(20_000);
  assert.equal(isAlive, false);
  clock.settle();
  assert.deepEqual([lease.signal.aborted, member.renewals], [true, 0]);
});

test('a wall clock that is set forward makes a lease doubtful until the cluster has confirmed it', () => {
  const { clock, lease } = setUp();
  clock.advance(500);
  clock.setWall(3_600_000);
  assert.equal(lease.isAlive, false);
  clock.advance(1_200);
  assert.deepEqual([lease.isAlive, lease.signal.aborted], [true, false]);
  clock.setWall(-7_200_000);
  assert.equal(lease.isAlive, true, 'a clock that is set back changes nothing');
  clock.advance(30_000);
  assert.deepEqual([lease.isAlive, lease.signal.aborted], [true, false]);
});

test('a machine that has slept asks the cluster, and gives the lease up if there is no response', () => {
  const { clock, lease, member } = setUp();
  member.isSilent = true;
  clock.setWall(60_000);
  clock.advance(3_300);
  assert.deepEqual([lease.isAlive, lease.signal.aborted], [false, true]);
});
