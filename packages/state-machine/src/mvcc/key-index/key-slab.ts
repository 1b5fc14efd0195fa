import { allocateUnsafe, compareBytes } from '@quorate/base';

/**
 * Packs the keys into chunks of 1 MiB, which the garbage collector does not scan. One 32-bit number (ref) identifies
 * the position of a key:
 *
 *     ref (unsigned) = chunk << 17 | position in units of 8 bytes
 *
 * So 32 GiB of keys fit. Freed positions are reused by size class. The owner of a ref must also store the length of the
 * key.
 */
const chunkBytes = 1 << 20;
export const unitBits = 17;
export const unitMask = (1 << unitBits) - 1;
/** A longer key has a chunk of its own. */
const sharedBytesMax = 1 << 16;
/** The sizes of the classes 0 to 32 grow by 8 bytes up to 256. After that they double. */
const linearClasses = 32;

/** A loop compares up to this length faster than a native call with its two views. */
const comparedInLoopMax = 128;

/** Compares `length` bytes at a position of each array. */
function compareAt(a: Uint8Array, aStart: number, b: Uint8Array, bStart: number, length: number): number {
  if (length > comparedInLoopMax)
    return compareBytes(a.subarray(aStart, aStart + length), b.subarray(bStart, bStart + length));
  for (let i = 0; i < length; i++) {
    const difference = (a[aStart + i] as number) - (b[bStart + i] as number);
    if (difference !== 0) return difference;
  }
  return 0;
}

function sizeClass(length: number): number {
  if (length <= 256) return length === 0 ? 1 : (length + 7) >>> 3;
  return linearClasses + 24 - Math.clz32(length - 1);
}

function classBytes(index: number): number {
  return index <= linearClasses ? index << 3 : 256 << (index - linearClasses);
}

/** The number of bytes in a head. */
export const headBytes = 4;

/** Returns the four bytes of `key[start, end)` after the prefix. */
export function headOf(key: Uint8Array, start: number, end: number, prefixLength: number): number {
  const at = start + prefixLength;
  if (at + 4 <= end) {
    return (
      (((key[at] as number) << 24) |
        ((key[at + 1] as number) << 16) |
        ((key[at + 2] as number) << 8) |
        (key[at + 3] as number)) >>>
      0
    );
  }
  let head = 0;
  for (let i = 0; i < 4; i++) head = (head << 8) | (at + i < end ? (key[at + i] as number) : 0);
  return head >>> 0;
}

export class KeySlab {
  private readonly chunks: Uint8Array[] = [];
  /** Each view shows a chunk and {@link headBytes} more bytes, so that a head can be read at the end of any key. */
  readonly views: DataView[] = [];
  private readonly freeRefs: number[][] = [];
  private readonly freeChunks: number[] = [];
  private openChunk = -1;
  private openPosition = chunkBytes;
  /** Counts the bytes of all chunks. */
  bytes = 0;

  /** Copies `source[start, end)` into the slab and returns its ref. */
  allocate(source: Uint8Array, start: number, end: number): number {
    const length = end - start;
    if (length > sharedBytesMax) {
      const chunk = this.addChunk(length);
      this.write(chunk << unitBits, source, start, end);
      return chunk << unitBits;
    }
    const index = sizeClass(length);
    const free = this.freeRefs[index];
    let ref: number;
    if (free !== undefined && free.length > 0) ref = free.pop() as number;
    else {
      const size = classBytes(index);
      if (this.openPosition + size > chunkBytes) {
        this.openChunk = this.addChunk(chunkBytes);
        this.openPosition = 0;
      }
      ref = (this.openChunk << unitBits) | (this.openPosition >>> 3);
      this.openPosition += size;
    }
    this.write(ref, source, start, end);
    return ref;
  }

  /** Copies a key that is already in the slab and returns the ref of the copy. */
  duplicate(ref: number, length: number): number {
    const position = (ref & unitMask) << 3;
    return this.allocate(this.chunks[ref >>> unitBits] as Uint8Array, position, position + length);
  }

