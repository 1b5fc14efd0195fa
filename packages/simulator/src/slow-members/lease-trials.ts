import { between, chance, pick } from '@quorate/simulated-io';
import { revocationsOf } from '../checkers/leases.ts';
import type { SimulatedNode } from '../member/simulated-node.ts';
import { isolate } from './leader-failures.ts';
import type { TrialContext } from './trial-context.ts';

/* These trials test the bound of docs/decisions/0038. The checker `leases` sees a lease that ends early. */

const checkpointIntervalMs = 300_000;
/**
 * Among members of etcd, a lease can end this much too early: by a heartbeat interval, and by the rates of the clocks.
 */
const etcdErrorMs = 150;

/** Transfers the leadership, while no message reaches the former leader for three seconds. */
function transferUnnoticed(trial: TrialContext, leader: SimulatedNode): void {
  const { cluster, client, random } = trial;
  const followers = trial.othersThan(leader);
  for (const { name } of followers) cluster.network.cut(name, leader.name, 'delay', cluster.scheduler.nowMs + 3_000);
  void client.moveLeader(leader, pick(random, followers));
}

/** A client renews at a replaced leader for as long as that leader responds, and then lets its lease expire. */
export async function replacedLeader(trial: TrialContext, leader: SimulatedNode): Promise<void> {
  const { cluster, client, random } = trial;
  const { scheduler } = cluster;
  const lease = await client.grant(leader, 2);
  await scheduler.delay(between(random, 10, 1_000));
  const cutMs = scheduler.nowMs;
  const trouble = pick(random, ['quick failover', 'partition', 'transfer'] as const);
  cluster.count(`leader replaced by ${trouble}`);
  if (trouble === 'transfer') transferUnnoticed(trial, leader);
  else if (trouble === 'partition') isolate(trial, leader, 'drop', cutMs + 8_000);
  else cluster.refuse(leader, trial.othersThan(leader), 5_000);
  const succession = trial.leader(leader).then(async (next) => {
    // The third leader takes the remaining time from the second leader, which knows none of the renewals.
    const third = trial.othersThan(leader).find((node) => node !== next) as SimulatedNode;
    await scheduler.delay(between(random, 20, 500));
    if (chance(random, 0.5)) await client.moveLeader(next, third);
  });
  while (scheduler.nowMs < cutMs + 2_500 && (await client.renew(leader, lease, 20))) await scheduler.delay(20);
  const renewedMs = scheduler.nowMs - cutMs;
  trial.check('renewals without a round', renewedMs > 750, `${trouble}: they end after ${renewedMs} ms`);
  await succession;
  await scheduler.delay(4_000);
}

/**
 * The members of this trial see each other as etcd. A renewal at etcd sets the expiry to exactly one TTL, so the former
 * leader must acknowledge no later renewal.
 */
export async function etcdSuccessor(trial: TrialContext, leader: SimulatedNode): Promise<void> {
  const { cluster, client, random } = trial;
  const { scheduler } = cluster;
  const lease = await client.grant(leader, 4);
  await scheduler.delay(between(random, 10, 1_000));
  const isTransfer = chance(random, 0.5);
  if (isTransfer) transferUnnoticed(trial, leader);
  else isolate(trial, leader, 'drop', scheduler.nowMs + 8_000);
  await client.renew(await trial.leader(leader), lease);
  const isRenewed = await client.renew(leader, lease, 100);
  trial.check('no renewal after one by etcd', !isRenewed, isTransfer ? 'after a transfer' : 'after an election');
}

/**
 * The members of this trial see each other as etcd. etcd renews for as long as it believes that it leads, so the trial
 * records such renewals itself.
 */
export async function etcdPredecessor(trial: TrialContext, leader: SimulatedNode): Promise<void> {
  const { cluster, client, random } = trial;
  const { scheduler } = cluster;
  const lease = await client.grant(leader, 2);
  // etcd renews longest if the trouble begins just after its check of the quorum, which it makes once a second.
  await scheduler.delay(between(random, 800, 1_200));
  const trouble = pick(random, ['reset', 'reset', 'partition', 'restart of the followers'] as const);
  cluster.count(`etcd replaced after a ${trouble}`);
  const followers = trial.othersThan(leader);
  if (trouble === 'partition') isolate(trial, leader, 'drop', scheduler.nowMs + 8_000);
  else cluster.refuse(leader, followers, 8_000);
  if (trouble === 'restart of the followers') for (const node of followers) cluster.crashNode(node, 'process', 50);
  while (leader.member?.isLeader()) {
    const sentMs = scheduler.nowMs - etcdErrorMs;
    lease.renewals.push({ sentMs, receivedMs: scheduler.nowMs, ttlSeconds: lease.ttlSeconds });
    await scheduler.delay(20);
  }
  await scheduler.delay(5_000);
}

