import { countRevisions, type Descent, revisionBefore } from '@quorate/api';
import type { MvccStore } from '@quorate/state-machine';

/** The revision of the store at one time. */
export interface Sample {
  readonly timeMs: number;
  readonly revision: number;
}

export interface SpaceView {
  /** The oldest comes first, and the last one is of now. */
  readonly samples: readonly Sample[];
  readonly compactRevision: number;
  readonly descent: Descent;
  readonly superseded: Pick<MvccStore['superseded'], 'bytes' | 'revisionLeaving'>;
  readonly inUseBytes: number;
  readonly quotaBytes: number;
  /** A client compacts by itself, and relies on the history after its last compaction. */
  readonly clientCompacts: boolean;
}

export interface Compaction {
  readonly revision: number;
  /** The history is younger than the retention. */
  readonly isEarly: boolean;
  /** The memory of the key index is the reason, and not the quota. */
  readonly isForIndex?: boolean;
}

/** The size of the database or of the key index. */
export interface Usage {
  readonly inUseBytes: number;
  /** The part of `inUseBytes` that compactions can free. */
  readonly historyBytes: number;
  readonly limitBytes: number;
}

export const retentionMs = 3_600_000;
/** Below this share of the quota all history stays for the retention. */
export const calmShare = 0.7;
/** A database needs this share of the quota for the next writes. */
export const freeShare = 0.02;

export const isFull = (inUseBytes: number, quotaBytes: number): boolean => inUseBytes >= (1 - freeShare) * quotaBytes;

/**
 * Near the limit, history may take half of the space that the live data leaves, and is then cut to a quarter of it.
 * While a client compacts, history may take all of that space, and is then cut to three quarters.
 * @returns the bytes of history that a compaction leaves, or undefined if no compaction is due
 */
function historyToKeep({ inUseBytes, historyBytes, limitBytes }: Usage, clientCompacts: boolean): number | undefined {
  const freeBytes = (1 - freeShare) * limitBytes - inUseBytes;
  const isNear = inUseBytes >= calmShare * limitBytes && historyBytes >= freeBytes;
  if (!(clientCompacts ? isFull(inUseBytes, limitBytes) : isNear)) return undefined;
  return (clientCompacts ? 3 / 4 : 1 / 4) * (freeBytes + historyBytes);
}

/**
 * Keeps the key index within its memory. It assumes that all revisions take the same memory, because the index has no
 * values. If that frees too little, the next decision compacts more.
 */
export function decideIndexCompaction(view: SpaceView, index: Usage): Compaction | undefined {
  const keptBytes = historyToKeep(index, view.clientCompacts);
  if (keptBytes === undefined || view.superseded.bytes === 0) return undefined;
  const { revision } = view.samples.at(-1) as Sample;
  const revisions = countRevisions(view.descent, Math.max(view.compactRevision, 1), revision);
  const kept = keptBytes > 0 ? Math.floor((revisions * keptBytes) / index.historyBytes) : 0;
  return kept < revisions
    ? { revision: revisionBefore(view.descent, revision, kept), isEarly: true, isForIndex: true }
    : undefined;
}

/** Keeps the database within its quota, and the history within the retention. */
export function decideCompaction(view: SpaceView): Compaction | undefined {
  const { samples, superseded, inUseBytes, quotaBytes, clientCompacts } = view;
  const now = samples.at(-1) as Sample;
  const upTo = (wanted: number | undefined, isEarly: boolean) => {
    // The store also counts the records of a transaction that is not finished.
    const revision = Math.min(wanted ?? 0, now.revision);
    return revision > Math.max(view.compactRevision, 1) ? { revision, isEarly } : undefined;
  };
  const keptBytes = historyToKeep(
    { inUseBytes, historyBytes: superseded.bytes, limitBytes: quotaBytes },
    clientCompacts,
  );
  if (keptBytes !== undefined) return upTo(superseded.revisionLeaving(keptBytes), true);
  if (clientCompacts) return undefined;
  // The search begins at the oldest sample, because an hour of writes leaves tens of thousands of young samples.
  const firstYoung = samples.findIndex(({ timeMs }) => now.timeMs - timeMs < retentionMs);
  return upTo(samples[firstYoung - 1]?.revision, false);
}
