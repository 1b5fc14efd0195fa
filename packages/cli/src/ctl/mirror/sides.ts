import type { mvccpb } from '@quorate/api';
import type { Client } from '@quorate/client';

/** One of the two clusters of a mirror, with the prefix of its keys. */
export interface Side {
  readonly client: Client;
  readonly prefix: Buffer;
}

export interface Sides {
  readonly source: Side;
  readonly target: Side;
}

/** A running mirror waits for a cluster that is out of reach, as etcd's does. */
export const withoutTimeout = { timeoutMs: 2 ** 31 - 1 } as const;

export type Entry = Pick<mvccpb.KeyValue, 'key' | 'value' | 'lease' | 'modRevision'>;

export const renamed = (key: Uint8Array, from: Side, to: Side): Uint8Array =>
  Buffer.concat([to.prefix, key.subarray(from.prefix.length)]);

export async function* entriesOf({ client, prefix }: Side, revision?: number): AsyncGenerator<Entry, undefined> {
  for await (const { kvs } of client.range({ prefix }, { revision }).responses()) yield* kvs;
}
