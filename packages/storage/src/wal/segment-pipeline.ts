import type { Disk, DiskFile } from '@quorate/base';

/** A file that will become the next segment. */
export interface PreparedSegment {
  readonly path: string;
  readonly file: DiskFile;
}

export interface PipelineOptions {
  readonly directory: string;
  readonly segmentBytes: number;
  readonly unsafeNoSync: boolean;
}

/** Prepares the next segment as `0.tmp` or `1.tmp` in the background, so that a cut does not wait for it. */
export class SegmentPipeline {
  private readonly disk: Disk;
  private readonly options: PipelineOptions;
  private count = 0;
  private prepared: Promise<PreparedSegment> | undefined;

  constructor(disk: Disk, options: PipelineOptions) {
    this.disk = disk;
    this.options = options;
  }

  /**
   * Reports that the log has reached `position` in the current segment. In the second half of the segment the next one
   * is prepared.
   */
  advance(position: number): void {
    if (this.prepared === undefined && position >= this.options.segmentBytes / 2) this.begin();
  }

  /** Returns the file of the next segment, which the caller then owns. */
  takeSegment(): Promise<PreparedSegment> {
    const prepared = this.prepared ?? this.begin();
    this.prepared = undefined;
    return prepared;
  }

  /** Removes a prepared segment that was not used. */
  async close(): Promise<void> {
    const prepared = this.prepared;
    this.prepared = undefined;
    if (prepared === undefined) return;
    try {
      const { file, path } = await prepared;
      await file.close();
      await this.disk.remove(path);
    } catch {
      // The file was only prepared. The next start removes or reuses it.
    }
  }

  private begin(): Promise<PreparedSegment> {
    const prepared = this.prepare(`${this.options.directory}/${this.count++ % 2}.tmp`);
    this.prepared = prepared;
    // The caller of takeSegment() gets the failure.
    prepared.catch(() => undefined);
    return prepared;
  }

  private async prepare(path: string): Promise<PreparedSegment> {
    const { segmentBytes, unsafeNoSync } = this.options;
    const file = await this.disk.open(path, { write: true, create: true, syncsWrites: !unsafeNoSync });
    try {
      // A file that a crash has left may contain records.
      if (file.size() > 0) await file.truncate(0);
      await file.truncate(segmentBytes);
      await file.sync();
    } catch (error) {
      await file.close();
      throw error;
    }
    return { path, file };
  }
}
