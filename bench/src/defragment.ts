import { setTimeout } from 'node:timers/promises';
import { etcdserverpb } from '@quorate/api';
import { utf8ToBytes } from '@quorate/base';
import { connect, fill } from './loads.ts';
import { type Server, type ServerKind, startCluster } from './servers.ts';

const { PutRequest, StatusResponse } = etcdserverpb;
const value = new Uint8Array(20_000).fill(0x78);
const putsPerSecond = 300;
const putMsMax = 250;
/** The load runs this long before the defragmentation, for comparison, and after it, while the old file is freed. */
const marginMs = 5_000;
const options = { timeoutMs: 600_000 };

/** Puts at a fixed rate, however slow the responses are, until `work` is done. @returns the ascending latencies; Infinity for a failure */
async function putDuring(server: Server, work: () => Promise<unknown>): Promise<number[]> {
  const client = connect(server.port);
  const puts: Promise<number>[] = [];
  const startMs = performance.now();
  const timer = setInterval(() => {
    const sentMs = performance.now();
    while (puts.length < ((sentMs - startMs) * putsPerSecond) / 1000) {
      const request = PutRequest.encode(PutRequest.create({ key: utf8ToBytes(`load/${puts.length}`), value }));
      const put = client.unary('/etcdserverpb.KV/Put', request, options);
      puts.push(put.then(() => performance.now() - sentMs).catch(() => Number.POSITIVE_INFINITY));
    }
  }, 2);
  await work().finally(() => clearInterval(timer));
  const latencies = await Promise.all(puts);
  client.close();
  return latencies.sort((a, b) => a - b);
}

function formatLatencies(latencies: readonly number[]): string {
  const at = (share: number) => latencies[Math.ceil(latencies.length * share) - 1]?.toFixed(0);
  return `${latencies.length} puts, median ${at(0.5)} ms, p99 ${at(0.99)} ms, slowest ${at(1)} ms`;
}

/** Measures puts while the leader of three members defragments. The exit code is 1 if Quorate has a slow put or an election. */
export async function measureDefragment(kind: ServerKind, megabytes: number): Promise<void> {
  const cluster = await startCluster(kind, 3, { isSecure: false });
  const leader = cluster.members[0] as Server;
  const client = connect(leader.port);
  const maintain = (method: string) => client.unary(`/etcdserverpb.Maintenance/${method}`, new Uint8Array(0), options);
  try {
    await fill(leader.port, { keys: Math.ceil((megabytes * 1e6) / value.length), prefix: 'data/', value });
    await setTimeout(marginMs);
    const before = StatusResponse.decode(await maintain('Status'));
    console.log(`${kind}, ${(Number(before.dbSize) / 1e6).toFixed(0)} MB`);
    console.log(`  before: ${formatLatencies(await putDuring(leader, () => setTimeout(marginMs)))}`);
    const latencies = await putDuring(leader, async () => {
      const startMs = performance.now();
      await maintain('Defragment');
      console.log(`  defragmented in ${((performance.now() - startMs) / 1000).toFixed(1)} s`);
      await setTimeout(marginMs);
    });
    const elections = Number(StatusResponse.decode(await maintain('Status')).raftTerm) - Number(before.raftTerm);
    console.log(`  during: ${formatLatencies(latencies)}, ${elections} elections`);
    if (kind === 'quorate' && (elections > 0 || (latencies.at(-1) as number) > putMsMax)) process.exitCode = 1;
  } finally {
    client.close();
    await cluster.stop();
  }
}
