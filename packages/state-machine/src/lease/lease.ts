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
  keys: Set<string> | undefined = undefined;
  isRevoked = false;
  /**
   * Holds the expiry on the primary's clock. `LeaseExpiry` sets it, and it is valid only while this member is the
   * primary.
   */
  expiryMs = Number.POSITIVE_INFINITY;

  constructor(id: bigint, ttlSeconds: number, remainingTtlSeconds: number, grantOrder: number) {
    this.id = id;
    this.ttlSeconds = ttlSeconds;
    this.remainingTtlSeconds = remainingTtlSeconds;
    this.grantOrder = grantOrder;
  }
}
