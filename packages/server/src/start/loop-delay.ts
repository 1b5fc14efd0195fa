import { monitorEventLoopDelay } from 'node:perf_hooks';
import type { MetricsRegistry } from '@quorate/telemetry';

const resolutionMs = 10;
const secondsPerNanosecond = 1e-9;

/**
 * Measures how late a timer of 10 ms runs, which is how long a request may wait for other work on the event loop. Each
 * scrape shows the time since the last scrape.
 * @returns a function that stops the measurement
 */
export function monitorLoopDelay(registry: MetricsRegistry): () => void {
  const delays = monitorEventLoopDelay({ resolution: resolutionMs });
  delays.enable();
  const quantiles = [0.5, 0.99, 0.999, 1] as const;
  const name = 'quorate_event_loop_delay_seconds';
  const help = 'The delay of the event loop since the last scrape, by quantile.';
  const gauges = quantiles.map((quantile) => registry.gauge(name, help, { quantile: String(quantile) }));
  registry.onScrape(() => {
    quantiles.forEach((quantile, i) => {
      const nanoseconds = quantile === 1 ? delays.max : delays.percentile(quantile * 100);
      // The histogram includes the period of the timer.
      gauges[i]?.set(Math.max(0, nanoseconds * secondsPerNanosecond - resolutionMs / 1000));
    });
    delays.reset();
  });
  return () => delays.disable();
}
