import { setTimeout } from 'node:timers/promises';
import type { Case, Figure } from './cases.ts';
import { type EtcdLoad, runEtcdLoad } from './etcd-load.ts';
import type { LoadResult } from './h2load.ts';
import type { Server } from './servers.ts';

/** A load that is spread over all three members, with the factors by which Quorate must be better than etcd. */
interface EverydayLoad {
  readonly name: string;
  readonly meaning: string;
  readonly requests: number;
  /** The load has a fixed rate, so that the goal is for the processor time. */
  readonly isPaced?: true;
  readonly goals: { readonly fresh: number; readonly warm: number };
  readonly run: (members: readonly Server[], requests: number) => Promise<LoadResult>;
}

/** A warm member has served this many equal loads before. */
const warmUpRuns = 3;
const restMs = 30_000;
const idleMs = 10_000;

const valueFlag = '--val-size=2000';
const put = ['put', valueFlag, '--key-size=16', '--sequential-keys', '--key-space-size=100000'];

const etcdLoad =
  ({ command, ...shape }: EtcdLoad): EverydayLoad['run'] =>
  (members, requests) =>
    runEtcdLoad(members, { ...shape, command: [...command, `--total=${requests}`] });

const burst: EverydayLoad = {
  name: 'burst',
  meaning: 'puts, 100 at a time',
  requests: 25_000,
  goals: { fresh: 1.7, warm: 3 },
  run: etcdLoad({ connections: 10, clients: 100, command: put }),
};

const loads: readonly EverydayLoad[] = [
  {
    name: 'serial',
    meaning: 'puts, one at a time',
    requests: 3_000,
    goals: { fresh: 1, warm: 1.3 },
    run: etcdLoad({ connections: 1, clients: 1, command: put }),
  },
  {
    name: 'paced',
    meaning: 'puts, 500 a second',
    requests: 5_000,
    isPaced: true,
    goals: { fresh: 1, warm: 1.5 },
    run: etcdLoad({ connections: 10, clients: 10, command: [...put, '--rate=500'] }),
  },
  {
    name: 'lock',
    meaning: 'times that 20 clients take one lock',
    requests: 800,
    goals: { fresh: 1, warm: 1.5 },
    run: etcdLoad({ connections: 20, clients: 20, command: ['stm', '--stm-locker=lock-client', valueFlag] }),
  },
  {
    name: 'stm',
    meaning: 'transactions that read and then write three of 10,000 keys, 100 at a time',
    requests: 8_000,
    goals: { fresh: 1, warm: 2 },
    run: etcdLoad({
      connections: 10,
      clients: 100,
      command: ['stm', '--keys=10000', '--keys-per-txn=3', '--isolation=r', valueFlag],
    }),
  },
  burst,
];

const cpuMsOf = (members: readonly Server[]): number => members.reduce((sum, member) => sum + member.usage().cpuMs, 0);
const largestMiB = (members: readonly Server[], bytesOf: (member: Server) => number): number =>
  Math.max(...members.map(bytesOf)) / 2 ** 20;

async function measure(load: EverydayLoad, members: readonly Server[], phase: 'fresh' | 'warm'): Promise<Figure[]> {
  const name = `everyday-${load.name} ${phase}`;
  const goal = { goal: load.goals[phase] };
  const beforeMs = cpuMsOf(members);
  const { perSecond, p99 } = await load.run(members, load.requests);
  const cpu = ((cpuMsOf(members) - beforeMs) * 1000) / load.requests;
  return [
    ...(load.isPaced ? [] : [{ name: `${name} rate`, value: perSecond, unit: 'per second' as const, ...goal }]),
    { name: `${name} p99`, value: p99, unit: 'ms', ...goal },
    { name: `${name} cpu`, value: cpu, unit: 'µs', ...(load.isPaced ? goal : {}) },
    { name: `${name} memory`, value: largestMiB(members, (member) => member.usage().peakBytes), unit: 'MiB' },
  ];
}

const loadCase = (load: EverydayLoad): Case => ({
  name: `everyday-${load.name}`,
  meaning: `three members, fresh and warm: ${load.requests} ${load.meaning}`,
  hasFloor: true,
  runCluster: async ({ members }) => {
    const fresh = await measure(load, members, 'fresh');
    for (let run = 1; run < warmUpRuns; run++) await load.run(members, load.requests);
    return [...fresh, ...(await measure(load, members, 'warm'))];
  },
});

const idleCase: Case = {
  name: 'everyday-idle',
  meaning: 'three members: memory, and processor time in each second, half a minute after a burst of puts',
  runCluster: async ({ members }) => {
    await burst.run(members, burst.requests);
    await setTimeout(restMs);
    const beforeMs = cpuMsOf(members);
    await setTimeout(idleMs);
    return [
      { name: 'everyday-idle cpu', value: ((cpuMsOf(members) - beforeMs) * 1000) / idleMs, unit: 'ms' },
      { name: 'everyday-idle memory', value: largestMiB(members, (member) => member.residentBytes()), unit: 'MiB' },
    ];
  },
};

export const everydayCases: readonly Case[] = [...loads.map(loadCase), idleCase];
