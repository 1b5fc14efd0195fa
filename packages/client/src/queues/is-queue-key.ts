import type { KeyValue } from '../keys/key-value.ts';

/**
 * Tells whether a lock or a campaign with this name has written a key. Its key is the name and the id of its lease: in
 * hex, or in decimal for the elections of the package etcd3.
 */
export function isQueueKey(name: string, { key, lease }: Pick<KeyValue, 'key' | 'lease'>): boolean {
  return lease !== 0n && (key === `${name}/${lease.toString(16)}` || key === `${name}/${lease}`);
}
