import { boundedText, type Counter, type Gauge, type Histogram, type Metrics } from '@quorate/base';

type Labels = Readonly<Record<string, string>>;
type LabelList = readonly (readonly [name: string, value: string])[];

/** A longer value of a label is cut. */
export const labelLengthMax = 512;
/** A family has up to this number of series. All further ones share a series whose labels are all `other`. */
export const seriesMax = 4096;

/** A counter, whose value only increases. */
export class CounterCell implements Counter {
  value = 0;
  add(amount: number): void {
    this.value += amount;
  }
}

export class GaugeCell implements Gauge {
  value = 0;
  set(value: number): void {
    this.value = value;
  }
}

export class HistogramCell implements Histogram {
  readonly bounds: readonly number[];
  readonly counts: Float64Array;
  sum = 0;

  constructor(bounds: readonly number[]) {
    this.bounds = bounds;
    this.counts = new Float64Array(bounds.length + 1);
  }

  observe(value: number, count = 1): void {
    let bucket = 0;
    while (bucket < this.bounds.length && value > (this.bounds[bucket] as number)) bucket++;
    this.counts[bucket] = (this.counts[bucket] as number) + count;
    this.sum += value * count;
  }
}

type Cell = CounterCell | GaugeCell | HistogramCell;

/** A single metric of a family, with the labels that identify it. */
export interface Series {
  readonly labels: LabelList;
  /** The labels in the text format. */
  readonly labelText: string;
  readonly cell: Cell;
}

/** All series with the same name. */
export interface Family {
  readonly name: string;
  readonly help: string;
  readonly type: 'counter' | 'gauge' | 'histogram';
  readonly series: Iterable<Series>;
}

interface StoredFamily extends Omit<Family, 'series'> {
  /** The series by their labels in the text format. */
  readonly cells: Map<string, Series>;
}

/** Formats a float in Go's shortest form, which etcd's metrics use. */
export function formatGoFloat(value: number): string {
  if (Number.isNaN(value)) return 'NaN';
  if (!Number.isFinite(value)) return value > 0 ? '+Inf' : '-Inf';
  const magnitude = Math.abs(value);
  return magnitude !== 0 && (magnitude < 1e-4 || magnitude >= 1e6) ? goExponent(value) : String(value);
}

function goExponent(value: number): string {
  const [mantissa, exponent = '0'] = value.toExponential().split('e') as [string, string];
  const sign = exponent.startsWith('-') ? '-' : '+';
  return `${mantissa}e${sign}${exponent.replace(/^[+-]/, '').padStart(2, '0')}`;
}

const escapeLabel = (text: string): string => text.replace(/[\\"\n]/g, (c) => (c === '\n' ? '\\n' : `\\${c}`));

/** Sorts the labels by name, like Go's client. */
function labelList(labels: Labels = {}): LabelList {
  return Object.entries(labels)
    .map(([name, value]) => [name, boundedText(value, labelLengthMax)] as const)
    .sort(([a], [b]) => (a < b ? -1 : 1));
}

function textOf(labels: LabelList): string {
  return labels.map(([name, value]) => `${name}="${escapeLabel(value)}"`).join(',');
}

/** All metrics of one process. */
export class MetricsRegistry implements Metrics {
  private readonly families = new Map<string, StoredFamily>();
  private readonly scrapeCallbacks: (() => void)[] = [];

  counter(name: string, help: string, labels?: Labels): Counter {
    return this.cell(name, help, 'counter', labels, () => new CounterCell()) as CounterCell;
  }

  gauge(name: string, help: string, labels?: Labels): Gauge {
    return this.cell(name, help, 'gauge', labels, () => new GaugeCell()) as GaugeCell;
  }

  histogram(name: string, help: string, bucketBounds: readonly number[], labels?: Labels): Histogram {
    return this.cell(name, help, 'histogram', labels, () => new HistogramCell(bucketBounds)) as HistogramCell;
  }

  removeSeries(label: string, value: string): void {
    for (const [name, { cells }] of this.families) {
      for (const [key, { labels }] of cells)
        if (labels.some(([one, is]) => one === label && is === value)) cells.delete(key);
      // The protobuf format allows no family without a series.
      if (cells.size === 0) this.families.delete(name);
    }
  }

  /** Returns the histogram with this name and without labels, if it exists. */
  findHistogram(name: string): HistogramCell | undefined {
    const cell = this.families.get(name)?.cells.get('')?.cell;
    return cell instanceof HistogramCell ? cell : undefined;
  }

  /** Removes all series with this name. */
  removeFamily(name: string): void {
    this.families.delete(name);
  }

  /**
   * Runs the callback before each scrape. Use this method for values that are cheaper to read than to keep up to date.
   */
  onScrape(refresh: () => void): void {
    this.scrapeCallbacks.push(refresh);
  }

  private cell(name: string, help: string, type: Family['type'], labels: Labels | undefined, make: () => Cell): Cell {
    let family = this.families.get(name);
    if (!family) {
      family = { name, help, type, cells: new Map() };
      this.families.set(name, family);
    }
    let list = labelList(labels);
    let key = textOf(list);
    if (family.cells.size >= seriesMax && !family.cells.has(key)) {
      list = list.map(([label]) => [label, 'other']);
      key = textOf(list);
    }
    let series = family.cells.get(key);
    if (!series) {
      series = { labels: list, labelText: key, cell: make() };
      family.cells.set(key, series);
    }
    return series.cell;
  }

  /** Returns the current metrics, sorted by name. */
  gather(): Family[] {
    for (const refresh of this.scrapeCallbacks) refresh();
    const names = [...this.families.keys()].sort();
    return names.map((name) => {
      const { cells, ...family } = this.families.get(name) as StoredFamily;
      return { ...family, series: cells.values() };
    });
  }

  /** Returns the current metrics in Prometheus' text format 0.0.4. */
  expose(): string {
    const lines: string[] = [];
    for (const { name, help, type, series } of this.gather()) {
      lines.push(`# HELP ${name} ${help}`, `# TYPE ${name} ${type}`);
      for (const { labelText, cell } of series) exposeCell(lines, name, labelText, cell);
    }
    return `${lines.join('\n')}\n`;
  }
}

function exposeCell(lines: string[], name: string, labels: string, cell: Cell): void {
  if (!(cell instanceof HistogramCell)) {
    lines.push(`${name}${labels === '' ? '' : `{${labels}}`} ${formatGoFloat(cell.value)}`);
    return;
  }
  const prefix = labels === '' ? '' : `${labels},`;
  let cumulative = 0;
  for (let i = 0; i <= cell.bounds.length; i++) {
    cumulative += cell.counts[i] as number;
    const bound = i < cell.bounds.length ? formatGoFloat(cell.bounds[i] as number) : '+Inf';
    lines.push(`${name}_bucket{${prefix}le="${bound}"} ${formatGoFloat(cumulative)}`);
  }
  const suffix = labels === '' ? '' : `{${labels}}`;
  lines.push(`${name}_sum${suffix} ${formatGoFloat(cell.sum)}`, `${name}_count${suffix} ${formatGoFloat(cumulative)}`);
}
