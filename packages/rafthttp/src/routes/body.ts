import { type Clock, CodedError, concatBytes, withTimeout } from '@quorate/base';
import { setStallTimer } from '../stall-timer.ts';

/**
 * Returns the chunks of a body. Throws `peer/stalled` if the next chunk does not arrive in time. The time that the
 * receiver needs does not count.
 */
export async function* withStallTimeout(
  clock: Clock,
  body: AsyncIterable<Uint8Array>,
  stallMs: number,
): AsyncGenerator<Uint8Array, void, undefined> {
  const chunks = body[Symbol.asyncIterator]();
  const timers = { setTimer: (delayMs: number, onStall: () => void) => setStallTimer(clock, delayMs, onStall) };
  try {
    for (;;) {
      const next = await withTimeout(timers, stallMs, chunks.next(), stall);
      if (next.done === true) return;
      yield next.value;
    }
  } finally {
    // A stalled body does not return from this call until more data arrives, so nothing waits for it.
    chunks.return?.().catch(() => {});
  }
}

function stall(): never {
  throw new CodedError('peer/stalled', 'i/o timeout');
}

/**
 * Reads a whole body.
 * @throws CodedError peer/too-large above `bytesMax`, and the errors of the body
 */
export async function readWhole(body: AsyncIterable<Uint8Array>, bytesMax: number): Promise<Uint8Array> {
  const chunks: Uint8Array[] = [];
  let length = 0;
  for await (const chunk of body) {
    length += chunk.length;
    if (length > bytesMax) throw new CodedError('peer/too-large', `body of more than ${bytesMax} bytes`);
    chunks.push(chunk);
  }
  return chunks.length === 1 ? (chunks[0] as Uint8Array) : concatBytes(chunks);
}

/** Reads the first bytes of a body, and returns the rest as chunks. */
export class BodyReader {
  private readonly chunks: AsyncIterator<Uint8Array>;
  private unread: Uint8Array | undefined;

  constructor(body: AsyncIterable<Uint8Array>) {
    this.chunks = body[Symbol.asyncIterator]();
  }

  /**
   * Reads `count` bytes.
   * @throws CodedError peer/truncated, and the errors of the body
   */
  async read(count: number): Promise<Uint8Array> {
    const parts: Uint8Array[] = [];
    let missing = count;
    while (missing > 0) {
      const chunk = this.unread ?? (await this.next());
      if (chunk === undefined) throw new CodedError('peer/truncated', 'unexpected EOF');
      parts.push(chunk.subarray(0, missing));
      this.unread = chunk.length > missing ? chunk.subarray(missing) : undefined;
      missing -= Math.min(missing, chunk.length);
    }
    return concatBytes(parts);
  }

  /** Returns the rest of the body. */
  async *rest(): AsyncGenerator<Uint8Array, void, undefined> {
    try {
      if (this.unread !== undefined) yield this.unread;
      this.unread = undefined;
      for (let chunk = await this.next(); chunk !== undefined; chunk = await this.next()) yield chunk;
    } finally {
      await this.close();
    }
  }

  async close(): Promise<void> {
    await this.chunks.return?.();
  }

  private async next(): Promise<Uint8Array | undefined> {
    const next = await this.chunks.next();
    return next.done === true ? undefined : next.value;
  }
}
