/** The store at one time. */
export interface Sample {
  readonly timeMs: number;
  readonly revision: number;
  /** The bytes of all records that this process has written up to then. */
  readonly writtenBytes: number;
}

export interface SpaceView {
  /** The oldest comes first, and the last one is of now. */
  readonly samples: readonly Sample[];
  readonly compactRevision: number;
  readonly inUseBytes: number;
  /** The most that a compaction of all history can free of what was overwritten. */
  readonly historyBytes: number;
  readonly quotaBytes: number;
  readonly hasNoSpace: boolean;
}

export interface Compaction {
  readonly revision: number;
  /** The history is younger than the retention. */
  readonly isEarly: boolean;
}

export const retentionMs = 3_600_000;
/** Below this share of the quota all history stays for the retention. */
const calmShare = 0.7;

/** Near the quota, history may take half of the space that the live data leaves, and is then cut to a quarter of it. */
export function decideCompaction(view: SpaceView): Compaction | undefined {
  const { samples, inUseBytes, historyBytes, quotaBytes } = view;
  const now = samples.at(-1) as Sample;
  const upTo = (sample: Sample | undefined, isEarly: boolean) =>
    sample !== undefined && sample.revision > Math.max(view.compactRevision, 1)
      ? { revision: sample.revision, isEarly }
      : undefined;
  // Deleted values are history too, but no count of writes shows them.
  if (view.hasNoSpace || inUseBytes >= quotaBytes) return upTo(now, true);
  const freeBytes = quotaBytes - inUseBytes;
  if (inUseBytes >= calmShare * quotaBytes && historyBytes >= freeBytes) {
    const keptBytes = (freeBytes + historyBytes) / 4;
    const isKept = ({ writtenBytes }: Sample) => now.writtenBytes - writtenBytes <= keptBytes;
    return upTo(samples.find(isKept), true);
  }
  const isOld = ({ timeMs }: Sample) => now.timeMs - timeMs >= retentionMs;
  return upTo(samples.findLast(isOld), false);
}
