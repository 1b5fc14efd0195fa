import { allocateUnsafe } from '@quorate/base';
import { viewOf } from './bytes.ts';

const slabBytes = 256 * 1024;
/** The slabs kept between commits. Few commits need more. */
const keptSlabsMax = 16;
/** More unused slabs than this stay only for a number of commits. */
const spareSlabs = 3;
const spareCommitsMax = 16;

/**
 * Memory for the pages of one commit at a time, which the next commit reuses: allocating and collecting a buffer for
 * each page would cost more than filling it. Successive pages are adjacent in memory. Nobody may use them after
 * {@link release}.
 */
export class PageBuffers {
  private readonly kept: Uint8Array[] = [];
  private taken: Uint8Array[] = [];
  private slab: Uint8Array | undefined;
  private position = 0;
  private spareCommits = 0;

  /** Returns memory with undefined content, which is valid until the next {@link release}. */
  take(size: number): Uint8Array {
    if (size > slabBytes) return allocateUnsafe(size);
    if (this.slab === undefined || this.position + size > slabBytes) {
      this.slab = this.kept.pop() ?? allocateUnsafe(slabBytes);
      this.taken.push(this.slab);
      this.position = 0;
    }
    const start = this.position;
    this.position += size;
    return viewOf(this.slab, start, size);
  }

  /** Makes all memory available again. The pages of the commit must be on the disk. */
  release(): void {
    // A series of small commits returns the memory of a large one.
    this.spareCommits = this.kept.length > spareSlabs ? this.spareCommits + 1 : 0;
    if (this.spareCommits > spareCommitsMax) this.kept.length = spareSlabs;
    for (const slab of this.taken) if (this.kept.length < keptSlabsMax) this.kept.push(slab);
    this.taken = [];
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
