import { allocateUnsafe, type BufferPool, clearArray, emptyBytes } from '@quorate/base';
import type { ByteStream } from './byte-stream.ts';

/** The size of a slab, which has space for some hundred small responses. An idle connection has none. */
export const slabBytes = 32_768;

/** Larger payloads are sent by reference if their owner allows it. Smaller ones are cheaper to copy. */
export const copyBytesMax = 2048;

/** Copies of at most this size are faster in a loop than with `set`. */
const loopCopyBytesMax = 64;

/** Copies `source[start, end)` to `position` and returns the position after it. */
export function copyInto(target: Uint8Array, position: number, source: Uint8Array, start: number, end: number): number {
  const length = end - start;
  if (length <= loopCopyBytesMax) {
    for (let i = 0; i < length; i++) target[position + i] = source[start + i] as number;
  } else {
    target.set(start === 0 && end === source.length ? source : source.subarray(start, end), position);
  }
  return position + length;
}

/**
 * Buffers the output of a connection. Small data is written into a slab, and large data is added by reference. One
 * `ByteStream.write` sends all of it.
 *
 *     chunks: [slab part][large][slab part][large] + the open part slab[segmentStart, position)
 */
export class Output {
  /** The current slab. The caller writes to it only between `reserve` and the update of `position`. */
  slab: Uint8Array = emptyBytes;
  /** The position of the next byte. */
  position = 0;
  /** The bytes of the write that is pending. */
  inFlightBytes = 0;
  writing = false;
  /**
   * The total number of bytes that were passed to the stream. With -0, V8 stores it as a float from the start, and
   * keeps the optimized code of all responses when it reaches 2 GiB.
   */
  writtenBytes = -0;
  private segmentStart = 0;
  private chunks: Uint8Array[] = [];
  private chunkBytes = 0;
  private fullSlabs: Uint8Array[] = [];
  private inFlightSlabs: Uint8Array[] = [];
  /** The callbacks of {@link whenWritten} for the buffered output, and for the pending write. */
  private sentCallbacks: (() => void)[] = [];
  private inFlightCallbacks: (() => void)[] = [];
  private readonly pool: BufferPool;

  constructor(pool: BufferPool) {
    this.pool = pool;
  }

  /** The number of bytes that were buffered since the last flush. */
  get bufferedBytes(): number {
    return this.chunkBytes + this.position - this.segmentStart;
  }

  get isEmpty(): boolean {
    return this.position === this.segmentStart && this.chunkBytes === 0;
  }

  /**
   * Reserves `size` contiguous bytes in `slab`, at most a whole slab, and returns `position`. The caller writes the
   * bytes and advances `position`.
   */
  reserve(size: number): number {
    if (this.position + size > this.slab.length) this.nextSlab();
    return this.position;
  }

  /** Adds a copy of the bytes, however many they are. */
  copy(source: Uint8Array, start: number, end: number): void {
    const length = end - start;
    if (length <= slabBytes) {
      const position = this.reserve(length);
      this.position = copyInto(this.slab, position, source, start, end);
      return;
    }
    const owned = allocateUnsafe(length);
    owned.set(source.subarray(start, end));
    this.reference(owned);
  }

  /** Adds `chunk` without a copy. Its memory must not change any more. */
  reference(chunk: Uint8Array): void {
    this.closeSegment();
    this.chunks.push(chunk);
    this.chunkBytes += chunk.length;
  }

  /** Calls `callback` when the system has taken over all output that is buffered now. The output must not be empty. */
  whenWritten(callback: () => void): void {
    this.sentCallbacks.push(callback);
  }

  /** Passes all buffered output to the stream, unless a write is pending. */
  flush(stream: ByteStream): void {
    if (this.writing || this.isEmpty) return;
    this.closeSegment();
    const chunks = this.chunks;
    this.inFlightBytes = this.chunkBytes;
    this.writtenBytes += this.chunkBytes;
    const emptied = this.inFlightSlabs;
    this.inFlightSlabs = this.fullSlabs;
    this.inFlightSlabs.push(this.slab);
    this.fullSlabs = emptied;
    if (this.sentCallbacks.length > 0) {
      this.inFlightCallbacks = this.sentCallbacks;
      this.sentCallbacks = [];
    }
    this.chunks = [];
    this.chunkBytes = 0;
    this.slab = emptyBytes;
    this.position = 0;
    this.segmentStart = 0;
    this.writing = true;
    stream.write(chunks);
  }

  /** The pending write is complete, so its slabs can be used again. */
  onWritten(): void {
    this.writing = false;
    this.inFlightBytes = 0;
    const slabs = this.inFlightSlabs;
    for (let i = 0; i < slabs.length; i++) {
      const slab = slabs[i] as Uint8Array;
      if (slab.length === slabBytes) this.pool.release(slab);
    }
    clearArray(slabs);
    if (this.inFlightCallbacks.length === 0) return;
    const callbacks = this.inFlightCallbacks;
    this.inFlightCallbacks = [];
    for (const callback of callbacks) callback();
  }

  private closeSegment(): void {
    if (this.position === this.segmentStart) return;
    const part = this.slab.subarray(this.segmentStart, this.position);
    this.chunkBytes += part.length;
    this.chunks.push(part);
    this.segmentStart = this.position;
  }

  private nextSlab(): void {
    this.closeSegment();
    if (this.slab.length > 0) this.fullSlabs.push(this.slab);
    this.slab = this.pool.acquire(slabBytes);
    this.position = 0;
    this.segmentStart = 0;
  }
}
