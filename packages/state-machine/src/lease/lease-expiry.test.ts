import assert from 'node:assert/strict';
import { test } from 'node:test';
import { nextBelow, SeededRandom } from '@quorate/base';
import { ManualClock } from '@quorate/base/testing';
import { createMemoryBackend } from '@quorate/storage';
import { type LeaseCheckpoint, LeaseExpiry, renewError } from './lease-expiry.ts';
import { Lessor } from './lessor.ts';

/** `revokes` tells whether a proposed revocation is applied at once. */
function start({ revokes = true, checkpoints = false } = {}) {
  const clock = new ManualClock();
  const lessor = new Lessor({ backend: createMemoryBackend({ clock }) }, { ttlSecondsMin: 2 });
  const proposed: { atMs: number; ids: readonly bigint[] }[] = [];
  const saved: LeaseCheckpoint[] = [];
  const checkpoint = async (list: readonly LeaseCheckpoint[]) => {
    for (const each of list) lessor.checkpoint(each.id, each.remainingTtl);
    saved.push(...list);
  };
  const expiry = new LeaseExpiry({
    clock,
    lessor,
    revoke: (ids) => {
      proposed.push({ atMs: clock.nowMs(), ids });
      if (revokes) for (const id of ids) lessor.revoke(id);
    },
    ...(checkpoints ? { checkpoint } : {}),
  });
  const remainingSeconds = (id: bigint) => expiry.remainingSeconds(lessor.get(id) ?? assert.fail(`no lease ${id}`));
  return { clock, lessor, expiry, proposed, saved, remainingSeconds };
}

/** No public interface shows the memory that leases hold. */
const sizeOf = (expiry: LeaseExpiry, name: 'expiries' | 'checkpoints' | 'pendingRenewals') => expiry[name].size;
const heapSizes = (expiry: LeaseExpiry) => [sizeOf(expiry, 'expiries'), sizeOf(expiry, 'checkpoints')];

test('a member that is not the primary neither expires nor renews leases', () => {
  const { clock, lessor, expiry, proposed, remainingSeconds } = start();
  lessor.grant(1n, 2);
  clock.advance(60_000);
  assert.equal(proposed.length, 0);
  assert.equal(expiry.renew(1n), renewError.notPrimary);
  assert.equal(remainingSeconds(1n), undefined);
});

test('a lease is revoked within one scan interval after its expiry and never before it', () => {
  const { clock, lessor, expiry, proposed } = start();
  expiry.promote(1000);
  clock.advance(123);
  lessor.grant(1n, 3);
  clock.advance(2999);
  assert.equal(proposed.length, 0);
  clock.advance(501);
  assert.deepEqual([proposed.length, proposed[0]?.ids], [1, [1n]]);
  assert.equal(lessor.has(1n), false);
});

test('a renewal extends the lease, and the remaining time shows it', () => {
  const { clock, lessor, expiry, proposed, remainingSeconds } = start();
  expiry.promote(0);
  lessor.grant(1n, 10);
  clock.advance(3500);
  assert.equal(remainingSeconds(1n), 6);
  assert.equal(expiry.renew(1n), 10);
  assert.equal(remainingSeconds(1n), 10);
  clock.advance(9999);
  assert.equal(remainingSeconds(1n), 0);
  assert.equal(proposed.length, 0);
  clock.advance(1000);
  assert.equal(proposed.length, 1);
  assert.equal(expiry.renew(1n), renewError.notFound);
  assert.equal(expiry.renew(99n), renewError.notFound);
});

test('the renewal of an expired lease waits for the revocation and does not revive the lease', async () => {
  const { clock, lessor, expiry, proposed, remainingSeconds } = start({ revokes: false });
  expiry.promote(0);
  lessor.grant(1n, 2);
  clock.advance(4000);
  assert.equal(proposed.length, 1);
  assert.equal(remainingSeconds(1n), -2);
  const renewal = expiry.renew(1n);
  assert.ok(renewal instanceof Promise);
  const second = expiry.renew(1n);
  lessor.revoke(1n);
  assert.deepEqual([await renewal, await second], [renewError.notFound, renewError.notFound]);
  assert.equal(sizeOf(expiry, 'pendingRenewals'), 0);
});

test('a renewal that waits for a revocation fails when the member loses leadership', async () => {
  const { clock, lessor, expiry } = start({ revokes: false });
  expiry.promote(0);
  lessor.grant(1n, 2);
  clock.advance(4000);
  const renewal = expiry.renew(1n);
  expiry.demote();
  assert.equal(await renewal, renewError.notPrimary);
});

