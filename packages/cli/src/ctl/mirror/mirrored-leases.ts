import { services } from '@quorate/api';
import { latin1FromBytes, latin1ToBytes } from '@quorate/base';
import { nodeClock, sleep, timeoutSignal } from '@quorate/base/node';
import { AuthenticationError, type Client, PermissionDeniedError } from '@quorate/client';
import { endedLeaseSeconds } from '@quorate/transfer';
import { withoutTimeout } from './sides.ts';

const { LeaseKeepAlive } = services.Lease.methods;

const tickMs = 100;
const retryMs = 250;
const renewalsMax = 64;
const renewalMsMax = 5_000;

interface Copy {
  readonly id: bigint;
  readonly ttlSeconds: number;
  /** The keys of the source that have the lease. */
  readonly keys: Set<string>;
  dueMs: number;
  /** The number of puts that have asked for the lease. */
  uses: number;
}

interface LeaseDeps {
  readonly source: Client;
  readonly target: Client;
  /** Writes these keys of the source again, because their lease at the destination has ended. */
  readonly repair: (keys: readonly Uint8Array[]) => Promise<void>;
  readonly onError: (error: unknown) => void;
}

/**
 * Gives each lease of the source a lease at the destination. It renews that lease only when the source has confirmed
 * the original, so the keys of a dead client also expire if the source or the mirror is gone.
 */
export class MirroredLeases {
  private readonly deps: LeaseDeps;
  /** The leases of the destination by those of the source. */
  private readonly copies = new Map<bigint, Copy>();
  private readonly copiesByKey = new Map<string, Copy>();
  /** The leases that are due. The last one is the next. */
  private readonly queue: (readonly [bigint, Copy])[] = [];
  private renewals = 0;

  constructor(deps: LeaseDeps) {
    this.deps = deps;
  }

  /** Returns the lease at the destination for a key of the source. A delete has the lease 0. */
  async attach(key: Uint8Array, lease: bigint): Promise<bigint> {
    const name = latin1FromBytes(key);
    this.copiesByKey.get(name)?.keys.delete(name);
    this.copiesByKey.delete(name);
    if (lease === 0n) return 0n;
    let copy = this.copies.get(lease);
    if (copy === undefined) {
      // If the lease has ended, the watch will soon deliver the delete.
      const { grantedSeconds } = await this.deps.source.leases.timeToLive(lease, withoutTimeout);
      const ttlSeconds = grantedSeconds > 0 ? grantedSeconds : endedLeaseSeconds;
      const dueMs = nodeClock.nowMs() + (ttlSeconds * 1000) / 3;
      copy = {
        id: await this.deps.target.leases.grantOnce(ttlSeconds, withoutTimeout),
        ttlSeconds,
        dueMs,
        keys: new Set(),
        uses: 0,
      };
      this.copies.set(lease, copy);
    }
    copy.uses++;
    copy.keys.add(name);
    this.copiesByKey.set(name, copy);
    return copy.id;
  }

  /** Forgets those of these leases that have ended at the destination, and returns their keys. */
  async dropEnded(leases: Iterable<bigint>): Promise<Uint8Array[]> {
    const keys: Uint8Array[] = [];
    for (const lease of new Set(leases)) {
      const copy = this.copies.get(lease);
      if (copy === undefined || (await this.deps.target.leases.timeToLive(copy.id, withoutTimeout)).grantedSeconds > 0)
        continue;
      for (const key of this.drop(lease, copy)) keys.push(key);
    }
    return keys;
  }

  /** Renews the leases until the signal aborts. */
  async run(signal: AbortSignal): Promise<void> {
    for (; !signal.aborted; await sleep(tickMs, signal)) {
      const nowMs = nodeClock.nowMs();
      for (const [lease, copy] of this.copies) {
        if (copy.dueMs > nowMs) continue;
        copy.dueMs = Infinity;
        this.queue.push([lease, copy]);
      }
      // The shortest lease is the first to expire.
      this.queue.sort(([, a], [, b]) => b.ttlSeconds - a.ttlSeconds);
      while (this.renewals < renewalsMax && this.queue.length > 0) this.renewQueued(signal).catch(this.deps.onError);
    }
  }

  private async renewQueued(signal: AbortSignal): Promise<void> {
    this.renewals++;
    for (let next = this.queue.pop(); next !== undefined && !signal.aborted; next = this.queue.pop()) {
      const [lease, copy] = next;
      const startMs = nodeClock.nowMs();
      const isLost = await this.renew(lease, copy).catch((error: unknown) => {
        if (error instanceof AuthenticationError || error instanceof PermissionDeniedError) throw error;
        return undefined;
      });
      copy.dueMs = isLost === undefined ? nodeClock.nowMs() + retryMs : startMs + (copy.ttlSeconds * 1000) / 3;
      if (isLost) await this.deps.repair(this.drop(lease, copy));
    }
    this.renewals--;
  }

  /** @returns true if the source has the lease, and the destination has lost its copy */
  private async renew(lease: bigint, copy: Copy): Promise<boolean> {
    const { uses, id, ttlSeconds } = copy;
    if (copy.keys.size === 0) {
      this.drop(lease, copy);
      return false;
    }
    const signal = timeoutSignal(renewalMsMax);
    const { grantedSeconds } = await this.deps.source.leases.timeToLive(lease, { signal });
    if (grantedSeconds <= 0) {
      // A client may have granted the same id again, and have put a key since the request.
      if (copy.uses === uses) this.drop(lease, copy);
      return false;
    }
    if (grantedSeconds !== ttlSeconds) return true;
    for await (const { ttl } of this.deps.target.stream(LeaseKeepAlive, { id }, { signal, needsLeader: true }))
      return ttl <= 0;
    throw new Error('the renewal has no response');
  }

  private drop(lease: bigint, copy: Copy): Uint8Array[] {
    if (this.copies.get(lease) !== copy) return [];
    this.copies.delete(lease);
    return [...copy.keys].map((name) => latin1ToBytes(name));
  }
}
