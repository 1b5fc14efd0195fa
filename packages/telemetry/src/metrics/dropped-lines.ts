import type { Logger } from '@quorate/base';
import type { MetricsRegistry } from './registry.ts';

/** Shows the number of lines that a log has dropped, if the log counts them. */
export function exportDroppedLines(
  metrics: MetricsRegistry,
  log: 'main' | 'audit',
  source: Pick<Logger, 'droppedLines'>,
): void {
  if (typeof source.droppedLines !== 'function') return;
  const help =
    'The number of lines that the log (main or audit) has dropped, because its output failed or was too slow.';
  const counter = metrics.counter('quorate_log_dropped_lines_total', help, { log });
  let counted = 0;
  metrics.onScrape(() => {
    const dropped = source.droppedLines?.() ?? 0;
    counter.add(dropped - counted);
    counted = dropped;
  });
}