test('a revocation that is not applied is proposed again after the request timeout', () => {
  const { clock, lessor, expiry, proposed } = start({ revokes: false });
  expiry.promote(0);
  lessor.grant(1n, 2);
  clock.advance(20_000);
  assert.deepEqual(
    proposed.map((each) => each.atMs),
    [2000, 9000, 16_000],
  );
});

test('one scan proposes at most 500 revocations', () => {
  const { clock, lessor, expiry, proposed } = start();
  expiry.promote(0);
  for (let i = 1n; i <= 1200n; i++) lessor.grant(i, 2);
  clock.advance(3100);
  const scans = proposed.map((each) => `${each.ids.length} at ${each.atMs}`);
  assert.deepEqual(scans, ['500 at 2000', '500 at 2500', '200 at 3000']);
});

test('a new primary gives each lease its full or checkpointed TTL plus the extension', () => {
  const { clock, lessor, expiry, remainingSeconds } = start();
  lessor.grant(1n, 10);
  lessor.grant(2n, 1000);
  lessor.checkpoint(2n, 5);
  clock.advance(50_000);
  expiry.promote(1000);
  const seconds = () => [1n, 2n].map(remainingSeconds);
  clock.advance(3000);
  assert.deepEqual(seconds(), [8, 3]);
  expiry.demote();
  expiry.promote(1000);
  clock.advance(2000);
  assert.deepEqual(seconds(), [9, 4]);
});

test('the primary reports no longer time than the next primary would start with', async () => {
  const { clock, lessor, expiry, remainingSeconds } = start({ checkpoints: true });
  for (let id = 1n; id <= 3000n; id++) lessor.grant(id, 10);
  lessor.grant(-1n, 1000);
  lessor.checkpoint(-1n, 5);
  expiry.promote(5000);
  assert.deepEqual([1n, 3000n, -1n].map(remainingSeconds), [10, 10, 5]);
  expiry.beginRenewal(-1n);
  assert.equal(remainingSeconds(-1n), 5);
  await expiry.renew(-1n);
  clock.advance(1000);
  assert.equal(remainingSeconds(-1n), 999);
});

test('a shorter estimate ends no lease before a time that a client has been told', () => {
  const { clock, lessor, expiry, remainingSeconds } = start();
  for (const id of [1n, 2n, 3n]) lessor.grant(id, 10);
  expiry.promote(9000);
  clock.advance(6000);
  assert.equal(remainingSeconds(2n), 10);
  expiry.renew(3n);
  expiry.shortenEstimates(4000);
  assert.deepEqual(
    [1n, 2n, 3n].map((id) => lessor.get(id)?.expiryMs),
    [15_000, 16_000, 19_000],
  );
});

test('a proposed checkpoint limits the reported time until a renewal has cleared it', async () => {
  const clock = new ManualClock();
  const lessor = new Lessor({ backend: createMemoryBackend({ clock }) }, { ttlSecondsMin: 2 });
  const checkpoint = async ([first]: readonly LeaseCheckpoint[]) => assert.equal(first?.remainingTtl, 0);
  const expiry = new LeaseExpiry({ clock, lessor, revoke() {}, checkpoint });
  expiry.promote(1000);
  lessor.grant(1n, 400);
  const lease = lessor.get(1n) ?? assert.fail();
  await clock.advanceAsync(300_000);
  const renewal = expiry.renew(1n);
  assert.equal(expiry.remainingSeconds(lease), 100);
  await renewal;
  assert.equal(expiry.remainingSeconds(lease), 400);
});

test('many leases with the same expiry are spread to at most 750 per second, and none expires early', () => {
  const { clock, lessor, expiry, proposed } = start();
  for (let i = 1n; i <= 5000n; i++) lessor.grant(i, i % 2n === 0n ? 10 : 11);
  expiry.promote(1000);
  const expiries = [...lessor.all()].map((lease) => lease.expiryMs).sort((a, b) => a - b);
  for (let i = 750; i < expiries.length; i++) {
    assert.ok((expiries[i] as number) >= (expiries[i - 750] as number) + 1000, `lease ${i}`);
  }
  for (const lease of lessor.all()) assert.ok(lease.expiryMs >= (lease.ttlSeconds + 1) * 1000);
  assert.ok((expiries.at(-1) as number) < 19_000);
  clock.advance(20_000);
  assert.equal(proposed.flatMap((each) => each.ids).length, 5000);
});

