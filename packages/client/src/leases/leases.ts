import { services } from '@quorate/api';
import { type Clock, nextUint64, type Random, withTimeout } from '@quorate/base';
import { describeValue, leaseIdOf } from '../arguments.ts';
import { checkOptions } from '../check-options.ts';
import type { CallOptions } from '../connection/call-types.ts';
import { type Caller, callPolicies } from '../connection/caller.ts';
import { isOutage } from '../connection/failure.ts';
import { ClosedError, EtcdError, InvalidRequestError, UnavailableError, UnknownOutcomeError } from '../errors.ts';
import { knownOptions } from '../known-options.ts';
import { withJson } from '../with-json.ts';
import { KeyLeases } from './key-leases.ts';
import { Lease, type LeaseOwner } from './lease.ts';
import { LeaseRenewal } from './lease-renewal.ts';
import { renewOnce } from './renew-once.ts';

const { LeaseGrant, LeaseRevoke, LeaseTimeToLive, LeaseLeases } = services.Lease.methods;

/** What the cluster knows about a lease. */
export interface LeaseInfo {
  readonly id: bigint;
  /** The time until the lease expires, in seconds; negative if there is no such lease. */
  readonly remainingSeconds: number;
  readonly grantedSeconds: number;
  /** The keys of the lease, if they were requested. */
  readonly keys: readonly Uint8Array[];
}

/** A lease is granted again up to this number of times if the response was late. */
const grantsMax = 3;
/** The client tries for this time to revoke an abandoned lease, and again after its next grant. */
const cleanUpMs = 60_000;

/** Grants, renews and revokes leases. */
export class Leases implements LeaseOwner {
  readonly clock: Clock;
  /** @internal */
  readonly ofKeys: KeyLeases;
  private readonly random: Random;
  private readonly caller: Caller;
  private readonly renewal: LeaseRenewal;
  /** The leases whose revocation is in progress. */
  private readonly revoking = new Set<bigint>();
  /** The leases whose revocation has failed in an outage. A new leader gives them their whole time again. */
  private readonly unrevoked = new Set<bigint>();
  private readonly keptAfterLoss = new WeakSet<Lease>();
  /** The ends of the tasks that depend on a lease. */
  private readonly tasks = new WeakMap<Lease, Promise<void>>();
  private isClosed = false;

  constructor(clock: Clock, random: Random, caller: Caller) {
    this.clock = clock;
    this.random = random;
    this.caller = caller;
    this.ofKeys = new KeyLeases(clock, {
      newId: () => this.newId(),
      grant: (id, ttlSeconds, options) => this.request(ttlSeconds, options, id),
      keysOf: async (id, options) => (await this.timeToLive(id, { ...options, keys: true })).keys,
      renew: (id) => renewOnce(clock, caller, id),
    });
    this.renewal = new LeaseRenewal(clock, caller, (lease) => {
      if (!this.keptAfterLoss.has(lease)) this.cleanUp(lease.id);
    });
  }

  /** Grants a lease. The client renews it until the lease is revoked or lost, or until the client is closed. */
  async grant(ttlSeconds: number, options: CallOptions = {}): Promise<Lease> {
    for (let attempts = 1; ; attempts++) {
      if (this.isClosed) throw new ClosedError();
      const startMs = this.clock.nowMs();
      const { id, ttl } = await this.request(ttlSeconds, options);
      if (this.isClosed) {
        this.cleanUp(id);
        throw new ClosedError();
      }
      for (const old of this.unrevoked) this.cleanUp(old);
      const lease = new Lease(this, id, ttl, startMs);
      // If the response took long, most of the time may be over already.
      if (lease.remainingMs * 2 >= ttl * 1000) {
        this.renewal.add(lease);
        return lease;
      }
      this.revoke(id).catch(() => {});
      if (attempts === grantsMax) throw new UnavailableError(`the cluster is too slow for a lease of ${ttl} s`);
    }
  }

  /** Grants a lease that the client does not renew. @returns the id of the lease */
  async grantOnce(ttlSeconds: number, options: CallOptions = {}): Promise<bigint> {
    return (await this.request(ttlSeconds, options)).id;
  }

  private newId(): bigint {
    return BigInt.asUintN(63, nextUint64(this.random)) || 1n;
  }

  /** Because the client chooses the id, it can send the request again after a lost response. */
  private async request(
    ttlSeconds: number,
    options: CallOptions,
    id = this.newId(),
  ): Promise<{ readonly id: bigint; readonly ttl: number }> {
    const ttl = Math.ceil(ttlSeconds);
    if (typeof ttlSeconds !== 'number' || !Number.isSafeInteger(ttl) || ttl <= 0)
      throw new InvalidRequestError(`a time to live must be a positive number, not ${describeValue(ttlSeconds)}`);
    try {
      const request = LeaseGrant.request.create({ id, ttl });
      const response = await this.caller.checkedCall(LeaseGrant, request, callPolicies.repeatableWrite, options);
      return { id: response.id, ttl: response.ttl };
    } catch (error) {
      // The first attempt has granted the lease.
      if (error instanceof UnknownOutcomeError && symbolOf(error.cause) === 'ErrGRPCLeaseExist') return { id, ttl };
      throw error;
    }
  }

