import {
  assert,
  CodedError,
  type DiskFile,
  type Gauge,
  type Histogram,
  hasCode,
  isFileAt,
  messageOf,
  parentOf,
} from '@quorate/base';
import { instanceFileName, isInnerCopy } from '../datadir/layout.ts';
import { hasLaterWrite } from './find-records.ts';
import { encodeWalSnapshot } from './raft-codec.ts';
import { repairWal, walExists } from './read-wal.ts';
import { isBlockEnd, RecordEncoder, RecordType, type Slab, slabSize } from './record-encoder.ts';
import type { ReadEnd } from './record-reader.ts';
import { type SegmentName, segmentName } from './segment-name.ts';
import { type OpenSegment, SegmentWriter, type SegmentWriterOptions } from './segment-writer.ts';
import {
  type Entry,
  type HardState,
  isEmptyHardState,
  type LogAllocation,
  type WalDeps,
  type WalSnapshot,
  zeroSnapshot,
} from './types.ts';
import {
  ContentCollector,
  closeAll,
  collect,
  openSegments,
  type ReadWindow,
  selectSegments,
  type WalContent,
} from './wal-content.ts';
import { lostRecordsError, type WalError, walError } from './wal-error.ts';
import { fsyncBuckets } from './wal-metrics.ts';

export interface WalOptions {
  /** The directory of the segments. It must contain no other files. */
  readonly directory: string;
  /** The log begins a new segment after an append that reaches this size. The default is 64,000,000, as in etcd. */
  readonly segmentBytes?: number;
  /**
   * `sparse` only sets the size of a segment's file. `zeros`, the default, also writes the next blocks before the log
   * reaches them, as long as the writes are short. Their syncs then take less time.
   */
  readonly preallocation?: 'zeros' | 'sparse';
  readonly unsafeNoSync?: boolean;
  /**
   * Begins each write with a record of the running checksum, which etcd accepts anywhere. The record shows that all
   * before it was durable, so that a reader can tell lost data from a torn end. A write that would end where a block
   * ends repeats the hard state. The default is false.
   */
  readonly marksSyncs?: boolean;
  /**
   * The data of appended entries does not change before {@link Wal.sync} resolves. The log then writes long data from
   * its own memory instead of copying it. The default is false.
   */
  readonly sharesEntryData?: boolean;
  /**
   * {@link Wal.open} calls it with the index of the last entry and the entries that it has kept, before it cuts
   * anything off. Damage in the middle of the log can look like a torn end, so a caller that knows of a later durable
   * entry throws here, and the files stay as they are.
   */
  readonly checkEnd?: (lastIndex: number, entries: readonly Entry[]) => void;
  /** Without it, {@link Wal.open} returns all entries after the snapshot. */
  readonly readWindow?: ReadWindow;
}

export interface OpenedWal {
  readonly wal: Wal;
  readonly content: WalContent;
  /**
   * The log ended within a record if it is `torn`. It is `at-block` if its last record ends where a block does, which
   * no write with {@link WalOptions.marksSyncs} does.
   */
  readonly ending: 'complete' | 'torn' | 'at-block';
}

const resolved = Promise.resolve();

/**
 * A member's write-ahead log. Without `marksSyncs`, its files are byte for byte those of etcd 3.4 to 3.6.
 *
 *     append(state, entries) ... append(state, entries)     encode into the current slab
 *     sync() ----------------------------------------+      one write and one fdatasync for all of it
 *        append(...)   meanwhile fill the other slab |
 *        sync()        waits, then writes that slab  v      resolves
 *
 * When an append fills the segment, the log encodes the first records of the next segment directly after it and stores
 * this position in the slab. The running checksum includes these records, so they cannot be inserted later. The next
 * write ends the old file at this position and begins the new one.
 *
 * After a failed write or sync the content of the disk is unknown. From then on every call fails with the same error
 * `wal/failed`, and the member must restart, which reads the log again.
 */
