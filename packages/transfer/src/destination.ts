import type { LeaseTtls } from './lease-ttls.ts';
import type { StoredKey } from './record.ts';

/** The cluster that an import writes to. `read`, `write` and `create` each make one transaction. */
export interface Destination {
  readonly ttls: LeaseTtls;
  read(keys: readonly Uint8Array[]): Promise<readonly (StoredKey | undefined)[]>;
  write(keys: readonly StoredKey[]): Promise<void>;
  /**
   * Writes the keys only if none of them exists. Only an import of the missing keys needs this method.
   * @returns undefined if it has written the keys, and otherwise what `read` would return
   */
  create?(keys: readonly StoredKey[]): Promise<readonly (StoredKey | undefined)[] | undefined>;
  grant(ttlSeconds: number): Promise<bigint>;
  /** @param key is a key that the user may read */
  clusterId(key: Uint8Array): Promise<bigint>;
  /** Returns the lease that a key had at a revision; 0 for no lease, a missing key or a future revision. */
  leaseAt(key: Uint8Array, revision: number): Promise<bigint | 'compacted'>;
  /** Returns true if a transaction was rejected for its size. */
  isTooLarge(error: unknown): boolean;
  /** Returns true if a transaction was rejected because one of its leases has ended. */
  isLeaseMissing(error: unknown): boolean;
}
