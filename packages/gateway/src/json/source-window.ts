import { allocateUnsafe, assert, type ByteSource, type Steps } from '@quorate/base';

/** Keeps the next bytes of a source in one buffer, so that they can be decoded. */
export class SourceWindow {
  /** The buffered bytes are `bytes[start, end)`. */
  bytes: Uint8Array;
  start = 0;
  end = 0;
  private readonly source: ByteSource;
  private readBytes = 0;

  constructor(source: ByteSource, size: number) {
    this.source = source;
    this.bytes = allocateUnsafe(size);
  }

  /** The position of the first buffered byte in the source. */
  get position(): number {
    return this.readBytes - (this.end - this.start);
  }

  has(count: number): boolean {
    return this.end - this.start >= count;
  }

  /** Reads until the buffer has at least `count` bytes. */
  *fill(count: number): Steps<void> {
    const { source } = this;
    assert(this.position + count <= source.length, 'the source has the bytes');
    const buffered = this.bytes.subarray(this.start, this.end);
    if (count > this.bytes.length) this.bytes = allocateUnsafe(count);
    this.bytes.set(buffered);
    for ([this.start, this.end] = [0, buffered.length]; this.end < count; yield) {
      const chunk = source.read(Math.min(this.bytes.length - this.end, source.length - this.readBytes));
      this.bytes.set(chunk, this.end);
      this.end += chunk.length;
      this.readBytes += chunk.length;
    }
  }
}
