/** A value with its labels. */
export interface Sample {
  readonly labels: Readonly<Record<string, string>>;
  readonly value: number;
}

/** Reads some metrics from the text format of Prometheus. Lines of other metrics are skipped without parsing. */
export function parseMetrics(text: string, names: ReadonlySet<string>): ReadonlyMap<string, readonly Sample[]> {
  const found = new Map<string, Sample[]>();
  for (const line of text.split('\n')) {
    const end = line.search(/[{ ]/);
    const name = line.slice(0, Math.max(end, 0));
    if (!names.has(name)) continue;
    const valueStart = line.lastIndexOf('}') + 1 || end;
    const labels: Record<string, string> = {};
    for (const [, label = '', value = ''] of line.slice(end, valueStart).matchAll(/(\w+)="((?:[^"\\]|\\.)*)"/g))
      labels[label] = value.replace(/\\(.)/g, (_, character: string) => (character === 'n' ? '\n' : character));
    const [source = ''] = line.slice(valueStart).trim().split(' ');
    const samples = found.get(name) ?? [];
    samples.push({ labels, value: source === '+Inf' ? Number.POSITIVE_INFINITY : Number(source) });
    found.set(name, samples);
  }
  return found;
}

/** The number of observations up to each bound, as a histogram counts them. */
export type Buckets = ReadonlyMap<number, number>;

export function bucketsOf(samples: readonly Sample[] = []): Buckets {
  return new Map(samples.map(({ labels, value }) => [Number((labels.le ?? '').replace('+Inf', 'Infinity')), value]));
}

/**
 * Estimates a quantile of the observations between two readings, as `histogram_quantile` of Prometheus does. Returns
 * undefined if there were none.
 */
export function quantileBetween(before: Buckets, after: Buckets, quantile: number): number | undefined {
  const counts = [...after]
    .map(([bound, count]) => ({ bound, count: count - (before.get(bound) ?? 0) }))
    .sort((a, b) => a.bound - b.bound);
  const total = counts.at(-1)?.count ?? 0;
  if (total <= 0) return undefined;
  const rank = quantile * total;
  let lower = { bound: 0, count: 0 };
  for (const upper of counts) {
    if (upper.count >= rank) {
      if (upper.bound === Number.POSITIVE_INFINITY || upper.count === lower.count) return lower.bound;
      return lower.bound + ((upper.bound - lower.bound) * (rank - lower.count)) / (upper.count - lower.count);
    }
    lower = upper;
  }
  return lower.bound;
}
