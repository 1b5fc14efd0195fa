/** The delays that a member adds to a request. */
export interface OwnDelays {
  /** The typical duration of a sync of the log. It is 0 only before the first sync. */
  readonly diskMs: number;
  /** The mean time that a request waits for the event loop. */
  readonly loopMs: number;
}

const syncSamples = 9;
const tickSamples = 20;

/** Measures the disk and the event loop of this member. */
export class SpeedMeter {
  private readonly heartbeatMs: number;
  /** The latest samples, in rings. An idle member keeps its last syncs, because it has no newer ones. */
  private readonly syncsMs = new Float64Array(syncSamples);
  private readonly ticksLateMs = new Float64Array(tickSamples);
  private syncs = 0;
  private ticks = 0;

  constructor(heartbeatMs: number) {
    this.heartbeatMs = heartbeatMs;
  }

  synced(tookMs: number): void {
    this.syncsMs[this.syncs++ % syncSamples] = Math.max(tookMs, 0.001);
  }

  /** @param elapsedMs the time since the previous tick */
  ticked(elapsedMs: number): void {
    this.ticksLateMs[this.ticks++ % tickSamples] = Math.max(0, elapsedMs - this.heartbeatMs);
  }

  /** @param stalledMs the duration of the sync in flight so far, if the disk counts as stalled */
  delays(stalledMs: number): OwnDelays {
    const syncsMs = this.syncsMs.subarray(0, this.syncs).toSorted();
    const medianMs = syncsMs[(syncsMs.length - 1) >> 1] ?? 0;
    // The chance that a request arrives during a block grows with the length of the block, and the request then waits
    // for half of that length on average.
    let [waited, totalMs] = [0, 0];
    for (const lateMs of this.ticksLateMs) {
      waited += (lateMs * lateMs) / 2;
      totalMs += this.heartbeatMs + lateMs;
    }
    return { diskMs: Math.max(medianMs, stalledMs), loopMs: waited / totalMs };
  }
}
