import { allocateUnsafe, emptyBytes } from './bytes.ts';

const firstBufferBytes = 256;

/**
 * A queue of bytes, which a reader gets in order and as one array. The cost of appending does not depend on the length
 * of the queue.
 */
export class ByteQueue {
  /** The content of the queue is `buffer[start, end)`. */
  private buffer: Uint8Array = emptyBytes;
  private start = 0;
  private end = 0;

  get length(): number {
    return this.end - this.start;
  }

  /** Appends a copy of `source[start, end)`. */
  append(source: Uint8Array, start: number, end: number): void {
    if (start === end) return;
    this.reserve(end - start);
    this.buffer.set(source.subarray(start, end), this.end);
    this.end += end - start;
  }

  /** Lends the whole content. */
  peek(): Uint8Array {
    return this.buffer.subarray(this.start, this.end);
  }

  /** Removes the first `count` bytes. */
  drop(count: number): void {
    this.start += count;
    if (this.start === this.end) this.clear();
  }

  /** Removes the whole content and returns it. The caller owns the result. */
  take(): Uint8Array {
    const all = this.peek();
    this.clear();
    return all;
  }

  clear(): void {
    this.buffer = emptyBytes;
    this.start = 0;
    this.end = 0;
  }

  private reserve(count: number): void {
    if (this.end + count <= this.buffer.length) return;
    const { length } = this;
    if ((length + count) * 2 <= this.buffer.length) {
      this.buffer.copyWithin(0, this.start, this.end);
    } else {
      const larger = allocateUnsafe(Math.max((length + count) * 2, firstBufferBytes));
      larger.set(this.peek());
      this.buffer = larger;
    }
    this.start = 0;
    this.end = length;
  }
}
