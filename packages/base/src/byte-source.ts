import { allocateUnsafe, emptyBytes } from './bytes.ts';
import type { Steps } from './steps.ts';

/** Bytes of a known length that are read in order, so that they need not be in memory together. */
export interface ByteSource {
  readonly length: number;
  /**
   * Returns the next bytes, at most `bytesMax`. They are borrowed, from all sources alike. One call takes about
   * a millisecond at most, and may return no bytes. A read of 0 bytes only says that the reader still needs the rest.
   */
  read(bytesMax: number): Uint8Array;
  /** Returns a second source of the same bytes. Call it before the first read, and finish with the second one first. */
  reopen(): ByteSource;
  /** After a read without bytes, it may return a promise. An earlier read would block the event loop. */
  whenLoaded?(): Promise<unknown> | undefined;
  /** The reader calls it once, after the last byte or when it gives up. */
  close?(): void;
  /** The bytes are the response to a request that has changed nothing. */
  readonly isRepeatable?: boolean;
}

export type BytePart = Uint8Array | ByteSource;

/** Reads its parts one after the other. It does not close them. */
export class JoinedSource implements ByteSource {
  readonly length: number;
  private readonly parts: readonly BytePart[];
  private index = 0;
  private offset = 0;

  constructor(parts: readonly BytePart[]) {
    this.parts = parts;
    this.length = parts.reduce((sum, part) => sum + part.length, 0);
  }

  get isDone(): boolean {
    return this.index === this.parts.length;
  }

  reopen(): JoinedSource {
    return new JoinedSource(this.parts.map((part) => (ArrayBuffer.isView(part) ? part : part.reopen())));
  }

  whenLoaded(): Promise<unknown> | undefined {
    const part = this.parts[this.index];
    return ArrayBuffer.isView(part) ? undefined : part?.whenLoaded?.();
  }

  read(bytesMax: number): Uint8Array {
    const { offset } = this;
    const part = this.parts[this.index];
    if (part === undefined) return emptyBytes;
    const count = Math.min(bytesMax, part.length - offset);
    const bytes = ArrayBuffer.isView(part) ? part.subarray(offset, offset + count) : part.read(count);
    this.offset += bytes.length;
    if (this.offset === part.length) [this.index, this.offset] = [this.index + 1, 0];
    return bytes;
  }
}

/** Returns a source whose reads go through `read`, also after {@link ByteSource.reopen}. */
export function interceptReads(
  source: ByteSource,
  read: (source: ByteSource, bytesMax: number) => Uint8Array,
): ByteSource {
  return {
    length: source.length,
    read: (bytesMax) => read(source, bytesMax),
    reopen: () => interceptReads(source.reopen(), read),
    whenLoaded: () => source.whenLoaded?.(),
    close: () => source.close?.(),
  };
}

const bytesPerStep = 256 * 1024;

/** Reads a whole source into new memory. */
export function* collectBytes(source: ByteSource): Steps<Uint8Array> {
  const bytes = allocateUnsafe(source.length);
  for (let position = 0; position < bytes.length; yield) {
    const chunk = source.read(Math.min(bytesPerStep, bytes.length - position));
    bytes.set(chunk, position);
    position += chunk.length;
  }
  return bytes;
}
