export interface WatchdogOptions {
  readonly heartbeatMs: number;
  /**
   * Anything that takes longer than an election timeout is a stall: the other members may have elected a new leader
   * meanwhile.
   */
  readonly electionMs: number;
  readonly onStall: (what: 'disk' | 'loop', stalledMs: number) => void;
}

/** Checks at each tick whether the event loop or the disk has blocked this member. */
export class Watchdog {
  private readonly options: WatchdogOptions;
  private lastTickMs: number;
  /** True while a sync has been in flight for longer than an election timeout. */
  isDiskStalled = false;

  constructor(options: WatchdogOptions, nowMs: number) {
    this.options = options;
    this.lastTickMs = nowMs;
  }

  /** The member has left out ticks for this time on purpose. */
  rested(restMs: number): void {
    this.lastTickMs += restMs;
  }

  /**
   * @param syncSinceMs when the sync in flight started; undefined when there is none.
   * @returns whether the event loop was blocked for longer than an election timeout
   */
  tick(nowMs: number, syncSinceMs: number | undefined): boolean {
    const { heartbeatMs, electionMs, onStall } = this.options;
    const elapsedMs = nowMs - this.lastTickMs;
    this.lastTickMs = nowMs;
    const syncMs = syncSinceMs === undefined ? 0 : nowMs - syncSinceMs;
    // The sync may have ended while the event loop was blocked. The next tick shows whether it has.
    const blockedMs = Math.max(0, elapsedMs - heartbeatMs);
    if (syncMs <= electionMs) this.isDiskStalled = false;
    else if (!this.isDiskStalled && syncMs - blockedMs > electionMs) {
      this.isDiskStalled = true;
      onStall('disk', syncMs);
    }
    if (blockedMs <= electionMs) return false;
    onStall('loop', elapsedMs);
    return true;
  }
}
