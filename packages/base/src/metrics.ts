/** A value that only grows. */
export interface Counter {
  add(amount: number): void;
}

/** A value that can go up and down. */
export interface Gauge {
  set(value: number): void;
}

/** A distribution over fixed buckets. The unit is seconds, unless the name says otherwise. */
export interface Histogram {
  /** @param count how often the value occurred; 1 by default */
  observe(value: number, count?: number): void;
}

/** The values of the labels, in the order in which the label names were declared. */
export type LabelValues = readonly string[];

/**
 * Creates metrics with etcd's names. Calls with the same name and labels return the same metric. Updates are cheap
 * enough for frequent calls.
 */
export interface Metrics {
  counter(name: string, help: string, labels?: Readonly<Record<string, string>>): Counter;
  gauge(name: string, help: string, labels?: Readonly<Record<string, string>>): Gauge;
  histogram(
    name: string,
    help: string,
    bucketBounds: readonly number[],
    labels?: Readonly<Record<string, string>>,
  ): Histogram;
  /** Removes the series of all metrics that have this value of a label, for example those of a removed member. */
  removeSeries?(label: string, value: string): void;
}

/** Records nothing. */
export const noMetrics: Metrics = {
  counter: () => ({ add() {} }),
  gauge: () => ({ set() {} }),
  histogram: () => ({ observe() {} }),
};

/**
 * Returns `count` bounds from `start`, each one `factor` times the previous one. Most of etcd's histograms use a factor
 * of 2.
 */
export function exponentialBounds(start: number, factor: number, count: number): number[] {
  return Array.from({ length: count }, (_, i) => start * factor ** i);
}
