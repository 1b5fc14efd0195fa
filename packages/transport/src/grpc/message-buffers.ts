import { allocateUnsafe } from '@quorate/base';

/** Shorter buffers are cheap to allocate. */
const pooledBytesMin = 32 * 1024;

/** The total size of the free buffers that are kept. The garbage collector frees the others. */
const freeBytesMax = 16 * 1024 * 1024;

/**
 * The buffers of long messages that arrive in parts. New memory for each message would cost more than the copy, because
 * the garbage collector runs after a certain number of allocated bytes. The sizes are powers of two.
 */
export class MessageBuffers {
  /** The free buffers by the exponent of their size. */
  private readonly free: Uint8Array[][] = [];
  private freeBytes = 0;

  /** Returns a buffer of at least `size` bytes with undefined content. */
  acquire(size: number): Uint8Array {
    if (size < pooledBytesMin) return allocateUnsafe(size);
    const exponent = 32 - Math.clz32(size - 1);
    const buffer = this.free[exponent]?.pop();
    if (buffer === undefined) return allocateUnsafe(2 ** exponent);
    this.freeBytes -= buffer.length;
    return buffer;
  }

  /** Takes back a buffer that nobody uses any more. */
  release(buffer: Uint8Array): void {
    const { length } = buffer;
    if (length < pooledBytesMin || this.freeBytes + length > freeBytesMax) return;
    const exponent = 31 - Math.clz32(length);
    this.free[exponent] ??= [];
    this.free[exponent].push(buffer);
    this.freeBytes += length;
  }
}
