import { cursor, DecodeError, readLength, readUint, readUint32 } from '@quorate/api';
import {
  allocateUnsafe,
  attempt,
  BufferPool,
  type Clock,
  crc32c,
  type DiskFile,
  emptyBytes,
  nextTurn,
  readUint32LE,
} from '@quorate/base';
import type { EntryPlace } from './entry-reader.ts';
import { decodeHardState, skipUnknownField } from './raft-codec.ts';
import { RecordType } from './record-encoder.ts';
import { type WalError, type WalErrorCode, walError } from './wal-error.ts';

const sliceBytes = 256 * 1024;
/** Limits the buffers that {@link RecordReader.borrowAll} reuses. */
const pooledBytesMax = 16 * 1024 * 1024;
/** Limits how long decoding may block the event loop. */
const sliceMs = 3;
/** A power failure tears a write between sectors of this size, at absolute positions in the file. */
const sectorBytes = 512;
/** The tags, a term of one byte, a vote and a commit index. */
const lowTermStateBytesMax = 3 + 1 + 10 + 8;
const twoTo32 = 0x1_0000_0000;

/**
 * The current record, until the reader moves to the next. `data` is in `bytes[start, end)`; both are -1 when the field
 * is missing.
 */
export interface RecordView {
  type: number;
  crc: number;
  bytes: Uint8Array;
  start: number;
  end: number;
}

/**
 * The result of one step: `record` is in {@link RecordReader.view}, `end` is the end of all files, `more` means that
 * more bytes must be read first, and an error ends the reading.
 */
type Outcome = 'record' | 'end' | 'more' | WalError;

interface SliceRead {
  readonly bytes: Uint8Array;
  readonly count: Promise<number>;
}

/** A position at which a record begins, with the running checksum there. */
export interface ReadStart {
  readonly position: number;
  readonly crc: number;
}

export interface ReadEnd {
  /** Undefined after a clean end. A crash can leave `wal/unexpected-eof`; every other error means damage. */
  readonly error: WalError | undefined;
  /** The position after the last good record in the last file that was read. */
  readonly position: number;
  /** The running checksum at this position. */
  readonly crc: number;
  /** The index of that file. */
  readonly fileIndex: number;
}

/**
 * Reads the records of consecutive segments and checks their frames and checksums. It distinguishes a torn write at the
 * very end from damage. It reads ahead, and yields to the event loop after a few milliseconds, so that a long log does
 * not block the loop.
 */
export class RecordReader {
  readonly view: RecordView = { type: 0, crc: 0, bytes: new Uint8Array(0), start: 0, end: 0 };
  private readonly files: readonly DiskFile[];
  private readonly clock: Clock;
  private fileIndex = 0;
  private fileSize = 0;
  /** The position of `buffer[0]` in the file. */
  private base = 0;
  private buffer: Uint8Array = new Uint8Array(0);
  /** The number of valid bytes in `buffer`, and the position of the next frame in it. */
  private filled = 0;
  private next = 0;
  /** The size of the frame at `next`, including its padding, as soon as it is known. */
  private frameBytes = 0;
  private crc = 0;
  /** The running checksum before the current record. */
  private previousCrc = 0;
  /** Reads that are not needed but may still be running. */
  private readonly abandoned: Promise<unknown>[] = [];
  /** The read of the bytes after `buffer`, started before they are needed. */
  private readAhead: SliceRead | undefined;
  private pool: BufferPool | undefined;
  /** The whole allocation that contains `buffer`. */
  private memory = emptyBytes;

  /** @param start the place in the first file at which the reader begins */
  constructor(files: readonly DiskFile[], clock: Clock, start?: ReadStart) {
    this.files = files;
    this.clock = clock;
    if (files.length > 0) this.startFile(0);
    this.base = start?.position ?? 0;
    this.crc = start?.crc ?? 0;
  }

