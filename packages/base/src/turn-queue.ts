import type { Clock } from './clock.ts';
import { Fifo } from './fifo.ts';

/**
 * Spreads a burst of short tasks over the turns of the event loop, by the sizes of the tasks. The owners of the waiting
 * tasks take turns, and each keeps its order.
 */
export class TurnQueue {
  private readonly turnSizeMax: number;
  private readonly clock: Pick<Clock, 'defer'>;
  private readonly waiting = new Map<unknown, Fifo<() => void>>();
  private turnSize = 0;

  constructor(clock: Pick<Clock, 'defer'>, turnSizeMax: number) {
    this.clock = clock;
    this.turnSizeMax = turnSizeMax;
  }

  /** Returns whether a task may run now. If not, the caller must {@link wait}. */
  get hasTime(): boolean {
    return this.turnSize < this.turnSizeMax && this.waiting.size === 0;
  }

  /** Each task must report its size when it runs. */
  count(size: number): void {
    if (this.turnSize === 0 && size > 0) this.clock.defer(() => this.nextTurn());
    this.turnSize += size;
  }

  wait(owner: unknown, resume: () => void): void {
    const queue = this.waiting.get(owner) ?? new Fifo();
    queue.push(resume);
    this.waiting.set(owner, queue);
  }

  private nextTurn(): void {
    this.turnSize = 0;
    for (const [owner, queue] of this.waiting) {
      if (this.turnSize >= this.turnSizeMax) return;
      const resume = queue.shift();
      this.waiting.delete(owner);
      if (queue.length > 0) this.waiting.set(owner, queue);
      resume?.();
    }
  }
}
