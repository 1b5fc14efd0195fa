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
}

export const retentionMs = 3_600_000;
/** Below this share of the quota all history stays for the retention. */
export const calmShare = 0.7;
/** A database needs this share of the quota for the next writes. */
export const freeShare = 0.02;

export const isFull = (inUseBytes: number, quotaBytes: number): boolean => inUseBytes >= (1 - freeShare) * quotaBytes;

/**
 * Near the quota, history may take half of the space that the live data leaves, and is then cut to a quarter of it.
 * While a client compacts, history may take all of that space, and is then cut to three quarters.
 */
export function decideCompaction(view: SpaceView): Compaction | undefined {
  const { samples, superseded, inUseBytes, quotaBytes, clientCompacts } = view;
  const now = samples.at(-1) as Sample;
  const upTo = (wanted: number | undefined, isEarly: boolean) => {
    // The store also counts the records of a transaction that is not finished.
    const revision = Math.min(wanted ?? 0, now.revision);
    return revision > Math.max(view.compactRevision, 1) ? { revision, isEarly } : undefined;
  };
  const freeBytes = (1 - freeShare) * quotaBytes - inUseBytes;
  const isNear = inUseBytes >= calmShare * quotaBytes && superseded.bytes >= freeBytes;
  if (clientCompacts ? isFull(inUseBytes, quotaBytes) : isNear) {
    const keptShare = clientCompacts ? 3 / 4 : 1 / 4;
    return upTo(superseded.revisionLeaving(keptShare * (freeBytes + superseded.bytes)), true);
  }
  if (clientCompacts) return undefined;
  // The search begins at the oldest sample, because an hour of writes leaves tens of thousands of young samples.
  const firstYoung = samples.findIndex(({ timeMs }) => now.timeMs - timeMs < retentionMs);
  return upTo(samples[firstYoung - 1]?.revision, false);
}
