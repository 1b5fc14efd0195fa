import { RoundRobinQueue } from '@quorate/base';

export const openWritesMax = 256;

/**
 * Limits the open writes of waiters. Thousands of waiters can arrive or leave at once, and the writes of other clients
 * would wait in the log behind all of theirs.
 */
export class WriteWindow {
  private readonly waiting = new RoundRobinQueue<() => void>();
  private open = 0;

  /** @param owner the owners of waiting writes take turns */
  async run<Result>(write: () => Promise<Result>, owner?: unknown): Promise<Result> {
    if (this.open < openWritesMax) this.open++;
    else await new Promise<void>((resolve) => this.waiting.push(resolve, owner));
    try {
      return await write();
    } finally {
      const next = this.waiting.shift();
      if (next === undefined) this.open--;
      else next();
    }
  }
}
