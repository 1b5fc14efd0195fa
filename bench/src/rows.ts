import type { Figure } from './cases.ts';
import type { ServerKind } from './servers.ts';

/** A figure of both servers. */
export interface Row {
  readonly name: string;
  readonly unit: Figure['unit'];
  readonly etcd: number | undefined;
  readonly quorate: number | undefined;
  readonly floor?: number | undefined;
  readonly before?: number | undefined;
  /** The factor by which Quorate is better: a higher rate, more work done, or less of anything else. */
  readonly ratio: number | undefined;
  /** The ratio that Quorate must reach, here or in the figure `substitute`. */
  readonly goal?: number | undefined;
  readonly substitute?: string | undefined;
  /** The figure of each round, which shows the spread behind the medians. */
  readonly samples?: Readonly<Record<string, readonly number[]>>;
}

export const median = (values: readonly number[]): number | undefined =>
  [...values].sort((a, b) => a - b)[Math.floor(values.length / 2)];

/** Combines the figures of all rounds. */
export class Samples {
  private readonly byName = new Map<string, { figure: Figure; byKind: Map<ServerKind, number[]> }>();

  add(kind: ServerKind, figure: Figure): void {
    const sample = this.byName.get(figure.name) ?? { figure, byKind: new Map() };
    this.byName.set(figure.name, sample);
    sample.byKind.set(kind, [...(sample.byKind.get(kind) ?? []), figure.value]);
  }

  rows(): Row[] {
    return [...this.byName.values()].map(({ figure: { name, unit, goal, substitute }, byKind }) => {
      const of = (kind: ServerKind) => median(byKind.get(kind) ?? []);
      const [etcd, quorate] = [of('etcd'), of('quorate')];
      const isMoreBetter = unit === 'per second' || unit === 'done';
      const hasBoth = etcd !== undefined && quorate !== undefined && (isMoreBetter ? etcd : quorate) > 0;
      const ratio = hasBoth ? (isMoreBetter ? quorate / etcd : etcd / quorate) : undefined;
      const samples = Object.fromEntries(byKind);
      return { name, unit, etcd, quorate, floor: of('floor'), before: of('before'), ratio, goal, substitute, samples };
    });
  }
}

/** Returns the rows that miss their goal, the worst first. */
export function rowsBelowGoal(rows: readonly Row[]): Row[] {
  const share = ({ ratio, goal }: Row) => (ratio === undefined || goal === undefined ? 1 : ratio / goal);
  const best = (row: Row) => {
    const substitute = rows.find(({ name }) => name === row.substitute);
    return Math.max(share(row), substitute === undefined ? 0 : share({ ...substitute, goal: row.goal }));
  };
  return rows.filter((row) => best(row) < 1).sort((a, b) => best(a) - best(b));
}

const headings = ['figure', 'unit', 'etcd', 'quorate', 'ratio', 'goal', 'floor', 'before'];

export function heading(): string {
  return columns(headings);
}

export function formatRow(row: Row): string {
  return columns([
    ...[row.name, row.unit, formatValue(row.etcd, row), formatValue(row.quorate, row)],
    ...[formatRatio(row.ratio), row.goal === undefined ? '' : formatRatio(row.goal)],
    ...[row.floor, row.before].map((value) => (value === undefined ? '' : formatValue(value, row))),
  ]);
}

function columns([name = '', unit = '', ...numbers]: readonly string[]): string {
  const [etcd = '', quorate = '', ratio = '', goal = '', floor = '', before = ''] = numbers;
  const line = `${name.padEnd(36)} ${unit.padEnd(11)} ${etcd.padStart(12)} ${quorate.padStart(12)} ${ratio.padStart(8)}`;
  return `${line} ${goal.padStart(6)} ${floor.padStart(10)} ${before.padStart(10)}`.trimEnd();
}

const formatRatio = (ratio: number | undefined): string =>
  ratio === undefined || Number.isNaN(ratio) ? '-' : `${ratio.toFixed(2)}x`;

function formatValue(value: number | undefined, { unit }: Row): string {
  if (value === undefined) return '-';
  const isCount = unit === 'done' || unit === 'times';
  return isCount || value >= 100 ? Math.round(value).toLocaleString('en') : value.toPrecision(3);
}
