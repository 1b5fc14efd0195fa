import { allocateUnsafe, copyBytes } from '@quorate/base';

/** V8 collects the whole heap after each 64 MiB of new buffers, so long ones are worth using again. */
const reusedBytesMin = 16 * 1024;
const spareBytesMax = 2 * 1024 * 1024;

/** Rounds a size up by less than an eighth, so that similar requests fit into the same buffers. */
function capacityOf(size: number): number {
  const step = 1 << (28 - Math.clz32(size));
  return Math.ceil(size / step) * step;
}

/** Copies the requests that wait for their turn. */
export class RequestCopies {
  private readonly spare: ArrayBufferLike[] = [];
  private spareBytes = 0;

  copy(request: Uint8Array): Uint8Array {
    if (request.length < reusedBytesMin) return copyBytes(request);
    const capacity = capacityOf(request.length);
    const buffer = this.take(this.spare.findLastIndex(({ byteLength }) => byteLength === capacity));
    const copy = new Uint8Array(buffer ?? allocateUnsafe(capacity).buffer, 0, request.length);
    copy.set(request);
    return copy;
  }

  /** Nobody may use the copy afterwards. */
  release({ length, buffer }: Uint8Array): void {
    if (length < reusedBytesMin) return;
    this.spare.push(buffer);
    this.spareBytes += buffer.byteLength;
    while (this.spareBytes > spareBytesMax) this.take(0);
  }

  private take(index: number): ArrayBufferLike | undefined {
    const [buffer] = index < 0 ? [] : this.spare.splice(index, 1);
    this.spareBytes -= buffer?.byteLength ?? 0;
    return buffer;
  }
}
