import type { Clock } from '@quorate/base';

/** Lets a loop wait for a time, for a change, or for its end. */
export class Pause {
  private readonly clock: Clock;
  private readonly signal: AbortSignal;
  private readonly waiting = new Set<() => void>();

  constructor(clock: Clock, signal: AbortSignal) {
    this.clock = clock;
    this.signal = signal;
    signal.addEventListener('abort', () => this.wake());
  }

  /** Waits until the condition holds, but at most `timeoutMs`. It is checked at each {@link wake}. @throws the reason of the signal */
  async until(condition: () => boolean, timeoutMs = Infinity): Promise<void> {
    this.signal.throwIfAborted();
    if (condition() || timeoutMs <= 0) return;
    await new Promise<void>((resolve) => {
      const timer = timeoutMs === Infinity ? undefined : this.clock.setTimer(timeoutMs, () => finish());
      const check = () => (this.signal.aborted || condition()) && finish();
      const finish = () => {
        timer?.cancel();
        this.waiting.delete(check);
        resolve();
      };
      this.waiting.add(check);
    });
    this.signal.throwIfAborted();
  }

  for(delayMs: number): Promise<void> {
    return this.until(() => false, delayMs);
  }

  wake(): void {
    for (const check of this.waiting) check();
  }
}

/** Returns the pause after a number of failures in a row. */
export const backoffMs = (firstMs: number, failures: number, msMax: number): number =>
  Math.min(msMax, firstMs * 2 ** (failures - 1));
