import { CodedError, crc32c } from '@quorate/base';
import { EntryType } from '@quorate/raft';
import { mayChangeMembership } from '@quorate/state-machine';
import {
  type Entry,
  type HardState,
  parseSegmentName,
  visitWal,
  type WalDeps,
  type WalMetadata,
  type WalRecord,
  type WalSnapshot,
} from '@quorate/storage';

/**
 * Two logs with the same request at the same index and term have the same beginning: a request has a unique id, unlike
 * an empty entry.
 */
export type EntrySample = readonly [index: number, term: number, checksum: number];

export const sampleOf = ({ index, term, data }: Entry): EntrySample => [index, term, crc32c(0, data)];

const lastRequestsMax = 32;

export interface LogOverview {
  readonly segments: number;
  /** Undefined if the log has no metadata, which is a fault. */
  readonly metadata: WalMetadata | undefined;
  /** The range of the entries; undefined if there are none. */
  readonly entries: { readonly first: number; readonly last: number; readonly lastTerm: number } | undefined;
  readonly state: HardState;
  /** The snapshots that the log has recorded. */
  readonly snapshots: readonly WalSnapshot[];
  /** The last entry. A log may end with a snapshot, after a restore or after the leader has sent one. */
  readonly last: { readonly index: number; readonly term: number };
  readonly confChanges: readonly Entry[];
  readonly lastRequests: readonly EntrySample[];
  /** The index of the last request that is not about the members. */
  readonly lastWriteIndex: number;
  /** The reason why the log cannot be read to its end. */
  readonly error: CodedError | undefined;
}

/** Reads the log from the segment with the entry `fromIndex`. */
export async function describeLog(
  deps: Pick<WalDeps, 'disk' | 'clock' | 'logger'>,
  directory: string,
  fromIndex = 0,
): Promise<LogOverview> {
  const [requests, confChanges]: [Entry[], Entry[]] = [[], []];
  let lastWriteIndex = 0;
  let metadata: WalMetadata | undefined;
  let entries: LogOverview['entries'];
  let state: HardState = { term: 0, vote: 0n, commit: 0 };
  const snapshots: WalSnapshot[] = [];
  const visit = (record: WalRecord): void => {
    switch (record.kind) {
      case 'metadata':
        metadata = record.metadata;
        break;
      case 'entry': {
        const { index, term, type, data } = record.entry;
        // An entry replaces those after it, which a new leader did not have.
        entries = { first: Math.min(entries?.first ?? index, index), last: index, lastTerm: term };
        for (const list of [requests, confChanges]) while ((list.at(-1)?.index ?? 0) >= index) list.pop();
        if (type === EntryType.ConfChange) confChanges.push(record.entry);
        if (type !== EntryType.Normal || data.length === 0) break;
        if (requests.push(record.entry) > lastRequestsMax) requests.shift();
        if (!mayChangeMembership(data)) lastWriteIndex = index;
        break;
      }
      case 'state':
        state = record.state;
        break;
      case 'snapshot':
        if (record.snapshot.index > 0) snapshots.push(record.snapshot);
        break;
      default:
        record satisfies never;
    }
  };
  let error: CodedError | undefined;
  try {
    await visitWal(deps, directory, fromIndex, visit);
  } catch (thrown) {
    if (!(thrown instanceof CodedError)) throw thrown;
    error = thrown;
  }
  const names = await deps.disk.list(directory);
  const segments = names.filter((name) => parseSegmentName(name) !== undefined).length;
  const ends = [{ index: entries?.last ?? 0, term: entries?.lastTerm ?? 0 }, ...snapshots];
  const { index, term } = ends.reduce((newest, one) => (one.index > newest.index ? one : newest));
  const lastRequests = requests.map(sampleOf);
  return {
    segments,
    metadata,
    entries,
    state,
    snapshots,
    last: { index, term },
    confChanges,
    lastRequests,
    lastWriteIndex,
    error,
  };
}
