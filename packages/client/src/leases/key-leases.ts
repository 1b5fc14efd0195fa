import { latin1FromBytes, RecencyMap } from '@quorate/base';

interface LeaseCalls {
  timeToLive(
    id: bigint,
    options: { readonly keys: true },
  ): Promise<{ readonly keys: readonly unknown[]; readonly remainingSeconds: number }>;
  cleanUp(id: bigint): Promise<unknown>;
}

/** A lease that the client has granted for the option `ttlSeconds`. */
interface KeyLease {
  readonly id: bigint;
  readonly revision: number;
  /** The number of its keys that the client has not written again. */
  keyCount: number;
}

/** The client remembers the leases of this many keys. Earlier leases stay until they expire. */
const keysMax = 10_000;

/** Revokes the lease of a put with `ttlSeconds` when a later put has given its key another lease. */
export class KeyLeases {
  private readonly leases: LeaseCalls;
  private readonly byKey = new RecencyMap<string, KeyLease>();

  constructor(leases: LeaseCalls) {
    this.leases = leases;
  }

  /** Reports the keys that a write has attached to a new lease. */
  attached(id: bigint, keys: readonly Uint8Array[], revision: number): void {
    const lease = { id, revision, keyCount: keys.length };
    for (const key of keys.map((bytes) => latin1FromBytes(bytes))) {
      const former = this.byKey.get(key);
      this.byKey.set(key, lease);
      if (former !== undefined && former.revision < revision && --former.keyCount === 0) this.revokeIfEmpty(former.id);
    }
    for (const [key] of this.byKey) {
      if (this.byKey.size <= keysMax) break;
      this.byKey.delete(key);
    }
  }

  /** The program may have attached further keys to the lease. After a failure, the lease expires by itself. */
  private revokeIfEmpty(id: bigint): void {
    this.leases.timeToLive(id, { keys: true }).then(
      ({ keys, remainingSeconds }) => keys.length === 0 && remainingSeconds >= 0 && this.leases.cleanUp(id),
      () => {},
    );
  }
}
