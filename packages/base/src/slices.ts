import type { Clock } from './clock.ts';
import { RoundRobinQueue } from './round-robin-queue.ts';
import type { Steps } from './steps.ts';
import { type SliceShare, type WorkClass, workClasses } from './work-classes.ts';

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

export interface WorkOptions {
  /** The owners of the waiting pieces of a class take turns. */
  readonly owner?: unknown;
  /** Says how far the work is behind, from 0 to 1. The share of its class grows with it. */
  readonly backlog?: number;
}

interface Work {
  readonly run: (slice: Slice) => void;
  /**
   * The work continues after `run` has returned, for an unknown time. Therefore nothing else runs after it in the same
   * turn.
   */
  readonly isAsynchronous: boolean;
}

/** The state of a class. */
interface Lane {
  readonly rules: WorkClass;
  readonly queue: RoundRobinQueue<Work>;
  /** The backlog multiplies the weight by this factor. */
  factor: number;
  /** The time at which the class got its last piece. */
  addedMs: number;
  /** The time that indivisible pieces have taken, and that no turn has paid back yet. */
  usedMs: number;
  isResting: boolean;
}

const backlogFactorMax = 8;
const backgroundSliceMsMin = 0.7;
/**
 * If an indivisible piece takes at least this long, its class pauses for the same time. Skipping turns is not enough,
 * because empty turns take no time: one write could then wait for several such pieces.
 */
const longPieceMs = 20;
const restMsMax = 200;

const laneOf = (rules: WorkClass): Lane => ({
  rules,
  queue: new RoundRobinQueue(),
  factor: 1,
  addedMs: 0,
  usedMs: 0,
  isResting: false,
});

/**
 * Divides the time of the event loop among all long work of a member, by the classes of `work-classes.ts`. All work
 * together uses at most `turnMs` of a turn, so that requests, heartbeats and new connections wait no longer for two
 * hundred long ranges than for one.
 */
export class SliceScheduler {
  private readonly clock: Clock;
  private readonly turnMs: number;
  private readonly sliceMs: number;
  private readonly beforeWork: () => void;
  private readonly lanes: Record<SliceShare, Lane>;
  /** The lanes besides `apply`, in their order. */
  private readonly weighted: readonly Lane[];
  private isScheduled = false;

  constructor(clock: Clock, options: SliceSchedulerOptions = {}) {
    this.clock = clock;
    this.turnMs = options.turnMs ?? 4;
    this.sliceMs = options.sliceMs ?? 2;
    this.beforeWork = options.beforeWork ?? (() => {});
    const lanes = Object.entries(workClasses).map(([share, rules]) => [share, laneOf(rules)] as const);
    this.lanes = { apply: laneOf({ weight: 0 }), ...Object.fromEntries(lanes) } as Record<SliceShare, Lane>;
    this.weighted = lanes.map(([, lane]) => lane);
  }

  /**
   * Calls `work` once, in a later turn. If it throws, the error ends that turn. Work that is not complete at the end of
   * its slice must call this again.
   */
  defer(work: (slice: Slice) => void, share: SliceShare = 'other', options?: WorkOptions): void {
    const { restMs } = this.lanes[share].rules;
    const add = () => this.add({ run: work, isAsynchronous: false }, share, options);
    if (restMs === undefined) add();
    else this.clock.setTimer(restMs, add);
  }

  /** Does the same as {@link defer}, and returns the result of `work`. */
  run<Result>(work: (slice: Slice) => Result, share: SliceShare = 'other', options?: WorkOptions): Promise<Result> {
    return new Promise((resolve, reject) => {
      const run = (slice: Slice) => {
        try {
          resolve(work(slice));
        } catch (error) {
          reject(error);
        }
      };
      this.defer(run, share, options);
    });
  }

  /** Calls `work` in one turn after another until it returns true. */
  async finish(work: (slice: Slice) => boolean, share?: SliceShare): Promise<void> {
    for (let isDone = false; !isDone;) isDone = await this.run(work, share);
  }

  /** Runs all steps, at least one in each slice. @returns their result */
  async finishSteps<Result>(steps: Steps<Result>, share?: SliceShare): Promise<Result> {
    let last = steps.next();
    await this.finish((slice) => {
      while (!last.done) {
        last = steps.next();
        if (slice.isOver()) break;
      }
      return last.done === true;
    }, share);
    return last.value as Result;
  }

  /** Resolves in a later turn with the slice in which asynchronous work may continue. */
  next(): Promise<Slice> {
    return new Promise((resolve) => this.add({ run: resolve, isAsynchronous: true }, 'other'));
  }

