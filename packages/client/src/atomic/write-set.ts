import type { KeyRange } from '@quorate/api';
import { latin1FromBytes, latin1ToBytes } from '@quorate/base';
import { InvalidRequestError } from '../errors.ts';
import type { KeySelector } from '../key-selector.ts';

/** A key with the prefix of its namespace, in latin1. These strings have the order of their bytes. */
export type KeyId = string;

/** A put that waits for the commit. */
export interface PendingPut {
  readonly value: Uint8Array;
  readonly lease: bigint;
  readonly keepLease: boolean;
  readonly ttlSeconds: number | undefined;
}

/** The end is exclusive. */
interface Interval {
  readonly from: KeyId;
  readonly to: KeyId;
}

/** This character is not in latin1, so it comes after all keys. */
const noEnd = '\u0100';

const intervalOfKey = (id: KeyId): Interval => ({ from: id, to: `${id}\0` });
const contains = ({ from, to }: Interval, id: KeyId): boolean => from <= id && id < to;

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
    return this.deleted.map(({ from, to }) => {
      const key = latin1ToBytes(from);
      if (to === intervalOfKey(from).to) return key;
      return to === noEnd ? { from: key } : { from: key, to: latin1ToBytes(to) };
    });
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

  delete({ key, rangeEnd }: KeyRange): void {
    const [from, end] = [latin1FromBytes(key), latin1FromBytes(rangeEnd)];
    const interval = end === '' ? intervalOfKey(from) : { from, to: end === '\0' ? noEnd : end };
    if (interval.from >= interval.to) return;
    for (const id of this.pendingPuts.keys()) if (contains(interval, id)) this.pendingPuts.delete(id);
    this.deleted = [...this.deletedWithout(interval), interval];
  }

  private deletedWithout(gap: Interval): Interval[] {
    return this.deleted
      .flatMap(({ from, to }) => [
        { from, to: to < gap.from ? to : gap.from },
        { from: from > gap.to ? from : gap.to, to },
      ])
      .filter(({ from, to }) => from < to);
  }
}
