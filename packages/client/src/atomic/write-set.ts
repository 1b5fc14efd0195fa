import type { KeyRange } from '@quorate/api';
import { InvalidRequestError } from '../errors.ts';
import type { KeySelector } from '../key-selector.ts';
import { contains, type Interval, intervalOf, intervalOfKey, isEmpty, type KeyId, selectorOf } from './interval.ts';

/** A put that waits for the commit. */
export interface PendingPut {
  readonly value: Uint8Array;
  readonly lease: bigint;
  readonly keepLease: boolean;
  readonly ttlSeconds: number | undefined;
}

/**
 * The writes of one attempt. etcd rejects a transaction that puts a key twice, or puts a key that it deletes. So each
 * write replaces the earlier writes of its keys, and a put splits a deleted range.
 */
export class WriteSet {
  private readonly pendingPuts = new Map<KeyId, PendingPut>();
  private deleted: readonly Interval[] = [];

  get isEmpty(): boolean {
    return this.pendingPuts.size === 0 && this.deleted.length === 0;
  }

  get puts(): ReadonlyMap<KeyId, PendingPut> {
    return this.pendingPuts;
  }

  get deletes(): KeySelector[] {
    return this.deleted.map(selectorOf);
  }

  find(id: KeyId): PendingPut | 'deleted' | undefined {
    return this.pendingPuts.get(id) ?? (this.deleted.some((one) => contains(one, id)) ? 'deleted' : undefined);
  }

  /** @throws InvalidRequestError */
  put(id: KeyId, put: PendingPut): void {
    const earlier = put.keepLease ? this.find(id) : undefined;
    if (earlier === 'deleted') throw new InvalidRequestError('tx.put cannot keep the lease of a deleted key');
    this.pendingPuts.set(id, earlier === undefined ? put : { ...earlier, value: put.value });
    this.deleted = this.deletedWithout(intervalOfKey(id));
  }

  delete(range: KeyRange): void {
    const interval = intervalOf(range);
    if (isEmpty(interval)) return;
    for (const id of this.pendingPuts.keys()) if (contains(interval, id)) this.pendingPuts.delete(id);
    this.deleted = [...this.deletedWithout(interval), interval];
  }

  private deletedWithout(gap: Interval): Interval[] {
    return this.deleted
      .flatMap(({ from, to }) => [
        { from, to: to < gap.from ? to : gap.from },
        { from: from > gap.to ? from : gap.to, to },
      ])
      .filter((interval) => !isEmpty(interval));
  }
}