test('leases are listed by remaining time and then in the order of grant', () => {
  const { clock, lessor, expiry } = start();
  expiry.promote(0);
  lessor.grant(5n, 60);
  for (const id of [3n, 4n, 1n]) lessor.grant(id, 10);
  assert.deepEqual(expiry.list(), [3n, 4n, 1n, 5n]);
  clock.advance(1000);
  expiry.renew(3n);
  assert.deepEqual(expiry.list(), [4n, 1n, 3n, 5n]);
});

test('a long lease gets a checkpoint every five minutes, and a renewal clears it', async () => {
  const { clock, lessor, expiry, saved } = start({ checkpoints: true });
  expiry.promote(0);
  lessor.grant(1n, 1000);
  lessor.grant(2n, 300);
  lessor.grant(3n, 301);
  clock.advance(301_000);
  assert.deepEqual(saved.splice(0), [
    { id: 1n, remainingTtl: 700 },
    { id: 3n, remainingTtl: 1 },
  ]);
  clock.advance(299_500);
  assert.deepEqual(saved.splice(0), [{ id: 1n, remainingTtl: 400 }]);
  const renewal = expiry.renew(1n);
  assert.ok(renewal instanceof Promise);
  assert.equal(await renewal, 1000);
  assert.deepEqual(saved.splice(0), [{ id: 1n, remainingTtl: 0 }]);
  assert.equal(expiry.renew(1n), 1000);
});

test('a renewal clears a checkpoint that is proposed but not applied, and a later checkpoint has its time', () => {
  const clock = new ManualClock();
  const lessor = new Lessor({ backend: createMemoryBackend({ clock }) }, { ttlSecondsMin: 2 });
  const proposed: number[][] = [];
  const checkpoint = (list: readonly LeaseCheckpoint[]) =>
    new Promise<void>(() => proposed.push(list.map(({ remainingTtl }) => remainingTtl)));
  const expiry = new LeaseExpiry({ clock, lessor, revoke() {}, checkpoint });
  expiry.promote(0);
  lessor.grant(1n, 1000);
  clock.advance(599_000);
  assert.ok(expiry.renew(1n) instanceof Promise);
  clock.advance(1_000);
  assert.deepEqual(proposed, [[700], [0], [999]]);
});

test('after a pause, the primary reads the waiting renewals before it expires leases', () => {
  for (const nextPauseMs of [500, 5_000]) {
    const { clock, lessor, expiry, proposed, remainingSeconds } = start();
    expiry.promote(0);
    for (const id of [1n, 2n]) lessor.grant(id, 10);
    clock.skip(20_000);
    clock.advance(100);
    assert.deepEqual([remainingSeconds(1n), expiry.renew(1n), proposed.length], [0, 10, 0]);
    clock.skip(nextPauseMs);
    assert.deepEqual(
      proposed.flatMap(({ ids }) => ids),
      [2n],
    );
  }
});

test('the heaps remove the revoked leases when these are more than 1024 and the majority', () => {
  for (const [count, revokedMax] of [
    [1100, 1024],
    [2200, 1100],
  ] as const) {
    const { lessor, expiry } = start({ checkpoints: true });
    expiry.promote(0);
    for (let i = 1n; i <= count; i++) lessor.grant(i, 1_000_000);
    for (let i = 1n; i <= revokedMax; i++) lessor.revoke(i);
    assert.deepEqual(heapSizes(expiry), [count, count]);
    lessor.revoke(BigInt(count));
    const left = count - revokedMax - 1;
    assert.deepEqual(heapSizes(expiry), [left, left]);
  }
});

