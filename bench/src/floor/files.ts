import { constants, fdatasync, fsyncSync, mkdirSync, openSync, readSync, write, writeSync, writev } from 'node:fs';
import { crc32c, pageChecksum } from '@quorate/base';

const segmentBytes = 64_000_000;
/** etcd keeps five segments, so no member can write over an old one earlier. */
const logBytes = 5 * segmentBytes;
const page = Buffer.alloc(4096);

const orThrow = (next: () => void) => (error: Error | null) => {
  if (error !== null) throw error;
  next();
};

/** Computes the checksums of the pages with these bytes, but leaves out the rest of the last page. */
function sumPages(bytes: Uint8Array): void {
  const end = bytes.length - (bytes.length % 128);
  for (let at = 0; at < end; at += page.length) pageChecksum(bytes, at, Math.min(page.length, end - at));
}

/**
 * Makes the writes and syncs of a member: a log with one sync for a batch, and a database with two syncs for a commit.
 * It computes the checksums of both files, but does not store them.
 */
export class Files {
  private readonly log: number;
  private readonly database: number;
  private logPosition = 0;
  private databasePosition = page.length;
  private applied: Buffer[] = [];
  private endPosition = page.length;
  /** The entries that may not be in the file yet, by their positions. */
  private readonly unwritten = new Map<number, Buffer>();
  private readonly commitIntervalMs: number;
  private isCommitPlanned = false;

  constructor(directory: string, commitIntervalMs: number) {
    this.commitIntervalMs = commitIntervalMs;
    mkdirSync(directory);
    // After longer writes the kernel would cache larger units, and write a whole one with each sync.
    const zeros = Buffer.alloc(4 * page.length);
    const filled = openSync(`${directory}/log`, 'w');
    for (let size = 0; size < segmentBytes; size += zeros.length) writeSync(filled, zeros);
    fsyncSync(filled);
    this.log = openSync(`${directory}/log`, constants.O_WRONLY | constants.O_DSYNC);
    this.database = openSync(`${directory}/db`, 'w+');
  }

  /** The log begins again when it is full, so that no second file must be prepared. */
  append(entries: readonly Buffer[], done: () => void): void {
    if (this.logPosition >= logBytes) this.logPosition = 0;
    const position = this.logPosition;
    for (const entry of entries) {
      crc32c(0, entry);
      this.logPosition += entry.length;
    }
    writev(this.log, entries, position, orThrow(done));
  }

  /** Returns the position of the entry in the database. */
  store(entry: Buffer): number {
    this.applied.push(entry);
    this.unwritten.set(this.endPosition, entry);
    if (!this.isCommitPlanned) this.planCommit();
    this.endPosition += entry.length;
    return this.endPosition - entry.length;
  }

  /** Reads a part of the entry at this position. */
  read(position: number, start: number, target: Uint8Array): Uint8Array {
    const entry = this.unwritten.get(position);
    if (entry !== undefined) return entry.subarray(start, start + target.length);
    readSync(this.database, target, 0, target.length, position + start);
    sumPages(target);
    return target;
  }

  private planCommit(): void {
    this.isCommitPlanned = this.applied.length > 0;
    if (this.isCommitPlanned) setTimeout(() => this.commit(), this.commitIntervalMs);
  }

  private commit(): void {
    const { applied, database } = this;
    const next = () => {
      for (const position of this.unwritten.keys())
        if (position < this.databasePosition) this.unwritten.delete(position);
      this.planCommit();
    };
    const sync = (then: () => void) => orThrow(() => fdatasync(database, orThrow(then)));
    const writeMeta = () => write(database, page, 0, page.length, 0, sync(next));
    applied.forEach(sumPages);
    writev(database, applied, this.databasePosition, sync(writeMeta));
    for (const { length } of applied) this.databasePosition += length;
    this.applied = [];
  }
}