  /**
   * Calls `visit` for every good record up to the end. `visit` may throw a {@link WalError} to stop, which the result
   * then contains. A view of `view.bytes` that is kept holds its slice of 256 KiB in memory.
   * @param pause is called every few milliseconds. The reader continues when the promise resolves.
   */
  async readAll(visit: (view: RecordView) => void, pause?: () => Promise<void>): Promise<ReadEnd> {
    let sliceEndsMs = this.clock.nowMs() + sliceMs;
    let error: WalError | undefined;
    let recordsUntilClockCheck = 64;
    try {
      for (;;) {
        const outcome = this.files.length === 0 ? 'end' : this.step();
        if (outcome === 'more') await this.fill();
        else if (outcome === 'record') this.visit(visit);
        else {
          if (outcome !== 'end') error = outcome;
          break;
        }
        if (--recordsUntilClockCheck > 0) continue;
        recordsUntilClockCheck = 64;
        if (this.clock.nowMs() < sliceEndsMs) continue;
        await nextTurn(this.clock);
        if (pause !== undefined) await pause();
        sliceEndsMs = this.clock.nowMs() + sliceMs;
      }
    } catch (thrown) {
      error = thrown as WalError;
      if (!String(error.code).startsWith('wal/')) throw thrown;
    } finally {
      // The caller closes the files next, so no read may be running then.
      if (this.readAhead !== undefined) this.abandoned.push(this.readAhead.count);
      await Promise.allSettled(this.abandoned);
    }
    return { error, position: this.base + this.next, crc: this.crc, fileIndex: this.fileIndex };
  }

  /** Returns the place of the current record, which is an entry of this term. */
  placeOf(term: number): EntryPlace {
    const { start, end, crc } = this.view;
    const { path } = this.files[this.fileIndex] as DiskFile;
    return { term, path, position: this.base + start, length: end - start, previousCrc: this.previousCrc, crc };
  }

  /** Does the same as {@link readAll} in less time, but `view.bytes` is valid only until `visit` returns. */
  borrowAll(visit: (view: RecordView) => void): Promise<ReadEnd> {
    this.pool = new BufferPool(pooledBytesMax);
    return this.readAll(visit);
  }

  private visit(visit: (view: RecordView) => void): void {
    try {
      visit(this.view);
    } catch (thrown) {
      if (thrown instanceof DecodeError) throw this.failure('wal/corrupt', `wal: ${thrown.message}`);
      throw thrown;
    }
    this.next += this.frameBytes;
    this.frameBytes = 0;
  }

  private step(): Outcome {
    const remaining = this.fileSize - this.base - this.next;
    if (remaining === 0) return this.endOfFile();
    if (remaining < 8) return this.failure('wal/unexpected-eof', 'unexpected EOF');
    const { buffer, next } = this;
    if (this.filled - next < 8) return 'more';
    const low = readUint32LE(buffer, next);
    const high = readUint32LE(buffer, next + 4);
    if (low === 0 && high === 0) return this.endOfFile();
    const recordBytes = (high & 0xff_ffff) * twoTo32 + low;
    const pad = high >>> 31 === 1 ? (high >>> 24) & 7 : 0;
    if (recordBytes > remaining - 8 - pad) return this.failure('wal/unexpected-eof', 'unexpected EOF');
    const size = 8 + recordBytes + pad;
    this.frameBytes = size;
    if (this.filled - next < size) return 'more';
    return this.decode(next + 8, next + 8 + recordBytes, pad);
  }

  private decode(start: number, end: number, pad: number): Outcome {
    const { view, buffer } = this;
    view.bytes = buffer;
    view.type = 0;
    view.crc = 0;
    view.start = -1;
    view.end = -1;
    try {
      for (let position = start; position < end;) {
        const tag = buffer[position++] as number;
        if (tag === 0x1a) {
          const length = readLength(buffer, position, end);
          view.start = cursor.position;
          view.end = view.start + length;
          position = view.end;
          continue;
        }
        if (tag === 0x08) view.type = readUint(buffer, position, end);
        else if (tag === 0x10) view.crc = readUint32(buffer, position, end);
        else skipUnknownField(buffer, position - 1, end);
        position = cursor.position;
      }
    } catch (thrown) {
      if (!(thrown instanceof DecodeError)) throw thrown;
      if (this.isTorn(start, end + pad)) return this.failure('wal/unexpected-eof', 'unexpected EOF');
      return this.failure('wal/corrupt', `wal: record: ${thrown.message}`);
    }
    return this.checkCrc(start, end + pad);
  }

  private checkCrc(start: number, end: number): Outcome {
    const { view } = this;
    if (view.type === RecordType.crc) {
      if (this.crc !== 0 && view.crc !== this.crc) return this.failure('wal/crc-mismatch', 'wal: crc mismatch');
      this.crc = view.crc;
      return 'record';
    }
    const crc = view.start < 0 ? this.crc : crc32c(this.crc, view.bytes, view.start, view.end);
    if (crc !== view.crc) {
      if (this.isTorn(start, end)) return this.failure('wal/unexpected-eof', 'unexpected EOF');
      const [expected, computed] = [view.crc.toString(16), crc.toString(16)];
      return this.failure('wal/crc-mismatch', `walpb: crc mismatch: expected: ${expected} computed: ${computed}`);
    }
    if (view.type === RecordType.state && isEntry(view))
      return this.failure('wal/corrupt', 'wal: a hard state has the content of an entry');
    if (view.type === RecordType.entry && isHardState(view))
      return this.failure('wal/corrupt', 'wal: an entry has the content of a hard state');
    this.previousCrc = this.crc;
    this.crc = crc;
    return 'record';
  }

