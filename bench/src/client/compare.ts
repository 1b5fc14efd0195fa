import { existsSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { runProgram } from '../run-program.ts';
import { type Server, type ServerKind, startServer } from '../servers.ts';
import type { ClientFigures } from './load.ts';

const goProgram = fileURLToPath(new URL('../../../conformance/.bin/clientload', import.meta.url));
const nodeProgram = fileURLToPath(new URL('load.ts', import.meta.url));

interface ClientLoad {
  readonly name: string;
  readonly meaning: string;
  readonly operation: 'put' | 'get' | 'txn' | 'transfer' | 'contend' | 'watch' | 'events';
  readonly count: number;
  readonly concurrency: number;
}

/**
 * `events` comes last, because it reads what the puts have written. It runs only with Quorate: etcd sends old events in
 * few batches per second, so that every client waits for it.
 */
export const clientLoads: readonly ClientLoad[] = [
  { name: 'put', meaning: 'puts of 256 bytes, 100 at a time', operation: 'put', count: 50_000, concurrency: 100 },
  { name: 'put 1', meaning: 'one put at a time', operation: 'put', count: 5_000, concurrency: 1 },
  { name: 'get', meaning: 'gets, 100 at a time', operation: 'get', count: 50_000, concurrency: 100 },
  { name: 'get 1', meaning: 'one get at a time', operation: 'get', count: 10_000, concurrency: 1 },
  { name: 'txn', meaning: 'transactions, 100 at a time', operation: 'txn', count: 50_000, concurrency: 100 },
  {
    name: 'stm',
    meaning: 'transfers without conflicts, 100 at a time',
    operation: 'transfer',
    count: 5_000,
    concurrency: 100,
  },
  { name: 'stm 1', meaning: 'one transfer at a time', operation: 'transfer', count: 1_000, concurrency: 1 },
  {
    name: 'stm hot',
    meaning: 'transfers between 5 accounts, 20 at a time',
    operation: 'contend',
    count: 500,
    concurrency: 20,
  },
  { name: 'watch 1', meaning: 'one put until its event', operation: 'watch', count: 3_000, concurrency: 1 },
  { name: 'events', meaning: 'events of a watch', operation: 'events', count: 100_000, concurrency: 1 },
];

const libraries = ['quorate', 'etcd3', 'go'] as const;
type Library = (typeof libraries)[number];

function median(figures: readonly ClientFigures[], key: keyof ClientFigures): number {
  const values = figures.map((figure) => figure[key]).sort((a, b) => a - b);
  return values[Math.floor(values.length / 2)] ?? Number.NaN;
}

async function runLoad(library: Library, { port }: Server, load: ClientLoad): Promise<ClientFigures> {
  const args = [`127.0.0.1:${port}`, load.operation, String(load.count), String(load.concurrency)];
  const output =
    library === 'go'
      ? await runProgram(goProgram, args)
      : await runProgram(process.execPath, [nodeProgram, library, ...args]);
  return JSON.parse(output.slice(output.indexOf('{'))) as ClientFigures;
}

const rowOf = (cells: readonly string[]): string =>
  cells.map((cell, i) => (i < 2 ? cell.padEnd(i === 0 ? 8 : 9) : cell.padStart(11))).join(' ');

function formatRow(load: ClientLoad, library: Library, figures: readonly ClientFigures[], own: ClientFigures): string {
  const perSecond = median(figures, 'perSecond');
  const processor = median(figures, 'processorMicros');
  const ratios =
    library === 'quorate'
      ? ['', '']
      : [`${(own.perSecond / perSecond).toFixed(2)}x`, `${(processor / own.processorMicros).toFixed(2)}x`];
  const numbers = [perSecond.toFixed(0), median(figures, 'p50').toFixed(2), median(figures, 'p99').toFixed(2)];
  return rowOf([load.name, library, ...numbers, processor.toFixed(1), ...ratios]);
}

/**
 * Compares the project's client with `etcd3` and the official client for Go, on the same server. The ratios tell how
 * many times the project's client is better, in rate and in its own processor time.
 */
export async function compareClients(
  rounds: number,
  kinds: readonly ServerKind[],
  chosen: readonly ClientLoad[],
): Promise<void> {
  const installed = libraries.filter((library) => library !== 'go' || existsSync(goProgram));
  if (installed.length < libraries.length) {
    console.log('bench: the client for Go is left out: npm run build-go -w @quorate/conformance -- clientload');
  }
  for (const kind of kinds) {
    console.log(`\nserver: ${kind}, medians of ${rounds} alternating rounds`);
    console.log(rowOf(['load', 'client', 'per second', 'p50 ms', 'p99 ms', 'µs of CPU', 'rate', 'CPU']));
    const server = await startServer(kind, { isSecure: false });
    try {
      for (const load of chosen) {
        if (load.operation === 'events' && kind === 'etcd') continue;
        const isStm = load.operation === 'transfer' || load.operation === 'contend';
        const compared = installed.filter((library) => library !== 'go' || !isStm);
        const figures = new Map<Library, ClientFigures[]>(compared.map((library) => [library, []]));
        for (let round = 0; round < rounds; round++) {
          for (const library of compared) figures.get(library)?.push(await runLoad(library, server, load));
        }
        const ownFigures = figures.get('quorate') ?? [];
        const own = {
          perSecond: median(ownFigures, 'perSecond'),
          processorMicros: median(ownFigures, 'processorMicros'),
          p50: 0,
          p99: 0,
        };
        for (const library of compared) console.log(formatRow(load, library, figures.get(library) ?? [], own));
      }
    } finally {
      await server.stop();
    }
  }
  console.log(chosen.map(({ name, meaning }) => `${name}: ${meaning}`).join('; '));
}
