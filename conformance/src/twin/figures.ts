/** What the clients of a cluster notice of faults. Less is better. */
export interface Figures {
  readonly failedCalls: number;
  readonly endedWatches: number;
  readonly lostLeases: number;
  /** The growth of the term, so a transfer of the leadership counts too. */
  readonly elections: number;
  readonly secondsWithoutWrite: number;
  /** The sum of the durations of all calls. */
  readonly secondsInCalls: number;
}

type Measure = keyof Figures;

/** A watch or a lease ends by chance: it depends on the member that its client has chosen, and on its last renewal. */
const spreadOf = (count: number): number => 2 * Math.sqrt(count);

/** `noise` returns by how much a second run on etcd often exceeds a figure of the first run. */
const measures: Record<Measure, { readonly title: string; noise(figure: number): number }> = {
  failedCalls: { title: 'failed calls', noise: () => 20 },
  endedWatches: { title: 'ended watches', noise: spreadOf },
  lostLeases: { title: 'lost leases', noise: (count) => 2 + spreadOf(count) },
  elections: { title: 'elections', noise: () => 0 },
  secondsWithoutWrite: { title: 'seconds without a write', noise: () => 1 },
  secondsInCalls: { title: 'seconds in calls', noise: () => 60 },
};
const measureNames = Object.keys(measures) as Measure[];
const WORSE_FACTOR = 1.25;
const REMEDY_FACTOR = 0.9;

export function sumOf(all: readonly Figures[]): Figures {
  const total = (measure: Measure): number => all.reduce((sum, figures) => sum + figures[measure], 0);
  return Object.fromEntries(measureNames.map((measure) => [measure, total(measure)])) as Record<Measure, number>;
}

/** Returns the titles of the measures in which `ours` is clearly worse. */
export function worseMeasures(ours: Figures, etcd: Figures): string[] {
  const exceeds = (one: Figures, other: Figures, measure: Measure): boolean =>
    one[measure] > WORSE_FACTOR * other[measure] + measures[measure].noise(other[measure]);
  // An election is a remedy if the clients wait less, as after a transfer away from a slow leader.
  const isRemedy = ours.secondsInCalls < REMEDY_FACTOR * etcd.secondsInCalls;
  return measureNames
    .filter((measure) => exceeds(ours, etcd, measure) && !(measure === 'elections' && isRemedy))
    .map((measure) => measures[measure].title);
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
  const width = (column: number): number => Math.max(...lines.map((line) => line[column]?.length ?? 0));
  const pad = (cell: string, column: number) => (column === 0 ? cell.padEnd(width(0)) : cell.padStart(width(column)));
  return lines.map((line) => line.map(pad).join('   ')).join('\n');
}
