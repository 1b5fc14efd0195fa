import { createHistogram, monitorEventLoopDelay, performance } from 'node:perf_hooks';
import { exponentialBounds, type Histogram } from '@quorate/base';
import { loopTurns, type NodeClock, usesV8 } from '@quorate/base/node';
import type { MetricsRegistry } from '@quorate/telemetry';

const resolutionMs = 10;
const nanosecondsPerMs = 1e6;
/** A long block of the event loop adds at most this number of different values to the histogram. */
const waitStepsMax = 100;

interface Delays {
  /** Returns the delay in milliseconds that this share of the samples does not exceed. */
  quantileMs(quantile: number): number;
  /** Ends the period of a scrape. */
  reset(): void;
}

/**
 * Measures how late a timer of 10 ms would run, which is how long a request may wait for other work on the event loop.
 * The histogram counts since the start, and the quantiles show the time since the last scrape.
 * @param ownsProcess no other program shares the event loop
 * @returns a function that stops the measurement
 */
export function monitorLoopDelay(registry: MetricsRegistry, clock: NodeClock, ownsProcess = false): () => void {
  const waits = registry.histogram(
    'quorate_event_loop_wait_seconds',
    'The time that a request waits for the event loop, with one sample for every 10 ms.',
    exponentialBounds(0.001, 2, 14),
  );
  const { delays, stop } = usesV8 ? observeTurns(clock, waits, ownsProcess) : runTimer();
  const quantiles = [0.5, 0.99, 0.999, 1] as const;
  const name = 'quorate_event_loop_delay_seconds';
  const help =
    'The delay of the event loop since the last scrape, by quantile. Prefer quorate_event_loop_wait_seconds, which does not depend on other scrapes.';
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
  private readonly waits: Histogram;
  private lateSamples = 0;
  private punctualSamples = 0;
  /** The punctual samples that the histogram does not have yet. */
  private idleSamples = 0;
  private dueMs: number;

  constructor(nowMs: number, waits: Histogram) {
    this.waits = waits;
    this.dueMs = nowMs + resolutionMs;
  }

  /** The event loop was idle since the last call, and then busy from `startMs` to `endMs`. */
  addTurn(startMs: number, endMs: number): void {
    if (this.dueMs < startMs) {
      const samples = Math.ceil((startMs - this.dueMs) / resolutionMs);
      this.punctualSamples += samples;
      this.idleSamples += samples;
      this.dueMs += samples * resolutionMs;
    }
    if (this.dueMs >= endMs) return;
    this.addLate(endMs - this.dueMs);
    this.dueMs = endMs + resolutionMs;
  }

  /** The process was suspended in a time that has counted as idle. */
  addSuspension(delayMs: number): void {
    this.idleSamples -= Math.floor(delayMs / resolutionMs);
    this.addLate(delayMs);
  }

  private addLate(delayMs: number): void {
    this.late.record(Math.ceil(delayMs * nanosecondsPerMs));
    this.lateSamples++;
    // The late timer is a single sample, but requests arrive during the whole block.
    const samples = Math.ceil(delayMs / resolutionMs);
    const step = Math.ceil(samples / waitStepsMax);
    for (let i = 0; i < samples; i += step)
      this.waits.observe((delayMs - i * resolutionMs) / 1000, Math.min(step, samples - i));
  }

  quantileMs(quantile: number): number {
    const lateRank = quantile * (this.punctualSamples + this.lateSamples) - this.punctualSamples;
    if (lateRank <= 0) return 0;
    return this.late.percentile(Math.min(100, (100 * lateRank) / this.lateSamples)) / nanosecondsPerMs;
  }

  reset(): void {
    if (this.idleSamples > 0) this.waits.observe(0, this.idleSamples);
    this.idleSamples = Math.min(0, this.idleSamples);
    this.late.reset();
    this.lateSamples = 0;
    this.punctualSamples = 0;
  }
}

/** A real timer would wake an idle member a hundred times a second. */
function observeTurns(
  clock: NodeClock,
  waits: Histogram,
  mayMergeTurns: boolean,
): { delays: Delays; stop: () => void } {
  const { nodeTiming } = performance;
  let endMs = clock.nowMs();
  let idleMs = nodeTiming.idleTime;
  let wokeMs = Number.NEGATIVE_INFINITY;
  const delays = new ComputedDelays(endMs, waits);
  const observe = (nowMs: number, idleTime: number): void => {
    const startMs = endMs + idleTime - idleMs;
    if (idleTime > idleMs) wokeMs = startMs;
    endMs = nowMs;
    idleMs = idleTime;
    delays.addTurn(startMs, endMs);
  };
  // The event loop counts as idle while the process is suspended or waits for a processor. Only a late timer shows
  // that.
  clock.onLateTimer = (dueMs) => {
    observe(clock.nowMs(), nodeTiming.idleTime);
    if (wokeMs - dueMs < resolutionMs) return;
    delays.addSuspension(wokeMs - dueMs);
    wokeMs = Number.NEGATIVE_INFINITY;
  };
  const onReading = () => observe(loopTurns.endMs, loopTurns.idleMs);
  return { delays, stop: loopTurns.listen(onReading, mayMergeTurns) };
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
