import { type Cell, hasOnly, isMixed } from './cells.ts';
import type { Outcome } from './trial.ts';

/**
 * Returns by how much a lease of a mixed cluster may end early, because it may do so among members of etcd.
 *
 * With the election timeout E, a leader of etcd that is cut off renews leases for up to 2 E. Its followers count E in
 * ticks, so they can elect a successor after E less one heartbeat interval, and the successor adds E to each lease. The
 * lease then ends up to one heartbeat interval early. That needs the shortest random timeout, so one run of the
 * reference rarely shows it. The bound is therefore allowed in addition to what the reference has missed in this run.
 *
 * A busy machine needs no allowance. A promise counts from before the request, and an end from after the event, so
 * delays of the clients only make a margin larger.
 */
function allowedMs(cell: Cell, reference: Outcome | undefined): number {
  if (!isMixed(cell)) return 0;
  const isEtcdCutOff = cell.oldLeader !== 'quorate' && cell.fault !== 'transfer';
  return (isEtcdCutOff ? cell.timing.heartbeatMs : 0) + Math.max(0, -(reference?.marginMs ?? 0));
}

/** @param reference the outcome among members of etcd with the same timing and fault, unless that cell has failed */
export function checkMargin(cell: Cell, { marginMs, promise }: Outcome, reference: Outcome | undefined): string[] {
  const limitMs = allowedMs(cell, reference);
  if (marginMs >= -limitMs) return [];
  return [`a lease ended ${Math.ceil(-marginMs)} ms early, and ${Math.floor(limitMs)} ms are allowed (${promise})`];
}

/** Members that wait for their election timers would keep all promises too, so the early election has its own check. */
export const electsEarly = (cell: Cell): boolean => hasOnly(cell, 'quorate') && cell.fault === 'reset';

/** An early election takes about 0.15 election timeouts, and an election by the timers takes at least 0.8. */
export function checkEarlyElection({ timing }: Cell, { newLeaderMs }: Outcome): string[] {
  const limitMs = timing.electionMs / 2;
  return newLeaderMs <= limitMs ? [] : [`it took ${Math.ceil(newLeaderMs)} ms, and ${limitMs} ms are allowed`];
}
