import { type Logger, messageOf } from '@quorate/base';
import { type Entry, RaftError, type Storage } from '@quorate/raft';
import type { EntryPlace, EntryReader, SkippedEntries } from '@quorate/storage';

export interface SkippedLogDeps {
  readonly logger: Logger;
  readonly reader: Pick<EntryReader, 'read' | 'close'>;
  /** The entries after the skipped entries. */
  readonly newer: Storage;
}

/**
 * Extends a log by the entries that a start has left in the write-ahead log, for a follower that needs them. They are
 * committed and applied, so only a leader reads them. After any problem they count as compacted, and the follower gets
 * a snapshot.
 *
 *     firstIndex()   segments   |   newer   lastIndex()
 */
export class SkippedLog implements Storage {
  private readonly deps: SkippedLogDeps;
  private readonly lastSkipped: number;
  /** The places of the entries up to `lastSkipped`. */
  private places: readonly EntryPlace[];
  /** The term of the entry before the first place. */
  private previousTerm: number;
  /** Raft reads the same entries for each heartbeat response of a probed follower. */
  private lastRead: { readonly key: string; readonly entries: readonly Entry[] } | undefined;

  constructor(deps: SkippedLogDeps, skipped: Pick<SkippedEntries, 'last' | 'places' | 'previousTerm'>) {
    this.deps = deps;
    this.lastSkipped = skipped.last.index;
    this.places = skipped.places;
    this.previousTerm = skipped.previousTerm;
  }

  /** Drops the entries up to an index, and closes the segments when no entry is left. */
  compact(index: number): void {
    const count = this.isContiguous ? Math.min(index + 1 - this.firstIndex(), this.places.length) : this.places.length;
    if (count <= 0) return;
    this.previousTerm = (this.places[count - 1] as EntryPlace).term;
    this.places = this.places.slice(count);
    this.lastRead = undefined;
    // The segments were only read, so a failure to close them loses nothing.
    if (this.places.length === 0) this.deps.reader.close().catch(() => {});
  }

  initialState(): ReturnType<Storage['initialState']> {
    return this.deps.newer.initialState();
  }

  snapshot(): ReturnType<Storage['snapshot']> {
    return this.deps.newer.snapshot();
  }

  lastIndex(): number {
    return this.deps.newer.lastIndex();
  }

  firstIndex(): number {
    return this.deps.newer.firstIndex() - (this.isContiguous ? this.places.length : 0);
  }

  term(index: number): number {
    if (!this.has(index + 1)) return this.deps.newer.term(index);
    return this.places[index - this.firstIndex()]?.term ?? this.previousTerm;
  }

  entries(lo: number, hi: number, maxSize: number): readonly Entry[] {
    if (!this.has(lo)) return this.deps.newer.entries(lo, hi, maxSize);
    // Raft takes a shorter result for one that has reached `maxSize`, and then asks for the newer entries.
    const end = Math.min(hi, this.lastSkipped + 1);
    const key = `${lo} ${end} ${maxSize}`;
    if (this.lastRead?.key !== key) this.lastRead = { key, entries: this.read(lo, end, maxSize) };
    return this.lastRead.entries;
  }

  /** It is false after a received snapshot, or after a compaction of the newer entries. */
  private get isContiguous(): boolean {
    return this.places.length > 0 && this.deps.newer.firstIndex() === this.lastSkipped + 1;
  }

  private has(index: number): boolean {
    return index <= this.lastSkipped && index >= this.firstIndex();
  }

  private read(lo: number, hi: number, maxSize: number): Entry[] {
    const first = this.firstIndex();
    const entries: Entry[] = [];
    let size = 0;
    try {
      for (const place of this.places.slice(lo - first, hi - first)) {
        size += place.length;
        if (size > maxSize && entries.length > 0) break;
        entries.push(this.deps.reader.read(place));
      }
      return entries;
    } catch (error) {
      this.deps.logger.warn('dropped the entries for a slow follower', { error: messageOf(error) });
      this.compact(this.lastSkipped);
      throw new RaftError('raft/compacted', 'requested index is unavailable due to compaction');
    }
  }
}
