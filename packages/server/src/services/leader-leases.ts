import type { ErrorSymbol } from '@quorate/api';
import { type Clock, withTimeout } from '@quorate/base';
import type { PeerClient, PeerLease, PeerLeaseResult } from '@quorate/rafthttp';
import { type LeaderConfirmation, leaderLeaseShare, readBarrier } from '@quorate/replica/core';
import { type Cluster, type LeaseExpiry, type Lessor, renewError } from '@quorate/state-machine';
import { callLeader, retry } from '../membership/call-leader.ts';
import type { MemberReleases } from '../membership/versions/member-releases.ts';
import { applyTimeoutMs, waitForApplied } from '../replica/applied-entries.ts';
import type { LinearizableReads } from '../replica/member-replica.ts';

/** The result of a renewal, or of a request for a lease's remaining TTL. */
export type LeaseResult<Found> =
  | { readonly kind: 'found'; readonly lease: Found }
  | { readonly kind: 'not-found' }
  | { readonly kind: 'failed'; readonly symbol: ErrorSymbol };

interface LeaderStatus {
  readonly leader: bigint;
  readonly roleListeners: Set<() => void>;
  readonly term: number;
  readonly committedIndex: number;
  readonly confirmation: LeaderConfirmation;
  /** This leader has asked another member to take over during its term. */
  readonly hasOfferedLeadership: boolean;
}

export interface LeaderLeasesDeps {
  readonly clock: Clock;
  readonly lessor: Lessor;
  readonly expiry: LeaseExpiry;
  readonly cluster: Cluster;
  readonly peerClient: PeerClient;
  readonly releases: Pick<MemberReleases, 'areAllQuorate'>;
  readonly replica: LinearizableReads & LeaderStatus;
  readonly appliedIndex: () => number;
  /** Resolves when the expiries are no longer the estimates of a new leader, or after a short wait. */
  readonly whenAdopted: () => Promise<void> | undefined;
}

export interface LeaderLeasesOptions {
  readonly requestTimeoutMs: number;
  readonly electionMs: number;
}

const notFound = { kind: 'not-found' } as const;
const lagging = { kind: 'failed', symbol: 'ErrGRPCTimeoutWaitAppliedIndex' } as const;
const notPrimary = { kind: 'failed', symbol: 'NotPrimaryLessor' } as const;
const leaderChanged = { kind: 'failed', symbol: 'ErrGRPCLeaderChanged' } as const;

/** The numbers of waiting renewals. When the member has reached its number, each stream gets the smaller one. */
const batchedLimits = { memberMax: 4096, streamMax: 1024, streamMin: 32 };
/** Without batches, each waiting renewal occupies a connection. etcd itself forwards one renewal of each stream. */
const singleLimits = { memberMax: 64, streamMax: 32, streamMin: 1 };

/** The pause between two attempts to reach the leader. The value is the same as in etcd. */
const pauseMs = 50;

/**
 * A renewal waits this long for committed entries, which may revoke its lease. It then goes on without them, as in etcd
 * 3.7, so that a long entry costs no client its lease.
 */
const applyWaitMs = 100;

/**
 * A confirmation allows renewals for this share of the election timeout. A new leader adds a whole election timeout to
 * each lease. The rest is for clocks that differ in speed.
 */
const renewalShare = 0.9;

/** For this share of the election timeout, a confirmation proves that no other member leads. */
const soleLeaderShare = leaderLeaseShare / 2;

/**
 * Renews leases and reads their remaining TTL. Only the leader knows these: it responds by itself, and any other member
 * forwards the request to it over the peer port.
 *
 * A leader may have been replaced without knowing it. docs/decisions/0038 shows when it may respond all the same.
 */
export class LeaderLeases {
  private readonly deps: LeaderLeasesDeps;
  private readonly options: LeaderLeasesOptions;
  /** The number of renewals of this member's clients that have no result yet. */
  private waiting = 0;
  /** The renewals that arrive at the same commit index share their wait for the entries. */
  private applyWait: { readonly index: number; readonly end: Promise<unknown> } | undefined;

  constructor(deps: LeaderLeasesDeps, options: LeaderLeasesOptions) {
    this.deps = deps;
    this.options = options;
  }

  /** The number of renewals of one stream that may wait now. */
  get activePerStreamMax(): number {
    const { cluster, expiry, peerClient, replica } = this.deps;
    const urls = cluster.member(replica.leader)?.peerUrls;
    const limits =
      expiry.isPrimary || urls?.some((url) => peerClient.batchesRenewals?.(url)) ? batchedLimits : singleLimits;
    return this.waiting < limits.memberMax ? limits.streamMax : limits.streamMin;
  }

  /** Renews a lease and returns its TTL in seconds. A healthy leader does so at once. */
  renew(id: bigint): LeaseResult<number> | Promise<LeaseResult<number>> {
    const renewed = this.renewAsLeader(id);
    return 'kind' in renewed && renewed.kind !== 'failed' ? renewed : this.renewAtAnyLeader(id, renewed);
  }

