import { cursor, delimitedLength, entryLength, readLength, writeEntry, writeVarint } from '@quorate/api';
import { allocateUnsafe, crc32c, type Disk, type DiskFile, type Logger, messageOf } from '@quorate/base';
import { type Entry, entrySize, RaftError, type Storage } from '@quorate/raft';
import { decodeEntry } from '@quorate/storage';

export interface SpilledLogDeps {
  readonly disk: Disk;
  readonly logger: Logger;
  /** The newer entries. */
  readonly memory: Storage;
}

/** A batch is read and written as a whole. */
const batchBytes = 256 * 1024;

/** Consecutive entries. Each is encoded as in a raft message, after its length. */
interface Batch {
  readonly firstIndex: number;
  readonly lastIndex: number;
  /** The term of the entry before the first. */
  readonly previousTerm: number;
  readonly position: number;
  readonly length: number;
  readonly checksum: number;
  /** It is set until the file has the bytes. */
  unwritten: Uint8Array | undefined;
}

/**
 * Extends a log in memory by older entries in a temporary file, for a follower that needs more entries than fit into
 * memory. Nothing depends on the file: after any problem the entries count as compacted, and the follower gets a
 * snapshot.
 *
 *     firstIndex()   file   |   memory   lastIndex()
 */
export class SpilledLog implements Storage {
  private readonly deps: SpilledLogDeps;
  private readonly path: string;
  private readonly unwrittenBytesMax: number;
  private batches: Batch[] = [];
  private file: DiskFile | undefined;
  /** The operations on the file run one after the other. */
  private operations: Promise<void> = Promise.resolve();
  private unwrittenBytes = 0;
  private lastRead: { readonly batch: Batch; readonly entries: readonly Entry[] } | undefined;

  /** @param unwrittenBytesMax if the disk is further behind, the entries are dropped */
  constructor(deps: SpilledLogDeps, path: string, unwrittenBytesMax: number) {
    this.deps = deps;
    this.path = path;
    this.unwrittenBytesMax = unwrittenBytesMax;
  }

  /** The size of the file. */
  get bytes(): number {
    const last = this.batches.at(-1);
    return last === undefined ? 0 : last.position + last.length;
  }

  /** Copies the entries up to a committed index from memory. The caller then compacts them there. */
  spillThrough(index: number): void {
    const { memory, logger } = this.deps;
    if (!this.isContiguous) this.clear();
    if (this.unwrittenBytes > this.unwrittenBytesMax) {
      logger.warn('dropped the entries for a slow follower, because the disk is too slow');
      this.clear();
      return;
    }
    for (let firstIndex = memory.firstIndex(); firstIndex <= index;) {
      const entries = memory.entries(firstIndex, index + 1, batchBytes);
      const bytes = encode(entries);
      const batch: Batch = {
        firstIndex,
        lastIndex: firstIndex + entries.length - 1,
        previousTerm: memory.term(firstIndex - 1),
        position: this.bytes,
        length: bytes.length,
        checksum: crc32c(0, bytes),
        unwritten: bytes,
      };
      this.batches.push(batch);
      this.write(batch, bytes);
      firstIndex = batch.lastIndex + 1;
    }
  }

  /** Drops all entries of the file, and removes it. */
  clear(): void {
    if (this.batches.length === 0) return;
    this.batches = [];
    this.lastRead = undefined;
    this.run(async () => {
      const { file } = this;
      this.file = undefined;
      await file?.close();
      if (file !== undefined) await this.deps.disk.remove(this.path);
    });
  }

  stop(): Promise<void> {
    this.clear();
    return this.operations;
  }

  initialState(): ReturnType<Storage['initialState']> {
    return this.deps.memory.initialState();
  }

  snapshot(): ReturnType<Storage['snapshot']> {
    return this.deps.memory.snapshot();
  }

  lastIndex(): number {
    return this.deps.memory.lastIndex();
  }

  firstIndex(): number {
    return this.isContiguous ? (this.batches[0] as Batch).firstIndex : this.deps.memory.firstIndex();
  }

  term(index: number): number {
    const batch = this.batchOf(index + 1);
    if (batch === undefined) return this.deps.memory.term(index);
    if (index < batch.firstIndex) return batch.previousTerm;
    return (this.read(batch)[index - batch.firstIndex] as Entry).term;
  }

  entries(lo: number, hi: number, maxSize: number): readonly Entry[] {
    const { memory } = this.deps;
    if (this.batchOf(lo) === undefined) return memory.entries(lo, hi, maxSize);
    const entries: Entry[] = [];
    let size = 0;
    for (let index = lo; index < hi; index = lo + entries.length) {
      const batch = this.batchOf(index);
      const next =
        batch === undefined
          ? memory.entries(index, hi, maxSize)
          : this.read(batch).slice(index - batch.firstIndex, hi - batch.firstIndex);
      for (const entry of next) {
        size += entrySize(entry);
        if (size > maxSize && entries.length > 0) return entries;
        entries.push(entry);
      }
    }
    return entries;
  }

  /** It is false after a received snapshot, or after another compaction of the memory. */
  private get isContiguous(): boolean {
    return this.batches.length > 0 && (this.batches.at(-1) as Batch).lastIndex + 1 === this.deps.memory.firstIndex();
  }

  private batchOf(index: number): Batch | undefined {
    if (this.batches.length === 0 || index >= this.deps.memory.firstIndex() || index < this.firstIndex())
      return undefined;
    return this.batches.findLast(({ firstIndex }) => firstIndex <= index);
  }

  private read(batch: Batch): readonly Entry[] {
    if (this.lastRead?.batch === batch) return this.lastRead.entries;
    try {
      const bytes = batch.unwritten ?? allocateUnsafe(batch.length);
      if (batch.unwritten === undefined) this.file?.readSync(bytes, batch.position);
      if (crc32c(0, bytes) !== batch.checksum) throw new Error('the checksum is wrong');
      const entries = decode(bytes);
      this.lastRead = { batch, entries };
      return entries;
    } catch (error) {
      this.fail(error);
      throw new RaftError('raft/compacted', 'requested index is unavailable due to compaction');
    }
  }

  private write(batch: Batch, bytes: Uint8Array): void {
    const { batches } = this;
    this.unwrittenBytes += bytes.length;
    this.run(async () => {
      try {
        if (this.batches !== batches) return;
        this.file ??= await this.deps.disk.open(this.path, { write: true, create: true });
        await this.file.write([bytes], batch.position);
        batch.unwritten = undefined;
      } finally {
        this.unwrittenBytes -= batch.length;
      }
    });
  }

  private run(operation: () => Promise<void>): void {
    this.operations = this.operations.then(operation).catch((error: unknown) => this.fail(error));
  }

  private fail(error: unknown): void {
    this.deps.logger.warn('dropped the entries for a slow follower', { path: this.path, error: messageOf(error) });
    this.clear();
  }
}

function encode(entries: readonly Entry[]): Uint8Array {
  const bytes = allocateUnsafe(entries.reduce((sum, entry) => sum + delimitedLength(entryLength(entry)), 0));
  let position = 0;
  for (const entry of entries) position = writeEntry(entry, bytes, writeVarint(entryLength(entry), bytes, position));
  return bytes;
}

function decode(bytes: Uint8Array): Entry[] {
  const entries: Entry[] = [];
  for (let position = 0; position < bytes.length;) {
    const length = readLength(bytes, position, bytes.length);
    position = cursor.position + length;
    entries.push(decodeEntry(bytes, position - length, position));
  }
  return entries;
}
