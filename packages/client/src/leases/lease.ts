/// <reference lib="esnext.disposable" preserve="true" />
import type { Clock } from '@quorate/base';
import { type CancelSignal, SignalSource } from '../cancel-signal.ts';
import type { CallOptions } from '../connection/call-types.ts';
import { LeaseLostError } from '../errors.ts';

/** Renews and revokes leases in the cluster. */
export interface LeaseOwner {
  readonly clock: Clock;
  /** Ends the renewals of the lease and deletes its keys. */
  revoke(lease: Lease, options?: CallOptions): Promise<void>;
}

/**
 * A lease that the client renews until the lease is revoked or lost. Keys that are attached to the lease exist as long
 * as the lease.
 *
 * The client treats the lease as lost when the cluster no longer knows the lease, or when the time to live (TTL) has
 * passed. The client counts the TTL from the moment when it sent the last successful renewal. So the client notices an
 * expiry before the cluster deletes the keys, even if the process was suspended.
 */
export class Lease implements AsyncDisposable {
  readonly id: bigint;
  private readonly owner: LeaseOwner;
  private readonly source = new SignalSource();
  private ttl = 0;
  private renewedMs = 0;
  private renewedWallMs = 0;
  private isOver = false;

  /** @param grantedMs the time at which the request for the lease was sent */
  constructor(owner: LeaseOwner, id: bigint, ttlSeconds: number, grantedMs: number) {
    this.id = id;
    this.owner = owner;
    this.renewed(ttlSeconds, grantedMs);
  }

  /** The time to live that the cluster has granted. */
  get ttlSeconds(): number {
    return this.ttl;
  }

  /** This signal is aborted with a LeaseLostError when the lease is lost or revoked. */
  get signal(): CancelSignal {
    return this.source.signal;
  }

  /** False if the lease is lost or may be lost. Each access checks the current time. */
  get isAlive(): boolean {
    return this.remainingMs > 0;
  }

  /** The time for which the lease is certain to exist; 0 if the lease may be lost. */
  get remainingMs(): number {
    if (this.isOver) return 0;
    const { clock } = this.owner;
    // The monotonic clock stops while the machine sleeps. The wall clock goes on, but may be set.
    const elapsedMs = Math.max(clock.nowMs() - this.renewedMs, clock.wallMs() - this.renewedWallMs);
    return Math.max(0, this.ttl * 1000 - elapsedMs);
  }

  /** Revokes the lease, which deletes its keys. */
  revoke(options?: CallOptions): Promise<void> {
    return this.owner.revoke(this, options);
  }

  toJSON(): { readonly id: string; readonly ttlSeconds: number } {
    return { id: String(this.id), ttlSeconds: this.ttl };
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.revoke();
  }

  /** @internal The time at which the last successful renewal was sent. */
  get renewedAtMs(): number {
    return this.renewedMs;
  }

  /** @internal */
  renewed(ttlSeconds: number, sentMs: number): void {
    const { clock } = this.owner;
    this.ttl = ttlSeconds;
    this.renewedMs = sentMs;
    this.renewedWallMs = clock.wallMs() - (clock.nowMs() - sentMs);
  }

  /** @internal */
  end(reason: string): void {
    if (this.isOver) return;
    this.isOver = true;
    this.source.abort(new LeaseLostError(reason));
  }
}
