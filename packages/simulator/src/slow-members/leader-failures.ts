import { services } from '@quorate/api';
import { nextBelow, utf8ToBytes } from '@quorate/base';
import { between, chance, pick } from '@quorate/simulated-io';
import { type CallOutcome, describeOutcome } from '../clients/rpc-client.ts';
import type { SimulatedNode } from '../member/simulated-node.ts';
import type { TrialContext } from './trial-context.ts';

const { Put, Range } = services.KV.methods;
const { LeaseTimeToLive } = services.Lease.methods;
const key = utf8ToBytes('trial/counter');
const syncMsMax = 5_000;
const slowElectionMsMax = 60_000;

export function isolate({ cluster }: TrialContext, node: SimulatedNode, how: 'drop' | 'delay', untilMs: number) {
  const others = cluster.nodes.filter((other) => other !== node);
  cluster.network.cutBetween(others, [node], how, untilMs);
}

/** The leader fails while a client of a follower has writes, a read and calls about a lease in flight. */
export async function lostRequests(trial: TrialContext, leader: SimulatedNode): Promise<void> {
  const { cluster, client, random } = trial;
  const { scheduler } = cluster;
  const follower = pick(random, trial.othersThan(leader));
  const lease = await client.grant(leader, 60);
  const puts: Promise<CallOutcome<{ header: { revision: number } | undefined }>>[] = [];
  const write = async (count: number, pauseMsMax: number) => {
    for (let i = 0; i < count; i++) {
      puts.push(client.call(follower, Put, { key }));
      await scheduler.delay(between(random, 0, pauseMsMax));
    }
  };
  await write(5, 1);
  const trouble = pick(random, ['kill', 'power cut', 'freeze', 'partition', 'delay', 'delay over terms'] as const);
  const untilMs = scheduler.nowMs + between(random, 3_000, 6_000);
  cluster.count(`requests lost by ${trouble}`);
  if (trouble === 'freeze') leader.pause(untilMs);
  else if (trouble === 'partition' || trouble === 'delay')
    isolate(trial, leader, trouble === 'delay' ? 'delay' : 'drop', untilMs);
  else if (trouble === 'delay over terms') cluster.network.cut(follower.name, leader.name, 'delay', untilMs);
  else {
    cluster.planRecovery(leader, trouble === 'kill' ? 'process' : 'synced', untilMs - scheduler.nowMs);
    leader.crash('by the trial');
  }
  await write(5, 1);
  const calls = [client.call(follower, Range, { key }), client.call(follower, LeaseTimeToLive, { id: lease.id })];
  const renewed = client.renew(follower, lease, 8_000);
  if (trouble === 'delay over terms') void moveAround(trial, leader, follower, untilMs);
  // Some of these writes arrive just after the election, and must not overtake the lost ones.
  await write(nextBelow(random, 20), 200);
  while (
    cluster.nodes.every((node) => node === leader || node.member?.isLeader() !== true) &&
    scheduler.nowMs < untilMs
  )
    await scheduler.delay(1);
  await write(10, 1);
  const written = await Promise.all(puts);
  const errors = [...written, ...(await Promise.all(calls))].filter(({ kind }) => kind !== 'ok').map(describeOutcome);
  if (!(await renewed)) errors.push('no renewal');
  trial.check('no error when the leader fails', errors.length === 0, `${trouble}: ${errors}`);
  const revisions = written.map((outcome) => (outcome.kind === 'ok' ? (outcome.response.header?.revision ?? 0) : 0));
  const isOrdered = revisions.every((revision, i) => revision > (revisions[i - 1] ?? 0));
  trial.check('writes in their order', isOrdered, `${trouble}: revisions ${revisions}`);
  await scheduler.delay(Math.max(0, untilMs - scheduler.nowMs) + 500);
  const read = await client.call(follower, Range, { key });
  const version = read.kind === 'ok' ? read.response.kvs[0]?.version : undefined;
  trial.check('each write once', version === puts.length, `${trouble}: ${puts.length} puts, version ${version}`);
}

/** The delayed proposals arrive when their receiver follows another leader, or leads in a later term. */
async function moveAround(trial: TrialContext, first: SimulatedNode, follower: SimulatedNode, untilMs: number) {
  const { cluster, client, random } = trial;
  const other = trial.othersThan(first).find((node) => node !== follower) as SimulatedNode;
  await client.moveLeader(first, other);
  await cluster.scheduler.delay(untilMs - cluster.scheduler.nowMs - 200);
  if (chance(random, 0.5)) await client.moveLeader(await trial.leader(), first);
}

/** A follower proposes writes, and learns of their entries only by a snapshot. */
export async function coveredWrites(trial: TrialContext, leader: SimulatedNode): Promise<void> {
  const { cluster, client, random } = trial;
  const { scheduler, network } = cluster;
  const [follower, other] = trial.othersThan(leader) as [SimulatedNode, SimulatedNode];
  const untilMs = scheduler.nowMs + 800;
  // The follower still knows its leader, and its proposals still arrive.
  const dropped = network.isSeparated;
  network.isSeparated = (from, to) =>
    (to === follower.name && from !== 'trial' && scheduler.nowMs < untilMs) || dropped(from, to);
  const puts = Promise.all([1, 2, 3].map(() => client.call(follower, Put, { key })));
  await scheduler.delay(20);
  if (chance(random, 0.5)) await client.moveLeader(leader, other);
  for (let i = 0; i < 30; i++) await client.put(other);
  const index = other.member?.appliedIndex() ?? 0;
  while ((follower.member?.appliedIndex() ?? 0) < index) await scheduler.delay(10);
  const installedMs = scheduler.nowMs;
  await puts;
  network.isSeparated = dropped;
  const lateMs = scheduler.nowMs - installedMs;
  trial.check('calls end with a snapshot', lateMs < 300, `the puts end ${lateMs} ms after the installation`);
}

/** The leader disappears while the syncs of all other members take seconds. */
export async function slowElection(trial: TrialContext, leader: SimulatedNode): Promise<void> {
  const { cluster, client, random } = trial;
  const { scheduler } = cluster;
  const commonMs = between(random, 500, syncMsMax);
  const others = trial.othersThan(leader);
  const syncsMs = others.map(() => pick(random, [commonMs, commonMs, between(random, 1, syncMsMax)]));
  for (const [i, { disk }] of others.entries()) {
    disk.slowPathSuffix = '.wal';
    disk.slowdown = (syncsMs[i] as number) / disk.speed.syncMs;
  }
  void client.put(leader);
  await scheduler.delay(between(random, 0, 2_000));
  const endMs = scheduler.nowMs + slowElectionMsMax;
  isolate(trial, leader, 'drop', endMs);
  const term = leader.member?.appliedTerm() ?? 0;
  const hasCommitted = () => others.some(({ member }) => member?.isLeader() === true && member.appliedTerm() > term);
  while (!hasCommitted() && scheduler.nowMs < endMs) await scheduler.delay(100);
  trial.check('a leader despite slow disks', hasCommitted(), `syncs of ${syncsMs.map(Math.round)} ms`);
  for (const { disk } of others) disk.slowPathSuffix = '';
}
