import {
  entryLength,
  varintLength,
  varintLength64,
  writeEntry,
  writeEntryHead,
  writeVarint,
  writeVarint64,
} from '@quorate/api';
import { allocateUnsafe, crc32c, emptyBytes } from '@quorate/base';
import type { Entry, HardState } from './types.ts';
import { walError } from './wal-error.ts';

export const RecordType = { metadata: 1, entry: 2, state: 3, crc: 4, snapshot: 5 } as const;

/**
 * The maximum size of a protobuf message. The reader accepts a record of any size that fits into the rest of its file.
 */
const recordBytesMax = 2 ** 31 - 1;

const initialCapacity = 256 * 1024;
/** The encoder does not reuse a slab that a large batch has made bigger than this. */
const keptCapacityMax = 4 * 1024 * 1024;

/**
 * The size of the frame's length field, the record's type with its tag, and the checksum with its tag in its longest
 * form.
 */
const headBytes = 8 + 2 + 1 + 5;

/** The smallest data that is cheaper to write from its own memory than to copy. */
const sharedBytesMin = 16 * 1024;

/** Marks the position in a slab where the records of the next segment begin. */
export interface SegmentCut {
  readonly at: number;
  readonly sequence: number;
  readonly index: number;
}

/** Data of an entry that is written from its own memory, after the first `at` bytes of the slab. */
interface SharedData {
  readonly at: number;
  readonly data: Uint8Array;
}

/** A buffer of encoded records that will be written to the disk. */
export interface Slab {
  bytes: Uint8Array;
  /** The number of bytes used in `bytes`. */
  length: number;
  shared: SharedData[];
  /** The total size of the shared data. */
  sharedBytes: number;
  cuts: SegmentCut[];
}

/** A disk loses whole blocks. If no write ends where a block ends, a log that ends there has lost its rest. */
export const isBlockEnd = (position: number): boolean => position % 4096 === 0;

/** Returns the size of the records in the file. */
export function slabSize(slab: Slab): number {
  return slab.length + slab.sharedBytes;
}

/** Returns, in the order of the file, the parts of the records that lie between two positions in the slab. */
export function slabChunks({ bytes, shared }: Slab, start: number, end: number): Uint8Array[] {
  if (shared.length === 0 && start < end) return [bytes.subarray(start, end)];
  const chunks: Uint8Array[] = [];
  let position = start;
  for (const { at, data } of shared) {
    // A record never begins with its data, so data at `start` belongs to the record before it.
    if (at <= start || at > end) continue;
    chunks.push(bytes.subarray(position, at), data);
    position = at;
  }
  if (position < end) chunks.push(bytes.subarray(position, end));
  return chunks;
}

/**
 * Encodes log records one after the other into a slab, without an object or buffer for each record. There are two
 * slabs: one is filled while the other is being written.
 *
 *     frame  = u64le (pad ? 0x80 | pad : 0) << 56 | record bytes, record, pad zero bytes to a multiple of 8
 *     record = walpb.Record { 1 type, 2 crc, 3 data }
 *     crc    = the running crc32c over all data up to and including this record
 */
export class RecordEncoder {
  /** The running checksum over all segments. */
  crc: number;
  slab: Slab = emptySlab();
  private spare: Slab = emptySlab();
  private readonly sharesData: boolean;

  /**
   * @param sharesData the data of entries does not change before the slab is written, so that the encoder need not copy
   * it.
   */
  constructor(crc: number, sharesData = false) {
    this.crc = crc;
    this.sharesData = sharesData;
  }

  /**
   * Returns the records encoded since the last call. Return the slab with {@link recycle}; before that, only one more
   * call is allowed.
   */
  takeSlab(): Slab {
    const full = this.slab;
    this.slab = this.spare;
    this.spare = emptySlab();
    return full;
  }

  recycle(slab: Slab): void {
    slab.length = 0;
    slab.shared = [];
    slab.sharedBytes = 0;
    slab.cuts = [];
    if (slab.bytes.length <= keptCapacityMax) this.spare = slab;
  }

  /** Encodes the record that stores the running checksum. It is the first record of a segment. */
  crcRecord(): void {
    this.reserve(headBytes + 7);
    this.finish(RecordType.crc, this.slab.length + headBytes, -1);
  }

  /** @throws CodedError wal/record-too-large */
  record(type: number, data: Uint8Array): void {
    const head = headBytes + 1 + varintLength(data.length);
    checkSize(head + data.length);
    this.reserve(head + data.length + 7);
    const start = this.slab.length + head;
    this.slab.bytes.set(data, start);
    this.finish(type, start, data.length);
  }

