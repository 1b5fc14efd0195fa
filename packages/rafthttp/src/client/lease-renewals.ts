import type { Clock } from '@quorate/base';
import type { PeerLeaseResult } from '../peer-client.ts';
import type { PeerResponse } from '../peer-http.ts';
import { decodeRenewResponses, encodeRenewRequests } from '../protocol/lease-codec.ts';
import { errorText } from '../protocol/responses.ts';

export interface LeaseRenewalsDeps {
  readonly clock: Clock;
  /** Renews a single lease with a request of its own. */
  readonly renew: (url: string, id: bigint, timeoutMs: number) => Promise<PeerLeaseResult<number>>;
  /** Sends a body to `POST /quorate/leases`. */
  readonly post: (url: string, body: Uint8Array, timeoutMs: number) => Promise<PeerResponse>;
}

interface Renewal {
  readonly id: bigint;
  readonly timeoutMs: number;
  readonly resolve: (result: PeerLeaseResult<number> | Promise<PeerLeaseResult<number>>) => void;
  readonly reject: (error: unknown) => void;
}

/** The request has at most 64 KiB. */
const sharedMax = 1000;

/** A member that does not support shared requests may be replaced by one that does. */
const unsupportedMs = 60_000;

/**
 * Renews leases at other members. Renewals that arrive while a request is active share the next one, because each
 * request costs much more than a renewal. etcd does not support this, so its members get a request for each lease.
 */
export class LeaseRenewals {
  private readonly deps: LeaseRenewalsDeps;
  /** The renewals for the next shared request, by URL. */
  private readonly waiting = new Map<string, Renewal[]>();
  private readonly active = new Set<string>();
  private readonly unsupportedUntilMs = new Map<string, number>();

  constructor(deps: LeaseRenewalsDeps) {
    this.deps = deps;
  }

  renew(url: string, id: bigint, timeoutMs: number): Promise<PeerLeaseResult<number>> {
    const { clock, renew } = this.deps;
    if (clock.nowMs() < (this.unsupportedUntilMs.get(url) ?? 0)) return renew(url, id, timeoutMs);
    return new Promise((resolve, reject) => {
      const renewal = { id, timeoutMs, resolve, reject };
      const waiting = this.waiting.get(url);
      if (waiting !== undefined) {
        waiting.push(renewal);
        return;
      }
      this.waiting.set(url, [renewal]);
      if (!this.active.has(url)) clock.defer(() => this.sendWaiting(url));
    });
  }

  private sendWaiting(url: string): void {
    const waiting = this.waiting.get(url);
    if (waiting === undefined) return;
    const next = waiting.splice(0, sharedMax);
    if (waiting.length === 0) this.waiting.delete(url);
    if (next.length === 1) {
      this.renewEach(url, next);
      return;
    }
    this.active.add(url);
    this.renewTogether(url, next)
      .catch((error: unknown) => {
        for (const { reject } of next) reject(error);
      })
      .finally(() => {
        this.active.delete(url);
        this.sendWaiting(url);
      });
  }

  private renewEach(url: string, renewals: readonly Renewal[]): void {
    for (const { id, timeoutMs, resolve } of renewals) resolve(this.deps.renew(url, id, timeoutMs));
  }

  private async renewTogether(url: string, renewals: readonly Renewal[]): Promise<void> {
    const { clock, post } = this.deps;
    const timeoutMs = Math.min(...renewals.map((renewal) => renewal.timeoutMs));
    const response = await post(url, encodeRenewRequests(renewals.map(({ id }) => id)), timeoutMs);
    if (response.status === 404) this.unsupportedUntilMs.set(url, clock.nowMs() + unsupportedMs);
    if (response.status !== 200) {
      if (response.status === 404) this.renewEach(url, renewals);
      else for (const { resolve } of renewals) resolve({ kind: 'retry', reason: errorText(response.body) });
      return;
    }
    const ttlById = decodeRenewResponses(response.body);
    for (const renewal of renewals) {
      const ttl = ttlById.get(renewal.id);
      // The member has not renewed this lease in time, for example because it has expired.
      if (ttl === undefined) this.renewEach(url, [renewal]);
      else renewal.resolve(ttl === 0 ? { kind: 'not-found' } : { kind: 'found', lease: ttl });
    }
  }
}
