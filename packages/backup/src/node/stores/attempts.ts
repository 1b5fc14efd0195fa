import { backoffMs } from '@quorate/base';
import { sleep } from '@quorate/base/node';
import { detailsOf } from './store-error.ts';

const growthMax = 64;

/** Counts the failed attempts of one operation and waits between them. */
export class Attempts {
  private readonly signal: AbortSignal;
  private readonly options: { readonly attemptsMax: number; readonly firstDelayMs: number };
  private failures = 0;

  constructor(signal: AbortSignal, options: Attempts['options']) {
    this.signal = signal;
    this.options = options;
  }

  /** Resolves when the next attempt is due. Throws `error` if there is to be none. */
  async waitAfter(error: unknown): Promise<void> {
    if (detailsOf(error).isTransient !== true || ++this.failures >= this.options.attemptsMax) throw error;
    const { firstDelayMs } = this.options;
    const delayMs = backoffMs(firstDelayMs, this.failures, growthMax * firstDelayMs);
    // After an abort, the next attempt fails with the reason.
    await sleep(delayMs * (0.5 + Math.random() / 2), this.signal);
  }

  reset(): void {
    this.failures = 0;
  }
}