  /** @throws CodedError wal/record-too-large */
  entry(entry: Entry): void {
    const inner = entryLength(entry);
    const head = headBytes + 1 + varintLength(inner);
    checkSize(head + inner);
    const { data } = entry;
    if (this.sharesData && data.length >= sharedBytesMin) {
      this.reserve(head + inner - data.length + 7);
      const start = this.slab.length + head;
      writeEntryHead(entry, this.slab.bytes, start);
      this.finish(RecordType.entry, start, inner - data.length, data);
      return;
    }
    this.reserve(head + inner + 7);
    const start = this.slab.length + head;
    writeEntry(entry, this.slab.bytes, start);
    this.finish(RecordType.entry, start, inner);
  }

  /** Removes the records after the first `length` bytes of the slab. `crc` is the running checksum at this position. */
  truncate(length: number, crc: number): void {
    const { slab } = this;
    slab.length = length;
    while ((slab.shared.at(-1)?.at ?? 0) > length) slab.sharedBytes -= slab.shared.pop()?.data.length ?? 0;
    this.crc = crc;
  }

  state(state: HardState): void {
    const inner = 3 + varintLength(state.term) + varintLength64(state.vote) + varintLength(state.commit);
    const head = headBytes + 2;
    this.reserve(head + inner + 7);
    const { bytes } = this.slab;
    const start = this.slab.length + head;
    bytes[start] = 0x08;
    let at = writeVarint(state.term, bytes, start + 1);
    bytes[at] = 0x10;
    at = writeVarint64(state.vote, bytes, at + 1);
    bytes[at] = 0x18;
    writeVarint(state.commit, bytes, at + 1);
    this.finish(RecordType.state, start, inner);
  }

  /**
   * Frames the record whose `length` data bytes begin at `start`, after space for the longest checksum; -1 means no
   * data field. For a shorter checksum, which is one in sixteen, it moves the data back. `shared` is the rest of the
   * data, which is not copied.
   */
  private finish(type: number, start: number, length: number, shared: Uint8Array = emptyBytes): void {
    const { slab } = this;
    const { bytes } = slab;
    if (length > 0) this.crc = crc32c(this.crc, bytes, start, start + length);
    if (shared.length > 0) this.crc = crc32c(this.crc, shared);
    const { crc } = this;
    const crcLength = varintLength(crc);
    const begin = slab.length;
    let end = length < 0 ? start : start + length;
    if (crcLength < 5) {
      if (length > 0) bytes.copyWithin(start - 5 + crcLength, start, end);
      end -= 5 - crcLength;
    }
    bytes[begin + 8] = 0x08;
    bytes[begin + 9] = type;
    bytes[begin + 10] = 0x10;
    const at = writeVarint(crc, bytes, begin + 11);
    if (length >= 0) {
      bytes[at] = 0x1a;
      writeVarint(length + shared.length, bytes, at + 1);
    }
    if (shared.length > 0) {
      slab.shared.push({ at: end, data: shared });
      slab.sharedBytes += shared.length;
    }
    const size = end - begin - 8 + shared.length;
    bytes[begin] = size;
    bytes[begin + 1] = size >>> 8;
    bytes[begin + 2] = size >>> 16;
    bytes[begin + 3] = size >>> 24;
    bytes[begin + 4] = 0;
    bytes[begin + 5] = 0;
    bytes[begin + 6] = 0;
    const pad = -size & 7;
    bytes[begin + 7] = pad === 0 ? 0 : 0x80 | pad;
    for (let i = 0; i < pad; i++) bytes[end + i] = 0;
    slab.length = end + pad;
  }

  private reserve(size: number): void {
    const { slab } = this;
    const wanted = slab.length + size;
    if (wanted <= slab.bytes.length) return;
    let capacity = Math.max(initialCapacity, slab.bytes.length);
    while (capacity < wanted) capacity *= 2;
    const bytes = allocateUnsafe(capacity);
    bytes.set(slab.bytes.subarray(0, slab.length));
    slab.bytes = bytes;
  }
}

function emptySlab(): Slab {
  return { bytes: emptyBytes, length: 0, shared: [], sharedBytes: 0, cuts: [] };
}

function checkSize(size: number): void {
  if (size > recordBytesMax) {
    throw walError('wal/record-too-large', `wal: a record of ${size} bytes, above the limit of ${recordBytesMax}`);
  }
}
