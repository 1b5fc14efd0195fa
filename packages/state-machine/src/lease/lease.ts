import type { AttachedKeys } from './attached-keys.ts';

/** Describes a granted lease. Every member has it, but only the primary knows when it expires. */
export class Lease {
  /** The id is a signed 64-bit integer. */
  readonly id: bigint;
  readonly ttlSeconds: number;
  /** Counts the leases that this process created before. It breaks ties when leases are sorted. */
  readonly grantOrder: number;
  /** Holds the seconds left at the last checkpoint, or 0 when there is no checkpoint. */
  remainingTtlSeconds: number;
  /** Holds the attached keys. It is undefined until the first key is attached. */
  keys: AttachedKeys | undefined = undefined;
  isRevoked = false;
  /**
   * Holds the expiry on the primary's clock. `LeaseExpiry` sets it, and it does not change while this member is not the
   * primary.
   */
  expiryMs = Number.POSITIVE_INFINITY;
  /** Tells whether the expiry is still the estimate from the promotion of this member. */
  isExpiryEstimated = false;
  /** Holds the latest end that LeaseTimeToLive has reported. A better estimate must not be earlier. */
  reportedMs = 0;
  /** Holds the seconds of a checkpoint that the primary has proposed and that may still be applied, or 0. */
  pendingCheckpointSeconds = 0;

  constructor(id: bigint, ttlSeconds: number, remainingTtlSeconds: number, grantOrder: number) {
    this.id = id;
    this.ttlSeconds = ttlSeconds;
    this.remainingTtlSeconds = remainingTtlSeconds;
    this.grantOrder = grantOrder;
  }
}
