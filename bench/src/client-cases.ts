import type { Case, Figure } from './cases.ts';
import { type EtcdLoad, runEtcdLoad } from './etcd-load.ts';
import { fill } from './loads.ts';
import type { Usage } from './process-usage.ts';
import type { Server } from './servers.ts';

/** Puts of one value size, with the factors by which Quorate must be faster than etcd. */
interface PutSize {
  readonly name: string;
  readonly valueBytes: number;
  readonly requests: number;
  readonly goal: number;
  readonly clusterGoal: number;
}

const putSizes: readonly PutSize[] = [
  { name: '256', valueBytes: 256, requests: 100_000, goal: 3, clusterGoal: 2 },
  { name: '1k', valueBytes: 1_000, requests: 50_000, goal: 3, clusterGoal: 2 },
  { name: '10k', valueBytes: 10_000, requests: 20_000, goal: 2, clusterGoal: 1.5 },
  { name: '100k', valueBytes: 100_000, requests: 3_000, goal: 1.3, clusterGoal: 1.3 },
  { name: '1m', valueBytes: 1_000_000, requests: 400, goal: 1.3, clusterGoal: 1.3 },
];

const warmUpRequests = 30_000;

const put = ({ valueBytes }: PutSize, requests: number): string[] => [
  ...['put', `--total=${requests}`, `--val-size=${valueBytes}`],
  ...['--key-size=16', '--sequential-keys', '--key-space-size=100000'],
];

/**
 * Measures a load and what the members used for it. Processor time counts like the rate, because the load generator may
 * use up the machine.
 * @param goal the factor by which Quorate must be better in rate or processor time
 */
async function measure(
  name: string,
  goal: number,
  members: readonly Server[],
  requests: number,
  load: EtcdLoad,
): Promise<readonly Figure[]> {
  const before = members.map((member) => member.usage());
  const { perSecond, p50, p99 } = await runEtcdLoad(members.slice(0, 1), load);
  // The last commits of the databases belong to the load.
  await new Promise((resolve) => setTimeout(resolve, 500));
  const after = members.map((member) => member.usage());
  const used = (key: keyof Usage) => after.reduce((sum, usage, i) => sum + usage[key] - (before[i]?.[key] ?? 0), 0);
  const written = used('writtenBytes') / 1e6;
  const figures: Figure[] = [
    { name: `${name} rate`, value: perSecond, unit: 'per second', goal, substitute: `${name} cpu` },
    { name: `${name} p50`, value: p50, unit: 'ms', goal: 1 },
    { name: `${name} p99`, value: p99, unit: 'ms', goal: 1 },
    { name: `${name} cpu`, value: (used('cpuMs') * 1000) / requests, unit: 'µs' },
    { name: `${name} memory`, value: Math.max(...after.map((usage) => usage.peakBytes)) / 2 ** 20, unit: 'MiB' },
  ];
  // Reads write next to nothing.
  if (written > 0.1) figures.push({ name: `${name} written`, value: written, unit: 'MB', goal: 1 });
  return figures;
}

/**
 * Puts short values and then as many of the measured size as the measurement. A just-in-time compiler needs thousands
 * of requests, and a server runs for months.
 */
async function warmUp(members: readonly Server[], load: Omit<EtcdLoad, 'command'>, size: PutSize): Promise<void> {
  const leader = members.slice(0, 1);
  await runEtcdLoad(leader, { ...load, command: put(putSizes[0] as PutSize, warmUpRequests) });
  if (size.valueBytes > 1_000) await runEtcdLoad(leader, { ...load, command: put(size, size.requests) });
}