test('each lease ends within one scan interval of its expiry under random grants, renewals, revocations and leader changes', () => {
  for (let seed = 1; seed <= 40; seed++) {
    const random = new SeededRandom(seed);
    const { clock, lessor, expiry } = start();
    expiry.promote(1000);
    const due = new Map<bigint, number>();
    let nextId = 1n;
    for (let step = 0; step < 400; step++) {
      const ids = [...due.keys()];
      const id = ids[nextBelow(random, Math.max(1, ids.length))];
      const choice = nextBelow(random, 10);
      const now = clock.nowMs();
      if (choice < 3) {
        const ttl = 2 + nextBelow(random, 20);
        lessor.grant(nextId, ttl);
        due.set(nextId++, now + ttl * 1000);
      } else if (choice < 6 && id !== undefined) {
        const ttl = expiry.renew(id);
        if (typeof ttl === 'number') {
          assert.ok(ttl > 0, `seed ${seed}: lease ${id} is gone too early`);
          due.set(id, Math.max(due.get(id) ?? 0, now + ttl * 1000));
        }
      } else if (choice === 6 && id !== undefined) {
        lessor.revoke(id);
        due.delete(id);
      } else if (choice === 7 && nextBelow(random, 10) === 0) {
        expiry.demote();
        clock.advance(nextBelow(random, 10_000));
        expiry.promote(1000);
        for (const each of due.keys()) {
          due.set(each, clock.nowMs() + 1000 + (lessor.get(each)?.ttlSeconds ?? Number.NaN) * 1000);
        }
      } else clock.advance(nextBelow(random, 3000));
      for (const [each, dueMs] of due) {
        if (clock.nowMs() < dueMs) assert.ok(lessor.has(each), `seed ${seed}: lease ${each} ended early`);
        else if (clock.nowMs() >= dueMs + 500) assert.ok(!lessor.has(each), `seed ${seed}: lease ${each} lives on`);
        if (!lessor.has(each)) due.delete(each);
      }
    }
  }
});

test('only a leader revokes the leases whose adopted expiry has passed, and does so at once', () => {
  for (const isLeader of [true, false]) {
    const { clock, lessor, expiry, proposed } = start();
    lessor.grant(1n, 10);
    expiry.promote(0);
    if (!isLeader) expiry.demote();
    expiry.adoptExpiries(new Map([[1n, clock.nowMs()]]));
    assert.equal(proposed.length, Number(isLeader));
  }
});

test('a member that has lost the leadership keeps no lease in its heaps, and no timer', () => {
  const { clock, lessor, expiry } = start({ checkpoints: true });
  expiry.promote(0);
  lessor.grant(1n, 1_000_000);
  expiry.demote();
  lessor.grant(2n, 1_000_000);
  assert.deepEqual([heapSizes(expiry), clock.timerCount], [[0, 0], 0]);
});

test('a member that has lost the leadership refuses and forgets the renewals of expired leases', async () => {
  const { clock, lessor, expiry } = start({ revokes: false });
  expiry.promote(0);
  lessor.grant(1n, 2);
  clock.advance(3000);
  const renewal = expiry.renew(1n);
  expiry.demote();
  assert.equal(await renewal, renewError.notPrimary);
  assert.equal(sizeOf(expiry, 'pendingRenewals'), 0);
});

test('a renewal that waits for a checkpoint fails if the leadership ends meanwhile', async () => {
  const { lessor, expiry } = start({ checkpoints: true });
  lessor.grant(1n, 1000);
  lessor.checkpoint(1n, 500);
  expiry.promote(0);
  const renewal = expiry.renew(1n);
  expiry.demote();
  assert.equal(await renewal, renewError.notPrimary);
});

test('a renewal that waits for a checkpoint fails if the lease is revoked or expires meanwhile', async () => {
  for (const expires of [false, true]) {
    const { clock, lessor, expiry } = start({ checkpoints: true, revokes: false });
    lessor.grant(1n, 10);
    lessor.checkpoint(1n, 5);
    expiry.promote(0);
    const renewal = expiry.renew(1n);
    if (expires) {
      clock.advance(10_000);
      await clock.turnAsync();
    }
    lessor.revoke(1n);
    assert.equal(await renewal, renewError.notFound);
  }
});

test('a renewal needs no log entry if the lease has no checkpoint, or checkpoints are disabled', () => {
  for (const checkpoints of [true, false]) {
    const { lessor, expiry } = start({ checkpoints });
    lessor.grant(1n, 10);
    if (!checkpoints) lessor.checkpoint(1n, 5);
    expiry.promote(0);
    lessor.grant(2n, 20);
    assert.deepEqual([expiry.renew(1n), expiry.renew(2n)], [10, 20]);
  }
});

test('the arrival of a renewal extends only a living lease, and only on the primary', () => {
  const { clock, lessor, expiry, remainingSeconds } = start({ revokes: false });
  expiry.promote(0);
  lessor.grant(1n, 10);
  lessor.grant(2n, 2);
  clock.advance(2000);
  for (const id of [1n, 2n, 99n]) expiry.beginRenewal(id);
  assert.deepEqual([1n, 2n].map(remainingSeconds), [10, 0]);
  expiry.demote();
  clock.advance(1000);
  expiry.beginRenewal(1n);
  assert.equal(lessor.get(1n)?.expiryMs, 12_000);
});

