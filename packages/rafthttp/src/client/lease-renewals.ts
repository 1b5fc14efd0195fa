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
const singleLimits: BatchQueueOptions = { itemsPerBatchMax: 1, inFlightMax: 256, pauseMs: 0 };

/**
 * Renews leases at one other member (docs/spec/peer-protocol.md#leases). The renewals go in batches, because a request
 * costs much more than a renewal. Only a member without batches, such as etcd, gets a request for each lease.
 */
export class LeaseRenewals {
  private readonly deps: LeaseRenewalsDeps;
  private readonly batches: BatchQueue<Renewal>;
  /** Has the renewals that a response has omitted. Beside quick renewals, they would be omitted again and again. */
  private readonly slowBatches: BatchQueue<Renewal>;
  private readonly singles: BatchQueue<Renewal>;
  private acceptsBatches = true;

  constructor(deps: LeaseRenewalsDeps) {
    this.deps = deps;
    this.batches = this.makeQueue(batchLimits, this.renewBatch.bind(this));
    this.slowBatches = this.makeQueue(batchLimits, this.renewBatch.bind(this));
    this.singles = this.makeQueue(singleLimits, ([renewal], timeoutMs) => this.renewOne(renewal as Renewal, timeoutMs));
  }

  renew(id: bigint, timeoutMs: number): Promise<PeerLeaseResult<number>> {
    const endMs = this.deps.clock.nowMs() + timeoutMs;
    const queue = this.acceptsBatches ? this.batches : this.singles;
    return new Promise((resolve, reject) => queue.add({ id, endMs, resolve, reject }));
  }

  private makeQueue(
    limits: BatchQueueOptions,
    request: (renewals: readonly Renewal[], timeoutMs: number) => Promise<void>,
  ): BatchQueue<Renewal> {
    const { clock } = this.deps;
    const send = async (batch: readonly Renewal[]): Promise<void> => {
      const nowMs = clock.nowMs();
      for (const { endMs, resolve } of batch) if (endMs <= nowMs) resolve({ kind: 'retry', reason: 'timed out' });
      const renewals = batch.filter(({ endMs }) => endMs > nowMs);
      try {
        if (renewals.length > 0) await request(renewals, Math.max(...renewals.map(({ endMs }) => endMs)) - nowMs);
      } catch (error) {
        for (const { reject } of renewals) reject(error);
      }
    };
    return new BatchQueue({ clock, send }, limits);
  }

  private async renewOne({ id, resolve }: Renewal, timeoutMs: number): Promise<void> {
    const response = await this.deps.post('/leases', encodeRenewRequest(id), timeoutMs);
    if (response.header(PeerHeader.implementation) === implementationName) this.acceptsBatches = true;
    resolve(leaseResult(response, () => decodeRenewResponse(response.body, id)));
  }

  private async renewBatch(renewals: readonly Renewal[], timeoutMs: number): Promise<void> {
    const request = encodeRenewRequests(renewals.map(({ id }) => id));
    const { status, body } = await this.deps.post(renewalsPath, request, timeoutMs);
    if (status === 404) {
      this.acceptsBatches = false;
      for (const renewal of renewals) this.singles.add(renewal);
      return;
    }
    const ttlById = status === 200 ? decodeRenewResponses(body) : new Map<bigint, number>();
    const hasProgress = renewals.some(({ id }) => ttlById.has(id));
    for (const renewal of renewals) {
      const ttl = ttlById.get(renewal.id);
      if (ttl !== undefined) renewal.resolve(ttl === 0 ? { kind: 'not-found' } : { kind: 'found', lease: ttl });
      else if (hasProgress) this.slowBatches.add(renewal);
      else renewal.resolve({ kind: 'retry', reason: `status ${status}: no lease is renewed` });
    }
  }
}
