import type { LoadRates, LoadRow, PrefixRow } from './load-messages.ts';

/** The name of the row with the sum of all rows that a table leaves out. */
export const othersName = '(others)';

/** A table is sorted by one rate, or by `share`: the largest part that a row has of any rate of the total. */
export type LoadOrder = 'share' | keyof LoadRates;

/**
 * A share refers to a total of at least these rates. Otherwise the only writer of a cluster would be its busiest
 * client, however little it writes.
 */
const totalsMin = { requests: 10, loopMs: 10, readBytes: 100_000, writtenBytes: 100_000 };

/** Returns the largest part, from 0 to 1, that a row has of the requests, the time, or the bytes read or written. */
export function shareOf(row: LoadRates, total: LoadRates): number {
  return Math.max(
    row.requests / Math.max(total.requests, totalsMin.requests),
    row.loopMs / Math.max(total.loopMs, totalsMin.loopMs),
    row.readBytes / Math.max(total.readBytes, totalsMin.readBytes),
    row.writtenBytes / Math.max(total.writtenBytes, totalsMin.writtenBytes),
  );
}

/** Returns the rows with the busiest first. Equal rows are in the order of their names. */
export function sortLoad<Row extends LoadRow>(rows: readonly Row[], total: LoadRates, order: LoadOrder): Row[] {
  return rows
    .map((row) => ({ row, weight: order === 'share' ? shareOf(row, total) : row[order] }))
    .sort((a, b) => b.weight - a.weight || (a.row.name < b.row.name ? -1 : 1))
    .map(({ row }) => row);
}

/** Puts each prefix below its parent, and keeps the order of the rows with the same parent. The top has depth 0. */
export function prefixTree(rows: readonly PrefixRow[]): (PrefixRow & { readonly depth: number })[] {
  const below = (parent: string, depth: number): ReturnType<typeof prefixTree> =>
    rows.filter((row) => row.parent === parent).flatMap((row) => [{ ...row, depth }, ...below(row.name, depth + 1)]);
  return below('', 0);
}