/** All members restart, and nobody renews a lease. It must not keep the time that only a former etcd needs. */
export async function abandonedLease(trial: TrialContext, leader: SimulatedNode): Promise<void> {
  const { cluster, client } = trial;
  const lease = await client.grant(leader, 2);
  for (const node of cluster.nodes) cluster.crashNode(node, 'process', 50);
  await cluster.scheduler.delay(50);
  await trial.leader();
  // The TTL and the election timeout are followed by the leader's next search for expired leases.
  await cluster.scheduler.delay(2_000 + 1_000 + 650);
  const hasEnded = revocationsOf(cluster.agreement.log()).has(lease.id);
  trial.check('lease ends in time after a restart', hasEnded, `lease ${lease.id.toString(16)} still exists`);
}

/** A client asks for the remaining time of an old lease while the leadership moves, and lets the lease expire. */
export async function reportedTimes(trial: TrialContext, leader: SimulatedNode): Promise<void> {
  const { cluster, client, random } = trial;
  const { scheduler } = cluster;
  const lease = await client.grant(leader, 4);
  await scheduler.delay(between(random, 2_000, 3_000));
  void client.moveLeader(leader, pick(random, trial.othersThan(leader)));
  const next = await trial.leader(leader);
  const isLate = chance(random, 0.5);
  if (isLate) leader.pause(scheduler.nowMs + between(random, 50, 500));
  for (const endMs = scheduler.nowMs + 200; scheduler.nowMs < endMs;) await client.timeToLive(next, lease);
  const toldSeconds = Math.max(...lease.renewals.slice(1).map(({ ttlSeconds }) => ttlSeconds));
  trial.check('requests for the TTL restart no lease', isLate || toldSeconds <= 2, `${toldSeconds} s are left`);
  await scheduler.delay(5_500);
}

/** A renewal arrives while the followers have a checkpoint of its lease that the leader has not applied. */
export async function checkpointedLease(trial: TrialContext, leader: SimulatedNode): Promise<void> {
  const { cluster, client, random } = trial;
  const { scheduler, network } = cluster;
  const lease = await client.grant(leader, checkpointIntervalMs / 1000 + 8);
  await scheduler.delay(0.98 * checkpointIntervalMs);
  const lastIndex = leader.member?.lastIndex();
  while (leader.member?.lastIndex() === lastIndex) await scheduler.delay(0.5);
  const untilMs = scheduler.nowMs + between(random, 100, 500);
  for (const { name } of trial.othersThan(leader)) network.cut(name, leader.name, 'delay', untilMs);
  trial.check('renewal beside a checkpoint', await client.renew(leader, lease), 'no response');
  await scheduler.delay(between(random, 0, 600));
  cluster.planRecovery(leader, 'process', 1_000);
  leader.crash('by the trial');
  await scheduler.delay(12_000);
}

/** Messages around the leader take 700 ms. A renewal needs only the way to the leader, and no round of its own. */
export async function distantLeader(trial: TrialContext, leader: SimulatedNode): Promise<void> {
  const { cluster, client, random } = trial;
  const { scheduler, network } = cluster;
  const lease = await client.grant(leader, 4);
  const untilMs = scheduler.nowMs + 7_000;
  // A sudden delay could look like a lost quorum.
  for (const delayMs of [350, 700]) {
    network.distanceMs = (...ends) => (ends.includes(leader.name) && !ends.includes('trial') ? delayMs : 0);
    await scheduler.delay(1_000);
  }
  while (scheduler.nowMs < untilMs) {
    const node = pick(random, cluster.nodes);
    const isRenewed = await client.renew(node, lease, node === leader ? 650 : 2_050);
    trial.check('renewals beside a distant leader', isRenewed, `${node.name} does not respond in time`);
    await scheduler.delay(between(random, 0, 1_000));
  }
  network.distanceMs = () => 0;
  await scheduler.delay(1_000);
}
