import { type Clock, type Gauge, type Logger, type Metrics, noMetrics } from '@quorate/base';

export interface IncompleteLogDeps {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly metrics?: Metrics;
}

export const incompleteLogGauge = (metrics: Metrics): Gauge =>
  metrics.gauge(
    'quorate_incomplete_log_timestamp_seconds',
    'The time of the start if it has found the last write to the log incomplete, otherwise 0.',
  );

/**
 * Reports a log that ends within a write. A power cut during that write leaves the same bytes as a disk that loses
 * acknowledged writes, so the member continues.
 */
export function reportIncompleteLog(
  { clock, logger, metrics = noMetrics }: IncompleteLogDeps,
  lastIndex: number,
): void {
  logger.warn(
    'the log ends within a write, as after a power cut; if the disk has lost synced data, later entries are lost',
    {
      'last-index': lastIndex,
    },
  );
  incompleteLogGauge(metrics).set(clock.wallMs() / 1000);
}
