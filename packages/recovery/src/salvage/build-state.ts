import { leasepb, type MemberInfo } from '@quorate/api';
import { copyBytes, emptyBytes, equalBytes, latin1FromBytes, latin1ToBytes } from '@quorate/base';
import { Slice } from '@quorate/bbolt';
import { type Entry, EntryType } from '@quorate/raft';
import { leaseKey } from '@quorate/state-machine';
import { type Backend, BucketId, encodeRevisionKey, MetaKey, subMax } from '@quorate/storage';
import { LogReplay, type LogReplayDeps } from '../healing/log-replay.ts';
import type { RepairConfig } from '../repair-config.ts';
import type { Checkpoint } from './checkpoints.ts';
import { Doubts } from './doubts.ts';
import type { History } from './history.ts';
import { pairsOf, plainBucketIds } from './plain-buckets.ts';
import { appendRevisions, mainOf, subOf } from './positions.ts';
import type { SourceDeps, Sources } from './read-sources.ts';
import type { StoredRecord } from './record-leaves.ts';
import { findFilling, writeRestored } from './restore-records.ts';
import type { Route } from './route.ts';
import { EntryChain, requestOf, wrongRoute } from './salvaged-log.ts';

/** What a route has written. */
export interface BuiltState {
  readonly doubts: Doubts;
  /** The last entry that was applied or skipped. */
  readonly index: number | undefined;
  /** The revision after that entry. */
  readonly replayedRevision: number;
  /** It is higher if the leaves have later records than the log. */
  readonly revision: number;
  /** The replay has produced a record that the leaves have. */
  readonly isConfirmed: boolean;
  readonly members: readonly MemberInfo[];
  readonly removedIds: readonly bigint[];
}

/** A lease whose record is lost gets this time, in which its client can keep it alive again. */
export const lostLeaseSeconds = 3600;

/**
 * A rewind without checksums needs more than this many equal records for each different one. After a wrong guess, only
 * the records before the first wrong revision are equal, and those can be a majority. After a right guess, only damaged
 * records differ. The number is a margin between the two: five equal records outweigh one damaged record.
 */
const matchesPerMismatch = 4;

export function putLease(backend: Backend, id: bigint): boolean {
  if (backend.get(BucketId.lease, leaseKey(id)) !== undefined) return false;
  const lease = leasepb.Lease.encode(leasepb.Lease.create({ id, ttl: lostLeaseSeconds }));
  backend.put(BucketId.lease, leaseKey(id), copyBytes(lease));
  return true;
}

/**
 * Fills an empty database along a route.
 * @throws CodedError salvage/wrong-route if the log does not produce the records that the leaves have
 */
export async function buildState(
  deps: SourceDeps & LogReplayDeps,
  config: RepairConfig,
  backend: Backend,
  sources: Sources,
  route: Route,
): Promise<BuiltState> {
  const { checkpoint, history, rewind } = route;
  const isEmpty = checkpoint === undefined && route.index === 0;
  const doubts = new Doubts(checkpoint?.damagedBuckets ?? new Set(isEmpty ? [] : plainBucketIds));
  const knownRevision = isEmpty ? 1 : (rewind ?? checkpoint)?.revision;
  const firstIndex = rewind?.index ?? route.index;
  const writer = new RecordWriter(deps, backend, doubts, new Set(sources.conflicts));
  if (checkpoint !== undefined) await copyPlainBuckets(backend, checkpoint, history);
  // The puts of a repeated entry would fail without their lease.
  for (const id of rewind?.revokedLeases ?? []) putLease(backend, id);
  const filling = await findFilling(deps, config, backend, sources, route);
  if (filling !== undefined) doubts.addFilling(filling);
  const firstRevision = knownRevision ?? filling?.end.first ?? history.lastSeen;
  await writer.write(history, 0, firstRevision);
  if (filling !== undefined) await writeRestored(deps, backend, sources.logs, filling.records);
  // The log replaces the last records if it reaches back to the first lost one.
  const isEndCovered = (filling?.firstCovered ?? Infinity) <= history.lastComplete + 1;
  if (knownRevision === undefined && !isEndCovered) doubts.addLostEnd(firstRevision);
  backend.setConsistentIndex(firstIndex ?? 1, checkpoint?.term ?? 0);
  await backend.commit();
  const chain = firstIndex === undefined ? undefined : new EntryChain(sources.logs, firstIndex);
  const replay = await LogReplay.open(deps, config, backend);
  const check = new ReplayCheck(replay, route, doubts);
  try {
    await chain?.visit(deps, (entry) => check.apply(entry), replay.pause);
    check.finish();
  } finally {
    await replay.close();
  }
  const replayedRevision = replay.store.currentRevision;
  // The database has more revisions than its entries make, so it had keys before the log began. Only the newest
  // checkpoint shows that no later entries have made those revisions.
  const isCovered = sources.checkpoints.some(
    ({ isNewest, index = Infinity }) => isNewest && index <= (chain?.lastIndex ?? 0),
  );
  if (isEmpty && isCovered && check.matches === 0 && history.lastSeen > replayedRevision) throw wrongRoute();
  // Later leaves continue the replay only if its revisions are the original ones.
  const revision = Math.max(replayedRevision, doubts.driftsAfter === undefined ? history.lastComplete : 0);
  await writer.write(history, replayedRevision, revision);
  const { members, removedIds } = replay.cluster.state;
  return {
    doubts,
    index: chain?.lastIndex,
    replayedRevision,
    revision,
    isConfirmed: check.matches > 0,
    members,
    removedIds,
  };
}

