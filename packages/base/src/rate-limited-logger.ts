import { boundedText } from './bounded-text.ts';
import type { Clock } from './clock.ts';
import type { LogFields, Logger } from './logger.ts';

const repeatMs = 10_000;
/** The number of different warnings that are remembered. When there are more, all of them may be logged again. */
const keysMax = 256;
/** A key may come from a caller, so only this part of it distinguishes warnings. */
const keyLengthMax = 256;

/**
 * Logs warnings that other members or clients can cause many times per second. Each warning is logged at most
 * once within `repeatMs`.
 */
export class RateLimitedLogger {
  private readonly clock: Pick<Clock, 'nowMs'>;
  private readonly logger: Logger;
  private readonly loggedAtMs = new Map<string, number>();

  constructor(clock: Pick<Clock, 'nowMs'>, logger: Logger) {
    this.clock = clock;
    this.logger = logger;
  }

  /** @param key distinguishes warnings with the same text */
  warn(key: string, text: string, fields: LogFields): void {
    const full = `${text} ${boundedText(key, keyLengthMax)}`;
    const nowMs = this.clock.nowMs();
    const lastLoggedMs = this.loggedAtMs.get(full);
    if (lastLoggedMs !== undefined && nowMs - lastLoggedMs < repeatMs) return;
    if (this.loggedAtMs.size >= keysMax) this.loggedAtMs.clear();
    this.loggedAtMs.set(full, nowMs);
    this.logger.warn(text, fields);
  }
}