  /**
   * Tells whether a power failure explains the bad record: the record is in the last file, and between two sector
   * boundaries it has only zeros, because that sector was never written.
   */
  private isTorn(start: number, end: number): boolean {
    if (this.fileIndex !== this.files.length - 1) return false;
    for (let at = start; at < end;) {
      const pieceEnd = Math.min(end, at + sectorBytes - ((this.base + at) % sectorBytes));
      let isZero = true;
      for (; at < pieceEnd; at++) {
        if (this.buffer[at] !== 0) isZero = false;
      }
      if (isZero) return true;
    }
    return false;
  }

  private endOfFile(): Outcome {
    if (this.fileIndex === this.files.length - 1) return 'end';
    this.startFile(this.fileIndex + 1);
    return 'more';
  }

  private startFile(index: number): void {
    this.fileIndex = index;
    this.fileSize = (this.files[index] as DiskFile).size();
    this.base = 0;
    this.buffer = new Uint8Array(0);
    this.filled = 0;
    this.next = 0;
    this.frameBytes = 0;
    if (this.readAhead !== undefined) this.abandoned.push(this.readAhead.count);
    this.readAhead = undefined;
  }

  /**
   * Reads the next slice into another buffer, after the unread bytes of the old one. It is another buffer because
   * records are views of it.
   */
  private async fill(): Promise<void> {
    const file = this.files[this.fileIndex] as DiskFile;
    const unread = this.filled - this.next;
    const end = this.base + this.filled;
    const ahead = this.readAhead ?? this.readSlice(file, end);
    const count = await ahead.count;
    const missing = Math.max(0, Math.min(this.frameBytes - unread, this.fileSize - end) - count);
    const size = unread + count + missing;
    const memory = this.pool?.acquire(size) ?? allocateUnsafe(size);
    const buffer = memory.subarray(0, size);
    buffer.set(this.buffer.subarray(this.next, this.filled), 0);
    this.pool?.release(this.memory);
    this.memory = memory;
    buffer.set(ahead.bytes.subarray(0, count), unread);
    let filled = unread + count;
    if (missing > 0) filled += await file.read(buffer.subarray(filled), end + count);
    this.base += this.next;
    this.next = 0;
    this.buffer = buffer;
    this.filled = filled;
    // If the file becomes shorter during the read, it ends at its new end.
    if (count < ahead.bytes.length || filled < buffer.length) this.fileSize = this.base + filled;
    const start = this.base + filled;
    this.readAhead = start < this.fileSize ? this.readSlice(file, start, ahead.bytes) : undefined;
  }

  /** @param spare memory that the read may use again, because new memory costs page faults */
  private readSlice(file: DiskFile, position: number, spare?: Uint8Array): SliceRead {
    const size = Math.min(sliceBytes, this.fileSize - position);
    const bytes = spare?.length === size ? spare : allocateUnsafe(size);
    const count = file.read(bytes, position);
    // The code that awaits the read gets the failure. Until then the rejection must not count as unhandled.
    count.catch(() => undefined);
    return { bytes, count };
  }

  private failure(code: WalErrorCode, message: string): WalError {
    const file = (this.files[this.fileIndex] as DiskFile).path;
    const position = this.base + this.next;
    return walError(code, `${message}: in file '${file}' at position: ${position}`, { data: { file, position } });
  }
}

/** A hard state of term 1 or 2 without a vote decodes as a membership change of term 0. */
function isHardState({ bytes, start, end }: RecordView): boolean {
  return (
    end - start > 4 &&
    bytes[start + 1] !== 0 &&
    bytes[start] === 0x08 &&
    bytes[start + 2] === 0x10 &&
    bytes[start + 3] === 0
  );
}

/** No checksum covers the type of a record, and one flipped bit turns an entry into a hard state that decodes. */
function isEntry({ bytes, start, end }: RecordView): boolean {
  const firstField = bytes[start] === 0x08 ? (bytes[start + 1] as number) : 0;
  if (start < 0 || firstField > 2) return false;
  const state = attempt(() => decodeHardState(bytes.subarray(start, end)));
  return (state?.term === 0 && state.vote !== 0n) || end - start > lowTermStateBytesMax;
}