  /** Renews a lease if this member leads. After a failure, the caller tries again at the leader that it knows then. */
  renewAsLeader(id: bigint): LeaseResult<number> | Promise<LeaseResult<number>> {
    const { expiry, lessor, replica, appliedIndex } = this.deps;
    if (!expiry.isPrimary) return notPrimary;
    if (replica.isReadable()) return this.renewLocally(id);
    // The grant may not be applied yet, or a new leader may have made it.
    if (!lessor.has(id)) return this.catchUp().then((failure) => failure ?? this.renewLocally(id));
    const sinceMs = this.oldestConfirmationMs();
    if (replica.confirmation.confirmedMs >= sinceMs && appliedIndex() >= replica.committedIndex)
      return this.renewLocally(id);
    expiry.beginRenewal(id);
    return Promise.all([replica.confirmation.whenConfirmed(sinceMs), this.waitForEntries()]).then(([isConfirmed]) =>
      isConfirmed ? this.renewLocally(id) : notPrimary,
    );
  }

  /** Returns the remaining TTL of a lease. */
  timeToLive(id: bigint, wantsKeys: boolean): Promise<LeaseResult<PeerLease>> {
    const { peerClient, replica } = this.deps;
    return this.callLeader(
      (url, timeoutMs) => peerClient.leaseTimeToLive(url, id, wantsKeys, timeoutMs),
      async () => {
        const { term } = replica;
        const result = await this.timeToLiveAsLeader(id, wantsKeys);
        return result.kind === 'failed' && replica.term > term ? retry : result;
      },
    );
  }

  async timeToLiveAsLeader(id: bigint, wantsKeys: boolean): Promise<LeaseResult<PeerLease>> {
    const { expiry, lessor } = this.deps;
    let failure = await this.catchUp();
    const adoption = this.deps.whenAdopted();
    if (failure === undefined && adoption !== undefined) failure = await adoption.then(() => this.catchUp());
    if (failure !== undefined) return failure;
    const lease = lessor.get(id);
    if (lease === undefined) return notFound;
    const ttlSeconds = expiry.remainingSeconds(lease);
    if (ttlSeconds === undefined) return leaderChanged;
    const keys = wantsKeys ? lessor.keysOf(id) : [];
    return { kind: 'found', lease: { ttlSeconds, grantedTtlSeconds: lease.ttlSeconds, keys } };
  }

  /** Returns the time of the oldest confirmation that allows a renewal that arrives now. */
  private oldestConfirmationMs(): number {
    const { clock, replica, releases } = this.deps;
    // A transfer needs no timeout, and a successor that is etcd drops the added time at its first renewal of a lease.
    const mayEtcdLead = replica.hasOfferedLeadership && !releases.areAllQuorate();
    return clock.nowMs() - (mayEtcdLead ? 0 : renewalShare * this.options.electionMs);
  }

  private waitForEntries(): Promise<unknown> {
    const index = this.deps.replica.committedIndex;
    if (this.applyWait?.index !== index) this.applyWait = { index, end: waitForApplied(this.deps, applyWaitMs) };
    return this.applyWait.end;
  }

  /** A renewal that needs a log entry fails after a while, so that it does not hold a request of a follower. */
  private renewLocally(id: bigint): LeaseResult<number> | Promise<LeaseResult<number>> {
    const renewed = this.deps.expiry.renew(id);
    if (typeof renewed === 'number') return resultOf(renewed);
    return withTimeout(
      this.deps.clock,
      applyTimeoutMs,
      renewed.then(resultOf, () => lagging),
      () => lagging,
    );
  }

  private async renewAtAnyLeader(
    id: bigint,
    firstAttempt: LeaseResult<number> | Promise<LeaseResult<number>>,
  ): Promise<LeaseResult<number>> {
    this.waiting++;
    try {
      const first = await firstAttempt;
      if (first.kind !== 'failed') return first;
      return await this.callLeader(
        (url, timeoutMs) => this.deps.peerClient.renewLease(url, id, timeoutMs),
        async () => {
          const result = await this.renewAsLeader(id);
          return result.kind === 'failed' ? retry : result;
        },
      );
    } finally {
      this.waiting--;
    }
  }

  private callLeader<Found>(
    request: (url: string, timeoutMs: number) => Promise<PeerLeaseResult<Found>>,
    runLocally: () => Promise<LeaseResult<Found> | typeof retry>,
  ): Promise<LeaseResult<Found>> {
    const isLeader = () => this.deps.expiry.isPrimary;
    const timeoutMs = this.options.requestTimeoutMs;
    return callLeader<LeaseResult<Found>>(this.deps, { timeoutMs, pauseMs, isLeader, runLocally, request });
  }

  /**
   * Waits until this leader has applied all entries that any leader has committed by now. Returns the failure, if any.
   */
  private async catchUp(): Promise<LeaseResult<never> | undefined> {
    const { clock, replica, expiry } = this.deps;
    if (!(await waitForApplied(this.deps))) return lagging;
    if (!expiry.isPrimary) return leaderChanged;
    const { term, confirmation } = replica;
    const startMs = clock.nowMs();
    const isRecent = startMs - confirmation.confirmedMs < soleLeaderShare * this.options.electionMs;
    if (isRecent && !replica.hasOfferedLeadership) return undefined;
    if ((await readBarrier(replica)) !== undefined || !expiry.isPrimary || replica.term !== term) return leaderChanged;
    confirmation.confirm(startMs);
    return undefined;
  }
}

function resultOf(renewed: number): LeaseResult<number> {
  if (renewed === renewError.notFound) return notFound;
  if (renewed === renewError.notPrimary) return notPrimary;
  return { kind: 'found', lease: renewed };
}
