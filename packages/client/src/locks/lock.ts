/// <reference lib="esnext.disposable" preserve="true" />
import type { CancelSignal } from '../cancel-signal.ts';
import { checkOptions } from '../check-options.ts';
import type { CallOptions } from '../connection/call-types.ts';
import { type Condition, compare, fixedComparisons } from '../keys/compare.ts';
import { knownOptions } from '../known-options.ts';
import type { Lease } from '../leases/lease.ts';
import type { OwnedKey } from './owner-queue.ts';

/** A lock that this client holds. */
export class Lock implements AsyncDisposable {
  protected readonly owned: OwnedKey;
  /** The program has released the lock while it held it. @internal */
  isReleased = false;

  constructor(owned: OwnedKey) {
    this.owned = owned;
  }

  /** The key in etcd that represents the lock. The key is deleted when the client loses the lock. */
  get key(): string {
    return this.owned.key;
  }

  /**
   * The fencing token. Each holder of the lock has a larger token than all earlier holders. Send the token with every
   * write to the protected resource. The resource must remember the largest token, and reject smaller tokens.
   * With a `limit` above 1, the token only orders the holders by arrival: a smaller token may still be valid.
   */
  get token(): number {
    return this.owned.createRevision;
  }

  /**
   * This signal is aborted with a LeaseLostError when the lock is lost, and after `release`. The lock is lost when its
   * lease is not renewed in time, or when its key is deleted.
   */
  get signal(): CancelSignal {
    return this.owned.lease.signal;
  }

  /** @internal */
  get lease(): Lease {
    return this.owned.lease;
  }

  /** False if another client may hold the lock now. Each access checks the current time. */
  get isHeld(): boolean {
    return this.owned.lease.isAlive;
  }

  /**
   * A transaction condition that is true while this client holds the lock. It works in any namespace. With this
   * condition, the cluster itself rejects the writes of a former holder:
   * `client.transaction().if(lock.condition).do(…)`.
   */
  get condition(): Condition<never> {
    const fixed = { [fixedComparisons]: this.owned.comparisons };
    return { ...compare.createRevision(this.key, '=', this.token), ...fixed };
  }

  /** Releases the lock. The next client in the queue gets the lock. */
  async release(options?: CallOptions): Promise<void> {
    checkOptions('release', options, knownOptions.call);
    this.isReleased ||= this.owned.lease.isAlive;
    await this.owned.lease.revoke(options);
  }

  toJSON(): { readonly key: string; readonly token: number; readonly isHeld: boolean } {
    return { key: this.key, token: this.token, isHeld: this.isHeld };
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.release();
  }
}
