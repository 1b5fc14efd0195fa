import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Deferred } from '@quorate/base';
import { double, ManualClock } from '@quorate/base/testing';
import { Cancellation } from '@quorate/transport';
import type { ClientParts } from '../client-parts.ts';
import { LeaseLostError } from '../errors.ts';
import { bytes } from '../keys/codecs.ts';
import { KeyValueReader } from '../keys/key-value.ts';
import { rootNamespace } from '../keys/namespace.ts';
import { Lease } from '../leases/lease.ts';
import { Warnings } from '../warnings.ts';
import { GuardedLeadership } from './guarded-leadership.ts';
import type { Lock } from './lock.ts';
import { runLocked } from './run-locked.ts';

/** Its time can pass while no timer runs. */
class BlockingClock extends ManualClock {
  blockedMs = 0;

  override nowMs(): number {
    return super.nowMs() + this.blockedMs;
  }
}

/** Returns a lease of ten seconds that nobody renews, and functions that use the lease for a leader or a lock. */
function setUp(respond: () => Promise<void> = async () => {}) {
  const [clock, closing] = [new BlockingClock(), new Cancellation()];
  const [warnings, events] = [[] as string[], [] as string[]];
  const keepFor = (_lease: Lease, task: Promise<void>) => {
    events.push('kept');
    void task.then(() => events.push('ended'));
  };
  const report = (text: string) => warnings.push(text);
  const parts = double<ClientParts>({ clock, closing, leases: { keepFor }, warnings: new Warnings(report) });
  const revoke = (revoked: Lease) => {
    events.push('revoked');
    revoked.end('the lease is revoked');
    return respond();
  };
  const lease = new Lease({ clock, revoke }, 1n, 10, clock.nowMs());
  const owned = { key: 'job/1', createRevision: 1, lease, comparisons: [] };
  const lead = () => new GuardedLeadership(parts, new KeyValueReader(rootNamespace, bytes), owned, 'the task');
  const withLock = (task: (lock: Lock) => unknown) => runLocked(parts, 'job', owned, task);
  return { clock, closing, warnings, events, lease, lead, withLock };
}

test('the signal of a leader is aborted a fifth of the TTL before its lease can expire', () => {
  const { clock, warnings, lead } = setUp();
  clock.advance(300);
  const leadership = lead();
  clock.advance(7_699);
  assert.equal(leadership.signal.aborted, false);
  clock.advance(1);
  assert.deepEqual([leadership.signal.aborted, warnings, clock.timerCount], [true, [], 0]);
});

test('a task that blocks the process and loses its lease causes one warning', () => {
  const { clock, warnings, lease, lead } = setUp();
  const leadership = lead();
  clock.blockedMs = 9_000;
  assert.equal(leadership.isHeld, false);
  lease.end('the lease has expired');
  assert.equal(warnings.length, 1);
  assert.match(warnings.join(), /^the task has lost its lease, because the process was blocked/);
});

test('a blocked process explains a lost lease only if a check is late by a fifth of the TTL', () => {
  const counts = [1_999, 2_000].map((lateMs) => {
    const { clock, warnings, lease, lead } = setUp();
    lead();
    clock.advance(7_000);
    clock.blockedMs = 1_000 + lateMs;
    lease.end('the lease has expired');
    return warnings.length;
  });
  assert.deepEqual(counts, [0, 1]);
});

test('the task of a lock that blocks the process for 4 of 10 seconds causes no warning', async () => {
  for (const end of [() => {}, (lock: Lock) => lock.release()]) {
    const { clock, warnings, withLock } = setUp();
    await withLock((lock) => {
      clock.blockedMs = 4_000;
      return end(lock);
    });
    assert.deepEqual(warnings, []);
  }
});

test('the task of a lock that blocks the process for the whole TTL causes a warning and an error', async () => {
  const { clock, warnings, withLock } = setUp();
  const running = withLock(() => {
    clock.blockedMs = 10_000;
  });
  await assert.rejects(running, LeaseLostError);
  assert.match(warnings.join(), /has lost its lease, because the process was blocked/);
});

test('a leader that has blocked the process for 4 of 10 seconds resigns or loses its key without a warning', async () => {
  for (const isResigning of [true, false]) {
    const { clock, warnings, lease, lead } = setUp();
    const leadership = lead();
    clock.blockedMs = 4_000;
    assert.equal(leadership.isHeld, true);
    if (isResigning) await leadership.resign();
    lease.end('the key was deleted');
    assert.deepEqual(warnings, []);
  }
});

test('a leader that resigns aborts its signal, keeps its lease, and leaves no timer and no listener', async () => {
  const { clock, closing, lease, lead } = setUp();
  let listeners = 0;
  closing.onCancel = () => {
    listeners++;
    return () => listeners--;
  };
  const leadership = lead();
  await leadership.release();
  assert.ok(leadership.signal.reason instanceof LeaseLostError);
  assert.deepEqual([leadership.isHeld, lease.isAlive, clock.timerCount, listeners], [false, true, 0, 0]);
});

test('a task that still runs a TTL after its signal causes a warning', async () => {
  const { clock, warnings, lease, lead } = setUp();
  await lead().guard.run(async () => {
    lease.end('the key is deleted');
    await clock.advanceAsync(9_999);
    assert.deepEqual(warnings, []);
    await clock.advanceAsync(1);
  });
  assert.deepEqual(warnings, ['the task still runs 10 s after its signal was aborted']);
});

test('a client that closes aborts the task of a lock, and keeps the lease until the task has ended', async () => {
  const { clock, closing, warnings, events, withLock } = setUp();
  const running = withLock(async (lock) => {
    closing.cancel();
    assert.deepEqual([lock.signal.aborted, lock.isHeld], [true, false]);
    await clock.advanceAsync(10_000);
    assert.deepEqual(events, ['kept']);
  });
  await assert.rejects(running, LeaseLostError);
  assert.deepEqual([events, warnings], [['kept', 'ended', 'revoked'], []]);
});

test('the task of a lock holds it for the whole TTL, and only the end of the lease aborts its signal', async () => {
  const { clock, lease, withLock } = setUp();
  const running = withLock((lock) => {
    clock.advance(9_999);
    assert.equal(lock.isHeld, true);
    clock.advance(1);
    assert.equal(lock.isHeld, false);
    lease.end('the lease has expired');
    assert.equal(lock.signal.reason, lease.signal.reason);
  });
  await assert.rejects(running, { message: /the lock "job" was lost while the task was running/ });
});

test('a task that has released its lock continues without an error or a warning', async () => {
  const { clock, warnings, withLock } = setUp();
  await withLock(async (lock) => {
    await lock.release();
    await clock.advanceAsync(10_000);
  });
  assert.deepEqual(warnings, []);
});

test('`withLock` waits for the release, and returns the result even if the release fails', async () => {
  const response = new Deferred();
  const { clock, withLock } = setUp(() => response.promise);
  const running = withLock(() => 'result');
  assert.equal(await Promise.race([running, clock.turnAsync()]), undefined);
  response.reject(new Error('no connection'));
  assert.equal(await running, 'result');
});

test('`withLock` does not wait for the release of a lost lock', async () => {
  const { clock, lease, withLock } = setUp(() => new Deferred().promise);
  const running = withLock(() => lease.end('the lease has expired'));
  await assert.rejects(Promise.race([running, clock.turnAsync()]), LeaseLostError);
});
