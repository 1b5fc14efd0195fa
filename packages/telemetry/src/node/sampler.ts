import { boundedText } from '@quorate/base';

/** In each second, this many lines with the same text are logged. After them, only every hundredth line is logged. */
const initialLines = 100;
const thereafter = 100;
const periodMs = 1_000;
/** The number of different texts that are counted at the same time. When there are more, counting starts again. */
const textsMax = 4_096;
/** Texts that begin with the same characters up to this length count as the same text. */
const keyLengthMax = 256;

/** Decides which of many lines with the same text are logged. */
export class LogSampler {
  private readonly counts = new Map<string, { untilMs: number; count: number }>();

  allows(level: string, message: string, nowMs: number): boolean {
    const key = boundedText(`${level} ${message}`, keyLengthMax);
    const seen = this.counts.get(key);
    if (seen === undefined || nowMs >= seen.untilMs) {
      if (seen === undefined && this.counts.size >= textsMax) this.counts.clear();
      this.counts.set(key, { untilMs: nowMs + periodMs, count: 1 });
      return true;
    }
    seen.count++;
    return seen.count <= initialLines || (seen.count - initialLines) % thereafter === 0;
  }
}