export class Wal {
  readonly directory: string;
  readonly metadata: Uint8Array;
  private readonly encoder: RecordEncoder;
  private readonly writer: SegmentWriter;
  private readonly segmentBytes: number;
  private readonly marksSyncs: boolean;
  private readonly encodeSeconds: Histogram;
  private readonly writtenBytes: Gauge;
  private readonly deps: WalDeps;
  private written = 0;
  /** The sequence number of the segment for which records are being encoded. */
  private sequence: number;
  /** The position in that segment of the slab's byte 0; negative when the segment begins inside the slab. */
  private slabPosition: number;
  private state: HardState;
  /** The index of the newest snapshot record. */
  private snapshotIndex = 0;
  private last: number;
  private needsSync = false;
  private failure: WalError | undefined;
  private isClosedIntact = false;
  private inFlight: Promise<void> | undefined;
  private queued: Promise<void> | undefined;

  private constructor(
    deps: WalDeps,
    options: WalOptions,
    metadata: Uint8Array,
    segments: OpenSegment[],
    end: Pick<ReadEnd, 'position' | 'crc'>,
    content: { readonly hardState: HardState; readonly lastIndex: number },
  ) {
    this.deps = deps;
    this.directory = options.directory;
    this.metadata = metadata;
    const full = resolveOptions(options);
    this.segmentBytes = full.segmentBytes;
    this.marksSyncs = options.marksSyncs === true && !full.unsafeNoSync;
    this.encoder = new RecordEncoder(end.crc, options.sharesEntryData);
    this.slabPosition = end.position;
    this.state = content.hardState;
    this.last = content.lastIndex;
    this.sequence = (segments.at(-1) as OpenSegment).sequence;
    this.writer = new SegmentWriter(deps, full, segments, end.position, (error) => this.fail(error));
    this.encodeSeconds = deps.metrics.histogram(
      'etcd_disk_wal_write_duration_seconds',
      'The latency distributions of write called by WAL.',
      fsyncBuckets,
    );
    this.writtenBytes = deps.metrics.gauge('etcd_disk_wal_write_bytes_total', 'Total number of bytes written in WAL.');
  }

  /**
   * Creates a log that begins with the metadata and the snapshot {0, 0}, and opens it. The directory appears when it is
   * complete, or not at all.
   * @throws CodedError disk/exists when the directory has a log already, or files that it would have to delete.
   */
  static async create(deps: WalDeps, options: WalOptions, metadata: Uint8Array): Promise<Wal> {
    const { disk } = deps;
    const { directory } = options;
    if (await walExists(deps, directory)) throw new CodedError('disk/exists', `${directory}: file already exists`);
    const names = await checkWalDirectory(disk, directory);
    // An existing directory may be a mount point or a link, so it stays, and with it the files that were set aside.
    const stays = await disk.exists(directory);
    for (const name of names)
      if (!isInnerCopy(name) && name !== 'lost+found') await disk.removeAll(`${directory}/${name}`);
    if (names.length > 0) await disk.syncDirectory(directory);
    const temporary = stays ? `${directory}/new.tmp` : `${directory}.tmp`;
    await disk.removeAll(temporary);
    await disk.makeDirectory(temporary, 0o700);
    const file = await disk.open(`${temporary}/${segmentName(0, 0)}`, {
      write: true,
      create: true,
      exclusive: true,
      mode: 0o600,
    });
    try {
      const encoder = new RecordEncoder(0);
      encoder.crcRecord();
      encoder.record(RecordType.metadata, metadata);
      encoder.record(RecordType.snapshot, encodeWalSnapshot(zeroSnapshot));
      const head = encoder.takeSlab();
      await file.truncate(resolveOptions(options).segmentBytes);
      await file.write([head.bytes.subarray(0, head.length)], 0);
      await file.sync();
    } finally {
      await file.close();
    }
    await disk.syncDirectory(temporary);
    if (stays) await disk.rename(file.path, `${directory}/${segmentName(0, 0)}`);
    await (stays ? disk.removeAll(temporary) : disk.rename(temporary, directory));
    if (stays) await disk.syncDirectory(directory);
    await disk.syncDirectory(parentOf(disk, directory));
    const { wal } = await Wal.open(deps, options);
    return wal;
  }

