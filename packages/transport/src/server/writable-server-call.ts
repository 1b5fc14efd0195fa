import { ServerCall } from './server-call.ts';

/** A call whose writer respects backpressure: it stops when the queue is full, and continues after `onDrain`. */
export abstract class WritableServerCall extends ServerCall {
  private drainCallback: (() => void) | null = null;
  /** True if a writer was told to stop, so that `onDrain` has to follow. */
  private needsDrain = false;

  get queuedBytes(): number {
    return this.queue === null ? 0 : this.queue.bytes;
  }

  onDrain(callback: () => void): void {
    this.drainCallback = callback;
  }

  hasCapacity(): boolean {
    if (this.finished || this.isWithinLimit(this.queuedBytes, this.connection.options.streamHighWaterBytes))
      return true;
    this.needsDrain = true;
    return false;
  }

  override onDrained(): void {
    super.onDrained();
    if (!this.needsDrain || this.finished) return;
    if (!this.isWithinLimit(this.queuedBytes, this.connection.options.streamHighWaterBytes / 2)) return;
    this.needsDrain = false;
    this.drainCallback?.();
  }

  /**
   * If all streams together have queued too much, only a stream with an empty queue and an open window gets another
   * message.
   */
  private isWithinLimit(queuedBytes: number, bytesMax: number): boolean {
    return this.connection.memory.isOverStreamLimit
      ? queuedBytes === 0 && this.sendWindow > 0
      : queuedBytes <= bytesMax;
  }
}
