import { etcdserverpb, services } from '@quorate/api';
import { type Random, utf8ToBytes } from '@quorate/base';
import { between, chance } from '@quorate/simulated-io';
import { describeOutcome, type Login, RpcClient } from '../clients/rpc-client.ts';
import type { SimulatedCluster } from '../cluster/simulated-cluster.ts';
import type { Scenario } from '../scenario.ts';
import type { Admin } from './admin.ts';
import type { AlarmClient } from './alarm-client.ts';

/** The share of scenarios without disk corruption that have a quota. */
const quotaRate = 0.1;
/**
 * The range of quotas: more than all keys with large values need after compaction and defragmentation, and less than a
 * run writes.
 */
const quotaBytes = [140_000, 240_000] as const;
const flag = '--quota-backend-bytes=';
const checkMs = 300;
const timeoutMs = 5_000;

const { NOSPACE } = etcdserverpb.AlarmType;

/** Gives some scenarios a quota, and clients that write large values. */
export function withQuota(random: Random, scenario: Scenario): Scenario {
  const hasCorruption = scenario.faults.some(({ kind }) => kind === 'corrupt-database' || kind === 'misdirect-write');
  if (!chance(random, quotaRate) || hasCorruption) return scenario;
  const own = `${flag}${Math.floor(between(random, ...quotaBytes))}`;
  return { ...scenario, writeProfile: 'large-values', flags: scenario.flags.map((flags) => [...flags, own]) };
}

export function hasQuota({ flags }: Scenario): boolean {
  return flags.some((own) => own.some((text) => text.startsWith(flag)));
}

/**
 * Frees space like an administrator whenever the cluster exceeds its quota, and at the end until every member accepts a
 * write.
 */
export async function maintainQuota(
  cluster: SimulatedCluster,
  { admin, alarmClient, login }: { admin: Admin; alarmClient: AlarmClient; login: Login | undefined },
  isOver: () => boolean,
): Promise<void> {
  const { scheduler, nodes, trace, network } = cluster;
  while (!isOver()) {
    await scheduler.delay(checkMs);
    const active = await alarmClient.list(NOSPACE);
    if (active !== undefined && active.length > 0) await freeSpace(cluster, admin, alarmClient);
  }
  const rpc = new RpcClient('quota', network, login);
  for (const node of nodes) {
    const put = etcdserverpb.PutRequest.create({ key: utf8ToBytes(`q/${node.name}`) });
    for (;;) {
      const outcome = await rpc.call(node, services.KV.methods.Put, put, { timeoutMs });
      trace.add('quota', `put at ${node.name}: ${describeOutcome(outcome)}`);
      if (outcome.kind === 'ok') break;
      await scheduler.delay(checkMs);
      await freeSpace(cluster, admin, alarmClient);
    }
  }
  while (!(await alarmClient.disarm(NOSPACE))) await scheduler.delay(checkMs);
}

async function freeSpace({ nodes }: SimulatedCluster, admin: Admin, alarmClient: AlarmClient): Promise<void> {
  const serving = nodes.find(({ isServing }) => isServing);
  if (serving !== undefined) await admin.compact(serving, 0);
  for (const node of nodes) if (node.isServing) await admin.defragment(node);
  await alarmClient.disarm(NOSPACE);
}
