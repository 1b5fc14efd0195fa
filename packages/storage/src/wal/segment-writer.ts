import { type Clock, type Disk, type DiskFile, type Histogram, type Logger, timeIo } from '@quorate/base';
import { type SegmentCut, type Slab, slabChunks } from './record-encoder.ts';
import { parseSegmentName, type SegmentName, segmentName } from './segment-name.ts';
import { SegmentPipeline } from './segment-pipeline.ts';
import type { LogAllocation, WalDeps } from './types.ts';
import { fsyncBuckets } from './wal-metrics.ts';
import { ZeroFiller } from './zero-filler.ts';

const slowSyncMs = 1000;

/**
 * An open segment, which this process does not purge. The segments found at the start are locked. Newer ones are not,
 * because locking would block the event loop at every cut; the lock of the database keeps other processes out.
 */
export interface OpenSegment extends SegmentName {
  readonly file: DiskFile;
}

export interface SegmentWriterOptions {
  readonly directory: string;
  readonly segmentBytes: number;
  readonly preallocation: 'zeros' | 'sparse';
  /** Disables all syncs, for tests and temporary members (`--unsafe-no-fsync`). */
  readonly unsafeNoSync: boolean;
}

/** Writes encoded records to the end of the last segment, and begins new segments. */
export class SegmentWriter {
  /** Lists the open segments in ascending order. Records go to the last one. */
  readonly segments: OpenSegment[];
  /** The total time that finished syncs have waited for the event loop. */
  loopWaitMs = 0;
  /** The end of the last finished write. */
  writtenEnd: { readonly name: string; readonly position: number };
  private readonly disk: Disk;
  private readonly clock: Clock;
  private readonly logger: Logger;
  private readonly options: SegmentWriterOptions;
  private readonly syncSeconds: Histogram;
  private readonly pipeline: SegmentPipeline;
  private readonly onFailure: (error: unknown) => void;
  private file: DiskFile;
  private filler: ZeroFiller | undefined;
  private position: number;
  private allocation: (LogAllocation & { readonly file: DiskFile; readonly half: number }) | undefined;

  /**
   * @param segments the open and locked segments; the last one contains only zeros from `position` on.
   * @param onFailure is called when background work has failed; the log must not be used after that.
   */
  constructor(
    deps: WalDeps,
    options: SegmentWriterOptions,
    segments: OpenSegment[],
    position: number,
    onFailure: (error: unknown) => void,
  ) {
    this.disk = deps.disk;
    this.clock = deps.clock;
    this.logger = deps.logger;
    this.options = options;
    this.segments = segments;
    this.position = position;
    this.file = (segments.at(-1) as OpenSegment).file;
    this.writtenEnd = this.end();
    this.pipeline = new SegmentPipeline(deps.disk, options);
    this.onFailure = onFailure;
    const help = 'The latency distributions of fsync called by WAL.';
    this.syncSeconds = deps.metrics.histogram('etcd_disk_wal_fsync_duration_seconds', help, fsyncBuckets);
    this.filler = this.newFiller();
  }

  private newFiller(): ZeroFiller | undefined {
    const { preallocation, segmentBytes, unsafeNoSync } = this.options;
    if (preallocation === 'sparse' || unsafeNoSync) return undefined;
    return new ZeroFiller(this.file, segmentBytes, this.onFailure);
  }

  /** Writes the records of the slab and makes them durable. Call {@link finishWrite} before the next call. */
  write(slab: Slab): Promise<void> {
    if (slab.cuts.length > 0) return this.writeSegments(slab);
    try {
      return this.writeRecords(slabChunks(slab, 0, slab.length), true) ?? Promise.resolve();
    } catch (error) {
      return Promise.reject(error);
    }
  }

  /** Prepares the file for the next records. */
  finishWrite(): void {
    this.filler?.fillAhead();
    this.pipeline.advance(this.position);
    this.writtenEnd = this.end();
    const { allocation } = this;
    if (allocation === undefined || (allocation.file === this.file && this.position <= allocation.half)) return;
    // Short writes get zeros in any case. Long ones would be written twice only for this purpose.
    if (!allocation.isUrgent && this.filler?.hasShortWrites !== true) return;
    this.allocation = undefined;
    allocation.onLow();
  }

  get allocatedBytes(): number {
    return this.filler?.allocatedBytes ?? 0;
  }

  allocate(allocation: LogAllocation): void {
    const { file, filler, position } = this;
    filler?.fillUpTo(position, position + allocation.bytes);
    this.allocation = filler && { ...allocation, file, half: position + allocation.bytes / 2 };
  }

