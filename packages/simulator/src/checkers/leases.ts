import { etcdserverpb } from '@quorate/api';
import type { LeaseRecord, TimedEntry, Violation } from '../history/history.ts';

/** The maximum deviation of a node's clock rate, with a margin. */
export const driftMax = 0.03;

interface Revocation {
  readonly index: number;
  readonly atMs: number;
  /** The time of the first entry with the same term. */
  readonly termStartMs: number;
}

/**
 * Checks that leases end in time. Unless its client revokes it, a lease lives for each time that a member has promised,
 * counted from the request. A lease that ended must not be renewed. Only in the first election timeout of a term may
 * the former leader still renew a lease that its client has revoked.
 */
export function checkLeases(
  leases: readonly LeaseRecord[],
  log: readonly TimedEntry[],
  electionMs: number,
): Violation[] {
  const violations: Violation[] = [];
  const reportViolation = (text: string) => violations.push({ checker: 'leases', text });
  const revocations = revocationsOf(log);
  for (const lease of leases) {
    const name = `lease ${lease.id.toString(16)} of l${lease.client}`;
    const revocation = revocations.get(lease.id);
    if (revocation === undefined) {
      for (const { receivedMs } of lease.losses)
        reportViolation(`${name} was reported lost at ${receivedMs} and still exists`);
      continue;
    }
    const { atMs, index, termStartMs } = revocation;
    const isRevokedByClient = lease.revokedMs !== undefined && lease.revokedMs <= atMs;
    const knownMs = isRevokedByClient ? Math.max(atMs, termStartMs + electionMs) : atMs;
    for (const { sentMs, ttlSeconds } of lease.renewals) {
      if (sentMs > knownMs) reportViolation(`${name} ended at ${atMs} (entry ${index}) and was renewed at ${sentMs}`);
      const earliestMs = sentMs + ttlSeconds * 1000 * (1 - driftMax);
      // This includes a renewal that was acknowledged after the end: had the leader renewed the lease before it, the
      // lease would have ended later.
      if (!isRevokedByClient && atMs < earliestMs) {
        reportViolation(`${name} ended at ${atMs} (entry ${index}), renewed at ${sentMs} for ${ttlSeconds} s`);
      }
    }
    for (const { receivedMs } of lease.losses) {
      if (receivedMs < atMs) reportViolation(`${name} was reported lost at ${receivedMs}, before it ended at ${atMs}`);
    }
  }
  return violations;
}

/**
 * Returns the first revocation of each lease in the log. A revocation that fails, as all do while a CORRUPT alarm is
 * active, ends nothing.
 */
export function revocationsOf(log: readonly TimedEntry[]): Map<bigint, Revocation> {
  const revocations = new Map<bigint, Revocation>();
  let termStart = { term: 0, atMs: 0 };
  for (const { index, term, data, appliedMs, isRejected } of log) {
    if (term > termStart.term) termStart = { term, atMs: appliedMs };
    if (data.length === 0 || isRejected === true) continue;
    const { leaseRevoke } = etcdserverpb.InternalRaftRequest.decode(data);
    if (leaseRevoke === undefined || revocations.has(leaseRevoke.id)) continue;
    revocations.set(leaseRevoke.id, { index, atMs: appliedMs, termStartMs: termStart.atMs });
  }
  return revocations;
}
