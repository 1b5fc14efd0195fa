import {
  type HardState,
  parseSegmentName,
  visitWal,
  type WalDeps,
  type WalMetadata,
  type WalRecord,
  type WalSnapshot,
} from '@quorate/storage';
import { failureText, isOperational } from '../failures.ts';

export interface LogOverview {
  readonly segments: number;
  /** Undefined if the log has no metadata, which is a fault. */
  readonly metadata: WalMetadata | undefined;
  /** The range of the entries; undefined if there are none. */
  readonly entries: { readonly first: number; readonly last: number; readonly lastTerm: number } | undefined;
  readonly state: HardState;
  /** The snapshots that the log has recorded. */
  readonly snapshots: readonly WalSnapshot[];
  /** The reason why the log cannot be read to its end. */
  readonly problem: string | undefined;
}

export async function describeLog(deps: WalDeps, directory: string): Promise<LogOverview> {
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
        const { index, term } = record.entry;
        // An entry replaces those after it, which a new leader did not have.
        entries = { first: Math.min(entries?.first ?? index, index), last: index, lastTerm: term };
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
  let problem: string | undefined;
  try {
    await visitWal(deps, directory, 0, visit);
  } catch (error) {
    if (!isOperational(error)) throw error;
    problem = failureText(error);
  }
  const names = await deps.disk.list(directory);
  const segments = names.filter((name) => parseSegmentName(name) !== undefined).length;
  return { segments, metadata, entries, state, snapshots, problem };
}
