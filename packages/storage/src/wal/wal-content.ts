import { type Clock, copyBytes, type Disk, type DiskFile, equalBytes, type OpenOptions } from '@quorate/base';
import { instanceFileName, isInnerCopy } from '../datadir/layout.ts';
import type { EntryPlace } from './entry-reader.ts';
import { decodeEntry, decodeHardState, decodeWalSnapshot } from './raft-codec.ts';
import { RecordType } from './record-encoder.ts';
import { type ReadEnd, RecordReader, type RecordView } from './record-reader.ts';
import { areConsecutive, parseSegmentName, type SegmentName, searchSegment } from './segment-name.ts';
import { type Entry, emptyHardState, type HardState, type WalDeps, type WalSnapshot } from './types.ts';
import { walError } from './wal-error.ts';

/** The content of a log after a snapshot. */
export interface WalContent {
  /** The metadata with which the log was created; undefined when the log has none. */
  readonly metadata: Uint8Array | undefined;
  /**
   * The last hard state in the log. Its commit index may be too low, because a new commit index alone is not synced.
   */
  readonly hardState: HardState;
  /** The entries after the snapshot, without gaps. Their data are views of slices of 256 KiB. */
  readonly entries: Entry[];
  /** Tells whether the log has a record of the requested snapshot. */
  readonly snapshotFound: boolean;
  /** Describes the entries between the snapshot and {@link entries}, if a {@link ReadWindow} has skipped any. */
  readonly skipped?: SkippedEntries | undefined;
}

/** Limits the memory for a long log. The reader skips its oldest entries, as far as they are committed and applied. */
export interface ReadWindow {
  readonly bytesMax: number;
  readonly appliedIndex: number;
  /** Tells whether the caller needs a copy of a skipped entry. */
  readonly keeps: (entry: Entry) => boolean;
  /** The number of skipped entries whose places the caller needs. The default is 0. */
  readonly placesMax?: number;
}

export interface SkippedEntries {
  readonly last: { readonly index: number; readonly term: number };
  readonly kept: readonly Entry[];
  /** The size of the data of all skipped entries. */
  readonly bytes: number;
  /** The places of the newest skipped entries, up to {@link last}. */
  readonly places: readonly EntryPlace[];
  /** The term of the entry before the first place. */
  readonly previousTerm: number;
}

/** An entry takes this much memory besides its data. */
const entryExtraBytes = 160;
const memoryOf = (entry: Entry): number => entry.data.length + entryExtraBytes;

/** Collects the records after one snapshot. An entry replaces all earlier entries with the same or a higher index. */
export class ContentCollector implements WalContent {
  metadata: Uint8Array | undefined;
  hardState: HardState = emptyHardState;
  readonly entries: Entry[] = [];
  snapshotFound = false;
  /** The index of the last entry or snapshot record. */
  lastIndex = 0;
  skipped: SkippedEntries | undefined;
  private readonly kept: Entry[] = [];
  /** Has the place of each entry at the same offset, if there is a window. */
  private readonly places: EntryPlace[] = [];
  private readonly snapshot: WalSnapshot;
  private readonly window: ReadWindow | undefined;
  /** The memory of the entries that were added since the last skip. */
  private addedBytes = 0;

  constructor(snapshot: WalSnapshot, window?: ReadWindow) {
    this.snapshot = snapshot;
    this.window = window;
  }

  /** The index before the first of the entries. */
  get baseIndex(): number {
    return (this.skipped?.last ?? this.snapshot).index;
  }

  /** @throws WalError when the record contradicts others. */
  add(reader: RecordReader): void {
    const { view } = reader;
    switch (view.type) {
      case RecordType.entry:
        this.addEntry(decodeEntry(view.bytes, view.start, view.end), reader);
        break;
      case RecordType.state:
        this.hardState = decodeHardState(dataOf(view));
        if (this.window !== undefined && this.addedBytes > this.window.bytesMax / 4) this.skip();
        break;
      case RecordType.metadata:
        this.addMetadata(dataOf(view));
        break;
      case RecordType.snapshot:
        this.addSnapshot(decodeWalSnapshot(dataOf(view)));
        break;
      case RecordType.crc:
        break;
      default:
        throw walError('wal/corrupt', `unexpected block type ${view.type}`);
    }
  }

  private addEntry(entry: Entry, reader: RecordReader): void {
    const { entries } = this;
    const offset = entry.index - this.baseIndex - 1;
    if (offset >= 0) {
      if (offset > entries.length) {
        const at = `snapshot index ${this.baseIndex}, entry index ${entry.index} behind ${entries.length} entries`;
        throw walError('wal/slice-out-of-range', `wal: slice bounds out of range: ${at}`);
      }
      if (offset < entries.length) entries.length = offset;
      entries.push(entry);
      if (this.window !== undefined) this.places[offset] = reader.placeOf(entry.term);
      this.addedBytes += memoryOf(entry);
    } else entries.length = 0;
    this.lastIndex = entry.index;
  }

