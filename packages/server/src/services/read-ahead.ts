import { type ByteSource, copyBytes, Fifo, JoinedSource, type Steps } from '@quorate/base';

const bytesPerStep = 256 * 1024;

/** A source that can move its unread bytes into memory while it is read. */
export class ReadAhead implements ByteSource {
  readonly length: number;
  /** The bytes that only the inner source has. */
  leftBytes: number;
  private readonly source: ByteSource;
  private readonly chunks = new Fifo<Uint8Array>();
  private offset = 0;
  /** A second source reads the same bytes, and does not see those in memory. */
  isReopened = false;
  private isMoving = false;

  constructor(source: ByteSource) {
    this.source = source;
    this.length = source.length;
    this.leftBytes = source.length;
  }

  reopen(): ByteSource {
    if (this.isMoving) return this.reopenInMemory();
    this.isReopened = true;
    const close = () => {
      this.isReopened = false;
    };
    return Object.assign(this.source.reopen(), { close });
  }

  /** The inner source is valid only until the move has ended. So the second source needs all bytes in memory. */
  private reopenInMemory(): ByteSource {
    while (this.leftBytes > 0) this.readStep();
    const chunks = Array.from({ length: this.chunks.length }, () => this.chunks.shift() as Uint8Array);
    for (const chunk of chunks) this.chunks.push(chunk);
    return new JoinedSource(chunks);
  }

  whenLoaded(): Promise<unknown> | undefined {
    return this.source.whenLoaded?.();
  }

  read(bytesMax: number): Uint8Array {
    const chunk = this.chunks.peek();
    if (chunk === undefined) return this.readSource(bytesMax);
    const bytes = chunk.subarray(this.offset, this.offset + bytesMax);
    this.offset += bytes.length;
    if (this.offset === chunk.length) {
      this.chunks.shift();
      this.offset = 0;
    }
    return bytes;
  }

  readRest(isStopped: () => boolean): Steps<void> {
    this.isMoving = true;
    return this.readSteps(isStopped);
  }

  private *readSteps(isStopped: () => boolean): Steps<void> {
    for (; this.leftBytes > 0 && !isStopped(); yield) this.readStep();
  }

  private readStep(): void {
    this.chunks.push(copyBytes(this.readSource(Math.min(bytesPerStep, this.leftBytes))));
  }

  private readSource(bytesMax: number): Uint8Array {
    const bytes = this.source.read(bytesMax);
    this.leftBytes -= bytes.length;
    return bytes;
  }
}