  /**
   * Opens the log for appending. It locks the segments from the one with `snapshot` on, reads the records after the
   * snapshot, cuts off a torn record at the end, and overwrites everything after the last record with zeros. If the log
   * has no record of the snapshot, it only logs a warning, as etcd does.
   * @throws WalError
   */
  static async open(deps: WalDeps, options: WalOptions, snapshot: WalSnapshot = zeroSnapshot): Promise<OpenedWal> {
    try {
      return await Wal.openOnce(deps, options, snapshot);
    } catch (error) {
      if (!hasCode(error, 'wal/unexpected-eof')) throw error;
      if (!(await repairWal(deps, options.directory))) throw error;
      return { ...(await Wal.openOnce(deps, options, snapshot)), ending: 'torn' };
    }
  }

  private static async openOnce(deps: WalDeps, options: WalOptions, snapshot: WalSnapshot): Promise<OpenedWal> {
    const names = await selectSegments(deps, options.directory, snapshot.index);
    const files = await openSegments(deps.disk, options.directory, names, {
      write: true,
      syncsWrites: !options.unsafeNoSync,
    });
    try {
      const content = new ContentCollector(snapshot, options.readWindow);
      const end = await collect(files, deps.clock, content);
      const tail = files.at(-1) as DiskFile;
      if (end.error === undefined || end.error.code === 'wal/unexpected-eof') {
        const known = (content.skipped?.kept ?? []).concat(content.entries);
        options.checkEnd?.(content.baseIndex + content.entries.length, known);
        // A segment gets its name after its first records are durable.
        if (
          files[end.fileIndex] === tail &&
          (end.position === 0 || (await hasLaterWrite(tail, end.position, deps.clock)))
        )
          throw lostRecordsError(tail.path, end.position);
      }
      if (end.error !== undefined) throw end.error;
      if (!content.snapshotFound) deps.logger.warn('WAL has no record of the snapshot', { index: snapshot.index });
      const size = Math.max(tail.size(), resolveOptions(options).segmentBytes);
      await tail.truncate(end.position);
      await tail.truncate(size);
      if (!options.unsafeNoSync) await makeDurable(deps, options.directory, files);
      const segments = names.map((name, i) => ({ ...name, file: files[i] as DiskFile }));
      const last = Math.max(content.lastIndex, snapshot.index);
      const state = { hardState: content.hardState, lastIndex: last };
      const wal = new Wal(deps, options, content.metadata ?? new Uint8Array(0), segments, end, state);
      return { wal, content, ending: wal.marksSyncs && isBlockEnd(end.position) ? 'at-block' : 'complete' };
    } catch (error) {
      await closeAll(files);
      throw error;
    }
  }

  /** The last hard state that was appended, or read when the log was opened. */
  get hardState(): HardState {
    return this.state;
  }

  /** The index of the last entry or snapshot record that was appended, or read when the log was opened. */
  get lastIndex(): number {
    return this.last;
  }

  /**
   * Tells whether the log contains unsynced changes that must be durable: entries, a term, a vote or a snapshot. A new
   * commit index alone need not be durable, with one exception: the first one that covers a recorded snapshot, because
   * the record is not valid before.
   */
  get mustSync(): boolean {
    return this.needsSync;
  }

  /** The position in the last segment at which the next record begins. */
  get offset(): number {
    return this.slabPosition + slabSize(this.encoder.slab);
  }

  /** Lists the segments that {@link purge} must keep, in ascending order. */
  get segments(): readonly SegmentName[] {
    return this.writer.segments;
  }

  /** The segment and the position at which the last finished write ends. Later bytes may be incomplete. */
  get writtenEnd(): { readonly name: string; readonly position: number } {
    return this.writer.writtenEnd;
  }

  /** Returns the path of a segment that a restart needs and that was deleted or replaced, if there is one. */
  async findLostSegment(): Promise<string | undefined> {
    const { segments } = this.writer;
    for (const segment of [...segments]) {
      const path = `${this.directory}/${segment.name}`;
      // The log may release a segment at any time during the search.
      if (segments.includes(segment) && !(await isFileAt(segment.file, path)) && segments.includes(segment))
        return path;
    }
    return undefined;
  }

