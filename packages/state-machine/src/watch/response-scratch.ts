import { allocateUnsafe, BufferPool, emptyBytes } from '@quorate/base';
import { headBytesMax } from './response-encoder.ts';

const bodyBytesMax = 60 * 1024;

/** Reuses one buffer for responses that are copied at once. A new buffer for each costs more than that copy. */
export class ResponseScratch {
  private readonly pool = new BufferPool(headBytesMax + bodyBytesMax);
  private bytes = emptyBytes;
  private body: Uint8Array | undefined;

  /** Returns memory for a body, which may be overwritten after the next call. */
  allocate(size: number): Uint8Array {
    if (size > bodyBytesMax) return allocateUnsafe(size);
    this.bytes = this.pool.lend(headBytesMax + size);
    this.body = this.bytes.subarray(headBytesMax, headBytesMax + size);
    return this.body;
  }

  /** Returns the whole response, or undefined if the body is not in the reused buffer. */
  join(head: Uint8Array, body: Uint8Array): Uint8Array | undefined {
    if (body !== this.body) return undefined;
    const start = headBytesMax - head.length;
    this.bytes.set(head, start);
    return this.bytes.subarray(start, headBytesMax + body.length);
  }
}
