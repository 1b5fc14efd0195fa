import type { Clock, Random } from '@quorate/base';
import { between, chance } from '@quorate/simulated-io';

/** The real transport closes a stream that is silent for this time. */
const stallMs = 5_000;
const unreportedLossRate = 0.5;
const breakRate = 0.002;

/** Gives one process only the knowledge about its peers that the real transport has. */
export class InexactReports {
  private readonly clock: Pick<Clock, 'nowMs'>;
  private readonly random: Random;
  private readonly lastActive = new Map<bigint, { readonly sinceMs: number; readonly seenMs: number }>();
  private readonly brokenMs = new Map<bigint, number>();

  constructor(clock: Pick<Clock, 'nowMs'>, random: Random) {
    this.clock = clock;
    this.random = random;
  }

  /** Returns the time until the sender learns of a lost message; undefined if it never does. */
  lossReportMs(): number | undefined {
    return chance(this.random, unreportedLossRate) ? undefined : between(this.random, 0, stallMs);
  }

  /** Tells whether the connection breaks although the message arrives. A new connection replaces it at once. */
  breaksAfterDelivery(id: bigint): boolean {
    const breaks = chance(this.random, breakRate);
    if (breaks) this.brokenMs.set(id, this.clock.nowMs());
    return breaks;
  }

  /** A peer that has become silent stays active until its streams time out. */
  activeSince(id: bigint, connectedSinceMs: number | undefined): number | undefined {
    const nowMs = this.clock.nowMs();
    if (connectedSinceMs === undefined) {
      const last = this.lastActive.get(id);
      return last !== undefined && nowMs - last.seenMs < stallMs ? last.sinceMs : undefined;
    }
    const sinceMs = Math.max(connectedSinceMs, this.brokenMs.get(id) ?? 0);
    this.lastActive.set(id, { sinceMs, seenMs: nowMs });
    return sinceMs;
  }
}