  /**
   * Appends entries and then the hard state, unless that is undefined or empty. Nothing is durable before {@link sync}
   * resolves. The entries are copied, except for data that the caller shares ({@link WalOptions.sharesEntryData}). If
   * the first one is not after the last index, it replaces all entries from its index on.
   * @throws WalError `wal/record-too-large` with nothing appended; `wal/failed`, `wal/closed`
   */
  append(hardState: HardState | undefined, entries: readonly Entry[]): void {
    if (this.failure !== undefined) throw this.failure;
    const hasState = hardState !== undefined && !isEmptyHardState(hardState);
    const count = entries.length;
    if (!hasState && count === 0) return;
    const { encoder } = this;
    // A hard state alone takes less time than its measurement.
    const startMs = count > 0 ? this.deps.clock.nowMs() : 0;
    this.markSync();
    if (count > 0) this.appendEntries(entries);
    if (hasState) {
      encoder.state(hardState);
      if (this.mustBeDurable(hardState)) this.needsSync = true;
      this.state = hardState;
    }
    if (this.offset >= this.segmentBytes) this.cut();
    if (count > 0) this.encodeSeconds.observe((this.deps.clock.nowMs() - startMs) / 1000);
  }

  /** A slab is written only after the slab before it is durable. */
  private markSync(): void {
    if (this.marksSyncs && this.encoder.slab.length === 0) this.encoder.crcRecord();
  }

  private mustBeDurable({ term, vote, commit }: HardState): boolean {
    const { state, snapshotIndex } = this;
    return term !== state.term || vote !== state.vote || (commit >= snapshotIndex && state.commit < snapshotIndex);
  }

  private appendEntries(entries: readonly Entry[]): void {
    const { encoder } = this;
    const { crc } = encoder;
    const { length } = encoder.slab;
    let expected = (entries[0] as Entry).index;
    assert(expected > 0 && expected <= this.last + 1, 'an entry leaves a gap in the log');
    try {
      for (let i = 0; i < entries.length; i++) {
        const entry = entries[i] as Entry;
        assert(entry.index === expected++, 'entries are not consecutive');
        encoder.entry(entry);
      }
    } catch (error) {
      encoder.truncate(length, crc);
      throw error;
    }
    this.last = expected - 1;
    this.needsSync = true;
  }

  /** Records a snapshot whose file is already durable, and makes everything appended so far durable. */
  saveSnapshot(snapshot: WalSnapshot): Promise<void> {
    if (this.failure !== undefined) return Promise.reject(this.failure);
    this.markSync();
    this.encoder.record(RecordType.snapshot, encodeWalSnapshot(snapshot));
    this.last = Math.max(this.last, snapshot.index);
    this.snapshotIndex = Math.max(this.snapshotIndex, snapshot.index);
    this.needsSync = true;
    return this.sync();
  }

  /**
   * Resolves when everything appended before the call is durable, as far as it must be. A hard state with only a new
   * commit index stays in memory until the next write (see {@link mustSync}).
   * @throws WalError `wal/failed`, `wal/closed`
   */
  sync(): Promise<void> {
    if (this.failure !== undefined) return Promise.reject(this.failure);
    if (this.queued !== undefined) return this.queued;
    if (!this.needsSync) return this.inFlight ?? resolved;
    if (this.inFlight === undefined) return this.flush();
    this.queued = this.inFlight.then(() => {
      this.queued = undefined;
      return this.flush();
    });
    return this.queued;
  }

  /** The total time that finished syncs have waited for the event loop. */
  get loopWaitMs(): number {
    return this.writer.loopWaitMs;
  }

  /** Does the same as {@link sync}, but also resolves after {@link close} has written all records. */
  whenDurable(): Promise<void> {
    return this.isClosedIntact ? resolved : this.sync();
  }

  private flush(): Promise<void> {
    this.needsSync = false;
    if (this.marksSyncs && isBlockEnd(this.offset) && !isEmptyHardState(this.state)) this.encoder.state(this.state);
    const slab = this.encoder.takeSlab();
    this.slabPosition += slabSize(slab);
    this.inFlight = this.writer.write(slab).then(
      () => this.finishFlush(slab),
      (error: unknown) => {
        this.inFlight = undefined;
        throw this.fail(error);
      },
    );
    return this.inFlight;
  }

  private finishFlush(slab: Slab): void {
    this.inFlight = undefined;
    this.writer.finishWrite();
    this.written += slabSize(slab);
    this.writtenBytes.set(this.written);
    this.encoder.recycle(slab);
    // Background work may have failed meanwhile.
    if (this.failure !== undefined) throw this.failure;
  }

  /** The log can grow by this size on a full disk. */
  get allocatedBytes(): number {
    return this.writer.allocatedBytes;
  }

