import { type Clock, latin1FromBytes, RecencyMap } from '@quorate/base';
import type { CallOptions } from '../connection/call-types.ts';
import { isOutage } from '../connection/failure.ts';
import { EtcdError } from '../errors.ts';
import type { RenewalOutcome } from './renew-once.ts';

interface LeaseCalls {
  newId(): bigint;
  grant(id: bigint, ttlSeconds: number, options: CallOptions): Promise<unknown>;
  keysOf(id: bigint, options: CallOptions): Promise<readonly Uint8Array[]>;
  renew(id: bigint): Promise<RenewalOutcome>;
}

/** Concurrent writes of a key ask for the same id until one of them has got the lease. */
interface KeyLease {
  readonly id: bigint;
  isGranted: boolean;
}

/** The client remembers the leases of this many keys. */
const keysMax = 10_000;
/** After a late renewal, writes grant new leases for this time. etcd's proxy delays renewals by a third of the TTL. */
const pauseMs = 30_000;

/**
 * Lets repeated writes of a key with `ttlSeconds` share one lease. The client never revokes such a lease, because
 * another program may attach a key to it at any moment.
 */
export class KeyLeases {
  private readonly clock: Clock;
  private readonly calls: LeaseCalls;
  private readonly byName = new RecencyMap<string, KeyLease>();
  private pauseEndMs = -Infinity;

  constructor(clock: Clock, calls: LeaseCalls) {
    this.clock = clock;
    this.calls = calls;
  }

  /**
   * Returns a lease that has its whole time to live, and no other key. The key's present value may live longer by it.
   */
  async leaseFor(key: Uint8Array, ttlSeconds: number, options: CallOptions): Promise<bigint> {
    const keyName = latin1FromBytes(key);
    const name = `${ttlSeconds} ${keyName}`;
    const former = this.byName.get(name);
    if (former?.isGranted) {
      if (await this.renewIfUnshared(former.id, keyName, options)) return this.remember(name, former).id;
      if (this.byName.get(name) === former) this.byName.delete(name);
    }
    const lease = this.byName.get(name) ?? this.remember(name, { id: this.calls.newId(), isGranted: false });
    try {
      await this.calls.grant(lease.id, ttlSeconds, options);
    } catch (error) {
      if (!(error instanceof EtcdError && error.symbol === 'ErrGRPCLeaseExist')) throw error;
      lease.isGranted = true;
      if (await this.renewIfUnshared(lease.id, keyName, options)) return lease.id;
      const id = this.calls.newId();
      await this.calls.grant(id, ttlSeconds, options);
      return id;
    }
    lease.isGranted = true;
    return lease.id;
  }

  private remember(name: string, lease: KeyLease): KeyLease {
    this.byName.set(name, lease);
    for (const [oldest] of this.byName) {
      if (this.byName.size <= keysMax) break;
      this.byName.delete(oldest);
    }
    return lease;
  }

  private async renewIfUnshared(id: bigint, keyName: string, options: CallOptions): Promise<boolean> {
    if (this.clock.nowMs() < this.pauseEndMs) return false;
    try {
      const keys = await this.calls.keysOf(id, options);
      if (keys.some((key) => latin1FromBytes(key) !== keyName)) return false;
      const outcome = await this.calls.renew(id);
      if (outcome === 'late') this.pauseEndMs = this.clock.nowMs() + pauseMs;
      return outcome === 'renewed';
    } catch (error) {
      // The user may have no permission to read the keys.
      if (error instanceof EtcdError && !isOutage(error)) return false;
      throw error;
    }
  }
}
