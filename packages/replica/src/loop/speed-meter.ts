/** The delays that a member adds to a request. */
export interface OwnDelays {
  /** The typical duration of a sync of the log. It is 0 only before the first sync. */
  readonly diskMs: number;
  /** The mean time that a request waits for the event loop. */
  readonly loopMs: number;
}

const syncSamples = 9;
const tickSamples = 20;
/** The wait of a sync for the event loop counts for this number of ticks, so that it ends with the load. */
const waitTicks = 50;

function medianOf(samples: Float64Array): number {
  return samples.toSorted()[(samples.length - 1) >> 1] ?? 0;
}

/** Measures the disk and the event loop of this member. */
export class SpeedMeter {
  private readonly heartbeatMs: number;
  /** The latest samples, in rings. An idle member keeps its last syncs, because it has no newer ones. */
  private readonly syncsMs = new Float64Array(syncSamples);
  private readonly waitsMs = new Float64Array(syncSamples);
  private readonly syncTicks = new Float64Array(syncSamples);
  private readonly ticksLateMs = new Float64Array(tickSamples);
  private syncs = 0;
  private ticks = 0;

  constructor(heartbeatMs: number) {
    this.heartbeatMs = heartbeatMs;
  }

  /** @param waitMs the time that the finished sync has waited for the event loop */
  synced(diskMs: number, waitMs = 0): void {
    const at = this.syncs++ % syncSamples;
    this.syncsMs[at] = Math.max(diskMs, 0.001);
    this.waitsMs[at] = waitMs;
    this.syncTicks[at] = this.ticks;
  }

  /** @param elapsedMs the time since the previous tick */
  ticked(elapsedMs: number): void {
    this.ticksLateMs[this.ticks++ % tickSamples] = Math.max(0, elapsedMs - this.heartbeatMs);
  }

  /** @param stalledMs the duration of the sync in flight so far, if the disk counts as stalled */
  delays(stalledMs: number): OwnDelays {
    const diskMs = Math.max(medianOf(this.syncsMs.subarray(0, this.syncs)), stalledMs);
    // The ticks show long blocks, but hardly a loop whose turns all take some ten milliseconds. The syncs show that.
    const isRecent = (at: number) => this.ticks - (this.syncTicks[at] as number) < waitTicks;
    const syncWaitMs = medianOf(this.waitsMs.map((ms, at) => (isRecent(at) ? ms : 0)));
    // The chance that a request arrives during a block grows with the length of the block, and the request then waits
    // for half of that length on average.
    let [waited, totalMs] = [0, 0];
    for (const lateMs of this.ticksLateMs) {
      waited += (lateMs * lateMs) / 2;
      totalMs += this.heartbeatMs + lateMs;
    }
    return { diskMs, loopMs: Math.max(waited / totalMs, syncWaitMs) };
  }
}
