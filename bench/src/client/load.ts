// Measures a client library for Node.js: `node load.js LIBRARY ENDPOINT OPERATION COUNT CONCURRENCY`. It
// prints one line of JSON.
import { type LibraryName, libraries } from './libraries.ts';

const value = 'x'.repeat(256);
const watchedKey = 'watched';
const hotAccounts = 5;
const keyOf = (i: number): string => `load/${i % 10_000}`;

/**
 * What a library has achieved. Latencies are in milliseconds, and the processor time is that of the client for each
 * operation.
 */
export interface ClientFigures {
  readonly perSecond: number;
  readonly p50: number;
  readonly p99: number;
  readonly processorMicros: number;
}

async function run(operation: (i: number) => Promise<unknown>, count: number, concurrency: number): Promise<number[]> {
  const latencies = new Array<number>(count);
  let next = 0;
  const work = async () => {
    for (let i = next++; i < count; i = next++) {
      const startMs = performance.now();
      await operation(i);
      latencies[i] = performance.now() - startMs;
    }
  };
  await Promise.all(Array.from({ length: concurrency }, work));
  return latencies.sort((a, b) => a - b);
}

const [library = '', endpoint = '', load = '', counted = '', concurrent = ''] = process.argv.slice(2);
const [count, concurrency] = [Number(counted), Number(concurrent)];
const client = libraries[library as LibraryName](endpoint);
let onEvent = (): void => {};
if (load === 'watch') await client.watch(watchedKey, () => onEvent());
const operations: Readonly<Record<string, (i: number) => Promise<unknown>>> = {
  put: (i) => client.put(keyOf(i), value),
  get: (i) => client.get(keyOf(i)),
  txn: (i) => client.txn(keyOf(i), value),
  transfer: (i) => client.transfer(`accounts/from/${i % 1_000}`, `accounts/to/${i % 1_000}`),
  contend: (i) => client.transfer(`accounts/${i % hotAccounts}`, `accounts/${(i + 1) % hotAccounts}`),
  watch: () => {
    const event = new Promise<void>((resolve) => {
      onEvent = resolve;
    });
    return Promise.all([client.put(watchedKey, value), event]);
  },
};
const operation = operations[load];
if (operation !== undefined) await run(operation, Math.max(1, Math.floor(count / 10)), concurrency);
const processorStart = process.cpuUsage();
const startMs = performance.now();
let latencies = [0];
if (operation === undefined) await client.events('load/', count);
else latencies = await run(operation, count, concurrency);
const seconds = (performance.now() - startMs) / 1000;
const { user, system } = process.cpuUsage(processorStart);
const figures: ClientFigures = {
  perSecond: count / seconds,
  p50: latencies[Math.floor(latencies.length / 2)] ?? 0,
  p99: latencies[Math.floor((latencies.length * 99) / 100)] ?? 0,
  processorMicros: (user + system) / count,
};
console.log(JSON.stringify(figures));
await client.close();
process.exit();
