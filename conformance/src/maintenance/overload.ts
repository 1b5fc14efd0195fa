import { waitUntil } from '@quorate/harness';
import type { Cluster } from '../support/cluster.ts';
import type { ClusterMember } from '../support/cluster-member.ts';
import { MEBIBYTE, residentBytes, settledBytes } from './memory.ts';
import { call, put, type Scenario } from './scenario.ts';
import { SlowReaders } from './slow-readers.ts';

const TIMEOUT_MS = 60_000;

async function fill(member: ClusterMember, { values, valueBytes }: Overload): Promise<void> {
  const value = 'x'.repeat(valueBytes);
  for (let i = 0; i < values; i++) await put(member, `k${i}`, value);
}

/** Checks that the member still serves other clients. */
async function checkService(member: ClusterMember): Promise<string[]> {
  return [`put ${await put(member, 'a', '1')}`, `range ${await call(member, 'KV.Range', { key: Buffer.from('a') })}`];
}

interface Overload {
  readonly name: string;
  readonly values: number;
  readonly valueBytes: number;
  readonly streams: number;
  readonly streamsPerConnection: number;
  readonly open: (readers: SlowReaders, count: number) => void;
  /** The maximum growth in MiB of a server with bounded memory. */
  readonly growthMibMax: number;
  /** Tells whether every stream ends successfully once the client reads it. */
  readonly completes: boolean;
}

const overloads: readonly Overload[] = [
  {
    name: 'memory is bounded with streams that clients do not read',
    values: 64,
    valueBytes: 512 * 1024,
    streams: 40,
    streamsPerConnection: 25,
    open: (readers, count) => {
      readers.openSnapshots(count / 2);
      readers.openWatches(count / 2);
    },
    growthMibMax: 128,
    completes: false,
  },
  {
    // There are 60 responses of 32 MiB. A member may buffer 32 MiB and one more response, and the last one has been
    // read and encoded.
    name: 'memory is bounded with unread ranges on one connection',
    values: 64,
    valueBytes: 512 * 1024,
    streams: 60,
    streamsPerConnection: 60,
    open: (readers, count) => readers.openRanges(count),
    growthMibMax: 192,
    completes: true,
  },
  {
    name: 'memory is bounded with unread transactions on one connection',
    values: 64,
    valueBytes: 512 * 1024,
    streams: 60,
    streamsPerConnection: 60,
    open: (readers, count) => readers.openTransactions(count),
    growthMibMax: 192,
    completes: true,
  },
  // The values have 4 MiB in total. etcd keeps all of it for each watch.
  ...[8, 512].map((values) => ({
    name: `memory is bounded with unread watches of different ranges, ${values} values`,
    values,
    valueBytes: (4 * MEBIBYTE) / values,
    streams: 500,
    streamsPerConnection: 25,
    open: (readers: SlowReaders, count: number) => readers.openDifferentWatches(count),
    growthMibMax: 160,
    completes: false,
  })),
];

/** Requests much data and reads none of it: every response could make the server buffer all its data. */
async function runOverload(overload: Overload, cluster: Cluster, note: (text: string) => void) {
  const { streams, growthMibMax } = overload;
  const [member] = cluster.members as [ClusterMember];
  const isBounded = !member.kind.startsWith('etcd');
  await fill(member, overload);
  const before = residentBytes(member);
  const readers = new SlowReaders(member.endpoint, overload.streamsPerConnection);
  try {
    overload.open(readers, streams);
    const expectedResponses = overload.completes ? 1 : streams;
    await waitUntil('the first responses', TIMEOUT_MS, () => readers.responded >= expectedResponses);
    const growthMib = Math.round(((await settledBytes(member, TIMEOUT_MS)) - before) / MEBIBYTE);
    note(`${streams} streams: ${Math.round(before / MEBIBYTE)} MiB and ${growthMib} MiB more`);
    const lines = [`memory is bounded: ${!isBounded || growthMib < growthMibMax}`, ...(await checkService(member))];
    if (!overload.completes) return lines;
    readers.read();
    await waitUntil('the end of all streams', TIMEOUT_MS, () => readers.succeeded === streams);
    return [...lines, ...(await checkService(member))];
  } finally {
    readers.close();
  }
}

const serviceResults = ['put ok', 'range ok'];

/** Only Quorate must be bounded; etcd reads everything that a client requests. */
export const overloadScenarios: readonly Scenario[] = overloads.map((overload) => ({
  name: overload.name,
  expected: ['memory is bounded: true', ...serviceResults, ...(overload.completes ? serviceResults : [])],
  run: (cluster, note) => runOverload(overload, cluster, note),
}));