  private async writeSegments(slab: Slab): Promise<void> {
    const { cuts } = slab;
    await this.writeRecords(slabChunks(slab, 0, (cuts[0] as SegmentCut).at), false);
    for (let i = 0; i < cuts.length; i++) {
      const cut = cuts[i] as SegmentCut;
      await this.finishSegment();
      await this.beginSegment(cut, slabChunks(slab, cut.at, cuts[i + 1]?.at ?? slab.length));
    }
  }

  private end(): SegmentWriter['writtenEnd'] {
    return { name: (this.segments[this.segments.length - 1] as OpenSegment).name, position: this.position };
  }

  private writeRecords(records: readonly Uint8Array[], sync: boolean): Promise<void> | undefined {
    if (records.length === 0) return undefined;
    const { position } = this;
    for (const { length } of records) this.position += length;
    const pendingZeros = this.filler?.reserve(position, this.position);
    if (pendingZeros === undefined) return this.writeAt(position, records, sync);
    return pendingZeros.then(() => this.writeAt(position, records, sync));
  }

  private writeAt(position: number, records: readonly Uint8Array[], sync: boolean): Promise<void> {
    if (!sync || this.options.unsafeNoSync) return this.file.write(records, position);
    return this.timeSync(this.file.writeAndDatasync(records, position));
  }

  private timeSync(sync: Promise<void>): Promise<void> {
    const startMs = this.clock.nowMs();
    return timeIo(this.clock, sync).then((tookMs) => this.recordSync(startMs, tookMs));
  }

  private recordSync(startMs: number, tookMs: number): void {
    this.loopWaitMs += this.clock.nowMs() - startMs - tookMs;
    this.syncSeconds.observe(tookMs / 1000);
    if (tookMs > slowSyncMs) {
      this.logger.warn('slow fdatasync', { took: `${tookMs}ms`, 'expected-duration': `${slowSyncMs}ms` });
    }
  }

  private async sync(): Promise<void> {
    if (!this.options.unsafeNoSync) await this.timeSync(this.file.datasync());
  }

  /** Cuts the file after its last record, as etcd does with a finished segment. */
  private async finishSegment(): Promise<void> {
    await this.filler?.stop();
    this.filler = undefined;
    await this.file.truncate(this.position);
    await this.sync();
  }

  /**
   * Begins a segment. It gets its name only when its first records are durable, so that no reader finds a segment
   * without them.
   */
  private async beginSegment(cut: SegmentCut, records: readonly Uint8Array[]): Promise<void> {
    const { directory } = this.options;
    const { file, path } = await this.pipeline.takeSegment();
    this.file = file;
    this.filler = this.newFiller();
    this.position = 0;
    await this.writeRecords(records, true);
    const name = segmentName(cut.sequence, cut.index);
    await this.disk.rename(path, `${directory}/${name}`);
    await this.timeSync(this.disk.syncDirectory(directory));
    this.segments.push({ name, sequence: cut.sequence, index: cut.index, file });
    this.logger.info('created a new WAL segment', { path: `${directory}/${name}` });
  }

  /**
   * Closes the segments that contain only entries before `index`: all before the last one that begins before `index`.
   */
  async release(index: number): Promise<void> {
    const { segments } = this;
    const found = segments.findIndex((segment) => segment.index >= index);
    const count = (found < 0 ? segments.length : found) - 1;
    if (count <= 0) return;
    for (const segment of segments.splice(0, count)) await segment.file.close();
  }

  /**
   * Removes the oldest segments until `countMax` are left. It stops at the first segment that is open here, locked by
   * another process, or impossible to remove: a restart reads all segments, and they must have no gap.
   * @returns the names of the removed segments.
   */
  async purge(countMax: number, neededFrom: number): Promise<string[]> {
    const { directory } = this.options;
    const names = (await this.disk.list(directory)).filter((name) => parseSegmentName(name) !== undefined);
    const removed: string[] = [];
    while (names.length > countMax) {
      const name = names.shift() as string;
      if ((parseSegmentName(names[0] as string) as SegmentName).index > neededFrom) break;
      if (this.segments.some((segment) => segment.name === name) || (await this.isLocked(name))) break;
      const path = `${directory}/${name}`;
      try {
        await this.disk.remove(path);
      } catch (error) {
        this.logger.error('failed to remove file', { path, error: String(error) });
        break;
      }
      this.logger.info('purged', { path });
      removed.push(name);
    }
    return removed;
  }

  private async isLocked(name: string): Promise<boolean> {
    const file = await this.disk.open(`${this.options.directory}/${name}`);
    try {
      return await file.isLockedElsewhere({ quick: true });
    } finally {
      await file.close();
    }
  }

  async close(): Promise<void> {
    await this.filler?.stop();
    await this.pipeline.close();
    for (const segment of this.segments.splice(0)) await segment.file.close();
  }
}
