import type { ErrorSymbol } from '@quorate/api';
import { type Clock, latin1ToBytes } from '@quorate/base';
import type { PeerClient, PeerLease, PeerLeaseResult } from '@quorate/rafthttp';
import { leaderLeaseShare, readBarrier } from '@quorate/replica/core';
import { type Cluster, type LeaseExpiry, type Lessor, renewError } from '@quorate/state-machine';
import { callLeader, retry } from '../membership/call-leader.ts';
import { waitForApplied } from '../replica/applied-entries.ts';
import type { LinearizableReads } from '../replica/member-replica.ts';

/** The result of a renewal, or of a request for a lease's remaining TTL. */
export type LeaseResult<Found> =
  | { readonly kind: 'found'; readonly lease: Found }
  | { readonly kind: 'not-found' }
  | { readonly kind: 'failed'; readonly symbol: ErrorSymbol };

interface LeaderStatus {
  readonly leader: bigint;
  readonly term: number;
  readonly committedIndex: number;
  /** This leader has asked another member to take over during its term. */
  readonly hasOfferedLeadership: boolean;
}

export interface LeaderLeasesDeps {
  readonly clock: Clock;
  readonly lessor: Lessor;
  readonly expiry: LeaseExpiry;
  readonly cluster: Cluster;
  readonly peerClient: PeerClient;
  readonly replica: LinearizableReads & LeaderStatus;
  readonly appliedIndex: () => number;
}

export interface LeaderLeasesOptions {
  readonly requestTimeoutMs: number;
  readonly electionMs: number;
}

const notFound = { kind: 'not-found' } as const;
const lagging = { kind: 'failed', symbol: 'ErrGRPCTimeoutWaitAppliedIndex' } as const;

const failed = (symbol: ErrorSymbol): { kind: 'failed'; symbol: ErrorSymbol } => ({ kind: 'failed', symbol });

/** With this many requests to the leader at the same time, each stream waits for its last one. */
const forwardedMax = 64;

/** The pause between two attempts to reach the leader. The value is the same as in etcd. */
const pauseMs = 50;

/**
 * The share of the election timeout for which a confirmation is valid. It is half of what the followers promise,
 * because clocks differ in speed.
 */
const confirmationShare = leaderLeaseShare / 2;

/**
 * Renews leases and reads their remaining TTL. Only the leader knows these: it responds by itself, and any other member
 * forwards the request to it over the peer port.
 *
 * A leader may have been replaced without knowing it, and the new leader may have revoked a lease. So a leader renews a
 * lease only if a quorum has confirmed its leadership a short time ago, or does so after the request. (etcd asks only
 * after the leader's clock has stalled.) The members of that quorum elect no other leader for a tenth of an election
 * timeout, unless this one asks another member to take over.
 */
export class LeaderLeases {
  private readonly deps: LeaderLeasesDeps;
  private readonly options: LeaderLeasesOptions;
  /** The number of leadership checks started so far, and the latest one that a quorum has confirmed. */
  private startedChecks = 0;
  private confirmedCheck = 0;
  /** The term and the start of the latest confirmed check. */
  private confirmedTerm = 0;
  private confirmedMs = Number.NEGATIVE_INFINITY;
  /** The number of renewals that wait for the response of the leader. */
  private forwarded = 0;

  constructor(deps: LeaderLeasesDeps, options: LeaderLeasesOptions) {
    this.deps = deps;
    this.options = options;
  }

  /** The number of leadership checks started so far. Read it when a renewal arrives, and pass it to {@link renew}. */
  get leadershipChecks(): number {
    return this.startedChecks;
  }

  /** Tells whether so many renewals wait for the leader that a stream should not start another one while it has one. */
  get isForwardingMany(): boolean {
    return this.forwarded >= forwardedMax;
  }

  /**
   * Renews a lease and returns its TTL in seconds. It does so at once if this leader is the only voter, if a quorum has
   * confirmed its leadership a short time ago, or if a check that started after the renewal had arrived is confirmed.
   * So renewals share their checks.
   */
  renew(id: bigint, checksBefore: number): LeaseResult<number> | Promise<LeaseResult<number>> {
    const { expiry, replica } = this.deps;
    if (!expiry.isPrimary) return this.renewThroughLeader(id);
    const isConfirmed = replica.isReadable() || this.confirmedCheck > checksBefore || this.isRecentlyConfirmed();
    const renewed = isConfirmed ? this.renewLocally(id) : this.renewAsLeader(id);
    if ('kind' in renewed) return renewed;
    // A leader that is only cut off keeps its term. It fails the renewal, so that the client tries another member.
    const { term } = replica;
    return renewed.then((result) =>
      result.kind === 'failed' && replica.term > term ? this.renewThroughLeader(id) : result,
    );
  }

