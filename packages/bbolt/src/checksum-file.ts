import { type Disk, type DiskFile, type Logger, messageOf, parentOf } from '@quorate/base';
import { confirmationOf } from './checksum-records.ts';

/** The file is written anew when it is twice as long as at its last rewrite, and longer by this size. */
const growthBytesMin = 1024 * 1024;
/** Zeros extend the file in these steps. The sync of a file that has grown also writes the file system's journal. */
const stepBytes = 4096;

/**
 * Appends records to the checksum file. A failure costs only the time of the next start, which can compute the
 * checksums from the pages and check them with the stamp. So the commit goes on, and the next commit rewrites the file.
 */
export class ChecksumFile {
  private readonly disk: Disk;
  private readonly logger: Logger;
  private readonly path: string;
  private file: DiskFile | undefined;
  /** The position after the record of the last commit, or 0 if the file lacks that record. */
  private end: number;
  private rewrittenBytes: number;
  private size = 0;
  private confirmation: Uint8Array | undefined;
  private hasWarned = false;

  /** @param firstEnd the position after the first record */
  constructor(deps: { readonly disk: Disk; readonly logger: Logger }, path: string, end: number, firstEnd: number) {
    this.disk = deps.disk;
    this.logger = deps.logger;
    this.path = path;
    this.end = end;
    this.rewrittenBytes = firstEnd;
  }

  get isCurrent(): boolean {
    return this.end > 0;
  }

  get needsRewrite(): boolean {
    return this.end === 0 || this.end > 2 * this.rewrittenBytes + growthBytesMin;
  }

  /** Makes records durable. If {@link needsRewrite} is true, they replace all others. It never rejects. */
  async write(records: readonly Uint8Array[]): Promise<void> {
    const start = this.needsRewrite ? 0 : this.end;
    this.end = 0;
    this.confirmation = undefined;
    try {
      const isOpen = this.file !== undefined;
      this.file ??= await this.disk.open(this.path, { write: true, create: true });
      // A crash can leave the record of a commit that has no meta page.
      if (!isOpen || start === 0) {
        await this.file.truncate(start);
        this.size = start;
      }
      const end = records.reduce((sum, { length }) => sum + length, start);
      const zeros = end < this.size ? [] : [new Uint8Array(stepBytes - (end % stepBytes))];
      await this.file.write([...records, ...zeros], start);
      this.size = Math.max(this.size, end + (zeros[0]?.length ?? 0));
      await this.file.datasync();
      if (!isOpen) await this.disk.syncDirectory(parentOf(this.disk, this.path));
      this.end = end;
      if (start === 0) this.rewrittenBytes = this.end;
      this.confirmation = confirmationOf(records.at(-1) as Uint8Array);
      this.hasWarned = false;
    } catch (error) {
      if (!this.hasWarned)
        this.logger.warn('failed to save the checksums of the database', { path: this.path, error: messageOf(error) });
      this.hasWarned = true;
    }
  }

  /**
   * Notes that the meta page of the last record is durable. It never rejects, and does not sync: without the note, a
   * start only takes the loss of this one commit for a crash.
   */
  async confirm(): Promise<void> {
    if (this.confirmation !== undefined) await this.file?.write([this.confirmation], this.end).catch(() => undefined);
  }

  async close(): Promise<void> {
    await this.file?.close().catch(() => undefined);
  }
}