  /** Revokes a lease and deletes its keys. The call also succeeds if the lease does not exist. */
  async revoke(lease: Lease | bigint, options: CallOptions = {}): Promise<void> {
    checkOptions('revoke', options, knownOptions.call);
    const id = leaseIdOf(lease);
    // The lease may come from another copy of this package.
    const own = typeof (lease as Lease).end === 'function' ? (lease as Lease) : this.renewal.find(id);
    if (own === undefined) return await this.sendRevoke(id, options);
    this.unrevoked.delete(id);
    this.revoking.add(id);
    this.renewal.remove(own);
    own.end('the lease was revoked');
    try {
      // The signal of the lease itself is aborted now, and must not cancel its revocation.
      await this.sendRevoke(id, options?.signal === own.signal ? { ...options, signal: undefined } : options);
      this.revoking.delete(id);
    } catch (error) {
      this.revoking.delete(id);
      if (isOutage(error) || options.signal?.aborted) this.cleanUp(id);
      throw error;
    }
  }

  /** @internal Leaves it to the caller to revoke the lease if it is not renewed in time. */
  keepAfterLoss(lease: Lease): void {
    this.keptAfterLoss.add(lease);
  }

  /** @internal Neither a late renewal nor `close` revokes the lease before this task has ended. */
  keepFor(lease: Lease, task: Promise<void>): void {
    this.keepAfterLoss(lease);
    this.tasks.set(lease, task);
  }

  /** @internal Ends a lease at once, and revokes it like {@link cleanUp}. */
  abandon(lease: Lease, reason: string): Promise<unknown> {
    this.renewal.remove(lease);
    const revoked = this.cleanUp(lease.id);
    lease.end(reason);
    return revoked;
  }

  /** @internal Revokes a lease in the background. The result never rejects. */
  async cleanUp(id: bigint): Promise<void> {
    if (this.revoking.has(id)) return;
    this.unrevoked.delete(id);
    this.revoking.add(id);
    try {
      await this.sendRevoke(id, { timeoutMs: cleanUpMs });
    } catch (error) {
      if (isOutage(error)) this.unrevoked.add(id);
    }
    this.revoking.delete(id);
  }

  private async sendRevoke(id: bigint, options: CallOptions): Promise<void> {
    const request = LeaseRevoke.request.create({ id });
    try {
      await this.caller.checkedCall(LeaseRevoke, request, callPolicies.repeatableWrite, options);
    } catch (error) {
      const problem = error instanceof UnknownOutcomeError ? error.cause : error;
      if (symbolOf(problem) !== 'ErrGRPCLeaseNotFound') throw error;
    }
  }

  /** Reads the remaining time to live of a lease. */
  async timeToLive(id: bigint, options: CallOptions & { readonly keys?: boolean } = {}): Promise<LeaseInfo> {
    checkOptions('timeToLive', options, knownOptions.timeToLive);
    const request = LeaseTimeToLive.request.create({ id: leaseIdOf(id), keys: options.keys });
    const response = await this.caller.call(LeaseTimeToLive, request, callPolicies.read, options);
    const { ttl, grantedTtl, keys } = response;
    return withJson({ id: request.id, remainingSeconds: ttl, grantedSeconds: grantedTtl, keys });
  }

  /** Returns the ids of all leases. */
  async list(options?: CallOptions): Promise<bigint[]> {
    const response = await this.caller.checkedCall(
      LeaseLeases,
      LeaseLeases.request.create(),
      callPolicies.read,
      options,
    );
    return withJson(response.leases.map(({ id }) => id));
  }

  /** @internal Tells whether `close` waits for a task. */
  get hasTasks(): boolean {
    return this.renewal.leases.some((lease) => this.tasks.has(lease));
  }

  /**
   * Revokes the leases that the client renews. The call gives up after `timeoutMs`.
   * @param earlierCalls the leases stay until this promise resolves, because these calls may depend on them
   */
  async close(timeoutMs: number, earlierCalls?: Promise<void>): Promise<void> {
    this.isClosed = true;
    await Promise.allSettled([
      ...[...this.revoking, ...this.unrevoked].map((id) => this.revoke(id, { timeoutMs })),
      ...this.renewal.leases.map(async (lease) => {
        await earlierCalls;
        await this.closeLease(lease, timeoutMs);
      }),
    ]);
  }

  /** Lets the lease expire if its task does not end in time. */
  private async closeLease(lease: Lease, timeoutMs: number): Promise<void> {
    const ended = this.tasks.get(lease)?.then(() => true);
    if (ended === undefined || (await withTimeout(this.clock, timeoutMs, ended, () => false)))
      return await this.revoke(lease, { timeoutMs });
    this.renewal.remove(lease);
    lease.end('the client is closed');
  }
}

function symbolOf(error: unknown): string | undefined {
  return error instanceof EtcdError ? error.symbol : undefined;
}
