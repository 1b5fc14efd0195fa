import { join } from 'node:path';
import { freePorts, launch, type RunningServer, type ServerKind, waitUntil } from '@quorate/harness';
import { Cluster } from '../support/cluster.ts';
import type { ClusterMember } from '../support/cluster-member.ts';
import { addLines, type LogSummary } from './log-summary.ts';

const WAIT_MS = 60_000;

export type Phase = 'begins' | 'is started again' | 'joins, is started again, is removed';

function addServerLog(summary: LogSummary, server: RunningServer | undefined): void {
  addLines(summary, `${server?.child.stdout ?? ''}${server?.child.stderr ?? ''}`);
}

/** Starts a single member twice. */
async function runSingleMember(kind: ServerKind, directory: string): Promise<[LogSummary, LogSummary]> {
  const [clientPort, peerPort, metricsPort] = (await freePorts(3)) as [number, number, number];
  const dataDir = join(directory, `alone-${kind}`);
  const extraArgs = [`--listen-metrics-urls=http://127.0.0.1:${metricsPort}`];
  const summaries: [LogSummary, LogSummary] = [new Map(), new Map()];
  for (const summary of summaries) {
    const server = await launch({ kind, dataDir, clientPort, peerPort, extraArgs });
    // This is the last line of the first start.
    const isDone = () => summary !== summaries[0] || /"new-storage-version":"3\.7\.0"/.test(server.child.stderr);
    await waitUntil('the storage version', WAIT_MS, isDone);
    await server.stop();
    addServerLog(summary, server);
  }
  return summaries;
}

/** Starts three members, adds a fourth, restarts one, removes the fourth, and stops all, the leader first. */
async function runCluster(kind: ServerKind, directory: string): Promise<LogSummary> {
  const summary: LogSummary = new Map();
  const cluster = await Cluster.start({ kinds: [kind, kind, kind], directory });
  const servers = new Set<RunningServer>();
  const collectServers = () => {
    for (const { server } of cluster.members) if (server !== undefined) servers.add(server);
  };
  try {
    const [first, second] = cluster.members as [ClusterMember, ClusterMember];
    const fourth = await cluster.prepareMember(kind);
    await cluster.addMember(fourth);
    await cluster.join(fourth);
    await cluster.waitHealthy();
    collectServers();
    await second.stop();
    second.start();
    await cluster.waitHealthy();
    collectServers();
    await waitUntil(`${fourth.name} to be removed`, WAIT_MS, async () => {
      const response = await first.call('Cluster.MemberRemove', { ID: fourth.id });
      return response.ok || response.code === 'NOT_FOUND';
    });
    await fourth.child.expectExit();
    cluster.members.splice(cluster.members.indexOf(fourth), 1);
    await (await cluster.waitLeader()).stop();
    await cluster.stop();
    for (const server of servers) addServerLog(summary, server);
    return summary;
  } finally {
    await cluster.close();
  }
}

/** Returns the log lines of a server kind in each phase. */
export async function runPhases(kind: ServerKind, directory: string): Promise<Readonly<Record<Phase, LogSummary>>> {
  const [first, second] = await runSingleMember(kind, directory);
  const cluster = await runCluster(kind, directory);
  return { begins: first, 'is started again': second, 'joins, is started again, is removed': cluster };
}
