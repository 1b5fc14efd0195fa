import { allocateUnsafe, emptyBytes } from './bytes.ts';

/** V8 collects the whole heap after each 64 MiB of new buffers. Shorter ones add little to that. */
const pooledBytesMin = 16 * 1024;
const releasedByte = 0xdb;

/** Rounds a size up by less than an eighth, so that similar sizes share their buffers. */
function capacityOf(size: number): number {
  const step = 1 << (28 - Math.clz32(size));
  return Math.ceil(size / step) * step;
}

/**
 * Reuses memory. Its buffers have undefined content.
 *
 * The one rule for all users: *borrowed* bytes are valid until the borrower returns, waits, or calls the lender again.
 * Whoever needs them longer makes a copy.
 */
export class BufferPool {
  /** Tests set it, so that code which breaks the rule reads wrong bytes at once. */
  static overwritesReleased = false;
  private readonly freeBytesMax: number;
  /** The free buffers by their size. The size that was added first is dropped first. */
  private readonly free = new Map<number, Uint8Array[]>();
  private freeBytes = 0;
  private loan = emptyBytes;
  private lentBytes = 0;

  /** @param freeBytesMax limits the unused buffers, and the buffer of {@link lend} */
  constructor(freeBytesMax: number) {
    this.freeBytesMax = freeBytesMax;
  }

  /** Ends the use of borrowed bytes. Call it directly only for memory that no pool has provided. */
  static invalidate(bytes: Uint8Array): void {
    if (BufferPool.overwritesReleased) bytes.fill(releasedByte);
  }

  /** Returns a buffer of at least `size` bytes, which the caller owns until {@link release}. */
  acquire(size: number): Uint8Array {
    if (size < pooledBytesMin || size > this.freeBytesMax) return allocateUnsafe(size);
    const capacity = capacityOf(size);
    const buffer = this.free.get(capacity)?.pop();
    if (buffer === undefined) return allocateUnsafe(capacity);
    this.freeBytes -= capacity;
    return buffer;
  }

  /** Takes back a whole buffer of {@link acquire}. */
  release(buffer: Uint8Array): void {
    BufferPool.invalidate(buffer);
    const { length } = buffer;
    if (length < pooledBytesMin || length > this.freeBytesMax) return;
    const buffers = this.free.get(length);
    if (buffers === undefined) this.free.set(length, [buffer]);
    else buffers.push(buffer);
    this.freeBytes += length;
    if (this.freeBytes > this.freeBytesMax) this.dropOldest();
  }

  /** Lends a buffer of at least `size` bytes, and ends the previous loan. */
  lend(size: number): Uint8Array {
    if (BufferPool.overwritesReleased) this.loan.fill(releasedByte, 0, this.lentBytes);
    if (size > this.freeBytesMax) return allocateUnsafe(size);
    if (size > this.loan.length) this.loan = allocateUnsafe(size);
    this.lentBytes = size;
    return this.loan;
  }

  private dropOldest(): void {
    for (const [capacity, buffers] of this.free) {
      while (this.freeBytes > this.freeBytesMax && buffers.pop() !== undefined) this.freeBytes -= capacity;
      if (buffers.length > 0) return;
      this.free.delete(capacity);
    }
  }
}
