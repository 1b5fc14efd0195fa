import { setTimeout } from 'node:timers/promises';
import { detailsOf } from './store-error.ts';

const doublingsMax = 6;

/** Counts the failed attempts of one operation and waits between them. */
export class Backoff {
  private readonly signal: AbortSignal;
  private readonly options: { readonly attemptsMax: number; readonly firstDelayMs: number };
  private failures = 0;

  constructor(signal: AbortSignal, options: Backoff['options']) {
    this.signal = signal;
    this.options = options;
  }

  /** Resolves when the next attempt is due. Throws `error` if there is to be none. */
  async waitAfter(error: unknown): Promise<void> {
    if (detailsOf(error).isTransient !== true || ++this.failures >= this.options.attemptsMax) throw error;
    const delayMs = this.options.firstDelayMs * 2 ** Math.min(this.failures - 1, doublingsMax);
    // After an abort, the next attempt fails with the reason.
    await setTimeout(delayMs * (0.5 + Math.random() / 2), undefined, { signal: this.signal }).catch(() => {});
  }

  reset(): void {
    this.failures = 0;
  }
}
