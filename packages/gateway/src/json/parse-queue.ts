import type { SliceScheduler } from '@quorate/base';

/** Parsing a longer text can block the event loop for many milliseconds. */
const longTextBytes = 512 * 1024;
/** A write needs about this many turns of the event loop. */
const pauseTurns = 10;

/** Leaves free turns between two long texts, so that a write of another client waits for only one or two of them. */
export class ParseQueue {
  private readonly slices: SliceScheduler;
  private last: Promise<void> = Promise.resolve();

  constructor(slices: SliceScheduler) {
    this.slices = slices;
  }

  run<Result>(textBytes: number, parse: () => Result): Promise<Result> {
    const { slices } = this;
    if (textBytes <= longTextBytes) return slices.run(parse);
    const result = this.last.then(() => slices.run(parse));
    let turns = 0;
    const pause = () => slices.finish(() => ++turns === pauseTurns);
    this.last = result.then(pause, pause);
    return result;
  }
}
