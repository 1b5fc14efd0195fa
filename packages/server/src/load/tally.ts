import { type LoadRates, type LoadRow, type LoadTables, loadRowId, othersName, sortLoad } from '@quorate/api';

/** The load of one row of a table in the current interval. It has amounts, not rates. */
export class Tally implements LoadRates {
  requests = 0;
  errors = 0;
  loopMs = 0;
  readBytes = 0;
  writtenBytes = 0;
  /** The sampler counts these requests when they arrive. */
  lightRequests = 0;
  /** The table has dropped this row. A call that still has the row must look it up again. */
  isRemoved = false;

  add(requests: number, errors: number, loopMs: number, readBytes: number, writtenBytes: number): void {
    this.requests += requests;
    this.errors += errors;
    this.loopMs += loopMs;
    this.readBytes += readBytes;
    this.writtenBytes += writtenBytes;
  }

  get isEmpty(): boolean {
    return this.requests + this.errors + this.loopMs + this.readBytes === 0;
  }

  clear(): void {
    this.requests = 0;
    this.errors = 0;
    this.loopMs = 0;
    this.readBytes = 0;
    this.writtenBytes = 0;
    this.lightRequests = 0;
  }
}

/** Returns the sum of the rows, multiplied by a factor. */
export function sumOf(rows: readonly LoadRates[], factor = 1): LoadRates {
  const sum = { requests: 0, errors: 0, loopMs: 0, readBytes: 0, writtenBytes: 0 };
  for (const row of rows) {
    sum.requests += row.requests * factor;
    sum.errors += row.errors * factor;
    sum.loopMs += row.loopMs * factor;
    sum.readBytes += row.readBytes * factor;
    // The estimate of the failed puts can exceed the bytes of all puts.
    sum.writtenBytes += Math.max(0, row.writtenBytes) * factor;
  }
  return sum;
}

/** A table of an interval or of a report has up to this number of rows, and one more for the others. */
export const rowsMax = 100;

/** Adds up the tables of several intervals or members, and keeps their busiest rows. */
export function mergeTables(all: readonly LoadTables[], factor = 1): LoadTables {
  const total = sumOf(
    all.map((tables) => tables.total),
    factor,
  );
  const merge = <Row extends LoadRow>(
    rowsOf: (tables: LoadTables) => readonly Row[],
    others: Omit<Row, keyof LoadRow>,
  ) => keepBusiest(mergeRows(all.flatMap(rowsOf), factor), total, others);
  return {
    total,
    clients: merge((tables) => tables.clients, { address: '', agent: '' }),
    methods: merge((tables) => tables.methods, {}),
    prefixes: merge((tables) => tables.prefixes, { parent: '' }),
  };
}

function mergeRows<Row extends LoadRow>(rows: readonly Row[], factor: number): Row[] {
  const byId = Map.groupBy(rows, loadRowId);
  return [...byId.values()].map((same) => ({ ...(same.at(-1) as Row), ...sumOf(same, factor) }));
}

/** A prefix is never after the prefixes below it, so each kept row keeps its parent. */
function keepBusiest<Row extends LoadRow & { readonly parent?: string }>(
  rows: readonly Row[],
  total: LoadRates,
  others: Omit<Row, keyof LoadRow>,
): Row[] {
  const named = sortLoad(
    rows.filter((row) => row.name !== othersName),
    total,
    'share',
  );
  // The parent of a row already includes it.
  const omitted = [...named.splice(rowsMax), ...rows.filter((row) => row.name === othersName)].filter(
    (row) => (row.parent ?? '') === '',
  );
  return omitted.length === 0 ? named : [...named, { name: othersName, ...others, ...sumOf(omitted) } as Row];
}
