import { services } from '@quorate/api';
import { nextBelow, type Random } from '@quorate/base';
import { between, chance, pick, sourceOf } from '@quorate/simulated-io';
import { revocationsOf } from '../checkers/leases.ts';
import type { SimulatedCluster } from '../cluster/simulated-cluster.ts';
import type { SimulatedNode } from '../member/simulated-node.ts';
import type { TrialName, TrialPlan } from '../scenario.ts';
import { hangingDisks } from './hanging-disks.ts';
import { coveredWrites, lostRequests, slowElection } from './leader-failures.ts';
import {
  abandonedLease,
  checkpointedLease,
  distantLeader,
  etcdPredecessor,
  etcdSuccessor,
  replacedLeader,
  reportedTimes,
} from './lease-trials.ts';
import { TrialClient } from './trial-client.ts';
import type { TrialContext } from './trial-context.ts';

const failoverMsMax = 250;
const transferMsMax = 10_000;
/** The autopilot transfers the leadership within this time, if it sees a reason at all. */
const decisionMs = 5_500;
/** A leader looks for expired leases twice a second. The rest is for the elections and the clocks. */
const expiryDelayMsMax = 800;

/** Creates one kind of trouble in a healthy cluster, and checks the times that docs/spec/slow-members.md promises. */
export class Trial implements TrialContext {
  readonly client: TrialClient;
  readonly cluster: SimulatedCluster;
  private readonly plan: TrialPlan;
  readonly random: Random;

  constructor(cluster: SimulatedCluster, plan: TrialPlan, seed: number) {
    this.cluster = cluster;
    this.plan = plan;
    this.random = sourceOf(seed, 'trial');
    this.client = new TrialClient(cluster);
  }

  /** Each trial begins with a leader of the highest priority. So the autopilot has no reason of its own to act. */
  async run(): Promise<void> {
    const { cluster, plan } = this;
    const trials: Record<TrialName, (leader: SimulatedNode) => Promise<void>> = {
      'slow-disk': () => this.slowDisk(),
      'equal-speed': () => this.equalSpeed(),
      'slow-leader': (leader) => this.slowLeader(leader),
      'dead-leader': (leader) => this.deadLeader(leader),
      'refusing-proxy': (leader) => this.refusingProxy(leader),
      'unrenewed-lease': (leader) => this.unrenewedLease(leader),
      'renewed-leases': (leader) => this.renewedLeases(leader),
      'lost-requests': (leader) => lostRequests(this, leader),
      'covered-writes': (leader) => coveredWrites(this, leader),
      'hanging-disks': (leader) => hangingDisks(this, leader),
      'slow-election': (leader) => slowElection(this, leader),
      'replaced-leader': (leader) => replacedLeader(this, leader),
      'etcd-successor': (leader) => etcdSuccessor(this, leader),
      'etcd-predecessor': (leader) => etcdPredecessor(this, leader),
      'reported-times': (leader) => reportedTimes(this, leader),
      'abandoned-lease': (leader) => abandonedLease(this, leader),
      'checkpointed-lease': (leader) => checkpointedLease(this, leader),
      'distant-leader': (leader) => distantLeader(this, leader),
    };
    const highest = Math.max(...plan.priorities);
    const preferred = cluster.nodes.filter((node) => this.priorityOf(node) === highest);
    const first = await this.leader();
    if (!preferred.includes(first)) await this.client.moveLeader(first, pick(this.random, preferred));
    await cluster.scheduler.delay(between(this.random, 100, 200));
    cluster.trace.add('trial', plan.name);
    await trials[plan.name](await this.leader());
    for (const { disk } of cluster.nodes) disk.slowdown = 1;
    cluster.network.heal();
  }