  /** Skips the entries that exceed the window. No later record replaces a committed entry. */
  skip(): void {
    if (this.window === undefined) return;
    const { bytesMax, appliedIndex, keeps, placesMax = 0 } = this.window;
    const { entries, kept, skipped } = this;
    const indexMax = Math.min(appliedIndex, this.hardState.commit);
    if (indexMax <= this.baseIndex) return;
    this.addedBytes = 0;
    let bytes = entries.reduce((sum, entry) => sum + memoryOf(entry), 0);
    let count = 0;
    let skippedBytes = skipped?.bytes ?? 0;
    for (const entry of entries) {
      if (bytes <= bytesMax || entry.index > indexMax) break;
      if (keeps(entry)) kept.push({ ...entry, data: copyBytes(entry.data) });
      bytes -= memoryOf(entry);
      skippedBytes += entry.data.length;
      count++;
    }
    const last = entries.splice(0, count).at(-1);
    if (last === undefined) return;
    const places = (skipped?.places ?? []).concat(this.places.splice(0, count));
    const dropped = places.splice(0, places.length - placesMax);
    const previousTerm = dropped.at(-1)?.term ?? skipped?.previousTerm ?? this.snapshot.term;
    this.skipped = { last: { index: last.index, term: last.term }, kept, bytes: skippedBytes, places, previousTerm };
  }

  /**
   * A snapshot from the leader replaces the whole log, but the old entries after its index stay in the files. With
   * their lower term the log would look older than it is, and the member could vote for a candidate that lacks
   * committed entries.
   */
  dropSuperseded(): void {
    const { entries, snapshot } = this;
    const isOlder = (entries[0]?.term ?? snapshot.term) < snapshot.term;
    if (!isOlder || !this.snapshotFound || this.hardState.commit > snapshot.index) return;
    entries.length = 0;
    this.lastIndex = snapshot.index;
  }

  private addMetadata(metadata: Uint8Array): void {
    if (this.metadata !== undefined && !equalBytes(this.metadata, metadata)) {
      throw walError('wal/metadata-conflict', 'wal: conflicting metadata found');
    }
    this.metadata = copyBytes(metadata);
  }

  private addSnapshot(snapshot: WalSnapshot): void {
    this.lastIndex = Math.max(this.lastIndex, snapshot.index);
    if (snapshot.index !== this.snapshot.index) return;
    if (snapshot.term !== this.snapshot.term) {
      const terms = `record has term ${snapshot.term}, snapshot ${this.snapshot.term}, at index ${snapshot.index}`;
      throw walError('wal/snapshot-mismatch', `wal: snapshot mismatch: ${terms}`);
    }
    this.snapshotFound = true;
  }
}

export function dataOf(view: RecordView): Uint8Array {
  return view.start < 0 ? view.bytes.subarray(0, 0) : view.bytes.subarray(view.start, view.end);
}

/** Reads all records of the open segments into `collector`. */
export async function collect(files: readonly DiskFile[], clock: Clock, collector: ContentCollector): Promise<ReadEnd> {
  const reader = new RecordReader(files, clock);
  const end = await reader.readAll(() => collector.add(reader));
  collector.skip();
  collector.dropSuperseded();
  return end;
}

/**
 * Returns the segments in the directory in ascending order, and logs a warning for other files.
 * @throws WalError wal/not-found without any.
 */
export async function listSegments(
  { disk, logger }: Pick<WalDeps, 'disk' | 'logger'>,
  directory: string,
): Promise<SegmentName[]> {
  const segments: SegmentName[] = [];
  for (const name of await listOrEmpty(disk, directory)) {
    const segment = parseSegmentName(name);
    if (segment !== undefined) segments.push(segment);
    else if (name !== instanceFileName && !isInnerCopy(name) && !/\.(tmp|lock|broken)$/.test(name))
      logger.warn('ignored file in WAL directory', { path: `${directory}/${name}` });
  }
  if (segments.length === 0) throw walError('wal/not-found', `wal: file not found: ${directory}`);
  return segments;
}

/** Returns the segments that contain everything after `index`. @throws WalError wal/not-found */
export async function selectSegments(
  deps: Pick<WalDeps, 'disk' | 'logger'>,
  directory: string,
  index: number,
): Promise<SegmentName[]> {
  const all = await listSegments(deps, directory);
  const first = searchSegment(all, index);
  const selected = all.slice(first);
  if (first < 0 || !areConsecutive(selected)) {
    const why = first < 0 ? `no segment begins at or before index ${index}` : 'a segment is missing';
    throw walError('wal/not-found', `wal: file not found: ${directory}: ${why}`);
  }
  return selected;
}

/** Opens all segments, or none when one fails. */
export async function openSegments(
  disk: Disk,
  directory: string,
  segments: readonly SegmentName[],
  options: OpenOptions = {},
): Promise<DiskFile[]> {
  const files: DiskFile[] = [];
  try {
    for (const { name } of segments) {
      const file = await disk.open(`${directory}/${name}`, options);
      files.push(file);
      if (options.write === true && !(await file.tryLock('exclusive'))) {
        throw walError('wal/locked', `fileutil: file already locked: ${file.path}`);
      }
    }
    return files;
  } catch (error) {
    await closeAll(files);
    throw error;
  }
}

export async function closeAll(files: readonly DiskFile[]): Promise<void> {
  for (const file of files) await file.close();
}

async function listOrEmpty(disk: Disk, directory: string): Promise<string[]> {
  return (await disk.exists(directory)) ? disk.list(directory) : [];
}
