import type { Clock } from '@quorate/base';
import type { ServerKeepalive } from './server-options.ts';

/**
 * The minimum time between pings of a client without calls, unless it has the permission to ping (gRPC proposal A8).
 */
const withoutStreamMs = 7_200_000;

/** The number of early pings after which the next one ends the connection. */
const strikesMax = 2;

/**
 * If the event loop is blocked, a ping may be read this much later than it arrived. The next ping then seems to be
 * early.
 */
const readDelayMs = 2000;

/** Enforces keepalive like grpc-go: each early ping of a client is a strike, and sent data resets the strikes. */
export class PingPolicy {
  private readonly clock: Clock;
  private readonly keepalive: ServerKeepalive;
  /** The time from which the interval to the next ping is measured. */
  private lastPingMs = Number.NEGATIVE_INFINITY;
  private strikes = 0;
  private mustResetStrikes = false;

  constructor(clock: Clock, keepalive: ServerKeepalive) {
    this.clock = clock;
    this.keepalive = keepalive;
  }

  /** The connection has sent headers or data. */
  onSent(): void {
    this.mustResetStrikes = true;
  }

  /** Counts a ping. Returns true if the connection must end. */
  isTooMany(activeStreams: number): boolean {
    const nowMs = this.clock.nowMs();
    const isIdle = activeStreams === 0 && !this.keepalive.permitWithoutStream;
    const nextMs = this.lastPingMs + (isIdle ? withoutStreamMs : this.keepalive.minTimeMs);
    const isEarly = nowMs < nextMs;
    this.lastPingMs = isEarly ? nowMs : Math.max(nextMs, nowMs - readDelayMs);
    if (this.mustResetStrikes || this.keepalive.minTimeMs === 0) {
      this.mustResetStrikes = false;
      this.strikes = 0;
      return false;
    }
    if (isEarly) this.strikes++;
    return this.strikes > strikesMax;
  }
}
