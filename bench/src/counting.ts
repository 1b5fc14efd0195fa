import { etcdserverpb, services } from '@quorate/api';
import { utf8ToBytes } from '@quorate/base';
import { runH2load } from './h2load.ts';
import { putVaried } from './loads.ts';
import { median } from './rows.ts';
import { type Server, startServer } from './servers.ts';

/** A load sends some puts, and returns their number and their rate. */
interface Load {
  readonly name: string;
  readonly run: (server: Server) => Promise<{ readonly puts: number; readonly perSecond: number }>;
}

interface Run {
  readonly perSecond: number;
  readonly cpuMicroseconds: number;
}

const costMax = 0.03;
/** Both members of a round get the load this number of times, after one run that warms them up. */
const pairsPerRound = 4;
const puts = 100_000;

const { PutRequest } = etcdserverpb;
const podKey = (i: number) => `/registry/pods/namespace-${i % 100}/pod-${String(i).padStart(8, '0')}`;
const onePut = PutRequest.encode(PutRequest.create({ key: utf8ToBytes(podKey(0)), value: new Uint8Array(256) }));

const loads: readonly Load[] = [
  {
    name: 'one key',
    run: async ({ url }) => {
      const shape = { connections: 10, streams: 50, requests: puts };
      return { puts, ...(await runH2load(url, services.KV.methods.Put.path, onePut, shape)) };
    },
  },
  // `putVaried` first sends a tenth more.
  {
    name: '100 folders',
    run: async ({ port }) => ({ puts: 1.1 * puts, perSecond: await putVaried(port, puts, podKey) }),
  },
];

/** Compares the puts of members with and without `--count-load`. Sets the exit code if the counting costs too much. */
export async function measureCounting(rounds: number): Promise<void> {
  console.log(`medians of ${rounds * pairsPerRound} pairs of runs; the quartiles of the cost are in parentheses`);
  for (const load of loads) {
    const pairs: { readonly off: Run; readonly on: Run }[] = [];
    for (let round = 0; round < rounds; round++) pairs.push(...(await runRound(load)));
    const middle = (read: (pair: (typeof pairs)[number]) => number) => median(pairs.map(read)) ?? Number.NaN;
    const both = (name: keyof Run, digits: number) =>
      `${middle(({ off }) => off[name]).toFixed(digits)} without, ${middle(({ on }) => on[name]).toFixed(digits)} with counting`;
    const rateCosts = pairs.map(({ off, on }) => 1 - on.perSecond / off.perSecond);
    const cpuCosts = pairs.map(({ off, on }) => on.cpuMicroseconds / off.cpuMicroseconds - 1);
    console.log(`${load.name}, puts a second: ${both('perSecond', 0)}, cost ${costText(rateCosts)}`);
    console.log(`${load.name}, µs of processor time a put: ${both('cpuMicroseconds', 2)}, cost ${costText(cpuCosts)}`);
    if ((median(rateCosts) ?? 0) >= costMax) process.exitCode = 1;
  }
}

function costText(costs: readonly number[]): string {
  const sorted = costs.toSorted((a, b) => a - b);
  const at = (share: number) => `${(100 * (sorted[Math.floor(sorted.length * share)] ?? Number.NaN)).toFixed(1)}%`;
  return `${at(0.5)} (${at(0.25)} to ${at(0.75)})`;
}

/** Starts new members, because V8 compiles each process a little differently. The order within the pairs alternates. */
async function runRound(load: Load): Promise<{ readonly off: Run; readonly on: Run }[]> {
  const servers: Server[] = [];
  try {
    for (const counts of [false, true])
      servers.push(await startServer('quorate', { isSecure: false, flags: [`--count-load=${counts}`] }));
    for (const server of servers) await load.run(server);
    const [off, on] = servers as [Server, Server];
    const pairs = [];
    for (let i = 0; i < pairsPerRound; i++) {
      if (i % 2 === 0) pairs.push({ off: await measure(load, off), on: await measure(load, on) });
      else pairs.push({ on: await measure(load, on), off: await measure(load, off) });
    }
    return pairs;
  } finally {
    await Promise.all(servers.map((server) => server.stop()));
  }
}

async function measure(load: Load, server: Server): Promise<Run> {
  const beforeMs = server.usage().cpuMs;
  const result = await load.run(server);
  return { perSecond: result.perSecond, cpuMicroseconds: (1000 * (server.usage().cpuMs - beforeMs)) / result.puts };
}
