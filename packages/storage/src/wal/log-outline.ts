import { crc32c } from '@quorate/base';
import { type ScanEvent, scanWal } from './scan-wal.ts';
import type { Entry, HardState, WalDeps, WalMetadata, WalSnapshot } from './types.ts';
import { type WalError, walError } from './wal-error.ts';

type ReadDeps = Pick<WalDeps, 'disk' | 'clock' | 'logger'>;

/** Entries of one term that were written in a row. The next run, or the end of the log, limits them. */
interface Run {
  readonly index: number;
  readonly term: number;
  /** Counts the entry records before the first one of this run. */
  readonly ordinal: number;
}

/** The end of a log, from its last gap on. A snapshot from the leader also leaves a gap between the entries. */
export class LogEnd {
  /** All entries from `firstIndex` to `lastIndex` are intact. It is undefined if no entry follows the last gap. */
  firstIndex: number | undefined;
  lastIndex = 0;
  /** It is undefined if a later hard state may be lost. */
  hardState: HardState | undefined;
  /** The damage before this part of the log. */
  errors: readonly WalError[] = [];
  runs: Run[] = [];

  termAt(index: number): number | undefined {
    return this.runAt(index)?.term;
  }

  /** @internal */
  runAt(index: number): Run | undefined {
    return index > this.lastIndex ? undefined : this.runs.findLast((run) => run.index <= index);
  }

  /** @internal */
  isBehind({ hardState: other, lastIndex }: LogEnd): boolean {
    const { term = 0, commit = 0 } = this.hardState ?? {};
    if (other !== undefined && (other.term > term || other.commit > commit)) return true;
    // Only the leader of a later term makes a log shorter.
    return lastIndex > this.lastIndex && (other?.term ?? term) === term;
  }

  /** Tells whether the log has all that followed this entry, including the last term and vote. */
  continues(index: number): boolean {
    return this.hardState !== undefined && (this.firstIndex ?? Infinity) <= index + 1 && index <= this.lastIndex;
  }
}

/** What a log that may be damaged still has. */
export interface LogOutline {
  readonly end: LogEnd;
  readonly metadata: WalMetadata | undefined;
  /** The snapshots that the log has recorded. */
  readonly snapshots: readonly WalSnapshot[];
  /** The checksums of the data of those entries in {@link OutlineOptions.sampled} that the log has anywhere. */
  readonly samples: ReadonlyMap<number, number>;
  /** Records follow the end, and the log has no marks that would show whether they were durable. */
  readonly isEndUncertain: boolean;
  /** The end is followed by a gap that a crash can explain. */
  readonly isTorn: boolean;
  /** A sync mark precedes the first entry. Quorate has then created the log, which it does only without keys. */
  readonly beginsWithSyncMark: boolean;
  readonly crc: number;
}

export interface OutlineOptions {
  /** This entry is known to have been durable, so a crash cannot explain a gap before it. */
  readonly durableIndex: number;
  readonly sampled?: ReadonlySet<number>;
  /** The outline leaves out the segments that end before this index. */
  readonly fromIndex?: number;
}

/** Reads a whole log, and keeps none of its entries. @throws WalError wal/not-found, wal/metadata-conflict */
export async function outlineLog(deps: ReadDeps, directory: string, options: OutlineOptions): Promise<LogOutline> {
  const outliner = new Outliner(options);
  const crc = await scanWal(deps, directory, (event) => outliner.add(event), options);
  const { beforeTear, metadata, snapshots, samples, hasSyncMarks, beginsWithSyncMark, hasConflict } = outliner;
  if (hasConflict) throw walError('wal/metadata-conflict', 'wal: conflicting metadata found');
  const end = beforeTear ?? outliner.end;
  // A misplaced block repeats old records, and may have overwritten the true end.
  const { parts } = outliner;
  if (parts.slice(0, beforeTear && parts.indexOf(beforeTear)).some((part) => end.isBehind(part)))
    end.hardState = undefined;
  const isEndUncertain = beforeTear !== undefined && outliner.end.firstIndex !== undefined && !hasSyncMarks;
  return {
    end,
    metadata,
    snapshots,
    samples,
    isEndUncertain,
    isTorn: beforeTear !== undefined || outliner.endsAtBlock,
    beginsWithSyncMark,
    crc,
  };
}

