import type { Lease } from './lease.ts';

/** Fewer leases than this are not spread, because they cannot overload the leader when they expire together. */
const spreadLeasesMin = 1000;
/** At most this many leases expire within one second. */
const expiriesPerSecondMax = 750;

/**
 * Sets the expiry of each lease to `startMs` plus the TTL of its last checkpoint, or else its full TTL. Where more than
 * {@link expiriesPerSecondMax} leases would expire within a second, the rest expire later. Yields the leases by
 * ascending expiry.
 */
export function* spreadExpiries(leases: Iterable<Lease>, startMs: number): Generator<Lease> {
  // TTLs are whole seconds and have few distinct values, so it is enough to sort the values.
  const byTtl = new Map<number, Lease[]>();
  let count = 0;
  for (const lease of leases) {
    count++;
    const ttl = lease.remainingTtlSeconds > 0 ? lease.remainingTtlSeconds : lease.ttlSeconds;
    const sameTtl = byTtl.get(ttl);
    if (sameTtl === undefined) byTtl.set(ttl, [lease]);
    else sameTtl.push(lease);
  }
  // This ring holds the last `expiriesPerSecondMax` expiries. The next lease expires at least a second after the oldest
  // of them.
  const recent = new Float64Array(expiriesPerSecondMax).fill(Number.NEGATIVE_INFINITY);
  let recentIndex = 0;
  for (const ttl of [...byTtl.keys()].sort((a, b) => a - b)) {
    for (const lease of byTtl.get(ttl) as Lease[]) {
      let expiryMs = startMs + ttl * 1000;
      if (count >= spreadLeasesMin) {
        expiryMs = Math.max(expiryMs, (recent[recentIndex] as number) + 1000);
        recent[recentIndex] = expiryMs;
        recentIndex = (recentIndex + 1) % expiriesPerSecondMax;
      }
      lease.expiryMs = expiryMs;
      yield lease;
    }
  }
}
