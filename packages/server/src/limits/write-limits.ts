import { decodeStored, etcdserverpb, GrpcStatus, prefixRangeEnd, writeLimitText } from '@quorate/api';
import { type Clock, type Interval, type Logger, latin1FromBytes, openEnd, RateLimitedLogger } from '@quorate/base';
import { type AuthStore, type Identity, intervalEnd, type MvccStore, RangeSizes } from '@quorate/state-machine';
import type { MetricsRegistry } from '@quorate/telemetry';
import type { Call } from '@quorate/transport';
import { addressOf } from '../calls/call-address.ts';
import type { LimitedResource, WriteLimitConfig } from '../config/write-limits-config.ts';
import { type ProposalOutcome, RequestField } from '../replica/proposals.ts';
import { demandOf, type Write } from './demand.ts';
import { type Demand, WriteLimit } from './write-limit.ts';

export interface WriteLimitsDeps {
  readonly clock: Pick<Clock, 'nowMs'>;
  readonly logger: Logger;
  readonly metrics: MetricsRegistry;
  readonly auth: AuthStore;
  /** A snapshot from the leader replaces the store. */
  readonly store: () => MvccStore;
}

/** The demand of a request on one limit. */
interface Claim {
  readonly limit: WriteLimit;
  readonly demand: Demand;
}

/**
 * Checks the writes of this member's clients against `--write-limits`, before they are proposed. Applying an entry
 * never depends on a limit, so members with different limits, or with none, have the same data.
 */
export class WriteLimits {
  private readonly deps: WriteLimitsDeps;
  private readonly limits: readonly WriteLimit[];
  private readonly warnings: RateLimitedLogger;
  private sizes: RangeSizes;
  /** The ranges of the users are those of this revision of the users and roles. */
  private authRevision = 0;

  constructor(deps: WriteLimitsDeps, configs: readonly WriteLimitConfig[]) {
    this.deps = deps;
    this.limits = configs.map((config) => new WriteLimit(deps.metrics, config));
    this.warnings = new RateLimitedLogger(deps.clock, deps.logger);
    for (const { name, scope } of configs) {
      if (!('prefix' in scope) || !latin1FromBytes(scope.prefix).endsWith('*')) continue;
      const advice = 'A prefix has no wildcards. Remove the *, unless your keys contain it.';
      deps.logger.warn(`the prefix of the write limit ${name} ends in *, which matches only that character`, {
        advice,
      });
    }
    this.sizes = this.createSizes();
    this.trackRanges();
    deps.metrics.onScrape(() => {
      for (const limit of this.limits) limit.showUsage();
    });
  }

  entriesApplied(): void {
    if (this.deps.auth.revision !== this.authRevision) this.trackRanges();
  }

  snapshotInstalled(): void {
    this.sizes.track([]);
    this.sizes = this.createSizes();
    // The keys of the new store have other ids.
    for (const limit of this.limits) limit.allowance.reset();
    this.trackRanges();
  }

  stop(): void {
    this.sizes.track([]);
  }

  /**
   * Checks a valid request, and fails the call if the request exceeds a limit that is enforced.
   * @returns the outcome with which the caller must propose the request; undefined when the call has failed
   */
  admit(
    call: Call,
    field: number,
    request: Uint8Array,
    outcome: ProposalOutcome,
    identity: Identity | undefined,
  ): ProposalOutcome | undefined {
    const write = decodeWrite(field, request);
    if (write === undefined) return outcome;
    const claims = this.claimsOf(write, identity);
    // A write without permission fails when it is applied. It must not use up the limits of other users.
    if (claims.length === 0 || !this.isPermitted(write, identity)) return outcome;
    const nowMs = this.deps.clock.nowMs();
    let refusal: string | undefined;
    for (const { limit, demand } of claims) {
      const resource = limit.check(demand, nowMs);
      if (resource === undefined) continue;
      this.warn(limit.config, resource, call, identity);
      const { mode, name, max } = limit.config;
      if (mode === 'enforce') refusal ??= writeLimitText(name, resource, max[resource]);
    }
    if (refusal === undefined) return reserve(claims, outcome);
    call.fail(GrpcStatus.ResourceExhausted, refusal);
    return undefined;
  }

  private claimsOf(write: Write, identity: Identity | undefined): Claim[] {
    const store = this.deps.store();
    const claims: Claim[] = [];
    for (const limit of this.limits) {
      const { scope } = limit.config;
      if ('user' in scope && scope.user !== identity?.username) continue;
      const demand = demandOf(write, limit, store);
      if (demand.puts > 0) claims.push({ limit, demand });
    }
    return claims;
  }

  private isPermitted({ requestPut, requestTxn }: Write, identity: Identity | undefined): boolean {
    if (identity === undefined) return true;
    const { permissions } = this.deps.auth;
    if (requestPut !== undefined) return permissions.checkPut(identity, requestPut) === undefined;
    return requestTxn !== undefined && permissions.checkTxn(identity, requestTxn) === undefined;
  }

  private warn({ name, mode, max }: WriteLimitConfig, resource: LimitedResource, call: Call, identity?: Identity) {
    this.warnings.warn(`${name} ${resource}`, 'a write exceeds a limit', {
      limit: name,
      resource,
      max: max[resource],
      mode,
      user: identity?.username ?? '',
      remote: addressOf(call),
    });
  }

  private createSizes(): RangeSizes {
    return new RangeSizes(this.deps.store(), (id) => {
      for (const limit of this.limits) limit.allowance.keyDeleted(id);
    });
  }

  private trackRanges(): void {
    this.authRevision = this.deps.auth.revision;
    const ranges = this.limits.map((limit) => (limit.boundsSize ? this.rangesOf(limit.config) : []));
    const sizes = this.sizes.track(ranges.flat());
    for (const [i, limit] of this.limits.entries()) limit.sizes = sizes.splice(0, ranges[i]?.length);
  }

  /** A key has no owner, so the size of a user is that of all keys that the user may write. */
  private rangesOf({ scope }: WriteLimitConfig): Interval[] {
    if ('prefix' in scope) return [textInterval(scope.prefix, intervalEnd(prefixRangeEnd(scope.prefix)))];
    return this.deps.auth.permissions.writableBy(scope.user).map(({ start, end }) => textInterval(start, end));
  }
}

function textInterval(start: Uint8Array, end: unknown): Interval {
  return { key: latin1FromBytes(start), end: ArrayBuffer.isView(end) ? latin1FromBytes(end as Uint8Array) : openEnd };
}

/** Returns undefined for a request that cannot contain a put. */
function decodeWrite(field: number, request: Uint8Array): Write | undefined {
  if (field === RequestField.put) return { requestPut: etcdserverpb.PutRequest.decode(request) };
  return field === RequestField.txn ? { requestTxn: decodeStored(etcdserverpb.TxnRequest, request) } : undefined;
}

/** Reserves the demands until the write has a result. From then on the sizes of the ranges include the write. */
function reserve(claims: readonly Claim[], outcome: ProposalOutcome): ProposalOutcome {
  for (const { limit, demand } of claims) limit.accept(demand);
  const release = () => {
    for (const { limit, demand } of claims) limit.release(demand);
  };
  return {
    get isCancelled() {
      return outcome.isCancelled;
    },
    applied(result) {
      release();
      outcome.applied(result);
    },
    failed(failure) {
      release();
      outcome.failed(failure);
    },
  };
}
