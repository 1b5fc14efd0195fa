import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ManualClock } from '@quorate/base/testing';
import { Cancellation } from '@quorate/transport';
import type { ClientParts } from '../client-parts.ts';
import { bytes } from '../keys/codecs.ts';
import { KeyValueReader } from '../keys/key-value.ts';
import { rootNamespace } from '../keys/namespace.ts';
import { Lease } from '../leases/lease.ts';
import { Warnings } from '../warnings.ts';
import { GuardedLeadership } from './guarded-leadership.ts';

/** Its time can pass while no timer runs. */
class BlockingClock extends ManualClock {
  blockedMs = 0;

  override nowMs(): number {
    return super.nowMs() + this.blockedMs;
  }
}

/** Returns a leadership with a lease of ten seconds that nobody renews. */
function setUp() {
  const [clock, warnings] = [new BlockingClock(), [] as string[]];
  const parts = { clock, closing: new Cancellation(), warnings: new Warnings((text) => warnings.push(text)) };
  const lease = new Lease({ clock, revoke: async () => {} }, 1n, 10, clock.nowMs());
  const owned = { key: 'job/1', createRevision: 1, lease, comparisons: [] };
  const reader = new KeyValueReader(rootNamespace, bytes);
  return {
    clock,
    warnings,
    leadership: new GuardedLeadership(parts as unknown as ClientParts, reader, owned, 'the task'),
  };
}

test('the signal of a leader is aborted a fifth of the TTL before its lease can expire', () => {
  const { clock, warnings, leadership } = setUp();
  clock.advance(7_999);
  assert.equal(leadership.signal.aborted, false);
  clock.advance(1);
  assert.deepEqual([leadership.signal.aborted, warnings], [true, []]);
});

test('a task that blocks the process and loses its lease causes a warning', () => {
  const { clock, warnings, leadership } = setUp();
  clock.blockedMs = 9_000;
  assert.equal(leadership.isHeld, false);
  assert.match(warnings.join(), /^the task has lost its lease, because the process was blocked/);
});
