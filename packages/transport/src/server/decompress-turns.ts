import { type Clock, Fifo } from '@quorate/base';

/** One turn of the event loop decompresses messages until they have this size together. */
const turnBytesMax = 1024 * 1024;

/**
 * Spreads compressed requests over the turns of the event loop. One read of a socket can contain dozens of messages
 * that each have megabytes when they are decompressed. The connections take turns, and each keeps its order.
 */
export class DecompressTurns {
  private readonly clock: Pick<Clock, 'defer'>;
  private readonly waiting = new Map<object, Fifo<() => void>>();
  private turnBytes = 0;

  constructor(clock: Pick<Clock, 'defer'>) {
    this.clock = clock;
  }

  /** Returns whether a message may be decompressed now. If not, the caller must {@link wait}. */
  get hasTime(): boolean {
    return this.turnBytes < turnBytesMax && this.waiting.size === 0;
  }

  count(bytes: number): void {
    if (this.turnBytes === 0 && bytes > 0) this.clock.defer(() => this.nextTurn());
    this.turnBytes += bytes;
  }

  wait(connection: object, resume: () => void): void {
    const queue = this.waiting.get(connection) ?? new Fifo();
    queue.push(resume);
    this.waiting.set(connection, queue);
  }

  private nextTurn(): void {
    this.turnBytes = 0;
    for (const [connection, queue] of this.waiting) {
      if (this.turnBytes >= turnBytesMax) return;
      const resume = queue.shift();
      this.waiting.delete(connection);
      if (queue.length > 0) this.waiting.set(connection, queue);
      resume?.();
    }
  }
}