  /** Takes the blocks for the next bytes of the current segment, in the background. */
  allocate(allocation: LogAllocation): void {
    if (this.failure === undefined) this.writer.allocate(allocation);
  }

  /** Ends the current segment, although it is not full. */
  beginSegment(): void {
    this.cut();
  }

  private cut(): void {
    const { encoder } = this;
    this.sequence++;
    encoder.slab.cuts.push({ at: encoder.slab.length, sequence: this.sequence, index: this.last + 1 });
    this.slabPosition = -slabSize(encoder.slab);
    encoder.crcRecord();
    encoder.record(RecordType.metadata, this.metadata);
    if (!isEmptyHardState(this.state)) encoder.state(this.state);
    this.needsSync = true;
  }

  /**
   * Allows {@link purge} to remove segments that a restart from a snapshot at `index` does not need. The segment with
   * that index stays.
   */
  release(index: number): Promise<void> {
    if (this.failure !== undefined) return Promise.reject(this.failure);
    return this.writer.release(index);
  }

  /**
   * Removes the oldest released segments until `countMax` segments are left; 0 keeps all.
   * @param neededFrom this entry and all later ones stay, also in segments before those that were opened
   * @returns the names of the removed segments.
   */
  purge(countMax: number, neededFrom = Number.POSITIVE_INFINITY): Promise<string[]> {
    if (this.failure !== undefined) return Promise.reject(this.failure);
    return countMax === 0 ? Promise.resolve([]) : this.writer.purge(countMax, neededFrom);
  }

  /** Writes the remaining records and closes the log. After a failure it only closes the files. */
  async close(): Promise<void> {
    if (hasCode(this.failure, 'wal/closed')) return;
    try {
      if (this.failure === undefined && this.encoder.slab.length > 0) {
        this.needsSync = true;
        await this.sync();
      } else {
        await (this.queued ?? this.inFlight);
      }
    } catch {
      // The callers that wait for this sync get the failure. Closing continues in any case.
    }
    const failed = this.failure;
    this.isClosedIntact = failed === undefined && !this.needsSync;
    this.failure = walError('wal/closed', `wal: ${this.directory} is closed`);
    try {
      await this.writer.close();
    } catch (error) {
      if (failed === undefined) throw error;
    }
  }

  /** Makes all later calls fail. @returns the error that they throw. */
  private fail(error: unknown): WalError {
    if (this.failure === undefined) {
      const what = messageOf(error);
      this.failure = walError('wal/failed', `wal: ${this.directory}: ${what}`, { cause: error });
      this.deps.logger.error('WAL failed', { path: this.directory, error: what });
    }
    return this.failure;
  }
}

function resolveOptions(options: WalOptions): SegmentWriterOptions {
  return {
    directory: options.directory,
    segmentBytes: options.segmentBytes ?? 64_000_000,
    preallocation: options.preallocation ?? 'zeros',
    unsafeNoSync: options.unsafeNoSync ?? false,
  };
}

/**
 * Makes the records that were just read durable, with the names of their files. A killed process may have left them in
 * the page cache only, but raft treats everything that it starts from as durable: a power failure after the start must
 * not remove it.
 */
async function makeDurable({ disk }: WalDeps, directory: string, files: readonly DiskFile[]): Promise<void> {
  for (const file of files) await file.datasync();
  await disk.syncDirectory(directory);
  await disk.syncDirectory(parentOf(disk, directory));
}

/**
 * Checks that a new log may use a directory.
 * @returns the names of the leftovers in the directory
 * @throws CodedError disk/exists when the directory has files that the log would have to delete
 */
export async function checkWalDirectory(disk: WalDeps['disk'], directory: string): Promise<string[]> {
  const names = (await disk.exists(directory)) ? await disk.list(directory) : [];
  const foreign = names.find(
    (name) =>
      name !== instanceFileName &&
      !isInnerCopy(name) &&
      !/\.(tmp|lock|broken)$|^(lost\+found|\.\w*keep|\.touch|\.DS_Store)$/.test(name),
  );
  if (foreign !== undefined) {
    throw new CodedError(
      'disk/exists',
      `${directory} contains ${foreign}: the log needs an empty directory of its own`,
    );
  }
  return names;
}
