import { backoffMs } from '@quorate/base';

/** A smaller delay or difference is noise. The members use the same margin when they compare each other. */
export const marginMs = 20;
/** The pause after a measurement that has found no slow endpoint. */
const restMs = 5_000;
/** The pause after a comparison without a move doubles up to this time. */
const stayMsMax = 60_000;
/** The pause after the client has left an endpoint doubles between these times. */
const leaveMsMin = 10_000;
const leaveMsMax = 600_000;
/** After this time without leaving an endpoint, that pause is short again. */
const forgetMs = 1_800_000;

/** Returns the median of round trips. A failed probe counts as Infinity. */
const medianOf = (roundTripsMs: readonly number[] = []): number =>
  [...roundTripsMs].sort((a, b) => a - b)[roundTripsMs.length >> 1] ?? Infinity;

/** Decides when the client measures its endpoints, and whether it moves to another endpoint. */
export class EndpointChooser {
  /** The endpoint that the client has left first, and to which it returns. */
  private home: string | undefined;
  private dueMs = -Infinity;
  private leftMs = -Infinity;
  private leaves = 0;
  private stays = 0;

  /** Tells whether a call of this duration starts a measurement. */
  isDue(callMs: number, nowMs: number): boolean {
    return (callMs >= marginMs || this.home !== undefined) && nowMs >= this.dueMs;
  }

  /** Tells whether the round trips of the current connection justify connections to the other endpoints. */
  shouldCompare(roundTripsMs: readonly number[]): boolean {
    return this.home !== undefined || medianOf(roundTripsMs) >= marginMs;
  }

  /** Ends a measurement without a decision. */
  rest(nowMs: number): void {
    this.dueMs = nowMs + restMs;
  }

  /** Returns the endpoint to move to, or undefined to stay. */
  choose(current: string, roundTripsMs: ReadonlyMap<string, readonly number[]>, nowMs: number): string | undefined {
    const msOf = (url: string) => medianOf(roundTripsMs.get(url));
    if (this.home === current || !roundTripsMs.has(this.home ?? '')) this.home = undefined;
    const { home } = this;
    const ownMs = msOf(current);
    const [fastest = current] = [...roundTripsMs.keys()].sort((a, b) => msOf(a) - msOf(b) || 0);
    const bestMs = msOf(fastest);
    // This limit is well below the limit for leaving, so an endpoint near one of the limits causes no further moves.
    if (home !== undefined && msOf(home) < 1.5 * bestMs + marginMs / 2) {
      this.home = undefined;
      this.stays = 0;
      this.rest(nowMs);
      return home;
    }
    // An endpoint that rejects new connections may still serve the current connection well.
    if (ownMs === Infinity || ownMs < 2 * bestMs || ownMs - bestMs < marginMs) {
      this.dueMs = nowMs + backoffMs(restMs, ++this.stays, stayMsMax);
      return undefined;
    }
    this.leaves = nowMs - this.leftMs < forgetMs ? this.leaves + 1 : 1;
    this.leftMs = nowMs;
    this.dueMs = nowMs + backoffMs(leaveMsMin, this.leaves, leaveMsMax);
    this.stays = 0;
    this.home ??= current;
    return fastest;
  }
}
