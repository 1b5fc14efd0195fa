import type { LeaseTtls } from './lease-ttls.ts';
import type { KeyRecord, StoredKey } from './record.ts';
import type { Warnings } from './warnings.ts';

/** No cluster knows the TTL of a lease that has ended. Its keys must still expire, as they do after a restore. */
export const endedLeaseSeconds = 60;

/** With `without`, the keys lose their leases. With `unknown`, the source cannot tell the TTLs. */
export type TtlSource = LeaseTtls | 'without' | 'unknown';

export async function recordOf(
  { key, value, lease }: StoredKey,
  ttls: TtlSource,
  warnings: Warnings,
): Promise<KeyRecord> {
  if (lease === 0n || ttls === 'without') return { key, value, lease: undefined };
  const id = lease.toString(16);
  if (ttls === 'unknown') {
    warnings.add('ttlNotExported', key);
    return { key, value, lease: { id, ttlSeconds: undefined } };
  }
  const seconds = await ttls.secondsOf(lease);
  if (seconds === undefined) warnings.add('sourceLeaseEnded', key);
  return { key, value, lease: { id, ttlSeconds: seconds ?? endedLeaseSeconds } };
}