  private async slowDisk(): Promise<void> {
    const { cluster, random, client } = this;
    const { nodes } = cluster;
    const putOnEach = async () => {
      const tookMs: number[] = [];
      for (const node of nodes) tookMs.push(await client.put(node));
      return tookMs;
    };
    const healthyMs = Math.max(...(await putOnEach()));
    const slow = pick(random, nodes);
    slow.disk.slowdown = pick(random, [100, 300]);
    for (let round = 0; round < 6; round++) {
      const tookMs = await putOnEach();
      const text = `with a slow disk on ${slow.name}, puts take ${tookMs} ms instead of ${healthyMs} ms`;
      this.check('fast puts beside a slow disk', Math.max(...tookMs) <= 2 * healthyMs, text);
      await cluster.scheduler.delay(between(random, 0, 300));
    }
  }

  private async equalSpeed(): Promise<void> {
    const { cluster, random } = this;
    const { term } = this;
    const slowdown = pick(random, [1, 30, 100]);
    for (const { disk } of cluster.nodes) disk.slowdown = slowdown;
    // The writes may also end early. The members then keep their last measurements.
    void this.write(between(random, 0, decisionMs));
    await cluster.scheduler.delay(decisionMs);
    this.check('no transfer at equal speed', this.term === term, `all disks are ${slowdown} times slower`);
  }

  private async slowLeader(leader: SimulatedNode): Promise<void> {
    const { cluster, random } = this;
    const { scheduler, network } = cluster;
    const followers = this.othersThan(leader);
    const last = followers.at(-1) as SimulatedNode;
    const lower = followers.find((node) => this.priorityOf(node) < this.priorityOf(leader));
    const trouble = lower && chance(random, 0.4) ? 'priority' : pick(random, ['disk', 'suspension', 'cut link']);
    const endMs = scheduler.nowMs + transferMsMax;
    const unwanted = trouble === 'priority' ? (lower as SimulatedNode) : leader;
    if (unwanted !== leader) await this.client.moveLeader(leader, unwanted);
    if (trouble === 'disk') leader.disk.slowdown = 300;
    if (trouble === 'cut link') {
      const [from, to] = chance(random, 0.5) ? [leader, last] : [last, leader];
      network.cut(from.name, to.name, 'drop', endMs);
    }
    const hasMoved = () => (cluster.leader() ?? unwanted) !== unwanted;
    while (!hasMoved() && scheduler.nowMs < endMs) {
      if (trouble === 'suspension') leader.pause(scheduler.nowMs + 400);
      if (trouble === 'disk') void this.client.put(last);
      await scheduler.delay(500);
    }
    const next = await this.leader();
    this.check(`transfer for ${trouble}`, next !== unwanted && this.priorityOf(next) > 0, `${next.name} leads`);
  }

  private async deadLeader(leader: SimulatedNode): Promise<void> {
    const { cluster, random, client } = this;
    // The followers may have logs of different lengths.
    void client.put(leader);
    await cluster.scheduler.delay(between(random, 0, 2));
    cluster.planRecovery(leader, 'process', between(random, failoverMsMax, 500));
    leader.crash('by the trial');
    const tookMs = await client.put(pick(random, this.othersThan(leader)));
    this.check('fast failover', tookMs < failoverMsMax, `the first put takes ${tookMs} ms`);
  }

  private async refusingProxy(leader: SimulatedNode): Promise<void> {
    const { cluster, random, client, term } = this;
    const followers = this.othersThan(leader);
    const forMs = between(random, 300, 900);
    if (chance(random, 0.5)) {
      cluster.refuse(leader, followers.slice(0, followers.length >> 1), forMs, chance(random, 0.3));
      await cluster.scheduler.delay(forMs + 300);
      const hasStayed = cluster.leader() === leader && this.term === term;
      this.check('leader stays although a minority is refused', hasStayed, cluster.describe());
      return;
    }
    // The first request gives the leader a confirmation. The second request must not use it after the election.
    const { LeaseTimeToLive } = services.Lease.methods;
    await client.call(leader, LeaseTimeToLive, { id: 1n });
    cluster.refuse(leader, followers, forMs);
    const { id } = await client.grant(await this.leader(leader), 60);
    const outcome = await client.call(leader, LeaseTimeToLive, { id });
    const isDenied = outcome.kind === 'ok' && outcome.response.ttl < 0;
    this.check('replaced leader denies no lease', !isDenied, `${leader.name} does not know the new lease`);
  }

