import { createHistogram, monitorEventLoopDelay, performance } from 'node:perf_hooks';
import { clearImmediate, setImmediate } from 'node:timers';
import type { NodeClock } from '@quorate/base/node';
import type { MetricsRegistry } from '@quorate/telemetry';
import { usesV8 } from './heap-guard.ts';

const resolutionMs = 10;
const nanosecondsPerMs = 1e6;

interface Delays {
  /** Returns the delay in milliseconds that this share of the samples does not exceed. */
  quantileMs(quantile: number): number;
  reset(): void;
}

/**
 * Measures how late a timer of 10 ms would run, which is how long a request may wait for other work on the event loop.
 * Each scrape shows the time since the last scrape.
 * @returns a function that stops the measurement
 */
export function monitorLoopDelay(registry: MetricsRegistry, clock: NodeClock): () => void {
  // Other runtimes do not report the idle time of their event loop.
  const { delays, stop } = usesV8 ? observeTurns(clock) : runTimer();
  const quantiles = [0.5, 0.99, 0.999, 1] as const;
  const name = 'quorate_event_loop_delay_seconds';
  const help = 'The delay of the event loop since the last scrape, by quantile.';
  const gauges = quantiles.map((quantile) => registry.gauge(name, help, { quantile: String(quantile) }));
  registry.onScrape(() => {
    for (const [i, quantile] of quantiles.entries()) gauges[i]?.set(delays.quantileMs(quantile) / 1000);
    delays.reset();
  });
  return stop;
}

/** Computes the delays of a timer from the times at which the event loop was busy. */
export class ComputedDelays implements Delays {
  private readonly late = createHistogram();
  private lateSamples = 0;
  private punctualSamples = 0;
  private dueMs: number;

  constructor(nowMs: number) {
    this.dueMs = nowMs + resolutionMs;
  }

  /** The event loop was idle since the last call, and then busy from `startMs` to `endMs`. */
  addTurn(startMs: number, endMs: number): void {
    if (this.dueMs < startMs) {
      const samples = Math.ceil((startMs - this.dueMs) / resolutionMs);
      this.punctualSamples += samples;
      this.dueMs += samples * resolutionMs;
    }
    if (this.dueMs >= endMs) return;
    this.addLate(endMs - this.dueMs);
    this.dueMs = endMs + resolutionMs;
  }

  addLate(delayMs: number): void {
    this.late.record(Math.ceil(delayMs * nanosecondsPerMs));
    this.lateSamples++;
  }

  quantileMs(quantile: number): number {
    const lateRank = quantile * (this.punctualSamples + this.lateSamples) - this.punctualSamples;
    if (lateRank <= 0) return 0;
    return this.late.percentile(Math.min(100, (100 * lateRank) / this.lateSamples)) / nanosecondsPerMs;
  }

  reset(): void {
    this.late.reset();
    this.lateSamples = 0;
    this.punctualSamples = 0;
  }
}

/** A real timer would wake an idle member a hundred times a second. An immediate without a reference never does. */
function observeTurns(clock: NodeClock): { delays: Delays; stop: () => void } {
  const { nodeTiming } = performance;
  let endMs = clock.nowMs();
  let idleMs = nodeTiming.idleTime;
  let wokeMs = Number.NEGATIVE_INFINITY;
  const delays = new ComputedDelays(endMs);
  const observe = (): void => {
    const { idleTime } = nodeTiming;
    const startMs = endMs + idleTime - idleMs;
    if (idleTime > idleMs) wokeMs = startMs;
    endMs = clock.nowMs();
    idleMs = idleTime;
    delays.addTurn(startMs, endMs);
  };
  // The event loop counts as idle while the process is suspended or waits for a processor. Only a late timer shows
  // that.
  clock.onLateTimer = (dueMs) => {
    observe();
    if (wokeMs - dueMs < resolutionMs) return;
    delays.addLate(wokeMs - dueMs);
    wokeMs = Number.NEGATIVE_INFINITY;
  };
  const endTurn = (): void => {
    immediate = setImmediate(endTurn).unref();
    observe();
  };
  let immediate = setImmediate(endTurn).unref();
  return { delays, stop: () => clearImmediate(immediate) };
}

function runTimer(): { delays: Delays; stop: () => void } {
  const histogram = monitorEventLoopDelay({ resolution: resolutionMs });
  histogram.enable();
  const quantileMs = (quantile: number): number => {
    const nanoseconds = quantile === 1 ? histogram.max : histogram.percentile(quantile * 100);
    // The histogram includes the period of the timer.
    return Math.max(0, nanoseconds / nanosecondsPerMs - resolutionMs);
  };
  return { delays: { quantileMs, reset: () => histogram.reset() }, stop: () => histogram.disable() };
}
