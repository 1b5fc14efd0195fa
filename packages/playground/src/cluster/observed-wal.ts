import type { Entry, HardState } from '@quorate/raft';
import type { Wal, WalSnapshot } from '@quorate/storage';
import {
  cellsMax,
  type DiskView,
  type Explanation,
  type HardStateView,
  type RecordContent,
  type WalView,
} from '../model/views.ts';
import { entriesOf, listOf, nameOf } from '../model/words.ts';
import type { ReadyTracker } from './ready-tracker.ts';
import { entryViewOf } from './register.ts';

export const emptyDisk: DiskView = { term: 0, vote: 0, committed: 0, snapshotIndex: 0, entries: [] };
export const emptyWal: WalView = { records: [], syncedNumber: 0, syncedOffset: 0 };

const hardStateViewOf = ({ term, vote, commit }: HardState): HardStateView => ({
  term,
  vote: Number(vote),
  committed: commit,
});

/** Returns the content of a log after these records. */
export function afterAppend(disk: DiskView, state: HardState | undefined, entries: readonly Entry[]): DiskView {
  const kept = disk.entries.filter(({ index }) => index < (entries[0]?.index ?? Number.POSITIVE_INFINITY));
  const hardState = state && hardStateViewOf(state);
  return {
    ...disk,
    ...hardState,
    entries: entries.length === 0 ? disk.entries : [...kept, ...entries.map(entryViewOf)],
  };
}

/** A restart ignores entries after a snapshot that are older than it. */
function afterSnapshot(disk: DiskView, { index, term }: WalSnapshot): DiskView {
  const continues = disk.entries.some((entry) => entry.index === index + 1 && entry.term >= term);
  return {
    ...disk,
    snapshotIndex: index,
    entries: continues ? disk.entries.filter((entry) => entry.index > index) : [],
  };
}

export interface ObservedWalDeps {
  readonly id: number;
  readonly wal: Wal;
  readonly readies: ReadyTracker;
  readonly onStep: (step: Explanation) => void;
}

/** Passes each call to the write-ahead log of the server, and keeps track of what that has synced. */
export class ObservedWal {
  /** What a restart would find. */
  synced: DiskView;
  view: WalView;
  /** The view without the records that a crash loses. */
  syncedView: WalView;
  private readonly deps: ObservedWalDeps;
  private appended: DiskView;
  /** A snapshot counts only once the commit index in the log has reached it. */
  private uncommittedSnapshot: WalSnapshot | undefined;
  private isFlushing = false;
  /** The log begins this sync when the one in progress ends. */
  private queued: Promise<void> | undefined;

  /** @param earlier the records that the previous process has synced */
  constructor(deps: ObservedWalDeps, content: DiskView, earlier: WalView) {
    this.deps = deps;
    this.synced = content;
    this.appended = content;
    this.view = { ...earlier, syncedOffset: deps.wal.offset };
    this.syncedView = this.view;
  }

  private addRecords(contents: readonly RecordContent[]): void {
    const { records } = this.view;
    const next = (records.at(-1)?.number ?? 0) + 1;
    const added = contents.map((content, i) => ({ ...content, number: next + i }));
    this.view = { ...this.view, records: [...records, ...added].slice(-cellsMax) };
  }

  append(state: HardState | undefined, entries: readonly Entry[]): void {
    const { id, wal, readies, onStep } = this.deps;
    wal.append(state, entries);
    this.addRecords(entries.map((entry) => ({ kind: 'entry', ...entryViewOf(entry) })));
    if (state !== undefined) this.addRecords([{ kind: 'state', ...hardStateViewOf(state) }]);
    this.appended = afterAppend(this.appended, state, []);
    this.adoptSnapshot();
    this.appended = afterAppend(this.appended, undefined, entries);
    readies.appended();
    const parts = listOf([...(entries.length > 0 ? [entriesOf(entries)] : []), ...(state ? ['its hard state'] : [])]);
    const end = wal.mustSync ? '' : '; a new commit index alone needs no sync';
    onStep({ by: 'Wal.append', text: `${nameOf(id)} adds ${parts} to the buffer of its WAL${end}.` });
  }

  saveSnapshot(snapshot: WalSnapshot): Promise<void> {
    const { id, wal, onStep } = this.deps;
    this.addRecords([{ kind: 'snapshot', index: snapshot.index }]);
    this.uncommittedSnapshot = snapshot;
    this.adoptSnapshot();
    const synced = this.track(wal.saveSnapshot(snapshot));
    const text = `${nameOf(id)} has synced the file of snapshot ${snapshot.index}, and records it in the WAL.`;
    onStep({ by: 'Wal.saveSnapshot', text });
    return synced;
  }

  private adoptSnapshot(): void {
    const snapshot = this.uncommittedSnapshot;
    if (snapshot === undefined || snapshot.index > this.appended.committed) return;
    this.appended = afterSnapshot(this.appended, snapshot);
    this.uncommittedSnapshot = undefined;
  }

  sync(): Promise<void> {
    const { wal } = this.deps;
    return wal.mustSync ? this.track(wal.sync()) : wal.sync();
  }

  /** Returns a promise that resolves after the step is explained. */
  private track(flush: Promise<void>): Promise<void> {
    if (this.isFlushing) this.queued = flush;
    else this.follow(flush);
    return flush.then(() => {});
  }

  private follow(flush: Promise<void>): void {
    const { id, wal, readies, onStep } = this.deps;
    const content = this.appended;
    const { records } = this.view;
    const end = { syncedNumber: records.at(-1)?.number ?? 0, syncedOffset: wal.offset };
    const finishReadies = readies.syncStarted();
    this.isFlushing = true;
    const finish = () => {
      const { queued } = this;
      this.synced = content;
      this.syncedView = { records, ...end };
      this.view = { ...this.view, ...end };
      this.isFlushing = false;
      this.queued = undefined;
      finishReadies();
      onStep({
        by: 'Wal.flush',
        text: `${nameOf(id)} has written and synced its WAL, so the records survive a crash.`,
      });
      if (queued !== undefined) this.follow(queued);
    };
    // The caller of the sync handles its failure.
    flush.then(finish, () => {});
  }

  release(index: number): Promise<void> {
    return this.deps.wal.release(index);
  }

  purge(countMax: number): Promise<string[]> {
    return this.deps.wal.purge(countMax);
  }
}
