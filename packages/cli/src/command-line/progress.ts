import { humanBytes, repeat } from '@quorate/base';
import { nodeClock } from '@quorate/base/node';
import type { Program } from './command.ts';

const intervalMs = 200;
const clearLine = '\r\x1b[K';

export const keyCount = (count: number): string => `${count} keys`;

/** Shows a person at a terminal how far long work has come, in one line. Elsewhere it writes nothing. */
export class Progress {
  private readonly output: Program['stderr'];
  private readonly title: string;
  private readonly shown: (amount: number) => string;
  private readonly startMs = performance.now();
  private lastMs = this.startMs;
  private isShown = false;

  /** @param shown formats an amount; the default is a size in bytes */
  constructor(output: Program['stderr'], title: string, shown: (amount: number) => string = humanBytes) {
    this.output = output;
    this.title = title;
    this.shown = shown;
  }

  /** @param total is undefined if the end is not known */
  report(done: number, total?: number): void {
    const nowMs = performance.now();
    if (this.output.isTTY !== true || nowMs - this.lastMs < intervalMs) return;
    this.lastMs = nowMs;
    const rate = done / Math.max(0.001, (nowMs - this.startMs) / 1000);
    const share =
      total === undefined || total === 0 ? '' : ` of ${this.shown(total)} (${Math.floor((100 * done) / total)}%)`;
    this.show(`${this.shown(done)}${share}, ${this.shown(Math.round(rate))}/s`);
  }

  /** Shows the time that has passed until a task ends, for work of a server that reports no progress. */
  async during<Result>(task: Promise<Result>): Promise<Result> {
    if (this.output.isTTY !== true) return task;
    const timer = repeat(nodeClock, intervalMs, () =>
      this.show(`${((performance.now() - this.startMs) / 1000).toFixed(1)} s`),
    );
    try {
      return await task;
    } finally {
      timer.cancel();
      this.end();
    }
  }

  /** Replaces the text of the line. The output must be a terminal. */
  show(text: string): void {
    this.isShown = true;
    this.output.write(`${clearLine}${this.title}: ${text}`);
  }

  /** Removes the line. */
  end(): void {
    if (this.isShown) this.output.write(clearLine);
    this.isShown = false;
  }
}