  /** Tells whether {@link runSoon} would run a piece of this class at once. */
  hasTime(share: SliceShare): boolean {
    const { queue, usedMs, isResting } = this.lanes[share];
    return queue.length === 0 && usedMs < this.sliceMs && !isResting;
  }

  /** Runs an indivisible piece of work: at once if its class has time left, or else in its turn. */
  runSoon(work: () => void, share: SliceShare, owner?: unknown): void {
    if (this.hasTime(share)) this.runNow(work, share);
    else this.defer(work, share, { owner });
  }

  /** Runs an indivisible piece of work at once, and counts its time for its class. */
  runNow<Result>(work: () => Result, share: SliceShare): Result {
    const startMs = this.clock.nowMs();
    const result = work();
    this.charge(share, this.clock.nowMs() - startMs);
    return result;
  }

  /** Counts the time of indivisible work that the scheduler cannot measure itself. */
  charge(share: SliceShare, tookMs: number): void {
    this.addUsed(this.lanes[share], tookMs);
  }

  private add(work: Work, share: SliceShare, options?: WorkOptions): void {
    const lane = this.lanes[share];
    lane.queue.push(work, options?.owner);
    lane.factor = 1 + (backlogFactorMax - 1) * (options?.backlog ?? 0);
    if (lane.rules.isBackground) lane.addedMs = this.clock.nowMs();
    this.schedule();
  }

  private schedule(): void {
    if (this.isScheduled) return;
    this.isScheduled = true;
    this.clock.defer(() => this.turn());
  }

  private turn(): void {
    this.isScheduled = false;
    const { clock, weighted, turnMs } = this;
    const { apply } = this.lanes;
    for (const lane of weighted) lane.usedMs = Math.max(lane.usedMs - this.sliceMs, 0);
    try {
      this.beforeWork();
      const endMs = clock.nowMs() + turnMs;
      // Each class also gets the time that the classes before it have not used.
      if (apply.queue.length > 0) this.runLane(apply, this.weightFrom(0) > 0 ? endMs - turnMs / 2 : endMs, turnMs);
      for (const [index, lane] of weighted.entries()) {
        if (!this.isReady(lane)) continue;
        const laterShare = this.weightFrom(index + 1) / this.weightFrom(index);
        this.runLane(lane, laterShare === 0 ? endMs : endMs - (endMs - clock.nowMs()) * laterShare, this.sliceMs);
      }
    } finally {
      const needsTurn = ({ queue, usedMs, isResting }: Lane) =>
        (queue.length > 0 && !isResting) || usedMs >= this.sliceMs;
      if (needsTurn(apply) || weighted.some(needsTurn)) this.schedule();
    }
  }

  private isReady({ queue, usedMs, isResting }: Lane): boolean {
    return queue.length > 0 && usedMs < this.sliceMs && !isResting;
  }

  /** Returns the weight of the classes that can run, from this position of the table on. */
  private weightFrom(index: number): number {
    let weight = 0;
    for (let at = index; at < this.weighted.length; at++) {
      const lane = this.weighted[at] as Lane;
      if (this.isReady(lane)) weight += lane.rules.weight * lane.factor;
    }
    return weight;
  }

  /** Runs the waiting work until the time is used up, but at least one piece. */
  private runLane(lane: Lane, endMs: number, sliceMs: number): void {
    const { queue, rules } = lane;
    let nowMs = this.clock.nowMs();
    // With only one piece of work, a shorter slice would help nobody.
    let longestMs = queue.length === 1 ? this.turnMs : sliceMs;
    if (rules.isBackground)
      longestMs = Math.min(longestMs, Math.max(backgroundSliceMsMin * lane.factor, nowMs - lane.addedMs));
    for (let left = queue.length; left > 0; left--) {
      const { run, isAsynchronous } = queue.shift() as Work;
      run(new Slice(this.clock, Math.min(endMs, nowMs + longestMs)));
      if (isAsynchronous) break;
      const startMs = nowMs;
      nowMs = this.clock.nowMs();
      if (rules.debtTurnsMax !== undefined) this.addUsed(lane, nowMs - startMs);
      if (nowMs >= endMs || !this.isReady(lane)) break;
    }
  }

  private addUsed(lane: Lane, tookMs: number): void {
    lane.usedMs = Math.min(lane.usedMs + tookMs, (1 + (lane.rules.debtTurnsMax ?? 0)) * this.sliceMs);
    if (lane.usedMs >= this.sliceMs) this.schedule();
    if (tookMs < longPieceMs || !lane.rules.debtTurnsMax || lane.isResting) return;
    lane.isResting = true;
    this.clock.setTimer(Math.min(tookMs, restMsMax), () => {
      lane.isResting = false;
      this.schedule();
    });
  }
}
