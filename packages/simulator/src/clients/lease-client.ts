import { etcdserverpb, services } from '@quorate/api';
import { nextBelow, utf8ToBytes } from '@quorate/base';
import { between, chance, exponential, pick } from '@quorate/simulated-io';
import type { LeaseRecord } from '../history/history.ts';
import type { SimulatedNode } from '../member/simulated-node.ts';
import type { ClientDeps } from './client-deps.ts';
import { askTimeToLive, grantLease, renewLease } from './renew-lease.ts';

/** The prefix of keys with a lease. Key-value clients do not write them. */
export const leasePrefix = 'l/';

const timeoutMs = 3_000;
const pauseMs = 200;
/** The mean time that a client keeps its lease. */
const leaseUseMs = 3_000;

const { KV, Lease } = services;
const { PutRequest, LeaseRevokeRequest } = etcdserverpb;

/** Grants a lease, puts a key with it, renews it for a while, and then revokes it or lets it expire. */
export class LeaseClient {
  private readonly deps: ClientDeps<LeaseRecord>;
  private readonly number: number;
  private readonly verifiesRevocations: boolean;

  /**
   * @param verifiesRevocations whether the client revokes its leases at once and checks on every member that they are
   * gone
   */
  constructor(deps: ClientDeps<LeaseRecord>, number: number, verifiesRevocations: boolean) {
    this.deps = deps;
    this.number = number;
    this.verifiesRevocations = verifiesRevocations;
  }

  async run(isOver: () => boolean): Promise<void> {
    const { random, network } = this.deps;
    while (!isOver()) {
      await network.scheduler.delay(exponential(random, pauseMs));
      await this.useLease(isOver);
    }
  }

  private async useLease(isOver: () => boolean): Promise<void> {
    const { rpc, random, network, nodes, record } = this.deps;
    const { scheduler } = network;
    const ttl = 1 + nextBelow(random, 4);
    const granted = await grantLease(rpc, pick(random, nodes), this.number, ttl, timeoutMs);
    if (granted.kind !== 'ok') return;
    const { lease } = granted;
    const { id, ttlSeconds, losses } = lease;
    network.trace.add(rpc.name, `lease ${id.toString(16)} ttl ${ttlSeconds}`);
    const key = utf8ToBytes(`${leasePrefix}${this.number}`);
    const put = PutRequest.create({ key, value: utf8ToBytes(id.toString(16)), lease: id });
    await rpc.call(pick(random, nodes), KV.methods.Put, put, { timeoutMs });
    const untilMs = scheduler.nowMs + (this.verifiesRevocations ? 0 : exponential(random, leaseUseMs));
    while (!isOver() && scheduler.nowMs < untilMs && losses.length === 0) {
      // Some renewals are sent close to the expiry of the lease.
      await scheduler.delay(ttlSeconds * 1000 * (chance(random, 0.15) ? between(random, 0.9, 1.2) : 1 / 3));
      await this.renew(lease, pick(random, nodes));
    }
    if (this.verifiesRevocations || chance(random, 0.5)) {
      lease.revokedMs = scheduler.nowMs;
      const revoke = LeaseRevokeRequest.create({ id });
      const revoked = await rpc.call(pick(random, nodes), Lease.methods.LeaseRevoke, revoke, { timeoutMs });
      network.trace.add(rpc.name, `revoke ${id.toString(16)}: ${revoked.kind}`);
      // After a successful revocation no member may renew the lease.
      if (revoked.kind === 'ok') {
        const checkedNodes = this.verifiesRevocations ? nodes : [pick(random, nodes)];
        await Promise.all(checkedNodes.map((node) => this.renew(lease, node)));
      }
    } else await askTimeToLive(rpc, pick(random, nodes), lease, timeoutMs);
    record(lease);
  }

  /** Sends one renewal, over its own stream. */
  private async renew({ id, renewals, losses }: LeaseRecord, node: SimulatedNode): Promise<void> {
    const { rpc, network } = this.deps;
    const { scheduler } = network;
    const token = await rpc.tokenAt(node);
    const sentMs = scheduler.nowMs;
    const ttl = await renewLease(rpc, node, id, timeoutMs, token);
    network.trace.add(rpc.name, `renew ${id.toString(16)} at ${node.name}: ${ttl}`);
    if (ttl === undefined) return;
    const receivedMs = scheduler.nowMs;
    if (ttl > 0) renewals.push({ sentMs, receivedMs, ttlSeconds: ttl });
    else losses.push({ sentMs, receivedMs });
  }
}
