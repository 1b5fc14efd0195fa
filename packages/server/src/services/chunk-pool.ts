import { allocateUnsafe } from '@quorate/base';

/** The size of a chunk. Larger ones would be sent no faster. */
export const chunkBytes = 32 * 1024;

/**
 * The memory of long responses, which is used again when they are sent. A new chunk costs more than filling it, because
 * the system must clear its pages and the garbage collector must find out that nobody needs it any more. The garbage
 * collector frees the chunks that are not in use when it searches the whole heap.
 */
export class ChunkPool {
  /** Each array holds the chunks of one response, at least one. */
  private readonly free: WeakRef<Uint8Array[]>[] = [];

  take(): Uint8Array {
    for (;;) {
      const last = this.free.at(-1);
      if (last === undefined) return allocateUnsafe(chunkBytes);
      const chunks = last.deref() ?? [];
      const chunk = chunks.pop();
      if (chunks.length === 0) this.free.pop();
      if (chunk !== undefined) return chunk;
    }
  }

  /** Takes chunks back, and their array too. Nobody may read or write them after that. */
  giveBack(chunks: Uint8Array[]): void {
    if (chunks.length > 0) this.free.push(new WeakRef(chunks));
  }
}
