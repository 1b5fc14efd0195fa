import type { MemberInfo } from '@quorate/api';

/** The response of another member to GET /version. */
export interface PeerVersion {
  /** The version of the member, such as `3.7.1`. */
  readonly server: string;
  /** The version of the cluster, such as `3.7.0`; undefined until the cluster has decided it. */
  readonly cluster: string | undefined;
  /** It is true if the member is Quorate and applies entries by the rules of the cluster version. */
  readonly isQuorate?: boolean;
}

/** The result of a lease renewal or a time-to-live request that another member has processed. */
export type PeerLeaseResult<Found> =
  | { readonly kind: 'found'; readonly lease: Found }
  | { readonly kind: 'not-found' }
  /** The member is not the leader, or cannot respond now. The caller retries, possibly with another member. */
  | { readonly kind: 'retry'; readonly reason: string };

/** A lease as the leader reports it. */
export interface PeerLease {
  readonly ttlSeconds: number;
  readonly grantedTtlSeconds: number;
  /** The keys are latin1 strings. */
  readonly keys: readonly string[];
}

/** The result of asking the leader to promote a learner. */
export type PeerPromotion =
  | { readonly kind: 'promoted'; readonly members: readonly MemberInfo[] }
  | { readonly kind: 'not-found' | 'not-ready' | 'not-learner' | 'timeout' }
  | { readonly kind: 'retry'; readonly reason: string };

/** The hash of the keys of another member at a revision. */
export interface PeerHash {
  readonly revision: number;
  readonly hash: number;
  readonly compactRevision: number;
  readonly hashRevision: number;
}

/**
 * Sends requests to one other member at one of its peer URLs (docs/spec/peer-protocol.md#requests-between-members).
 * Each request rejects with a CodedError `peer/unreachable` (no connection, or no response in time) or
 * `peer/bad-answer` (an unexpected status or body).
 */
export interface PeerClient {
  /**
   * Returns the members of the cluster. With `skipsNewMember`, the request fails instead of waiting for a member that
   * starts without data. A member that runs etcd reports no `instance`.
   */
  members(
    url: string,
    timeoutMs: number,
    options?: { readonly skipsNewMember: boolean },
  ): Promise<{
    readonly clusterId: bigint;
    readonly members: readonly MemberInfo[];
    readonly instance?: string | undefined;
  }>;
  version(url: string, timeoutMs: number): Promise<PeerVersion>;
  /** Returns false for members before 3.5, which do not support this request. */
  isDowngradeEnabled(url: string, timeoutMs: number): Promise<boolean>;
  promote(url: string, id: bigint, authorization: string, timeoutMs: number): Promise<PeerPromotion>;
  /**
   * Returns the hash of the member's keys. If the member has no hash for this revision, the call rejects with
   * `peer/refused` and the member's error text.
   */
  hashKeys(url: string, revision: number, clusterId: bigint, timeoutMs: number): Promise<PeerHash>;
  /** Renews the lease and returns its TTL in seconds. */
  renewLease(url: string, id: bigint, timeoutMs: number): Promise<PeerLeaseResult<number>>;
  /** Tells whether the renewals at this member are known to share their requests. */
  batchesRenewals?(url: string): boolean;
  leaseTimeToLive(url: string, id: bigint, wantsKeys: boolean, timeoutMs: number): Promise<PeerLeaseResult<PeerLease>>;
  /** Sends a request to the autopilot of the member. Returns undefined if the member has no autopilot. */
  autopilot?(url: string, request: string, timeoutMs: number): Promise<string | undefined>;
  /**
   * Asks the member for the instance id, a random id that tells apart clusters with the same cluster id. Returns
   * undefined if the member does not know this request, for example because it runs etcd.
   */
  instance?(url: string, request: string, timeoutMs: number): Promise<string | undefined>;
  /**
   * Asks the member for its speed. Returns undefined in the same cases as `instance`.
   * @param fromId names the sender, so that a proxy can treat this request like the Raft messages of the same link
   */
  speed?(url: string, timeoutMs: number, fromId?: bigint): Promise<string | undefined>;
  /** Asks a former leader for the remaining times of the leases. Returns undefined in the same cases as `instance`. */
  leaseTimes?(url: string, request: string, timeoutMs: number): Promise<string | undefined>;
  /** Asks the member for its load. Returns undefined in the same cases as `instance`. */
  load?(url: string, request: string, timeoutMs: number): Promise<string | undefined>;
}