async function copyPlainBuckets(backend: Backend, { tree }: Checkpoint, { scheduled }: History): Promise<void> {
  // The route has its own index, and its records may lack the compaction of the checkpoint.
  const skipped: readonly string[] = [
    MetaKey.consistentIndex,
    MetaKey.term,
    MetaKey.finishedCompactRevision,
    MetaKey.scheduledCompactRevision,
  ];
  for (const id of plainBucketIds) {
    for (const pair of pairsOf(tree, id)) {
      if (pair === undefined || (id === BucketId.meta && skipped.includes(latin1FromBytes(pair.key)))) continue;
      backend.put(id, copyBytes(pair.key), copyBytes(pair.value));
      await backend.whenBelow();
    }
  }
  // The store repeats the compaction, which removes the superseded records of old leaves.
  if (scheduled > 0)
    backend.put(BucketId.meta, latin1ToBytes(MetaKey.scheduledCompactRevision), encodeRevisionKey(scheduled, 0, false));
}

/** Copies records, and notes their gaps and doubts. */
class RecordWriter {
  private readonly backend: Backend;
  private readonly doubts: Doubts;
  private readonly conflicts: ReadonlySet<number>;
  private readonly slice: Slice;

  constructor({ clock }: SourceDeps, backend: Backend, doubts: Doubts, conflicts: ReadonlySet<number>) {
    this.backend = backend;
    this.doubts = doubts;
    this.conflicts = conflicts;
    this.slice = new Slice(clock);
  }

  async write(history: History, afterRevision: number, lastRevision: number): Promise<void> {
    const { backend, doubts, slice } = this;
    doubts.addGaps(history, afterRevision, lastRevision);
    let written = Math.max(1, afterRevision);
    for (const { position, isTombstone, value, isSuspect, isVerified } of history.records(
      afterRevision,
      lastRevision,
    )) {
      const main = mainOf(position);
      // Of two different copies, the one with a checksum is right.
      if (isSuspect || (!isVerified && this.conflicts.has(main)))
        appendRevisions(doubts.unchecked, { first: main, last: main });
      backend.putRevision(main, subOf(position), isTombstone, copyBytes(value));
      written = main;
      if (slice.spent()) await slice.rest();
      if (backend.isFull === true) await backend.whenBelow();
    }
    // As in a restore, an empty record gives the store its revision.
    if (written < lastRevision) backend.putRevision(lastRevision, subMax, false, emptyBytes);
  }
}

/** Applies the entries of a route, and compares their records with those of the leaves. */
class ReplayCheck {
  matches = 0;
  private readonly replay: LogReplay;
  private readonly route: Route;
  private readonly doubts: Doubts;
  private readonly known: Iterator<StoredRecord, undefined>;
  private next: StoredRecord | undefined;
  private mismatches = 0;

  constructor(replay: LogReplay, route: Route, doubts: Doubts) {
    this.replay = replay;
    this.route = route;
    this.doubts = doubts;
    this.known = route.history.records(replay.store.currentRevision, Infinity);
    this.next = this.known.next().value;
  }

  apply(entry: Entry): void {
    const { replay, doubts } = this;
    const { store } = replay;
    const { rewind, checkpoint, index = 0 } = this.route;
    const isRepeated = entry.index <= index;
    const request = isRepeated || doubts.hasAny ? requestOf(entry) : undefined;
    const write = request?.put ?? request?.deleteRange ?? request?.txn ?? request?.leaseGrant ?? request?.leaseRevoke;
    // The checkpoint has the effects of the other entries.
    const isSkipped = isRepeated && write === undefined;
    const isAdmitted = !isSkipped && (!doubts.hasAny || request === undefined || doubts.admit(request, replay));
    replay.apply(isAdmitted ? entry : { ...entry, type: EntryType.Normal, data: emptyBytes });
    // An old etcd may have accepted a request that this replay has refused.
    const divergent = replay.divergentIndexes.at(-1) === entry.index ? requestOf(entry) : undefined;
    if (divergent !== undefined) doubts.noteLost(divergent, replay);
    // A state with doubts may give other versions and revisions, although the route is right.
    if (!doubts.hasAny) this.compare();
    if (rewind === undefined || entry.index !== index) return;
    // A rewind must arrive at the revision of the checkpoint. Without checksums, its last leaf may be an old one.
    const { revision = 0, isVerified = false } = checkpoint ?? {};
    if (revision > 0 && (isVerified ? store.currentRevision !== revision : store.currentRevision < revision))
      throw wrongRoute();
  }

  finish(): void {
    const { matches, mismatches } = this;
    const { rewind, hasNewer } = this.route;
    // The index of a checkpoint is no guess. So the route holds unless several records differ, and most of them.
    if (rewind === undefined && mismatches > Math.max(1, matches)) throw wrongRoute();
    // The newer checkpoint has the writes that this route has skipped.
    if (hasNewer === true && this.doubts.skippedRequests > 0) throw wrongRoute();
    if (rewind === undefined) return;
    // A rewind is a guess, so it needs a confirmation. A guess that skips no write counts as one.
    if (matches + Number(rewind.isFirstWrite) <= matchesPerMismatch * mismatches) throw wrongRoute();
    // With a doubt, the replay has skipped requests or comparisons, and the checkpoint itself is the better start.
    if (this.doubts.hasAny) throw wrongRoute();
  }

  private compare(): void {
    const { backend, currentRevision } = this.replay.store;
    for (; this.next && mainOf(this.next.position) <= currentRevision; this.next = this.known.next().value) {
      const { position, isTombstone, value, isVerified } = this.next;
      const made = backend.getRevision(mainOf(position), subOf(position), isTombstone);
      if (made !== undefined && equalBytes(made, value)) this.matches++;
      // A record with a checksum is right, so the replay is wrong.
      else if (isVerified) throw wrongRoute();
      else this.mismatches++;
    }
  }
}
