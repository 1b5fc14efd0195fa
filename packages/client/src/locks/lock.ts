/// <reference lib="esnext.disposable" preserve="true" />
import type { CancelSignal } from '../cancel-signal.ts';
import type { CallOptions } from '../connection/call-types.ts';
import { type Condition, compare, fixedComparisons } from '../keys/compare.ts';
import type { OwnedKey } from './owner-queue.ts';

/** A lock that this client holds. */
export class Lock implements AsyncDisposable {
  protected readonly owned: OwnedKey;
  /** The program has released the lock while it held it. @internal */
  isReleased = false;

  constructor(owned: OwnedKey) {
    this.owned = owned;
  }

  /** The key in etcd that stands for the lock. It is deleted when the client loses the lock. */
  get key(): string {
    return this.owned.key;
  }

  /**
   * The fencing token: each holder has a larger one than those before it. Send it with every write to the protected
   * resource, which must reject tokens that are smaller than the largest one that it has seen.
   */
  get token(): number {
    return this.owned.createRevision;
  }

  /**
   * Is aborted with a LeaseLostError when the lock is lost, because its lease could not be renewed in time or its key
   * was deleted, and after `release`.
   */
  get signal(): CancelSignal {
    return this.owned.lease.signal;
  }

  /** False if another client may have the lock by now: the clocks are read at this moment. */
  get isHeld(): boolean {
    return this.owned.lease.isAlive;
  }

  /**
   * The condition that this client still has the lock, for transactions in any namespace. With it the cluster itself
   * does the fencing: `client.transaction().if(lock.condition).do(…)`.
   */
  get condition(): Condition<never> {
    const fixed = { [fixedComparisons]: this.owned.comparisons };
    return { ...compare.createRevision(this.key, '=', this.token), ...fixed };
  }

  /** Releases the lock. The next client in the queue gets it. */
  release(options?: CallOptions): Promise<void> {
    this.isReleased ||= this.isHeld;
    return this.owned.lease.revoke(options);
  }

  toJSON(): { readonly key: string; readonly token: number; readonly isHeld: boolean } {
    return { key: this.key, token: this.token, isHeld: this.isHeld };
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.release();
  }
}