test('a lease that has expired less than a second ago has 0 seconds left', () => {
  const { clock, lessor, expiry, remainingSeconds } = start({ revokes: false });
  expiry.promote(0);
  lessor.grant(1n, 2);
  clock.advance(2999);
  assert.equal(remainingSeconds(1n), 0);
});

test('a former primary reports the time that each lease had left when the leadership ended', () => {
  const { clock, lessor, expiry } = start({ revokes: false });
  expiry.promote(0);
  lessor.grant(1n, 10);
  lessor.grant(2n, 2);
  clock.advance(3000);
  expiry.demote();
  clock.advance(1000);
  expiry.demote();
  lessor.grant(3n, 10);
  assert.deepEqual(
    [...lessor.all()].map((lease) => expiry.remainingMsAtDemotion(lease)),
    [7000, 0, undefined],
  );
});

test('adopted expiries extend no lease, and shorten none that was renewed or granted since the promotion', () => {
  const { clock, lessor, expiry, proposed, remainingSeconds } = start();
  for (const id of [1n, 2n, 3n, 4n]) lessor.grant(id, 10);
  expiry.promote(0);
  expiry.renew(4n);
  lessor.grant(5n, 10);
  expiry.adoptExpiries(new Map([1n, 4n, 5n].map((id) => [id, 3000])).set(2n, 20_000));
  assert.deepEqual([1n, 2n, 3n, 4n, 5n].map(remainingSeconds), [3, 10, 10, 10, 10]);
  clock.advance(30_000);
  assert.deepEqual(proposed, [
    { atMs: 3000, ids: [1n] },
    { atMs: 10_000, ids: [2n, 3n, 4n, 5n] },
  ]);
});

test('a primary that is promoted again proposes each revocation once', () => {
  const { clock, lessor, expiry, proposed } = start();
  lessor.grant(1n, 2);
  expiry.promote(0);
  expiry.promote(1000);
  clock.advance(3000);
  assert.deepEqual(proposed, [{ atMs: 3000, ids: [1n] }]);
});

test('a scan that is late by at most one interval does not count as a pause', () => {
  for (const lateMs of [500, 501]) {
    const { clock, lessor, expiry } = start();
    expiry.promote(0);
    lessor.grant(1n, 2);
    clock.advance(1500);
    clock.skip(500 + lateMs);
    assert.equal(lessor.has(1n), lateMs > 500);
  }
});

test('a scan continues in the next turn after 2000 leases, and still proposes at most 500 revocations', () => {
  const { clock, lessor, expiry, proposed } = start();
  expiry.promote(0);
  for (let i = 1n; i <= 2500n; i++) lessor.grant(i, 2);
  clock.advance(1500);
  for (let i = 1n; i <= 1900n; i++) expiry.renew(i);
  const counts = () => proposed.map(({ ids }) => ids.length);
  clock.skip(500);
  assert.deepEqual(counts(), [100]);
  clock.settle();
  assert.deepEqual(counts(), [100, 400]);
});

test('a new primary saves at most 1000 checkpoints in each scan, and none for a lease that has ended', () => {
  const { clock, lessor, expiry, saved } = start({ checkpoints: true, revokes: false });
  for (let i = 1n; i <= 1003n; i++) lessor.grant(i, 1000);
  expiry.promote(0);
  lessor.revoke(1n);
  expiry.adoptExpiries(new Map([[2n, 300_000]]));
  clock.advance(300_000);
  assert.deepEqual([saved.length, saved[0]?.id], [1000, 3n]);
  clock.advance(500);
  assert.equal(saved.length, 1001);
});

test('a lease of at most five minutes gets no checkpoint, although it is renewed', () => {
  const { clock, lessor, expiry, saved } = start({ checkpoints: true });
  expiry.promote(0);
  clock.advance(1000);
  lessor.grant(1n, 300);
  clock.advance(200_000);
  expiry.renew(1n);
  clock.advance(200_000);
  assert.deepEqual(saved, []);
});

test('a primary without checkpoints schedules none', () => {
  const { lessor, expiry } = start();
  expiry.promote(0);
  lessor.grant(1n, 1000);
  assert.equal(sizeOf(expiry, 'checkpoints'), 0);
});
