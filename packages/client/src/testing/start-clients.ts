import type { TestContext } from 'node:test';
import { startTestCluster } from '@quorate/testing';

/** Starts one member with two clients, and collects the warnings of the first. */
export async function startClients(t: TestContext) {
  const cluster = await startTestCluster();
  t.after(() => cluster.stop());
  const warnings: string[] = [];
  const client = cluster.connect({ onWarning: (message) => warnings.push(message) });
  return { cluster, member: await cluster.leader(), client, other: cluster.connect(), warnings };
}