function putCases(size: PutSize): Case[] {
  const run = async (name: string, goal: number, members: readonly Server[]) => {
    const load = { connections: 10, clients: 100 };
    await warmUp(members, load, size);
    return measure(name, goal, members, size.requests, { ...load, command: put(size, size.requests) });
  };
  const { name, goal, clusterGoal } = size;
  const meaning = `puts of ${size.valueBytes} bytes with etcd's client, 10 connections of 10`;
  return [
    { name: `client-put-${name}`, meaning, run: (server) => run(`client-put-${name}`, goal, [server]) },
    {
      name: `client-put-${name}-tls`,
      meaning: `${meaning}, with TLS`,
      isSecure: true,
      run: (server) => run(`client-put-${name}-tls`, goal, [server]),
    },
    {
      name: `cluster-client-put-${name}`,
      meaning: `three members: ${meaning}`,
      runCluster: ({ members }) => run(`cluster-client-put-${name}`, clusterGoal, members),
    },
  ];
}

const freshCase: Case = {
  name: 'client-put-100k-fresh',
  meaning: "puts of 100,000 bytes with etcd's client, without a warm-up",
  hasFloor: true,
  run(server) {
    const size = putSizes[3] as PutSize;
    const load = { connections: 10, clients: 100, command: put(size, size.requests) };
    return measure(freshCase.name, 1.2, [server], size.requests, load);
  },
};

/** One call at a time shows the latency without a queue. */
function serialCase(isCluster: boolean): Case {
  const name = isCluster ? 'cluster-client-put-1' : 'client-put-1';
  const run = async (members: readonly Server[]) => {
    const size = putSizes[0] as PutSize;
    const load = { connections: 1, clients: 1 };
    await warmUp(members, { connections: 10, clients: 100 }, size);
    return measure(name, 1, members, 5_000, { ...load, command: put(size, 5_000) });
  };
  const meaning = "one put of 256 bytes at a time with etcd's client";
  return isCluster
    ? { name, meaning: `three members: ${meaning}`, runCluster: ({ members }) => run(members) }
    : { name, meaning, run: (server) => run([server]) };
}

/** Ranges over all keys of a prefix, which Kubernetes and mirrors make. */
interface RangeSize {
  readonly name: string;
  readonly keys: number;
  readonly valueBytes: number;
  readonly requests: number;
  readonly goal: number;
}

const rangeSizes: readonly RangeSize[] = [
  { name: '30000x1k', keys: 30_000, valueBytes: 1_000, requests: 100, goal: 1.5 },
  { name: '300x100k', keys: 300, valueBytes: 100_000, requests: 100, goal: 1.5 },
  { name: '1200x100k', keys: 1_200, valueBytes: 100_000, requests: 100, goal: 1 },
];

function rangeCase(size: RangeSize): Case {
  const { keys, valueBytes, requests, goal } = size;
  const name = `client-range-${size.name}`;
  const run = async (server: Server) => {
    await fill(server.port, { keys, prefix: 'range/', value: new Uint8Array(valueBytes).fill(0x78) });
    const load = { connections: 8, clients: 8 };
    const range = (total: number) => ['range', 'range/', 'range0', `--total=${total}`];
    await runEtcdLoad([server], { ...load, command: range(requests / 4) });
    return measure(name, goal, [server], requests, { ...load, command: range(requests) });
  };
  return { name, meaning: `ranges of ${keys} values of ${valueBytes} bytes with etcd's client, 8 connections`, run };
}

const txnCase: Case = {
  name: 'cluster-client-txn',
  meaning: "three members: transactions of 10 puts of 10,000 bytes with etcd's client, 10 connections of 10",
  runCluster: async ({ members }) => {
    const txn = (total: number) => [
      ...['txn-put', '--txn-ops=10', `--total=${total}`, '--val-size=10000'],
      ...['--key-size=16', '--key-space-size=100000'],
    ];
    const load = { connections: 10, clients: 100 };
    await runEtcdLoad(members.slice(0, 1), { ...load, command: txn(2_000) });
    return measure('cluster-client-txn', 1, members, 3_000, { ...load, command: txn(3_000) });
  },
};

export const clientCases: readonly Case[] = [
  serialCase(false),
  serialCase(true),
  ...putSizes.flatMap(putCases),
  freshCase,
  ...rangeSizes.map(rangeCase),
  txnCase,
];
