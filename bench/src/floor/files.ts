import { constants, fdatasync, fsyncSync, mkdirSync, openSync, readSync, write, writeSync, writev } from 'node:fs';

const segmentBytes = 64_000_000;
const page = Buffer.alloc(4096);

const orThrow = (next: () => void) => (error: Error | null) => {
  if (error !== null) throw error;
  next();
};

/**
 * Makes the writes and syncs of a member: a log with one sync for a batch, and a database with two syncs for a commit.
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
    const bytes = Buffer.concat(entries);
    if (this.logPosition + bytes.length > segmentBytes) this.logPosition = 0;
    write(this.log, bytes, 0, bytes.length, this.logPosition, orThrow(done));
    this.logPosition += bytes.length;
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
    writev(database, applied, this.databasePosition, sync(writeMeta));
    for (const { length } of applied) this.databasePosition += length;
    this.applied = [];
  }
}
