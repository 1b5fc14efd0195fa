import { emptyBytes, latin1FromBytes, utf8ToBytes } from '@quorate/base';
import type { KeyValue } from '../keys/key-value.ts';

/** A key in the queue of a lock. Its value tells how many holders its client accepts. */
export type QueueEntry = KeyValue<Uint8Array>;

const limitValue = /^limit=([1-9]\d*)$/;
/** The length of the value for the largest limit. */
const valueBytesMax = `limit=${Number.MAX_SAFE_INTEGER}`.length;

/** Returns the value of a lock's key. A lock for one holder has the empty value, as in etcd's clients. */
export function encodeLimit(limit: number): Uint8Array {
  return limit === 1 ? emptyBytes : utf8ToBytes(`limit=${limit}`);
}

/** Any other value comes from a client that expects to be the only holder. */
function limitOf({ value }: QueueEntry): number {
  return value.length > valueBytesMax ? 1 : Number(limitValue.exec(latin1FromBytes(value))?.[1] ?? 1);
}

/**
 * A client may enter if the number of earlier keys is below its own limit, and below the limit of each of these keys.
 * So no client overtakes another, and the holders never exceed the limit of any holder.
 * @param earlier the keys before the client's key, from the nearest to the first
 * @returns the nearest keys that suffice to block the client, so that it must wait until one of them is deleted; no
 * keys if the client may enter
 */
export function findBlockers(earlier: readonly QueueEntry[], ownLimit: number): readonly QueueEntry[] {
  let limit = ownLimit;
  for (const [i, entry] of earlier.entries()) {
    limit = Math.min(limit, limitOf(entry));
    if (i + 1 >= limit) return earlier.slice(0, i + 1);
  }
  return [];
}

/**
 * Applies the same rule from the front of a queue.
 * @param queue the keys, from the first to the last
 * @returns the keys that the limits of the earlier keys admit, each after the number of earlier keys
 */
export function* placesAtFront(queue: Iterable<QueueEntry>): Generator<readonly [number, QueueEntry]> {
  let [earlierKeys, limit] = [0, Number.POSITIVE_INFINITY];
  for (const entry of queue) {
    yield [earlierKeys++, entry];
    limit = Math.min(limit, limitOf(entry));
    if (earlierKeys >= limit) return;
  }
}
