import type { KeyValue } from '../keys/key-value.ts';
import { type Namespace, quoteKey } from '../keys/namespace.ts';

/** A key that a lock or a campaign waits for. */
export type QueueKey = Pick<KeyValue, 'key' | 'keyBytes' | 'lease'>;

/**
 * Tells whether a key in a queue was written by something other than a lock or a campaign. Their keys end with the id
 * of their lease: in hex, or in decimal for the elections of the package etcd3.
 */
export function isForeignKey({ key, lease }: QueueKey): boolean {
  return lease === 0n || !(key.endsWith(`/${lease.toString(16)}`) || key.endsWith(`/${lease}`));
}

/** Explains why a foreign key blocks a queue, and what the program can do about it. */
export function describeForeignKey(namespace: Namespace, name: string, { key, lease }: QueueKey): string {
  return (
    `the key ${quoteKey(namespace, key)} blocks the lock or election ${JSON.stringify(name)} although no lock or campaign ` +
    `has written it${lease === 0n ? ', and it never expires' : ''}; delete the key or choose another name`
  );
}
