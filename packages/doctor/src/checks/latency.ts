import { type Buckets, quantileBetween } from '@quorate/base';
import { metricsOf, type Responder } from '../observations.ts';

/** The histograms count since the start of the member, which hides a recent change. A recent period shows that. */
export interface Period {
  /** The period is the time of the examination. */
  readonly isRecent: boolean;
  readonly quantile: number;
  readonly countMin: number;
  readonly title: string;
}

const noBuckets: Buckets = new Map();
const countOf = (buckets: Buckets): number => buckets.get(Number.POSITIVE_INFINITY) ?? 0;

/** Returns the quantile of a histogram of the member, or 0 if the period has too few samples. */
export function latencyMs(
  { now, before }: Responder,
  name: 'walFsync' | 'backendCommit' | 'loopWait',
  period: Period,
): number {
  const last = metricsOf(now)?.[name] ?? noBuckets;
  const first = period.isRecent ? ((before && metricsOf(before)?.[name]) ?? last) : noBuckets;
  if (countOf(last) - countOf(first) < period.countMin) return 0;
  return 1000 * (quantileBetween(first, last, period.quantile) ?? 0);
}