  private async unrenewedLease(first: SimulatedNode): Promise<void> {
    const { cluster, random, client } = this;
    const { scheduler } = cluster;
    const lease = await client.grant(first, 2);
    const endMs = scheduler.nowMs + lease.ttlSeconds * 1000 + expiryDelayMsMax;
    const pauseMsMax = pick(random, [300, 900]);
    while (scheduler.nowMs < endMs) {
      const leader = await this.leader();
      await client.moveLeader(leader, pick(random, this.othersThan(leader)));
      await scheduler.delay(Math.min(between(random, 100, pauseMsMax), endMs - scheduler.nowMs));
    }
    const hasEnded = revocationsOf(cluster.agreement.log()).has(lease.id);
    this.check('lease ends under transfers', hasEnded, `lease ${lease.id.toString(16)} still exists`);
  }

  /** Each lease is renewed once, during a change of the leader. The checker `leases` sees a lease that ends early. */
  private async renewedLeases(first: SimulatedNode): Promise<void> {
    const { cluster, random, client } = this;
    const { scheduler, network } = cluster;
    const leases = await Promise.all([1, 2, 3].map(() => client.grant(first, 4)));
    for (const lease of leases) {
      await scheduler.delay(between(random, 500, 700));
      const leader = await this.leader();
      const followers = this.othersThan(leader);
      const kind = pick(random, ['at the former leader', 'at the new leader', 'before an unplanned election']);
      cluster.count(`renewal ${kind}`);
      const untilMs = scheduler.nowMs + between(random, 150, 300);
      if (kind === 'before an unplanned election') {
        await client.renew(leader, lease);
        cluster.refuse(leader, followers, untilMs - scheduler.nowMs);
        continue;
      }
      // The former leader learns of the election late, or its response to the new leader is late.
      const isEarly = kind === 'at the former leader';
      if (isEarly) {
        for (const { name } of followers) network.cut(name, leader.name, 'delay', untilMs);
        void client.renew(leader, lease);
        await scheduler.delay(2);
      }
      void client.moveLeader(leader, pick(random, followers));
      const next = await this.leader(leader);
      if (isEarly) continue;
      leader.pause(untilMs);
      await client.renew(next, lease);
    }
    // A lease that has lost its renewal ends at the time of its grant.
    await scheduler.delay(2_500 + expiryDelayMsMax);
  }

  private async write(forMs: number): Promise<void> {
    const { cluster, random } = this;
    const endMs = cluster.scheduler.nowMs + forMs;
    for (let left = nextBelow(random, 25); left > 0 && cluster.scheduler.nowMs < endMs; left--) {
      void this.client.put(pick(random, cluster.nodes));
      await cluster.scheduler.delay(between(random, 0, 300));
    }
  }

  async leader(former?: SimulatedNode): Promise<SimulatedNode> {
    for (;;) {
      const leader = this.cluster.nodes.find((node) => node !== former && node.member?.isLeader());
      if (leader !== undefined) return leader;
      await this.cluster.scheduler.delay(1);
    }
  }

  private get term(): number {
    return Math.max(...this.cluster.nodes.map(({ member }) => member?.appliedTerm() ?? 0));
  }

  othersThan(node: SimulatedNode): SimulatedNode[] {
    return this.cluster.nodes.filter((other) => other !== node);
  }

  private priorityOf({ index }: SimulatedNode): number {
    return this.plan.priorities[index] ?? 1;
  }

  check(promise: string, holds: boolean, text: string): void {
    this.cluster.count(promise);
    if (!holds) this.cluster.violations.push({ checker: this.plan.name, text: `expected ${promise}: ${text}` });
  }
}
