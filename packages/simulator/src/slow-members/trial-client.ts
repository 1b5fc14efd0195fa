import { etcdserverpb, type Init, type Method, services } from '@quorate/api';
import { utf8ToBytes } from '@quorate/base';
import { askTimeToLive, grantLease, renewLease } from '../clients/renew-lease.ts';
import { type CallOutcome, describeOutcome, RpcClient } from '../clients/rpc-client.ts';
import type { SimulatedCluster } from '../cluster/simulated-cluster.ts';
import type { LeaseRecord } from '../history/history.ts';
import type { SimulatedNode } from '../member/simulated-node.ts';

const { KV, Lease, Maintenance } = services;
const timeoutMs = 3_000;
const memberTimeoutMs = 8_000;
const put = etcdserverpb.PutRequest.create({ key: utf8ToBytes('trial'), value: utf8ToBytes('value') });

/** Makes the calls of a trial, and records its leases for the checker `leases`. */
export class TrialClient {
  readonly leases: LeaseRecord[] = [];
  private readonly cluster: SimulatedCluster;
  private readonly rpc: RpcClient;

  constructor(cluster: SimulatedCluster) {
    this.cluster = cluster;
    this.rpc = new RpcClient('trial', cluster.network);
  }

  /** Returns the duration of a put, or Infinity if the put fails. */
  async put(node: SimulatedNode): Promise<number> {
    const { scheduler, trace } = this.cluster;
    const sentMs = scheduler.nowMs;
    const outcome = await this.rpc.call(node, KV.methods.Put, put, { timeoutMs });
    const tookMs = scheduler.nowMs - sentMs;
    trace.add('trial', `put at ${node.name}: ${describeOutcome(outcome)} in ${tookMs.toFixed(1)} ms`);
    return outcome.kind === 'ok' ? tookMs : Number.POSITIVE_INFINITY;
  }

  /** Makes a call that waits for as long as a member does. */
  async call<Request, Response>(
    node: SimulatedNode,
    method: Method<Request, Response>,
    request: Init<Request>,
    waitMs = memberTimeoutMs,
  ): Promise<CallOutcome<Response>> {
    const outcome = await this.rpc.call(node, method, method.request.create(request), { timeoutMs: waitMs });
    this.cluster.trace.add('trial', `${method.name} at ${node.name}: ${describeOutcome(outcome)}`);
    return outcome;
  }

  async moveLeader(from: SimulatedNode, to: SimulatedNode): Promise<void> {
    const targetId = to.member?.memberId ?? 0n;
    const outcome = await this.rpc.call(from, Maintenance.methods.MoveLeader, { targetId }, { timeoutMs });
    this.cluster.trace.add('trial', `move-leader from ${from.name} to ${to.name}: ${describeOutcome(outcome)}`);
  }

  async grant(node: SimulatedNode, ttlSeconds: number): Promise<LeaseRecord> {
    const outcome = await grantLease(this.rpc, node, 0, ttlSeconds, timeoutMs);
    if (outcome.kind !== 'ok') throw new Error(`a healthy cluster grants no lease: ${describeOutcome(outcome)}`);
    this.leases.push(outcome.lease);
    return outcome.lease;
  }

  async renew(node: SimulatedNode, { id, renewals }: LeaseRecord, waitMs = timeoutMs): Promise<boolean> {
    const { scheduler, trace } = this.cluster;
    const sentMs = scheduler.nowMs;
    const ttlSeconds = await renewLease(this.rpc, node, id, waitMs);
    trace.add('trial', `renew ${id.toString(16)} at ${node.name}: ${ttlSeconds}`);
    if (ttlSeconds) renewals.push({ sentMs, receivedMs: scheduler.nowMs, ttlSeconds });
    return Boolean(ttlSeconds);
  }

  timeToLive(node: SimulatedNode, lease: LeaseRecord): Promise<void> {
    return askTimeToLive(this.rpc, node, lease, timeoutMs);
  }

  async revoke(node: SimulatedNode, lease: LeaseRecord): Promise<void> {
    lease.revokedMs = this.cluster.scheduler.nowMs;
    await this.rpc.call(node, Lease.methods.LeaseRevoke, { id: lease.id }, { timeoutMs });
  }
}
