import type { SlowRequest } from '@quorate/api';

export const slowestMax = 20;
const periodMs = 60_000;

/**
 * Keeps the slowest requests of each minute. So when the slowest request becomes too old, the slowest of the later ones
 * are still known.
 */
export class SlowestRequests {
  /** Only a request that takes longer than this can be among the slowest of the current minute. */
  thresholdMs = 0;
  private readonly keptMs: number;
  private current: SlowRequest[] = [];
  private earlier: SlowRequest[][] = [];
  private elapsedMs = 0;

  constructor(keptMs: number) {
    this.keptMs = keptMs;
  }

  add(request: SlowRequest): void {
    this.current = slowestOf([...this.current, request]);
    this.thresholdMs = this.current[slowestMax - 1]?.tookMs ?? 0;
  }

  advance(durationMs: number): void {
    this.elapsedMs += durationMs;
    if (this.elapsedMs < periodMs) return;
    this.earlier = [...this.earlier, this.current].slice(1 - this.keptMs / periodMs);
    this.current = [];
    this.thresholdMs = 0;
    this.elapsedMs = 0;
  }

  list(): SlowRequest[] {
    return slowestOf([...this.earlier.flat(), ...this.current]);
  }
}

function slowestOf(requests: SlowRequest[]): SlowRequest[] {
  return requests.sort((a, b) => b.tookMs - a.tookMs).slice(0, slowestMax);
}
