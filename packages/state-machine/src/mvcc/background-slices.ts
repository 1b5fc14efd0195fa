import { type Clock, delay, Slice, type SliceScheduler, type SliceShare } from '@quorate/base';

interface Store {
  readonly clock: Clock;
  readonly slices: Pick<SliceScheduler, 'run'>;
  readonly currentRevision: number;
}

/** The slices of a piece of long work, and the condition that ends it early. */
export interface LongWork {
  readonly slices: Pick<SliceScheduler, 'run'>;
  readonly isCancelled: () => boolean;
}

const sliceMsMin = 0.7;
const pauseMs = 3;
const pausedMsMax = 2000;
/** The work pauses only within this time after it has seen a write. */
const writingMs = 100;

/**
 * Gives one piece of background work its slices. A write needs about ten turns of the event loops, and all members
 * compact at the same time. So a write would wait for ten slices.
 *
 * A slice is therefore only as long as the other work before it, which still lets the work finish on a busy member.
 * While clients write, a pause after each slice also frees the processor for the threads that sync the log.
 */
export class BackgroundSlices {
  /** The total time of the pauses. */
  pausedMs = 0;
  private readonly store: Store;
  private readonly share: () => SliceShare;
  private revision: number;
  private writtenMs = Number.NEGATIVE_INFINITY;
  private mustPause = false;

  /** @param share returns the current class of the work. Only the class `compaction` pauses. */
  constructor(store: Store, share: () => SliceShare) {
    this.store = store;
    this.share = share;
    this.revision = store.currentRevision;
  }

  /** Calls `work` once, in a later turn. */
  async run<Result>(work: (slice: Slice) => Result): Promise<Result> {
    const { clock, slices } = this.store;
    if (this.mustPause) await this.waitFor(delay(clock, pauseMs));
    const askedMs = clock.nowMs();
    return slices.run(({ endMs }) => {
      const nowMs = clock.nowMs();
      const slice = new Slice(clock, Math.min(endMs, nowMs + Math.max(sliceMsMin, nowMs - askedMs)));
      const result = work(slice);
      this.mustPause = this.yieldsToWrites() && slice.isOver();
      return result;
    }, this.share());
  }

  /** Tells whether clients write, and the work may pause for them. */
  yieldsToWrites(): boolean {
    const { clock, currentRevision } = this.store;
    const nowMs = clock.nowMs();
    if (this.revision !== currentRevision) this.writtenMs = nowMs;
    this.revision = currentRevision;
    return nowMs - this.writtenMs < writingMs && this.pausedMs < pausedMsMax && this.share() === 'compaction';
  }

  /** Counts the wait as a pause. */
  async waitFor(event: Promise<void>): Promise<void> {
    const { clock } = this.store;
    const startMs = clock.nowMs();
    await event;
    this.pausedMs += clock.nowMs() - startMs;
  }
}
