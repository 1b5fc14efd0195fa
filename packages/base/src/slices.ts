import type { Clock } from './clock.ts';
import type { Steps } from './steps.ts';

/** The part of a turn of the event loop that a piece of long work may use. */
export class Slice {
  private readonly clock: Pick<Clock, 'nowMs'>;
  readonly endMs: number;

  constructor(clock: Pick<Clock, 'nowMs'>, endMs: number) {
    this.clock = clock;
    this.endMs = endMs;
  }

  /** Reads the clock and tells whether the time is used up. */
  isOver(): boolean {
    return this.clock.nowMs() >= this.endMs;
  }
}

export interface SliceSchedulerOptions {
  /** Limits the time of all long work in one turn. The default is 4 ms. */
  readonly turnMs?: number;
  /** Limits the slice of one piece of work while others are waiting. The default is 2 ms. */
  readonly sliceMs?: number;
  /** The scheduler calls it once in a turn, before any work, for example to send small messages first. */
  readonly beforeWork?: () => void;
}

/**
 * Committed entries get half of each turn, because all writes and linearizable reads wait for them. The other classes
 * that have work divide the rest by these weights, however many pieces each class has.
 */
const weights = {
  compaction: 1,
  /** A compaction that falls behind the writes, or that a caller waits for. */
  lateCompaction: 4,
  /** The catch-up of watchers. */
  watch: 1,
  /** This class is the last, because its asynchronous work ends a turn. */
  other: 1,
};
const weightedShares = Object.keys(weights) as (keyof typeof weights)[];

/** The class of a piece of work. `apply` means committed entries. */
export type SliceShare = 'apply' | keyof typeof weights;

interface Work {
  readonly run: (slice: Slice) => void;
  /**
   * The work continues after `run` has returned, for an unknown time. Therefore nothing else runs after it in the same
   * turn.
   */
  readonly isAsynchronous: boolean;
}

/**
 * Divides the time of the event loop among all long work of a member. All work together uses at most `turnMs` of a
 * turn, so that requests, heartbeats and new connections wait no longer for two hundred long ranges than for one. The
 * work of a class runs in the order in which it was added.
 */
export class SliceScheduler {
  private readonly clock: Clock;
  private readonly turnMs: number;
  private readonly sliceMs: number;
  private readonly beforeWork: () => void;
  private readonly queues: Record<SliceShare, Work[]> = {
    apply: [],
    compaction: [],
    lateCompaction: [],
    watch: [],
    other: [],
  };
  private isScheduled = false;

  constructor(clock: Clock, options: SliceSchedulerOptions = {}) {
    this.clock = clock;
    this.turnMs = options.turnMs ?? 4;
    this.sliceMs = options.sliceMs ?? 2;
    this.beforeWork = options.beforeWork ?? (() => {});
  }

  /**
   * Calls `work` once, in a later turn. If it throws, the error ends that turn. Work that is not complete at the end of
   * its slice must call this again.
   */
  defer(work: (slice: Slice) => void, share: SliceShare = 'other'): void {
    this.add({ run: work, isAsynchronous: false }, share);
  }

  /** Does the same as {@link defer}, and returns the result of `work`. */
  run<Result>(work: (slice: Slice) => Result, share: SliceShare = 'other'): Promise<Result> {
    return new Promise((resolve, reject) => {
      const run = (slice: Slice) => {
        try {
          resolve(work(slice));
        } catch (error) {
          reject(error);
        }
      };
      this.defer(run, share);
    });
  }

  /** Calls `work` in one turn after another until it returns true. */
  async finish(work: (slice: Slice) => boolean, share?: SliceShare): Promise<void> {
    for (let isDone = false; !isDone; ) isDone = await this.run(work, share);
  }

  /** Runs all steps. @returns their result */
  async finishSteps<Result>(steps: Steps<Result>): Promise<Result> {
    let last = steps.next();
    await this.finish((slice) => {
      while (!last.done && !slice.isOver()) last = steps.next();
      return last.done === true;
    });
    return last.value as Result;
  }

  /** Resolves in a later turn with the slice in which asynchronous work may continue. */
  next(): Promise<Slice> {
    return new Promise((resolve) => this.add({ run: resolve, isAsynchronous: true }, 'other'));
  }

  private add(work: Work, share: SliceShare): void {
    this.queues[share].push(work);
    this.schedule();
  }

  private schedule(): void {
    if (this.isScheduled) return;
    this.isScheduled = true;
    this.clock.defer(() => this.turn());
  }

  private turn(): void {
    this.isScheduled = false;
    const { clock, queues, turnMs } = this;
    try {
      this.beforeWork();
      const endMs = clock.nowMs() + turnMs;
      // Each class also gets the time that the classes before it have not used.
      if (queues.apply.length > 0)
        this.runWaiting(queues.apply, this.weightFrom(0) > 0 ? endMs - turnMs / 2 : endMs, turnMs);
      for (const [index, share] of weightedShares.entries()) {
        if (queues[share].length === 0) continue;
        const laterShare = this.weightFrom(index + 1) / this.weightFrom(index);
        this.runWaiting(
          queues[share],
          laterShare === 0 ? endMs : endMs - (endMs - clock.nowMs()) * laterShare,
          this.sliceMs,
        );
      }
    } finally {
      if (queues.apply.length > 0 || this.weightFrom(0) > 0) this.schedule();
    }
  }

  /** Returns the weight of the classes that have work, from this position of the table on. */
  private weightFrom(index: number): number {
    return weightedShares
      .slice(index)
      .reduce((sum, share) => sum + (this.queues[share].length > 0 ? weights[share] : 0), 0);
  }

  /** Runs the waiting work until the time is used up, but at least one piece. */
  private runWaiting(queue: Work[], endMs: number, sliceMs: number): void {
    let served = 0;
    let nowMs = this.clock.nowMs();
    const { length } = queue;
    // With only one piece of work, a shorter slice would help nobody.
    const longestMs = length === 1 ? this.turnMs : sliceMs;
    try {
      do {
        const { run, isAsynchronous } = queue[served++] as Work;
        run(new Slice(this.clock, Math.min(endMs, nowMs + longestMs)));
        if (isAsynchronous) break;
        nowMs = this.clock.nowMs();
      } while (served < length && nowMs < endMs);
    } finally {
      queue.splice(0, served);
    }
  }
}
