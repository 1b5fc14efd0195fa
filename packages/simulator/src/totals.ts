import type { RunResult } from './run.ts';

/** The sums of many runs. */
export interface Totals {
  runs: number;
  acknowledged: number;
  unknown: number;
  /** The simulated duration. */
  durationMs: number;
  events: number;
  entries: number;
  /** The faults of the scenarios and the ends of processes, by kind. */
  readonly faults: Record<string, number>;
  readonly downCounts: Record<string, number>;
  readonly situations: Record<string, number>;
}

const countNames = ['faults', 'downCounts', 'situations'] as const;
const sumNames = ['runs', 'acknowledged', 'unknown', 'durationMs', 'events', 'entries'] as const;

export function emptyTotals(): Totals {
  const counts = { faults: {}, downCounts: {}, situations: {} };
  return { runs: 0, acknowledged: 0, unknown: 0, durationMs: 0, events: 0, entries: 0, ...counts };
}

export function addRun(totals: Totals, result: RunResult): void {
  const run = { ...result, runs: 1, entries: result.history.log.length };
  for (const name of sumNames) totals[name] += run[name];
  for (const name of countNames) addCounts(totals[name], result[name]);
}

/** Adds the totals of a worker thread. */
export function addTotals(totals: Totals, other: Totals): void {
  for (const name of sumNames) totals[name] += other[name];
  for (const name of countNames) addCounts(totals[name], Object.entries(other[name]));
}

function addCounts(sums: Record<string, number>, counts: Iterable<[string, number]>): void {
  for (const [kind, count] of counts) sums[kind] = (sums[kind] ?? 0) + count;
}

/** Formats the totals in a few lines. */
export function describeTotals(totals: Totals): string {
  const list = (counts: Record<string, number>) =>
    Object.entries(counts)
      .sort(([a], [b]) => (a < b ? -1 : 1))
      .map(([kind, count]) => `${kind} ${count}`)
      .join(', ');
  const hours = (totals.durationMs / 3_600_000).toFixed(1);
  return [
    `${totals.runs} runs, ${hours} simulated hours, ${totals.events} events, ${totals.entries} log entries`,
    `operations: ${totals.acknowledged} acknowledged, ${totals.unknown} of unknown outcome`,
    `faults: ${list(totals.faults)}`,
    `nodes down: ${list(totals.downCounts)}`,
    ...(list(totals.situations) === '' ? [] : [`situations: ${list(totals.situations)}`]),
  ].join('\n');
}
