import { fileURLToPath } from 'node:url';
import { type ServerKind, scratchDir, serverProgram } from '@quorate/harness';
import type { Options } from '../options.ts';
import { Cluster } from '../support/cluster.ts';
import type { Report } from '../support/report.ts';
import { alignColumns } from '../support/text.ts';
import { faults, shortfalls } from './delivery.ts';
import { type Outcome, runRound } from './interrupted-round.ts';
import { type Interruption, interruptions } from './interruptions.ts';
import { type ClientProgram, goProgram, javaProgram, prepare, pythonProgram, rustProgram } from './programs.ts';

// Interrupts a watcher of each client library while it is behind. Whatever the watcher gets from the reference, it must
// get from the server under test.

interface Library {
  readonly name: string;
  readonly program: ClientProgram;
}

/** One check, and one row of the table. */
interface Row {
  readonly library: Library;
  readonly interruption: Interruption;
}

function nodeProgram(url: string): ClientProgram {
  return { needs: [], build: [], command: process.execPath, args: [fileURLToPath(url)] };
}

const libraries: readonly Library[] = [
  { name: 'Go clientv3', program: goProgram('watcher') },
  { name: 'Python aetcd', program: pythonProgram('watcher.py', 'aetcd') },
  { name: 'Python etcd3gw', program: pythonProgram('watcher.py', 'etcd3gw') },
  { name: 'Rust etcd-client', program: rustProgram('watcher') },
  { name: 'Java jetcd', program: javaProgram('Watcher') },
  { name: 'npm etcd3', program: nodeProgram(import.meta.resolve('./etcd3-watcher.ts')) },
  { name: '@quorate/client', program: nodeProgram(import.meta.resolve('./quorate-watcher.ts')) },
];

const nameOf = ({ library, interruption }: Row): string => `interrupted: ${library.name}: ${interruption.name}`;

/** Returns the rows that the filter selects, and builds their programs. */
async function prepareRows({ filter }: Options, report: Report): Promise<Row[]> {
  const rows: Row[] = [];
  for (const library of libraries) {
    const selected = interruptions
      .map((interruption) => ({ library, interruption }))
      .filter((row) => nameOf(row).toLowerCase().includes(filter.toLowerCase()));
    if (selected.length === 0) continue;
    const problem = await prepare(library.program);
    if (problem === undefined) rows.push(...selected);
    else report.missing(`clients: interrupted: ${library.name}`, problem);
  }
  return rows;
}

async function runRows(kind: ServerKind, rows: readonly Row[]): Promise<Map<Row, Outcome>> {
  const outcomes = new Map<Row, Outcome>();
  const cluster = await Cluster.start({ kinds: [kind, kind, kind], directory: scratchDir('interrupted') });
  try {
    for (const interruption of new Set(rows.map((row) => row.interruption))) {
      const round = rows.filter((row) => row.interruption === interruption);
      const programs = round.map(({ library }) => library.program);
      const results = await runRound(cluster, interruption, programs);
      for (const [index, outcome] of results.entries()) outcomes.set(round[index] as Row, outcome);
    }
    return outcomes;
  } finally {
    await cluster.close();
  }
}

function cellsOf(outcome: Outcome): string[] {
  if (outcome.kind === 'setup failed') return ['-', '-', ...faults.map(() => '-'), 'setup'];
  const { eventsBehind, delivery } = outcome;
  const counts = [eventsBehind, delivery.received, ...faults.map((fault) => delivery[fault])];
  return [...counts.map(String), delivery.error === undefined ? 'no' : 'yes'];
}

function problemsOf(found: Outcome, reference: Outcome): string[] {
  if (reference.kind === 'setup failed') return [`the setup has failed with the reference: ${reference.reason}`];
  if (found.kind === 'setup failed') return [`the setup has failed: ${found.reason}`];
  return shortfalls(found.delivery, reference.delivery);
}

export async function runInterruptedWatches(options: Options, report: Report): Promise<void> {
  const rows = await prepareRows(options, report);
  if (rows.length === 0 || report.lacks('clients: interrupted', serverProgram(options.reference))) return;
  const referenceOutcomes = await runRows(options.reference, rows);
  const foundOutcomes = await runRows(options.serverUnderTest, rows);
  const table = [[`${options.reference} / ${options.serverUnderTest}`, 'behind', 'received', ...faults, 'error']];
  for (const row of rows) {
    const [reference, found] = [referenceOutcomes.get(row) as Outcome, foundOutcomes.get(row) as Outcome];
    report.verdict(`clients: ${nameOf(row)}`, problemsOf(found, reference));
    const foundCells = cellsOf(found);
    table.push([nameOf(row), ...cellsOf(reference).map((cell, column) => `${cell} / ${foundCells[column]}`)]);
  }
  report.note(alignColumns(table));
}
