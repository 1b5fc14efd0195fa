import { type ByteString, prefixRange } from '../../gateway/bytes.ts';
import { ifPermitted } from '../../gateway/errors.ts';
import type { GatewayCalls } from '../../gateway/gateway.ts';
import { type KeyValue, keyValueOf } from '../../gateway/keys.ts';

/** A lock, or an election whose candidates write a value. */
export interface Contest {
  readonly name: ByteString;
  readonly holders: readonly KeyValue[];
  /** The next holder comes first. */
  readonly waiting: readonly KeyValue[];
  /** The number of other keys below the name that are older than the first holder. etcd's clients wait for them. */
  readonly olderKeys: number;
  /** Tells why the queue may have further keys. */
  readonly gap: 'truncated' | 'denied' | undefined;
}

export const queueKeysMax = 1_000;

/**
 * The key of a lock or an election ends with its lease: in hex, or in decimal for the elections of the package etcd3.
 */
export const endingsOf = (lease: string): readonly string[] => [BigInt(lease).toString(16), lease];

/** Returns the name of the lock or the election that a key belongs to, or undefined for other keys. */
export function contestNameOf(key: ByteString, lease: string): ByteString | undefined {
  const slash = key.lastIndexOf('/');
  // Service registries use decimal ids too.
  const endings = endingsOf(lease).slice(0, key.includes('election/') ? 2 : 1);
  return slash >= 0 && lease !== '0' && endings.includes(key.slice(slash + 1)) ? key.slice(0, slash) : undefined;
}

/**
 * Applies the rule of the client's `findBlockers`: a key holds the lock if the number of earlier keys is below its own
 * limit, and below the limit of each of these keys.
 */
export function countHolders(queue: readonly Pick<KeyValue, 'value'>[]): number {
  let limit = Number.POSITIVE_INFINITY;
  const firstWaiting = queue.findIndex(({ value }, earlier) => {
    limit = Math.min(limit, Number(/^limit=([1-9]\d{0,15})$/.exec(value)?.[1] ?? 1));
    return earlier >= limit;
  });
  return firstWaiting < 0 ? queue.length : firstWaiting;
}

/** Reads the queue in the order of its create revisions. Returns undefined if the queue is empty. */
export async function readContest(
  gateway: GatewayCalls,
  name: ByteString,
  signal: AbortSignal,
): Promise<Contest | undefined> {
  const request = {
    ...prefixRange(`${name}/`),
    limit: queueKeysMax,
    sort_order: 'ASCEND',
    sort_target: 'CREATE',
  } as const;
  const response = await ifPermitted(gateway.call('kv/range', request, { signal }));
  const entries = (response?.kvs ?? []).map(keyValueOf);
  const queue = entries.filter(({ key, lease }) => contestNameOf(key, lease) === name);
  const gap = response === undefined ? 'denied' : response.more ? 'truncated' : undefined;
  const [first] = queue;
  if (first === undefined && gap === undefined) return undefined;
  const count = countHolders(queue);
  const olderKeys = first === undefined ? 0 : entries.indexOf(first);
  return { name, holders: queue.slice(0, count), waiting: queue.slice(count), olderKeys, gap };
}
