import { decodeStored, etcdserverpb } from '@quorate/api';
import { attempt, CodedError, crc32c, hasCode } from '@quorate/base';
import { type Entry, EntryType } from '@quorate/raft';
import { readV2Request } from '@quorate/state-machine';
import { type ScanEvent, scanWal, type WalMetadata } from '@quorate/storage';
import { isLogMarkedCut } from '../directory/cut-log.ts';
import { bootstrapTerm, type InspectionDeps } from '../directory/inspect-directory.ts';

export type Request = etcdserverpb.InternalRaftRequest;

/** The error for entries that cannot have produced the records. */
export const wrongRoute = (): CodedError =>
  new CodedError('salvage/wrong-route', 'the log does not match the database');

/** Entries of one term that a log has written in a row. */
interface EntryRun {
  readonly log: SalvagedLog;
  readonly term: number;
  readonly first: number;
  /** Counts the entry records before the first one of this run. */
  readonly ordinal: number;
  /** The checksum of each entry. It is 0 unless the entry has a request, whose id is unique. */
  readonly checksums: number[];
  /** The commit index up to the next gap. */
  readonly commit: { index: number };
}

const lastOf = ({ first, checksums }: EntryRun): number => first + checksums.length - 1;
const has = (run: EntryRun, index: number): boolean => run.first <= index && index <= lastOf(run);

/** Returns the request of an entry, unless it is a change of the members or of the version 2 store. */
export function requestOf({ type, data }: Entry): Request | undefined {
  if (type !== EntryType.Normal || data.length === 0) return undefined;
  return attempt(() => (readV2Request(data) ? undefined : decodeStored(etcdserverpb.InternalRaftRequest, data)));
}

/** Knows which entries a log still has, before and after its gaps. It holds no entry. */
export class SalvagedLog {
  readonly directory: string;
  readonly runs: EntryRun[] = [];
  metadata: WalMetadata | undefined;
  /** The highest index that any record shows. */
  highestIndex = 0;
  /** A crash or damage has destroyed the last records. */
  end: 'clean' | 'torn' | 'damaged' = 'clean';
  /** The log has its first entry, and is not that of a restore. */
  beginsEmpty = false;
  /** Quorate has created the log, which it does only without keys. etcd also creates a log for an old database. */
  beginsWithSyncMark = false;
  private commit = { index: 0 };
  private ordinal = 0;
  private mayBeRestored = false;
  private hasSyncMarks = false;

  private constructor(directory: string) {
    this.directory = directory;
  }

  /** @returns undefined if the directory has no log */
  static async read(deps: InspectionDeps, directory: string): Promise<SalvagedLog | undefined> {
    const log = new SalvagedLog(directory);
    try {
      await scanWal(deps, directory, (event) => log.add(event));
    } catch (error) {
      if (hasCode(error, 'wal/not-found')) return undefined;
      throw error;
    }
    if (log.end === 'clean' && (await isLogMarkedCut(deps.disk, directory))) log.end = 'torn';
    return log;
  }

  /** Returns the term and the checksum of an entry, if the log has it as committed. */
  committedAt(index: number): { readonly term: number; readonly checksum: number } | undefined {
    const run = this.runs.find((one) => has(one, index) && index <= one.commit.index);
    return run && { term: run.term, checksum: run.checksums[index - run.first] as number };
  }

  /** Yields the indexes of the committed entries. */
  *committedIndexes(): Generator<number> {
    for (const run of this.runs)
      for (let index = run.first; index <= Math.min(lastOf(run), run.commit.index); index++) yield index;
  }

  /** Visits all intact entries, also those that later ones have replaced. */
  async visitAll(deps: InspectionDeps, visit: (entry: Entry) => void, pause?: () => Promise<void>): Promise<void> {
    await scanWal(deps, this.directory, (event) => event.kind === 'entry' && visit(event.entry), { pause });
  }

