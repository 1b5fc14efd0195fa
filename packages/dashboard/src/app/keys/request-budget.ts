import type { Clock } from '@quorate/base';
import type { GatewayCalls } from '../../gateway/gateway.ts';

export const requestsPerSecondMax = 10;
/** The requests take at most this share of the time. A range that counts many keys is slow, so it is sent rarely. */
export const timeShareMax = 0.05;
/** An unused budget accumulates for this time, so that a single change appears without a pause. */
export const burstMs = 20_000;

/** Limits the average rate and duration of the requests that the user has not asked for. */
export class RequestBudget {
  /** The calls of this gateway use up the budget, and never ask for a login. */
  readonly gateway: GatewayCalls;
  private readonly clock: Pick<Clock, 'nowMs'>;
  private availableAtMs = Number.NEGATIVE_INFINITY;

  constructor({ gateway, clock }: { readonly gateway: GatewayCalls; readonly clock: Pick<Clock, 'nowMs'> }) {
    this.clock = clock;
    this.gateway = {
      get user() {
        return gateway.user;
      },
      call: (path, request, options) => {
        const startMs = clock.nowMs();
        return gateway.call(path, request, { ...options, isBackground: true }).finally(() => this.charge(startMs));
      },
    };
  }

  /** The time until new work may start. Work that has started may overdraw the budget, which lengthens the pause. */
  get pauseMs(): number {
    return Math.max(0, this.availableAtMs - this.clock.nowMs());
  }

  private charge(startMs: number): void {
    const costMs = Math.max(1_000 / requestsPerSecondMax, (this.clock.nowMs() - startMs) / timeShareMax);
    this.availableAtMs = Math.max(this.availableAtMs, startMs - burstMs) + costMs;
  }
}
