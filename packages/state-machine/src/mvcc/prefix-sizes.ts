import { prefixRangeEnd, type Sizes } from '@quorate/api';
import { latin1ToBytes, type Steps } from '@quorate/base';
import { clientKeysFrom, intervalEnd } from './interval.ts';
import { openEnd } from './key-index/index.ts';
import type { MvccStore } from './store.ts';
import { recordOverheadBytes } from './superseded-records.ts';

/** The prefix and the separator are latin1 strings. */
export interface PrefixSizesOptions {
  readonly prefix: string;
  readonly separator: string;
  readonly depth: number;
  readonly limit: number;
}

type Sums = { -readonly [Name in keyof Sizes]: number };

/** A folder or a single key. */
export interface SizedEntry extends Sums {
  readonly key: string;
  readonly isFolder: boolean;
  readonly depth: number;
}

export interface PrefixSizes {
  readonly total: Sizes;
  /** The largest entries in key order, with a folder before its content. */
  readonly entries: readonly SizedEntry[];
  readonly omitted: number;
}

const keysPerStep = 256;
/** A record of the history may need a read from the disk. */
const recordsPerStep = 16;
const bytesPerStep = 256 * 1024;
/** The search for the next revisions of a key passes its newer blocks again, so it collects many at once. */
export const revisionsPerSearch = 2048;

/**
 * Adds up the keys and their history below a prefix. The sizes of live keys are in memory, so only the history is read
 * from the database. The store may change between the steps, and a compaction need not wait.
 */
export function* measurePrefix(store: MvccStore, options: PrefixSizesOptions): Steps<PrefixSizes> {
  const { index, superseded } = store;
  const tree = new SizeTree(options);
  const history = new HistoryReader(store);
  const prefix = latin1ToBytes(options.prefix);
  const end = intervalEnd(prefixRangeEnd(prefix)) ?? openEnd;
  let next: Uint8Array | undefined = clientKeysFrom(prefix);
  while (next !== undefined) {
    const from: Uint8Array = next;
    const batch: { readonly key: string; readonly liveBytes: number; readonly hasHistory: boolean }[] = [];
    let bytes = 0;
    next = undefined;
    index.scan(from, end, (id) => {
      if (batch.length === keysPerStep || bytes > bytesPerStep) {
        next = index.keyBytes(id);
        return false;
      }
      bytes += index.keyLength(id);
      batch.push({ key: index.keyText(id), liveBytes: superseded.liveBytes(id), hasHistory: index.hasHistory(id) });
      return true;
    });
    for (const { key, liveBytes, hasHistory } of batch) {
      const sums = tree.visit(key);
      if (liveBytes > 0) sums.keys += 1;
      sums.liveBytes += liveBytes;
      if (hasHistory) yield* history.addTo(sums, latin1ToBytes(key));
    }
    yield;
  }
  return tree.finish();
}

class HistoryReader {
  private readonly store: MvccStore;
  private recordsInStep = 0;
  private bytesInStep = 0;

  constructor(store: MvccStore) {
    this.store = store;
  }

  /** Adds all records of the key, except for its current value. */
  *addTo(sums: Sums, key: Uint8Array): Steps<void> {
    for (let atMain = Number.POSITIVE_INFINITY; atMain > 0;) {
      const revisions = this.search(key, atMain);
      atMain = revisions.length < revisionsPerSearch ? 0 : (revisions.at(-1)?.main ?? 0) - 1;
      for (const { main, sub, isTombstone } of revisions) {
        // A compaction may have removed the record since the search.
        const length = this.store.backend.getRevision(main, sub, isTombstone)?.length;
        if (length === undefined) continue;
        sums.historyRecords += 1;
        sums.historyBytes += recordOverheadBytes + length;
        this.bytesInStep += length;
        if (++this.recordsInStep < recordsPerStep && this.bytesInStep < bytesPerStep) continue;
        this.recordsInStep = 0;
        this.bytesInStep = 0;
        yield;
      }
    }
  }

  /** Returns the next revisions up to `atMain`, newest first. It ends only between two main revisions. */
  private search(key: Uint8Array, atMain: number) {
    const { index } = this.store;
    const revisions: { readonly main: number; readonly sub: number; readonly isTombstone: boolean }[] = [];
    const id = index.find(key);
    if (id === 0) return revisions;
    index.forEachInHistory(id, atMain, (main, sub, isTombstone) => {
      if (revisions.length >= revisionsPerSearch && main !== revisions.at(-1)?.main) return false;
      revisions.push({ main, sub, isTombstone });
      return true;
    });
    return revisions;
  }
}

const bytesOf = (entry: Sizes): number => entry.liveBytes + entry.historyBytes;
const byKey = (a: SizedEntry, b: SizedEntry): number => (a.key === b.key ? a.depth - b.depth : a.key < b.key ? -1 : 1);
/** A folder is never after its content, so the largest entries include their folders. */
const bySize = (a: SizedEntry, b: SizedEntry): number => bytesOf(b) - bytesOf(a) || a.depth - b.depth || byKey(a, b);

function newEntry(key: string, isFolder: boolean, depth: number): SizedEntry {
  return { key, isFolder, depth, keys: 0, liveBytes: 0, historyRecords: 0, historyBytes: 0 };
}

/** Receives keys in ascending order. It keeps only the folders of the current key and the largest finished entries. */
class SizeTree {
  private readonly options: PrefixSizesOptions;
  /** The entries that contain the current key. The first one is the prefix itself. */
  private readonly open: SizedEntry[];
  private largest: SizedEntry[] = [];
  /** An entry after this one cannot be among the largest. */
  private smallest: SizedEntry | undefined;
  private count = 0;

  constructor(options: PrefixSizesOptions) {
    this.options = options;
    this.open = [newEntry(options.prefix, true, 0)];
  }

  /** Returns the innermost entry that contains the key. The caller adds the sizes of the key to it. */
  visit(key: string): Sums {
    const { separator, depth } = this.options;
    while (!this.innermost.isFolder || !key.startsWith(this.innermost.key)) this.close();
    for (let entry = this.innermost; entry.isFolder && entry.depth < depth; this.open.push(entry)) {
      // A separator at the start belongs to the name, as in `/registry/`.
      const cut = key.indexOf(separator, Math.max(1, entry.key.length));
      entry = newEntry(cut < 0 ? key : key.slice(0, cut + separator.length), cut >= 0, entry.depth + 1);
    }
    return this.innermost;
  }

  finish(): PrefixSizes {
    while (this.open.length > 1) this.close();
    this.dropSmaller();
    const { keys, liveBytes, historyRecords, historyBytes } = this.innermost;
    const entries = this.largest.sort(byKey);
    return { total: { keys, liveBytes, historyRecords, historyBytes }, entries, omitted: this.count - entries.length };
  }

  private get innermost(): SizedEntry {
    return this.open[this.open.length - 1] as SizedEntry;
  }

  private close(): void {
    const entry = this.open.pop() as SizedEntry;
    const parent = this.innermost;
    parent.keys += entry.keys;
    parent.liveBytes += entry.liveBytes;
    parent.historyRecords += entry.historyRecords;
    parent.historyBytes += entry.historyBytes;
    this.count += 1;
    if (this.smallest !== undefined && bySize(entry, this.smallest) > 0) return;
    if (this.largest.push(entry) === 2 * this.options.limit) this.dropSmaller();
  }

  private dropSmaller(): void {
    this.largest = this.largest.sort(bySize).slice(0, this.options.limit);
    this.smallest = this.largest.at(-1);
  }
}
