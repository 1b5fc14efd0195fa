import { type Entry, EntryType, type MemoryStorage } from '@quorate/raft';
import { type EntrySample, sampleOf } from '@quorate/recovery';

export type LogComparison = 'same' | 'different' | 'unknown';

/** The committed entries that a member has in memory. */
export interface AppliedLog {
  readonly raftStorage: Pick<MemoryStorage, 'firstIndex' | 'entries'>;
  readonly appliedIndex: () => number;
}

/** The last entries are sampled one by one, and earlier ones at doubling distances, for a member that lags. */
const denseCount = 8;
const sampleCount = 32;
/** A request has the samples of the start and those of now. */
export const samplesMax = 2 * sampleCount;

const isRequest = ({ type, data }: Entry): boolean => type === EntryType.Normal && data.length > 0;

function sampleAt({ raftStorage, appliedIndex }: AppliedLog, index: number) {
  if (index < raftStorage.firstIndex() || index > appliedIndex()) return undefined;
  const [entry] = raftStorage.entries(index, index + 1, Number.POSITIVE_INFINITY);
  return entry && { isRequest: isRequest(entry), sample: sampleOf(entry) };
}

/** Returns samples of the applied requests, the newest first. */
export function sampleEntries(log: AppliedLog): EntrySample[] {
  const distances = Array.from({ length: sampleCount }, (_, i) =>
    i < denseCount ? i : denseCount * 2 ** (i - denseCount),
  );
  const found = distances.map((distance) => sampleAt(log, log.appliedIndex() - distance));
  return found.flatMap((each) => (each?.isRequest === true ? [each.sample] : []));
}

/** Tells whether the log has a request after the applied entries. */
export function hasPendingRequests(
  log: AppliedLog & { readonly raftStorage: Pick<MemoryStorage, 'lastIndex'> },
): boolean {
  const { raftStorage } = log;
  const first = log.appliedIndex() + 1;
  if (first < raftStorage.firstIndex()) return true;
  for (let index = raftStorage.lastIndex(); index >= first; index--)
    if (raftStorage.entries(index, index + 1, Number.POSITIVE_INFINITY).some(isRequest)) return true;
  return false;
}

/**
 * Compares all samples that this log has. Raft may have appended the same entries to two logs that differ before them.
 */
export function compareEntries(log: AppliedLog, samples: readonly EntrySample[]): LogComparison {
  const matches = samples.flatMap((sample) => {
    const own = sampleAt(log, sample[0]);
    return own === undefined ? [] : String(own.sample) === String(sample);
  });
  if (matches.length === 0) return 'unknown';
  return matches.includes(false) ? 'different' : 'same';
}
