import { etcdserverpb, services } from '@quorate/api';
import { grantLease, renewLease } from '../clients/renew-lease.ts';
import { describeOutcome, type Login, RpcClient } from '../clients/rpc-client.ts';
import type { SimulatedCluster } from '../cluster/simulated-cluster.ts';
import { AlarmClient } from '../faults/alarm-client.ts';
import { withFlags } from '../faults/fault-script.ts';
import type { LeaseRecord } from '../history/history.ts';
import type { SimulatedNode } from '../member/simulated-node.ts';
import type { LeaderChange, LeaseSoakPlan } from '../scenario.ts';

const timeoutMs = 5_000;
const retryMs = 500;
const checkMs = 10_000;
const checksPerShortLease = 3;
const shortTtlSeconds = 20;
/** The pause is longer than an election. */
const pauseMs = 10_000;
const downMs = 200;

/** Little happens for half an hour, so periodic tasks run less often than in other runs. */
const leaseSoakFlags: Readonly<Record<string, string>> = {
  'heartbeat-interval': '250',
  'election-timeout': '2500',
  'corrupt-check-time': '0s',
  'compact-hash-check-time': '60s',
};

const { Lease, Maintenance } = services;
const { LeaseGrantRequest } = etcdserverpb;

/** Runs after all other work: leases that live longer than leaders, in a cluster where nothing else happens. */
export class LeaseSoak {
  /** The client never revokes these leases. */
  readonly leases: LeaseRecord[] = [];
  private readonly cluster: SimulatedCluster;
  private readonly plan: LeaseSoakPlan;
  private readonly rpc: RpcClient;
  private readonly alarmClient: AlarmClient;
  private requests = 0;

  constructor(cluster: SimulatedCluster, plan: LeaseSoakPlan, login: Login | undefined) {
    this.cluster = cluster;
    this.plan = plan;
    this.rpc = new RpcClient('lease-soak', cluster.network, login);
    this.alarmClient = new AlarmClient(cluster, login);
  }

  /** Runs until all leases have expired, or should have expired long ago. */
  async run(): Promise<void> {
    const { cluster, plan } = this;
    const { scheduler } = cluster;
    await this.restartAll();
    await Promise.all(plan.leases.map((lease) => this.grant(lease)));
    for (const change of plan.changes) scheduler.after(change.atMs, () => void this.change(change));
    const longestMs = Math.max(...plan.leases.map(({ ttlSeconds }) => ttlSeconds)) * 1_000;
    // Each leader may extend a lease by its full TTL. {@link checkLeaseSoak} checks the exact times.
    const endMs = scheduler.nowMs + longestMs * (plan.changes.length + 2);
    for (let checks = 1; scheduler.nowMs < endMs && (await this.hasLeases()); checks++) {
      await scheduler.delay(checkMs);
      if (checks % checksPerShortLease === 0) await this.grantShortLease();
    }
  }

  /** Restarts all nodes with other flags. */
  private async restartAll(): Promise<void> {
    const { cluster, plan } = this;
    const gates = plan.hasCheckpoints ? ',LeaseCheckpoint=true,LeaseCheckpointPersist=true' : '';
    for (const node of cluster.nodes) {
      const own = node.flags.map((flag) => (flag.startsWith('--feature-gates=') ? `${flag}${gates}` : flag));
      node.flags = withFlags(own, leaseSoakFlags);
    }
    this.crashAll();
    while (!cluster.isSettled()) await cluster.scheduler.delay(retryMs);
    // A corruption check that waited for a slow member may have activated an alarm for a replaced one. With an active
    // CORRUPT alarm no lease can be revoked.
    while (!(await this.alarmClient.disarm(etcdserverpb.AlarmType.CORRUPT))) await cluster.scheduler.delay(retryMs);
  }

  private crashAll(): void {
    for (const node of this.cluster.nodes) this.cluster.crashNode(node, 'synced', downMs);
  }

  /**
   * Grants a short lease that is never renewed. It makes the members commit their databases, so that a crash restores
   * the leases from the database and not from the log.
   */
  private async grantShortLease(): Promise<void> {
    const request = LeaseGrantRequest.create({ ttl: shortTtlSeconds });
    await this.rpc.call(this.node(), Lease.methods.LeaseGrant, request, { timeoutMs });
  }

  private async grant({ ttlSeconds, renewedMs }: LeaseSoakPlan['leases'][number]): Promise<void> {
    const { cluster, rpc } = this;
    const { scheduler } = cluster;
    for (;;) {
      const granted = await grantLease(rpc, this.node(), -1, ttlSeconds, timeoutMs);
      if (granted.kind === 'ok') {
        const { lease } = granted;
        this.leases.push(lease);
        cluster.trace.add('lease-soak', `lease ${lease.id.toString(16)} ttl ${ttlSeconds}`);
        for (const atMs of renewedMs) scheduler.after(atMs, () => void this.renew(lease));
        return;
      }
      await scheduler.delay(retryMs);
    }
  }

  /** Repeats the renewal until a member responds. */
  private async renew(lease: LeaseRecord): Promise<void> {
    const { cluster } = this;
    for (;;) {
      const sentMs = cluster.scheduler.nowMs;
      const node = this.node();
      const ttlSeconds = await renewLease(this.rpc, node, lease.id, timeoutMs, await this.rpc.tokenAt(node));
      cluster.trace.add('lease-soak', `renew ${lease.id.toString(16)}: ${ttlSeconds}`);
      const receivedMs = cluster.scheduler.nowMs;
      if (ttlSeconds === 0) lease.losses.push({ sentMs, receivedMs });
      else if (ttlSeconds !== undefined) lease.renewals.push({ sentMs, receivedMs, ttlSeconds });
      if (ttlSeconds !== undefined) return;
      await cluster.scheduler.delay(retryMs);
    }
  }

  /** Changes the leader, or restarts it. */
  private async change({ how }: LeaderChange): Promise<void> {
    const { cluster } = this;
    const leader = cluster.leader();
    cluster.trace.add('lease-soak', `${how}, led by ${leader?.name}`);
    switch (how) {
      case 'pause':
        leader?.pause(cluster.scheduler.nowMs + pauseMs);
        return;
      case 'crash-all':
        this.crashAll();
        return;
      case 'move': {
        const targetId = cluster.nodes.find((node) => node !== leader)?.member?.memberId;
        if (leader === undefined || targetId === undefined) return;
        const moved = await this.rpc.call(leader, Maintenance.methods.MoveLeader, { targetId }, { timeoutMs });
        cluster.trace.add('lease-soak', `move: ${describeOutcome(moved)}`);
        return;
      }
      default:
        how satisfies never;
    }
  }

  /** Returns whether any member has one of the leases. A lagging member may not know them yet. */
  private async hasLeases(): Promise<boolean> {
    for (const node of this.cluster.nodes) {
      const outcome = await this.rpc.call(node, Lease.methods.LeaseLeases, {}, { timeoutMs });
      if (outcome.kind !== 'ok') return true;
      const existing = new Set(outcome.response.leases.map(({ id }) => id));
      if (this.leases.some(({ id }) => existing.has(id))) return true;
    }
    return false;
  }

  private node(): SimulatedNode {
    const { nodes } = this.cluster;
    return nodes[this.requests++ % nodes.length] as SimulatedNode;
  }
}
