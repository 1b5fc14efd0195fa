import { alignColumns } from '../support/text.ts';

/** What the clients of a cluster notice of faults. Less is better. */
export interface Figures {
  readonly failedCalls: number;
  /** The failed calls of `Lock` and `Campaign`. */
  readonly failedWaits: number;
  readonly endedWatches: number;
  readonly lostLeases: number;
  /** The growth of the term, so a transfer of the leadership counts too. */
  readonly elections: number;
  readonly secondsWithoutWrite: number;
  /** The sum of the durations of all calls. */
  readonly secondsInCalls: number;
}

type Measure = keyof Figures;

/**
 * Two clusters of etcd with the total n differ by `spread` × √n, as a standard deviation. The spreads come from runs of
 * etcd against etcd, which print them (conformance/README.md#twin). Elections and the ends of a member's 17 watches
 * differ too rarely to be measured, so their spreads are those of random events of that size.
 */
const measures: Record<Measure, { readonly title: string; readonly spread: number }> = {
  failedCalls: { title: 'failed calls', spread: 2.9 },
  failedWaits: { title: 'failed waits', spread: 1.3 },
  endedWatches: { title: 'ended watches', spread: Math.sqrt(17) },
  lostLeases: { title: 'lost leases', spread: 2.3 },
  elections: { title: 'elections', spread: 1 },
  secondsWithoutWrite: { title: 'seconds without a write', spread: 0.6 },
  secondsInCalls: { title: 'seconds in calls', spread: 4.1 },
};
const measureNames = Object.keys(measures) as Measure[];
const DEVIATIONS_MAX = 3;
const REMEDY_FACTOR = 0.9;

export function sumOf(all: readonly Figures[]): Figures {
  const total = (measure: Measure): number => all.reduce((sum, figures) => sum + figures[measure], 0);
  return Object.fromEntries(measureNames.map((measure) => [measure, total(measure)])) as Record<Measure, number>;
}

/** Returns the titles of the measures in which `ours` is clearly worse. */
export function worseMeasures(ours: Figures, etcd: Figures): string[] {
  const exceeds = (measure: Measure): boolean =>
    ours[measure] - etcd[measure] >
    DEVIATIONS_MAX * measures[measure].spread * Math.sqrt((ours[measure] + etcd[measure]) / 2);
  // An election is a remedy if the clients wait less, as after a transfer away from a slow leader.
  const isRemedy = ours.secondsInCalls < REMEDY_FACTOR * etcd.secondsInCalls;
  return measureNames
    .filter((measure) => exceeds(measure) && !(measure === 'elections' && isRemedy))
    .map((measure) => measures[measure].title);
}

/** Measures the spreads. Each step has the figures of several clusters that run the same server. */
export function formatSpreads(steps: readonly (readonly Figures[])[]): string {
  const pairs = steps.flatMap((step) =>
    step.flatMap((one, index) => step.slice(0, index).map((other) => ({ one, other }))),
  );
  const spreads = measureNames.map((measure) => {
    const squares = pairs.reduce((sum, { one, other }) => sum + (one[measure] - other[measure]) ** 2, 0);
    const total = pairs.reduce((sum, { one, other }) => sum + (one[measure] + other[measure]) / 2, 0);
    return `${measures[measure].title} ${Math.sqrt(squares / (total || 1)).toFixed(2)}`;
  });
  return `spreads: ${spreads.join(', ')}`;
}

const format = (value: number): string => value.toFixed(Number.isInteger(value) || value >= 100 ? 0 : 1);

/** Returns a table in which each cell has the figures of all clusters. */
export function formatTable(rows: ReadonlyMap<string, readonly Figures[]>): string {
  const lines = [
    ['', ...measureNames.map((measure) => measures[measure].title)],
    ...[...rows].map(([name, row]) => [
      name,
      ...measureNames.map((measure) => row.map((figures) => format(figures[measure])).join(' / ')),
    ]),
  ];
  return alignColumns(lines);
}
