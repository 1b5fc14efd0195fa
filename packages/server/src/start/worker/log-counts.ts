/** Up to this number of log lines waits for the thread that has started the member. Further lines are dropped. */
export const waitingLinesMax = 10_000;

const Cell = { waiting: 0, droppedByLogger: 1 } as const;

/** Counts the log lines between the two threads. The memory is shared, so it works while one thread is blocked. */
export class LogCounts {
  readonly memory: SharedArrayBuffer;
  private readonly cells: Int32Array;
  private dropped = 0;
  private reported = 0;

  constructor(memory = new SharedArrayBuffer(8)) {
    this.memory = memory;
    this.cells = new Int32Array(memory);
  }

  /** In the worker thread, this is the number of lines that it or the program's logger has dropped. */
  get droppedLines(): number {
    return this.dropped + (Atomics.load(this.cells, Cell.droppedByLogger) >>> 0);
  }

  /**
   * The worker thread calls this before it sends a line.
   * @returns the number of lines that were dropped since the last sent line, or undefined to drop this line too
   */
  admit(): number | undefined {
    if (Atomics.load(this.cells, Cell.waiting) >= waitingLinesMax) {
      this.dropped++;
      return undefined;
    }
    Atomics.add(this.cells, Cell.waiting, 1);
    const missing = this.dropped - this.reported;
    this.reported = this.dropped;
    return missing;
  }

  /** The other thread calls this when it has passed a line to the program's logger. */
  logged(droppedByLogger: number): void {
    Atomics.sub(this.cells, Cell.waiting, 1);
    Atomics.store(this.cells, Cell.droppedByLogger, droppedByLogger);
  }
}
