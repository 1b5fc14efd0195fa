import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Lease } from './lease.ts';
import { spreadExpiries } from './spread-expiries.ts';

function expiriesOf(ttls: readonly number[]): number[] {
  const leases = ttls.map((ttl, i) => new Lease(BigInt(i + 1), ttl, 0, i));
  return [...spreadExpiries(leases, 0)].map(({ expiryMs }) => expiryMs);
}

test('leases are returned by ascending expiry', () => {
  assert.deepEqual(expiriesOf([10, 2, 60, 2]), [2000, 2000, 10_000, 60_000]);
});

test('expiries are spread only if there are at least 1000 leases', () => {
  const delayedOf = (count: number) => expiriesOf(Array(count).fill(10)).filter((ms) => ms > 10_000).length;
  assert.deepEqual([999, 1000].map(delayedOf), [0, 250]);
});