class Outliner {
  end = new LogEnd();
  /** The log ends here, unless a later record shows that the gap after it is damage. */
  beforeTear: LogEnd | undefined;
  /** The parts before the gaps. */
  readonly parts: LogEnd[] = [];
  metadata: WalMetadata | undefined;
  hasConflict = false;
  hasSyncMarks = false;
  endsAtBlock = false;
  beginsWithSyncMark = false;
  readonly snapshots: WalSnapshot[] = [];
  readonly samples = new Map<number, number>();
  private readonly options: OutlineOptions;
  private ordinal = 0;
  /** A recorded snapshot that the entries do not lead to. It replaces them when the log continues after it. */
  private received: WalSnapshot | undefined;

  constructor(options: OutlineOptions) {
    this.options = options;
  }

  add(event: ScanEvent): void {
    switch (event.kind) {
      case 'entry':
        this.addEntry(event.entry);
        return;
      case 'state':
        if (this.received !== undefined && event.state.commit >= this.received.index) this.install(this.received);
        this.end.hardState = event.state;
        return;
      case 'snapshot':
        if (event.snapshot.index === 0) return;
        this.snapshots.push(event.snapshot);
        if (event.snapshot.index >= (this.end.firstIndex ?? 0)) this.received = event.snapshot;
        return;
      case 'metadata':
        this.metadata ??= event.metadata;
        this.hasConflict ||=
          this.metadata.nodeId !== event.metadata.nodeId || this.metadata.clusterId !== event.metadata.clusterId;
        return;
      case 'sync':
        this.hasSyncMarks = true;
        this.beginsWithSyncMark ||= this.ordinal === 0;
        this.beforeTear = undefined;
        return;
      case 'block-end':
        this.endsAtBlock = this.hasSyncMarks;
        return;
      case 'gap': {
        const { end } = this;
        const last = this.beforeTear ?? end;
        this.beforeTear = event.mayBeTorn && last.lastIndex >= this.options.durableIndex ? last : undefined;
        this.parts.push(end);
        this.received = undefined;
        this.end = new LogEnd();
        this.end.errors = [...end.errors, event.error].slice(0, errorsMax);
        return;
      }
      default:
        event satisfies never;
    }
  }

  private install({ index, term }: WalSnapshot): void {
    const { end } = this;
    this.received = undefined;
    // After a gap, the record may be that of an old snapshot, with lost entries after it.
    if (end.termAt(index) === term || (end.firstIndex === undefined && end.errors.length > 0)) return;
    if (index < (end.firstIndex ?? 0)) return;
    [end.firstIndex, end.lastIndex, end.runs] = [index + 1, index, []];
  }

  private addEntry({ index, term, data }: Entry): void {
    if (this.received !== undefined && index > this.received.index) this.install(this.received);
    const { end, options } = this;
    const follows = end.firstIndex !== undefined && index === end.lastIndex + 1;
    if (!follows) {
      end.runs = index > end.lastIndex ? [] : end.runs.filter((run) => run.index < index);
      if (end.runs.length === 0) end.firstIndex = index;
    }
    if (!follows || end.runs.at(-1)?.term !== term) end.runs.push({ index, term, ordinal: this.ordinal });
    end.lastIndex = index;
    this.ordinal += 1;
    if (options.sampled?.has(index) === true) this.samples.set(index, crc32c(0, data));
  }
}

const errorsMax = 16;

/**
 * Visits the entries of the end of a log after an index, in their order. It leaves out the entries that later ones have
 * replaced.
 * @param pause is called every few milliseconds. The reader continues when the promise resolves.
 */
export async function visitLogEnd(
  deps: ReadDeps,
  directory: string,
  end: LogEnd,
  { afterIndex, lastIndex = end.lastIndex }: { readonly afterIndex: number; readonly lastIndex?: number },
  visit: (entry: Entry) => void,
  pause?: () => Promise<void>,
): Promise<void> {
  let next = afterIndex + 1;
  let ordinal = 0;
  const visitEvent = (event: ScanEvent) => {
    if (event.kind !== 'entry') return;
    const isFinal = ordinal++ >= (end.runAt(next)?.ordinal ?? Infinity);
    if (!isFinal || event.entry.index !== next || next > lastIndex) return;
    visit(event.entry);
    next += 1;
  };
  await scanWal(deps, directory, visitEvent, { pause });
  if (next <= lastIndex) throw walError('wal/corrupt', `wal: entry ${next} could not be read again in ${directory}`);
}
