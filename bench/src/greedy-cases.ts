import { setTimeout } from 'node:timers/promises';
import { etcdserverpb, services } from '@quorate/api';
import { utf8ToBytes } from '@quorate/base';
import type { Case, Figure } from './cases.ts';
import { runH2loadFor } from './h2load.ts';
import { connect, fill } from './loads.ts';
import { callAtRate, percentile } from './paced-calls.ts';
import type { Server } from './servers.ts';

const { PutRequest, RangeRequest } = etcdserverpb;
const { Put, Range } = services.KV.methods;

/** A program that keeps many requests in flight on one connection. */
interface GreedyLoad {
  readonly name: string;
  readonly meaning: string;
  readonly path: string;
  readonly request: Uint8Array;
  readonly inFlight: number;
  /** The number of keys that the program reads. */
  readonly keys?: number;
}

const warmUpSeconds = 2;
const measuredSeconds = 5;
/** The small client sends this number of puts a second, and the same number of gets. */
const callsPerSecond = 40;

const prefix = 'greedy/';
const allKeys = { key: utf8ToBytes(prefix), rangeEnd: utf8ToBytes('greedy0') };
const makeValue = (bytes: number) => new Uint8Array(bytes).fill(0x78);
const putOf = (key: string, valueBytes: number) =>
  PutRequest.encode(PutRequest.create({ key: utf8ToBytes(key), value: makeValue(valueBytes) }));

const loads: readonly GreedyLoad[] = [
  {
    name: 'lists',
    meaning: '16 lists of 50,000 keys',
    path: Range.path,
    request: RangeRequest.encode(RangeRequest.create(allKeys)),
    inFlight: 16,
    keys: 50_000,
  },
  {
    name: 'counts',
    meaning: '16 counts of 50,000 keys',
    path: Range.path,
    request: RangeRequest.encode(RangeRequest.create({ ...allKeys, countOnly: true })),
    inFlight: 16,
    keys: 50_000,
  },
  {
    name: 'small-puts',
    meaning: '1,000 puts of 256 bytes',
    path: Put.path,
    request: putOf(prefix, 256),
    inFlight: 1000,
  },
  { name: 'large-puts', meaning: '100 puts of 100 KB', path: Put.path, request: putOf(prefix, 100_000), inFlight: 100 },
];

/** Measures the puts and the linearizable gets of a small client, and the rate of the greedy program beside it. */
async function measure(name: string, load: GreedyLoad, { port, url }: Server): Promise<Figure[]> {
  await fill(port, { keys: load.keys ?? 1, prefix, value: makeValue(100) });
  const client = connect(port);
  const put = putOf('small', 256);
  const get = RangeRequest.encode(RangeRequest.create({ key: utf8ToBytes('small') }));
  const send = async (path: string, request: Uint8Array) => {
    await client.unary(path, request);
    await setTimeout(warmUpSeconds * 1000);
    const goesOn = (started: number) => started < callsPerSecond * measuredSeconds;
    return callAtRate(callsPerSecond, goesOn, () => client.unary(path, request));
  };
  const [perSecond, puts, gets] = await Promise.all([
    runH2loadFor(url, load.path, load.request, { streams: load.inFlight, warmUpSeconds, seconds: measuredSeconds }),
    send(Put.path, put),
    send(Range.path, get),
  ]).finally(() => client.close());
  return [
    { name: `${name} put p50`, value: percentile(puts, 0.5), unit: 'ms' },
    { name: `${name} put p99`, value: percentile(puts, 0.99), unit: 'ms' },
    { name: `${name} get p50`, value: percentile(gets, 0.5), unit: 'ms' },
    { name: `${name} own rate`, value: perSecond, unit: 'per second' },
  ];
}

export const greedyCases: readonly Case[] = loads.map((load) => {
  const name = `greedy-${load.name}`;
  return {
    name,
    meaning: `three members: a small client at the leader, beside a program with ${load.meaning} in flight`,
    runCluster: ({ members }) => measure(name, load, members[0] as Server),
  };
});
