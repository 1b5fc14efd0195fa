import type { Clock } from '@quorate/base';
import type { PeerLeaseResult } from '../peer-client.ts';
import type { PeerResponse } from '../peer-http.ts';
import { implementationName, PeerHeader } from '../protocol/headers.ts';
import {
  decodeRenewResponse,
  decodeRenewResponses,
  encodeRenewRequest,
  encodeRenewRequests,
} from '../protocol/lease-codec.ts';
import { renewalsPath } from '../protocol/paths.ts';
import { BatchQueue, type BatchQueueOptions } from './batch-queue.ts';
import { leaseResult } from './lease-result.ts';

export interface LeaseRenewalsDeps {
  readonly clock: Clock;
  /** Sends a request to the member. */
  readonly post: (path: string, body: Uint8Array, timeoutMs: number) => Promise<PeerResponse>;
}

interface Renewal {
  readonly id: bigint;
  readonly endMs: number;
  readonly resolve: (result: PeerLeaseResult<number>) => void;
  readonly reject: (error: unknown) => void;
}

/** A request has at most 64 KiB. The pauses let all requests be in flight only after six seconds without a response. */
const batchLimits: BatchQueueOptions = { itemsPerBatchMax: 4096, inFlightMax: 16, pauseMs: 50 };
/** Above this number, the member forgets which leases are slow. */
const slowIdsMax = 65_536;

/**
 * Renews leases at one other member (docs/spec/peer-protocol.md#leases). The renewals go in batches, because a request
 * costs much more than a renewal. Only a member without batches, such as etcd, gets a request for each lease.
 */
export class LeaseRenewals {
  /** The value is undefined until the member has responded. */
  acceptsBatches: boolean | undefined;
  private readonly deps: LeaseRenewalsDeps;
  private readonly batches: BatchQueue<Renewal>;
  private readonly slowBatches: BatchQueue<Renewal>;
  /** The last response has omitted these leases. They have their own queue, so that they delay no other lease. */
  private readonly slowIds = new Set<bigint>();

  constructor(deps: LeaseRenewalsDeps) {
    this.deps = deps;
    const queueDeps = { clock: deps.clock, send: this.send.bind(this) };
    this.batches = new BatchQueue(queueDeps, batchLimits);
    this.slowBatches = new BatchQueue(queueDeps, batchLimits);
  }

  renew(id: bigint, timeoutMs: number): Promise<PeerLeaseResult<number>> {
    const endMs = this.deps.clock.nowMs() + timeoutMs;
    if (this.acceptsBatches === false) return this.renewOne(id, endMs);
    const queue = this.slowIds.has(id) ? this.slowBatches : this.batches;
    return new Promise((resolve, reject) => queue.add({ id, endMs, resolve, reject }));
  }

  private async renewOne(id: bigint, endMs: number): Promise<PeerLeaseResult<number>> {
    const { clock, post } = this.deps;
    const response = await post('/leases', encodeRenewRequest(id), Math.max(0, endMs - clock.nowMs()));
    if (response.header(PeerHeader.implementation) === implementationName) this.acceptsBatches = true;
    return leaseResult(response, () => decodeRenewResponse(response.body, id));
  }

  private async send(batch: readonly Renewal[]): Promise<void> {
    const { clock, post } = this.deps;
    const nowMs = clock.nowMs();
    for (const { endMs, resolve } of batch) if (endMs <= nowMs) resolve({ kind: 'retry', reason: 'timed out' });
    const renewals = batch.filter(({ endMs }) => endMs > nowMs);
    if (renewals.length === 0) return;
    const timeoutMs = Math.max(...renewals.map(({ endMs }) => endMs)) - nowMs;
    try {
      this.handleResponse(
        renewals,
        await post(renewalsPath, encodeRenewRequests(renewals.map(({ id }) => id)), timeoutMs),
      );
    } catch (error) {
      for (const { reject } of renewals) reject(error);
    }
  }

  private handleResponse(renewals: readonly Renewal[], { status, body }: PeerResponse): void {
    this.acceptsBatches = status !== 404;
    if (!this.acceptsBatches) {
      for (const { id, endMs, resolve, reject } of renewals) this.renewOne(id, endMs).then(resolve, reject);
      return;
    }
    const ttlById = status === 200 ? decodeRenewResponses(body) : new Map<bigint, number>();
    const hasProgress = renewals.some(({ id }) => ttlById.has(id));
    if (this.slowIds.size > slowIdsMax) this.slowIds.clear();
    for (const renewal of renewals) {
      const ttl = ttlById.get(renewal.id);
      if (ttl !== undefined) {
        this.slowIds.delete(renewal.id);
        renewal.resolve(ttl === 0 ? { kind: 'not-found' } : { kind: 'found', lease: ttl });
        continue;
      }
      this.slowIds.add(renewal.id);
      if (hasProgress) this.slowBatches.add(renewal);
      else renewal.resolve({ kind: 'retry', reason: `status ${status}: no lease is renewed` });
    }
  }
}
