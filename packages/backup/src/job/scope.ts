import type { Clock } from '@quorate/base';

/** The lifetime of some tasks. It lets them wait for a time or a change, and it ends with its parent. */
export class Scope {
  private readonly clock: Clock;
  private readonly controller = new AbortController();
  private readonly waiting = new Set<() => void>();
  private readonly children = new Set<Scope>();
  private parent: Scope | undefined;

  constructor(clock: Clock) {
    this.clock = clock;
  }

  get signal(): AbortSignal {
    return this.controller.signal;
  }

  child(): Scope {
    const child = new Scope(this.clock);
    child.parent = this;
    this.children.add(child);
    if (this.signal.aborted) child.end(this.signal.reason);
    return child;
  }

  /** Makes all waits throw the reason. Only the first call counts. */
  end(reason: unknown): void {
    this.controller.abort(reason);
    this.parent?.children.delete(this);
    for (const child of this.children) child.end(reason);
    this.wake();
  }

  /**
   * Waits until the condition holds, but at most `timeoutMs`. It is checked at each {@link wake}.
   * @throws the reason of the end
   */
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
