import type { Counter, Gauge, Histogram, Metrics } from '@quorate/base';

/** Keeps the values of the metrics by their names. */
export class RecordedMetrics implements Metrics {
  readonly values = new Map<string, number>();
  readonly observed = new Map<string, number[]>();

  counter(name: string): Counter {
    return { add: (amount) => this.values.set(name, (this.values.get(name) ?? 0) + amount) };
  }

  gauge(name: string): Gauge {
    return { set: (value) => this.values.set(name, value) };
  }

  histogram(name: string): Histogram {
    const values: number[] = [];
    this.observed.set(name, values);
    return { observe: (value, count = 1) => values.push(...new Array<number>(count).fill(value)) };
  }
}
