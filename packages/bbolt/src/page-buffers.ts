import { allocateUnsafe, BufferPool } from '@quorate/base';
import { viewOf } from './bytes.ts';

const slabBytes = 256 * 1024;
/** The slabs kept between commits. Few commits need more. */
const keptSlabsMax = 16;

/**
 * Divides the buffers of a pool into the pages of one commit at a time. Successive pages are adjacent in memory, so
 * that one write can have many.
 */
export class PageBuffers {
  private readonly pool = new BufferPool(keptSlabsMax * slabBytes);
  private readonly taken: Uint8Array[] = [];
  private slab: Uint8Array | undefined;
  private position = 0;

  /** Returns memory with undefined content, which the caller owns until {@link release}. */
  take(size: number): Uint8Array {
    if (size > slabBytes) return allocateUnsafe(size);
    if (this.slab === undefined || this.position + size > slabBytes) {
      this.slab = this.pool.acquire(slabBytes);
      this.taken.push(this.slab);
      this.position = 0;
    }
    const start = this.position;
    this.position += size;
    return viewOf(this.slab, start, size);
  }

  /** Makes all memory available again. The pages of the commit must be on the disk. */
  release(): void {
    for (const slab of this.taken.splice(0)) this.pool.release(slab);
    this.slab = undefined;
  }
}

/** Adds `bytes` to the chunks, as a part of the last one if it directly follows that in the same memory. */
export function appendJoined(chunks: Uint8Array[], bytes: Uint8Array): void {
  const last = chunks.at(-1);
  if (last === undefined || last.buffer !== bytes.buffer || last.byteOffset + last.length !== bytes.byteOffset)
    chunks.push(bytes);
  else chunks[chunks.length - 1] = new Uint8Array(last.buffer, last.byteOffset, last.length + bytes.length);
}
