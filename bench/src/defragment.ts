import { setTimeout } from 'node:timers/promises';
import { etcdserverpb } from '@quorate/api';
import { type Buckets, bucketsOf, parseMetrics, utf8ToBytes } from '@quorate/base';
import { connect, fill } from './loads.ts';
import { callAtRate, percentile } from './paced-calls.ts';
import { type Server, type ServerKind, startCluster } from './servers.ts';

const { PutRequest, StatusResponse } = etcdserverpb;
const value = new Uint8Array(20_000).fill(0x78);
const putsPerSecond = 300;
const putMsMax = 250;
/** The load continues this long after each step, while old files are freed. */
const marginMs = 5_000;
const options = { timeoutMs: 600_000 };

/** Puts until `work` is done. @returns the latencies; Infinity for a failure */
async function putDuring(server: Server, prefix: string, work: () => Promise<unknown>): Promise<number[]> {
  const client = connect(server.port);
  const put = (i: number) =>
    client.unary(
      '/etcdserverpb.KV/Put',
      PutRequest.encode(PutRequest.create({ key: utf8ToBytes(`${prefix}/${i}`), value })),
      options,
    );
  let isWorking = true;
  const latencies = callAtRate(putsPerSecond, () => isWorking, put).finally(() => client.close());
  await work().finally(() => {
    isWorking = false;
  });
  return latencies;
}

async function readLogSyncs({ metricsUrl }: Server): Promise<Buckets> {
  const name = 'etcd_disk_wal_fsync_duration_seconds_bucket';
  return bucketsOf(parseMetrics(await (await fetch(`${metricsUrl}/metrics`)).text(), new Set([name])).get(name));
}

/** Returns the bound of the slowest sync between two readings, which tells a slow disk from a slow server. */
function slowestSyncMs(before: Buckets, after: Buckets): number {
  const counts = [...after].map(([bound, count]) => ({ bound, count: count - (before.get(bound) ?? 0) }));
  const total = Math.max(...counts.map(({ count }) => count));
  return 1000 * Math.min(...counts.filter(({ count }) => count === total).map(({ bound }) => bound));
}

function formatLatencies(latencies: readonly number[]): string {
  const at = (share: number) => percentile(latencies, share).toFixed(0);
  return `${latencies.length} puts, median ${at(0.5)} ms, p99 ${at(0.99)} ms, slowest ${at(1)} ms`;
}

/**
 * Measures puts while a follower catches up with all data, and then while the leader defragments. The exit code is 1 if
 * Quorate has a slow put or an election.
 */
export async function measureDefragment(kind: ServerKind, megabytes: number): Promise<void> {
  const cluster = await startCluster(kind, 3, { isSecure: false });
  const [leader, follower] = cluster.members as [Server, Server];
  const client = connect(leader.port);
  const maintain = (method: string) => client.unary(`/etcdserverpb.Maintenance/${method}`, new Uint8Array(0), options);
  const status = async () => StatusResponse.decode(await maintain('Status'));
  const measure = async (name: string, work: () => Promise<unknown>) => {
    const [before, syncs] = [await status(), await readLogSyncs(leader)];
    const startMs = performance.now();
    const latencies = await putDuring(leader, name, () => work().then(() => setTimeout(marginMs)));
    const seconds = ((performance.now() - startMs - marginMs) / 1000).toFixed(1);
    const elections = Number((await status()).raftTerm) - Number(before.raftTerm);
    const disk = `the leader's slowest log sync was within ${slowestSyncMs(syncs, await readLogSyncs(leader))} ms`;
    console.log(`  ${name}, ${seconds} s: ${formatLatencies(latencies)}, ${elections} elections; ${disk}`);
    if (kind === 'quorate' && (elections > 0 || percentile(latencies, 1) > putMsMax)) process.exitCode = 1;
  };
  const filled = fillWhileDown(follower, async () => {
    const startMs = performance.now();
    await fill(leader.port, { keys: Math.ceil((megabytes * 1e6) / value.length), prefix: 'data/', value });
    const seconds = ((performance.now() - startMs) / 1000).toFixed(1);
    await setTimeout(marginMs);
    console.log(`${kind}, ${(Number((await status()).dbSize) / 1e6).toFixed(0)} MB, filled in ${seconds} s`);
    await measure('at rest', () => setTimeout(marginMs));
  });
  let restarted: Server | undefined;
  try {
    const { whenServing } = await filled;
    await measure('catch-up', async () => {
      restarted = await whenServing;
    });
    await measure('defragmentation', () => maintain('Defragment'));
  } finally {
    client.close();
    await restarted?.stop();
    await cluster.stop();
  }
}

/** Resolves when `work` is done and the member starts again. */
function fillWhileDown(member: Server, work: () => Promise<void>): Promise<{ whenServing: Promise<Server> }> {
  return new Promise((resolve, reject) => {
    const whenServing: Promise<Server> = member.restart(() => work().then(() => resolve({ whenServing })));
    whenServing.catch(reject);
  });
}