  release(ref: number, length: number): void {
    if (length > sharedBytesMax) {
      const chunk = ref >>> unitBits;
      this.bytes -= (this.chunks[chunk] as Uint8Array).length;
      this.setChunk(chunk, 0);
      this.freeChunks.push(chunk);
      return;
    }
    const index = sizeClass(length);
    while (this.freeRefs.length <= index) this.freeRefs.push([]);
    (this.freeRefs[index] as number[]).push(ref);
  }

  /**
   * Compares the stored key with `bytes[start, end)`. The result is negative, 0 or positive. The first `skip` bytes
   * must be equal.
   */
  compare(ref: number, length: number, bytes: Uint8Array, start: number, end: number, skip: number): number {
    const otherLength = end - start;
    const rest = Math.min(length, otherLength) - skip;
    return compareAt(this.chunkOf(ref), this.positionOf(ref) + skip, bytes, start + skip, rest) || length - otherLength;
  }

  /** Returns the number of bytes with which two stored keys both begin. */
  sharedLength(aRef: number, aLength: number, bRef: number, bLength: number): number {
    const [a, aStart] = [this.chunkOf(aRef), this.positionOf(aRef)];
    const [b, bStart] = [this.chunkOf(bRef), this.positionOf(bRef)];
    const length = Math.min(aLength, bLength);
    let shared = 0;
    while (shared < length && a[aStart + shared] === b[bStart + shared]) shared++;
    return shared;
  }

  /**
   * Compares the first `prefixLength` bytes of the stored key with `bytes[start, end)`. Returns 0 when `bytes` begins
   * with them.
   */
  comparePrefix(ref: number, prefixLength: number, bytes: Uint8Array, start: number, end: number): number {
    const shared = Math.min(prefixLength, end - start);
    return compareAt(this.chunkOf(ref), this.positionOf(ref), bytes, start, shared) || prefixLength - shared;
  }

  /** Returns the four bytes of the stored key after the prefix, as {@link headOf}. */
  headOf(ref: number, length: number, prefixLength: number): number {
    const start = this.positionOf(ref);
    return headOf(this.chunkOf(ref), start, start + length, prefixLength);
  }

  equals(ref: number, length: number, bytes: Uint8Array, start: number, end: number): boolean {
    return length === end - start && compareAt(this.chunkOf(ref), this.positionOf(ref), bytes, start, length) === 0;
  }

  /** Returns the chunk that contains the key. It is valid until the key is released. */
  chunkOf(ref: number): Uint8Array {
    return this.chunks[ref >>> unitBits] as Uint8Array;
  }

  /** Returns the position of the key in its chunk. */
  positionOf(ref: number): number {
    return (ref & unitMask) << 3;
  }

  /** Writes the key at `position` and returns the position after it. */
  copyTo(ref: number, length: number, target: Uint8Array, position: number): number {
    const chunk = this.chunks[ref >>> unitBits] as Uint8Array;
    const base = (ref & unitMask) << 3;
    if (length > 64) target.set(chunk.subarray(base, base + length), position);
    else for (let i = 0; i < length; i++) target[position + i] = chunk[base + i] as number;
    return position + length;
  }

  private addChunk(size: number): number {
    const chunk = this.freeChunks.pop() ?? this.chunks.length;
    this.setChunk(chunk, size);
    this.bytes += size;
    return chunk;
  }

  private setChunk(chunk: number, size: number): void {
    const { buffer } = allocateUnsafe(size + headBytes);
    this.chunks[chunk] = new Uint8Array(buffer, 0, size);
    this.views[chunk] = new DataView(buffer);
  }

  private write(ref: number, source: Uint8Array, start: number, end: number): void {
    const chunk = this.chunks[ref >>> unitBits] as Uint8Array;
    const base = (ref & unitMask) << 3;
    if (end - start > 64) chunk.set(source.subarray(start, end), base);
    else for (let i = start; i < end; i++) chunk[base + i - start] = source[i] as number;
  }
}
