import { changesAuth } from '@quorate/state-machine';
import type { InspectionDeps } from '../directory/inspect-directory.ts';
import type { Checkpoint } from './checkpoints.ts';
import type { History } from './history.ts';
import { mainOf } from './positions.ts';
import { fingerprintOf, fingerprintOfRecord, writesOf } from './requests.ts';
import { EntryChain, requestOf, type SalvagedLog } from './salvaged-log.ts';

/** A point before the damage of a checkpoint, from which the log leads to that checkpoint. */
export interface Rewind {
  readonly index: number;
  readonly revision: number;
  /** No log has an earlier write, so the guess skips none. */
  readonly isFirstWrite: boolean;
  /** These leases are revoked on the way, so the checkpoint may lack them. */
  readonly revokedLeases: readonly bigint[];
}

/** The search looks at this many revisions before the first gap. The replay must then produce their records again. */
const revisionsMax = 32;

/**
 * Finds the entry that has made a revision shortly before the first gap. No file records that, so this looks for a put
 * that only one entry has. The result is a guess, which the replay checks.
 */
export async function findRewind(
  deps: InspectionDeps,
  logs: readonly SalvagedLog[],
  checkpoint: Checkpoint,
  history: History,
): Promise<Rewind | undefined> {
  const { index: lastIndex = 0, revision: lastRevision = Infinity } = checkpoint;
  const [gap] = history.gaps(0, lastRevision);
  const complete = gap === undefined ? lastRevision : mainOf(gap.from) - 1;
  const candidates = new Map<number, { readonly revision: number; readonly indexes: Set<number> }>();
  // The state before a compaction is gone.
  for (const record of history.records(Math.max(0, history.scheduled - 1, complete - revisionsMax), complete)) {
    // A tombstone looks like a put of an empty value.
    if (record.isTombstone) continue;
    const fingerprint = fingerprintOfRecord(record);
    // A put with two records may have made either of them.
    const revision = candidates.has(fingerprint) ? 0 : mainOf(record.position);
    candidates.set(fingerprint, { revision, indexes: new Set() });
  }
  // This saves a pass over the logs.
  if (candidates.size === 0) return undefined;
  const revocations: { readonly index: number; readonly id: bigint }[] = [];
  let [lastRuleChange, firstWrite] = [0, Infinity];
  for (const log of logs) {
    await log.visitAll(deps, (entry) => {
      const [request, { index }] = [requestOf(entry), entry];
      if (request === undefined) return;
      const { puts, deletes } = writesOf(request);
      if (puts.length + deletes.length > 0) firstWrite = Math.min(firstWrite, index);
      for (const put of puts) candidates.get(fingerprintOf(put))?.indexes.add(index);
      // Later changes are not in the checkpoint, and the replay makes them at their time.
      if (index > lastIndex) return;
      if (request.leaseRevoke !== undefined) revocations.push({ index, id: request.leaseRevoke.id });
      if (changesAuth(request) || request.alarm?.action) lastRuleChange = Math.max(lastRuleChange, index);
    });
  }
  for (const { revision, indexes } of candidates.values()) {
    const [index = 0] = indexes;
    if (revision === 0) continue;
    // Of two entries with the same put, either may have made the record.
    if (indexes.size !== 1) continue;
    // The replay has the users and the alarms of the checkpoint, which decide whether a request fails.
    if (index < lastRuleChange) continue;
    // The leases and the users are those of the checkpoint, so the replay must not end before the checkpoint.
    if (new EntryChain(logs, index).lastIndex < lastIndex) continue;
    // A lease that was revoked before the put must stay away, so that later puts with it fail again.
    const revokedLeases = revocations.filter((one) => one.index > index).map(({ id }) => id);
    return { index, revision, isFirstWrite: index === firstWrite, revokedLeases };
  }
  return undefined;
}