  /** Tells whether no other member can be the leader now, and everything committed is applied. */
  private isRecentlyConfirmed(): boolean {
    const { clock, replica, appliedIndex } = this.deps;
    return (
      clock.nowMs() - this.confirmedMs < this.options.electionMs * confirmationShare &&
      this.confirmedTerm === replica.term &&
      !replica.hasOfferedLeadership &&
      appliedIndex() >= replica.committedIndex
    );
  }

  /** Returns the remaining TTL of a lease. */
  async timeToLive(id: bigint, wantsKeys: boolean): Promise<LeaseResult<PeerLease>> {
    return this.callLeader(
      (url, timeoutMs) => this.deps.peerClient.leaseTimeToLive(url, id, wantsKeys, timeoutMs),
      () => this.timeToLiveAsLeader(id, wantsKeys),
    );
  }

  /** Renews a lease on this member without a leadership check. It fails if this member is not the primary lessor. */
  renewLocally(id: bigint): LeaseResult<number> | Promise<LeaseResult<number>> {
    const renewed = this.deps.expiry.renew(id);
    return typeof renewed === 'number' ? resultOf(renewed) : renewed.then(resultOf);
  }

  /** Renews a lease on the leader once its leadership is confirmed and all entries committed until then are applied. */
  async renewAsLeader(id: bigint): Promise<LeaseResult<number>> {
    const isLeader = this.deps.expiry.isPrimary && (this.isRecentlyConfirmed() || (await this.confirmLeadership()));
    return isLeader ? this.renewLocally(id) : failed('NotPrimaryLessor');
  }

  async timeToLiveAsLeader(id: bigint, wantsKeys: boolean): Promise<LeaseResult<PeerLease>> {
    const { expiry, lessor, replica } = this.deps;
    if (!(await waitForApplied(this.deps))) return lagging;
    // A replaced leader does not know the grants and renewals of the new leader.
    const needsCheck = expiry.isPrimary && !replica.isReadable() && !this.isRecentlyConfirmed();
    if (needsCheck && !(await this.confirmLeadership())) return failed('ErrGRPCLeaderChanged');
    const lease = lessor.get(id);
    if (lease === undefined) return notFound;
    const ttlSeconds = expiry.remainingSeconds(lease);
    if (ttlSeconds === undefined) return failed('ErrGRPCLeaderChanged');
    const keys = wantsKeys ? lessor.keysOf(id).map(latin1ToBytes) : [];
    return { kind: 'found', lease: { ttlSeconds, grantedTtlSeconds: lease.ttlSeconds, keys } };
  }

  private async renewThroughLeader(id: bigint): Promise<LeaseResult<number>> {
    this.forwarded++;
    try {
      return await this.callLeader(
        (url, timeoutMs) => this.deps.peerClient.renewLease(url, id, timeoutMs),
        () => this.renewAsLeader(id),
      );
    } finally {
      this.forwarded--;
    }
  }

  private callLeader<Found>(
    request: (url: string, timeoutMs: number) => Promise<PeerLeaseResult<Found>>,
    runAsLeader: () => Promise<LeaseResult<Found>>,
  ): Promise<LeaseResult<Found>> {
    const { replica } = this.deps;
    const runLocally = async () => {
      const { term } = replica;
      const result = await runAsLeader();
      return result.kind === 'failed' && replica.term > term ? retry : result;
    };
    const isLeader = () => this.deps.expiry.isPrimary;
    const timeoutMs = this.options.requestTimeoutMs;
    return callLeader<LeaseResult<Found>>(this.deps, { timeoutMs, pauseMs, isLeader, runLocally, request });
  }

  private async confirmLeadership(): Promise<boolean> {
    const { replica, expiry } = this.deps;
    const check = ++this.startedChecks;
    const { term } = replica;
    const startMs = this.deps.clock.nowMs();
    if ((await readBarrier(replica)) !== undefined) return false;
    this.confirmedCheck = Math.max(this.confirmedCheck, check);
    if (startMs >= this.confirmedMs) {
      this.confirmedTerm = term;
      this.confirmedMs = startMs;
    }
    return expiry.isPrimary;
  }
}

function resultOf(renewed: number): LeaseResult<number> {
  if (renewed === renewError.notFound) return notFound;
  if (renewed === renewError.notPrimary) return failed('NotPrimaryLessor');
  return { kind: 'found', lease: renewed };
}