  private add(event: ScanEvent): void {
    switch (event.kind) {
      case 'entry':
        this.addEntry(event.entry);
        return;
      case 'state':
        this.commit.index = Math.max(this.commit.index, event.state.commit);
        this.highestIndex = Math.max(this.highestIndex, event.state.commit);
        return;
      case 'snapshot': {
        const { index, term } = event.snapshot;
        if (index === 0) return;
        this.mayBeRestored ||= term <= bootstrapTerm;
        // A snapshot from the leader replaces the entries that are not committed.
        if (!this.runs.some((run) => has(run, index) && run.term === term)) this.dropFrom(this.commit.index + 1);
        return;
      }
      case 'metadata':
        this.metadata ??= event.metadata;
        return;
      case 'sync':
        this.beginsWithSyncMark ||= this.ordinal === 0;
        this.hasSyncMarks = true;
        if (this.end === 'torn') this.end = 'damaged';
        return;
      case 'block-end':
        if (this.hasSyncMarks && this.end === 'clean') this.end = 'torn';
        return;
      case 'gap':
        this.end = event.mayBeTorn ? 'torn' : 'damaged';
        this.commit = { index: 0 };
        this.mayBeRestored = true;
        return;
      default:
        event satisfies never;
    }
  }

  private addEntry({ index, term, type, data }: Entry): void {
    const { runs, commit } = this;
    const run = runs.at(-1);
    const checksum = type === EntryType.Normal ? crc32c(0, data) : 0;
    if (run?.commit === commit && run.term === term && lastOf(run) + 1 === index && this.isNext(run))
      run.checksums.push(checksum);
    else {
      this.dropFrom(index);
      runs.push({ log: this, term, first: index, ordinal: this.ordinal, checksums: [checksum], commit });
    }
    this.beginsEmpty ||= term > bootstrapTerm && !this.mayBeRestored && runs[0]?.first === 1;
    // A misplaced block can repeat old entries after the end of the log.
    if (index > this.highestIndex) [this.highestIndex, this.end] = [index, 'clean'];
    this.ordinal += 1;
  }

  private isNext(run: EntryRun): boolean {
    return run.ordinal + run.checksums.length === this.ordinal;
  }

  /** Only the records since the last gap are certainly in the order in which they were written. */
  private dropFrom(index: number): void {
    const recent = this.runs.filter((run) => run.commit === this.commit && lastOf(run) >= index);
    if (recent.some((run) => lastOf(run) === this.highestIndex)) this.highestIndex = index - 1;
    for (const { checksums, first } of recent) checksums.length = Math.max(0, index - first);
  }
}

/** The entries of a run from `first` to `last`. */
interface Link {
  readonly run: EntryRun;
  readonly first: number;
  readonly last: number;
}

/** The entries that follow an index without a gap, from the logs of one history. */
export class EntryChain {
  /** It is the given index if no entry follows. */
  readonly lastIndex: number;
  private readonly links: Link[] = [];

  constructor(logs: readonly SalvagedLog[], afterIndex: number, afterTerm = 0) {
    const runs = logs.flatMap((log) => log.runs).filter(({ checksums }) => checksums.length > 0);
    let link = linkAt(runs, afterIndex + 1, afterTerm);
    for (; link !== undefined; link = linkAt(runs, link.last + 1, link.run.term)) this.links.push(link);
    this.lastIndex = this.links.at(-1)?.last ?? afterIndex;
  }

  async visit(deps: InspectionDeps, visit: (entry: Entry) => void, pause?: () => Promise<void>): Promise<void> {
    const { links } = this;
    for (let at = 0, next = links[0]?.first ?? 0; at < links.length;) {
      const [{ log }, firstIndex] = [(links[at] as Link).run, next];
      let ordinal = 0;
      const visitEntry = (entry: Entry) => {
        const [link, place] = [links[at], ordinal++];
        if (link?.run.log !== log || place !== link.run.ordinal + next - link.run.first || entry.index !== next) return;
        if (next++ === link.last) at++;
        visit(entry);
      };
      await log.visitAll(deps, visitEntry, pause);
      if (next === firstIndex) throw new Error(`entry ${next} could not be read again in ${log.directory}`);
    }
  }
}

/** An entry that is not known to be committed counts unless a later leader has written at or before its index. */
function linkAt(runs: readonly EntryRun[], first: number, termMin: number): Link | undefined {
  const found = runs.filter((run) => has(run, first) && run.term >= termMin).sort((a, b) => lastOf(b) - lastOf(a));
  const committed = found.find(({ commit }) => first <= commit.index);
  if (committed) return { run: committed, first, last: Math.min(lastOf(committed), committed.commit.index) };
  const [run] = found.sort((a, b) => b.term - a.term);
  if (run === undefined) return undefined;
  const last = runs.reduce((end, one) => (one.term > run.term ? Math.min(end, one.first - 1) : end), lastOf(run));
  return last < first ? undefined : { run, first, last };
}
