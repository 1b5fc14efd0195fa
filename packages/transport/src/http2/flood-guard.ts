import type { Clock } from '@quorate/base';

/** The kinds of frames that the guard counts. */
export const FloodKind = {
  reset: 0,
  streamError: 1,
  settings: 2,
  ping: 3,
  priority: 4,
  windowUpdate: 5,
  emptyData: 6,
  unknown: 7,
} as const;

/**
 * The number of frames of each kind that the peer may send for each useful frame. Useful frames are headers and data in
 * both directions. Clients send WINDOW_UPDATE for what they read. grpc-go, grpc-java and gRPC's C core send a PING to
 * measure the connection, and browsers and proxies send a priority for each request.
 */
const allowedPerUsefulFrame: readonly number[] = [0, 0, 0, 2, 2, 8, 1, 2];

/**
 * Limits the frames of a connection that are cheap to send, per time window. It reads the clock only when a count
 * reaches its limit.
 */
export class FloodGuard {
  /** The number of useful frames so far. They raise the limits. */
  usefulFrames = 0;
  private usefulFramesAtStart = 0;
  private readonly counts = new Float64Array(allowedPerUsefulFrame.length);
  private readonly limits: readonly number[];
  private readonly windowMs: number;
  private readonly clock: Clock;
  private windowStartMs: number;

  /**
   * @param limits the number of frames, by {@link FloodKind}, that are allowed within `windowMs` in addition to those
   * that useful frames allow
   */
  constructor(clock: Clock, windowMs: number, limits: readonly number[]) {
    this.clock = clock;
    this.windowMs = windowMs;
    this.limits = limits;
    this.windowStartMs = clock.nowMs();
  }

  /** Counts a frame. Returns true if it exceeds the limit. */
  exceeds(kind: number): boolean {
    const count = (this.counts[kind] as number) + 1;
    const limit = this.limits[kind] as number;
    this.counts[kind] = count;
    if (count <= limit + (this.usefulFrames - this.usefulFramesAtStart) * (allowedPerUsefulFrame[kind] as number))
      return false;
    const nowMs = this.clock.nowMs();
    if (nowMs - this.windowStartMs < this.windowMs) return true;
    this.windowStartMs = nowMs;
    this.usefulFramesAtStart = this.usefulFrames;
    this.counts.fill(0);
    this.counts[kind] = 1;
    return 1 > limit;
  }
}
