import { driftMax, revocationsOf } from '../checkers/leases.ts';
import type { LeaseRecord, TimedEntry, Violation } from '../history/history.ts';

/** The interval between the checkpoints of a leader. */
const checkpointMs = 300_000;
/**
 * The tolerance for the expiry and for each change of the leader: an election, the election timeout that a new leader
 * adds, rounding to seconds, and a repeated revocation.
 */
const slackMs = 30_000;

/**
 * Checks that leases without renewals expire in time. Each new leader may extend a lease by the time that it does not
 * know of: the time since the last checkpoint, or the whole TTL without checkpoints.
 */
export function checkLeaseSoak(
  leases: readonly LeaseRecord[],
  log: readonly TimedEntry[],
  hasCheckpoints: boolean,
): Violation[] {
  const violations: Violation[] = [];
  const revocations = revocationsOf(leases.length > 0 ? log : []);
  for (const { id, ttlSeconds, renewals } of leases) {
    const name = `lease ${id.toString(16)} of ${ttlSeconds} s`;
    const renewedMs = Math.max(...renewals.map(({ receivedMs }) => receivedMs));
    const endedMs = revocations.get(id)?.atMs;
    if (endedMs === undefined) {
      violations.push({ checker: 'checkpoints', text: `${name}, last renewed at ${renewedMs}, never ended` });
      continue;
    }
    const changes = leadersBetween(log, renewedMs, endedMs);
    const ttlMs = ttlSeconds * 1_000;
    const perChangeMs = hasCheckpoints ? Math.min(ttlMs, checkpointMs) : ttlMs;
    const latestMs = renewedMs + (ttlMs + changes * perChangeMs) * (1 + driftMax) + (changes + 1) * slackMs;
    if (endedMs > latestMs) {
      const text = `${name}, last renewed at ${renewedMs}, ended at ${endedMs} after ${changes} changes of the leader, not by ${latestMs}`;
      violations.push({ checker: 'checkpoints', text });
    }
  }
  return violations;
}

/** Counts the new leaders; each begins its term with a log entry. */
function leadersBetween(log: readonly TimedEntry[], fromMs: number, toMs: number): number {
  const before = log.findLast(({ appliedMs }) => appliedMs <= fromMs)?.term ?? 0;
  const terms = log.filter(({ appliedMs, term }) => appliedMs <= toMs && term > before).map(({ term }) => term);
  return new Set(terms).size;
}
