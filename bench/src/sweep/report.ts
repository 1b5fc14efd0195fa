import { median } from '../rows.ts';
import type { Cost } from './measure.ts';

/** The costs of a row at its usual size, and at ten times that size. */
export interface Costs {
  readonly usual: Cost;
  readonly large: Cost;
}

/** One row through one interface, with or without a memory limit. */
export interface Result {
  readonly name: string;
  readonly subject: string;
  readonly quorate: Costs;
  readonly etcd: Costs | undefined;
  /** The functions that take the most time at the large size. */
  profile?: string;
}

const goals = { share: 1, growth: 15, stallMs: 50 } as const;

/** Returns Quorate's processor time as a share of etcd's, at the size where that share is larger. */
const shareOf = ({ quorate, etcd }: Result): number | undefined =>
  etcd && Math.max(quorate.usual.cpuMs / etcd.usual.cpuMs, quorate.large.cpuMs / etcd.large.cpuMs);
const growthOf = ({ usual, large }: Costs): number => large.cpuMs / usual.cpuMs;
const stallMsOf = ({ quorate }: Result): number => quorate.large.stallMs;

/** A result above 1 misses a goal. */
const badnessOf = (result: Result): number =>
  Math.max(
    (shareOf(result) ?? 0) / goals.share,
    growthOf(result.quorate) / goals.growth,
    stallMsOf(result) / goals.stallMs,
  );

export const missesGoal = (result: Result): boolean => badnessOf(result) > 1;

const columns = ([name = '', ...cells]: readonly string[]): string =>
  name.padEnd(76) + cells.map((cell) => cell.padStart(9)).join('');

export const heading: string = [
  columns(['', 'share', 'usual', 'ms', 'large', 'ms', 'growth', '', 'peak', 'MiB', 'stall']),
  columns(['row', 'of etcd', 'quorate', 'etcd', 'quorate', 'etcd', 'quorate', 'etcd', 'quorate', 'etcd', 'ms']),
].join('\n');

export function formatResult(result: Result): string {
  const both = (figure: (costs: Costs) => number, digits: number): string[] =>
    [result.quorate, result.etcd].map((costs) => (costs === undefined ? '-' : figure(costs).toFixed(digits)));
  return (
    columns([
      result.name,
      shareOf(result)?.toFixed(2) ?? '-',
      ...both(({ usual }) => usual.cpuMs, 1),
      ...both(({ large }) => large.cpuMs, 1),
      ...both(growthOf, 1),
      ...both(({ large }) => large.peakBytes / 2 ** 20, 0),
      stallMsOf(result).toFixed(0),
    ]) + (result.profile === undefined ? '' : `\n    ${result.profile}`)
  );
}

/** Returns all results with the worst first, and a summary for each subject. */
export function formatReport(results: readonly Result[]): string {
  const worstFirst = results.toSorted((a, b) => badnessOf(b) - badnessOf(a));
  const groups: [string, readonly Result[]][] = [...Map.groupBy(results, ({ subject }) => subject), ['all', results]];
  return [heading, ...worstFirst.map(formatResult), '', ...groups.map(([name, group]) => summary(name, group))].join(
    '\n',
  );
}

function summary(name: string, results: readonly Result[]): string {
  const shares = results.flatMap((result) => shareOf(result) ?? []);
  const dearer = shares.filter((share) => share > goals.share).length;
  const steep = results.filter(({ quorate }) => growthOf(quorate) > goals.growth).length;
  const stalling = results.filter((result) => stallMsOf(result) > goals.stallMs).length;
  return (
    `${name}: ${results.length} rows, the median share is ${median(shares)?.toFixed(2) ?? '-'}; ` +
    `${dearer} cost more than on etcd, ${steep} grow more than ${goals.growth} times, ` +
    `${stalling} stall more than ${goals.stallMs} ms`
  );
}
