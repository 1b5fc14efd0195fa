import type { mvccpb } from '@quorate/api';
import { equalBytes } from '@quorate/base';
import { type Client, PermissionDeniedError } from '@quorate/client';
import { keyPairs } from '../transfer/key-pairs.ts';
import { isPosition } from './position.ts';

/** One of the two clusters of a mirror, with the prefix of its keys. */
export interface Side {
  readonly client: Client;
  readonly prefix: Buffer;
}

export interface Sides {
  readonly source: Side;
  readonly target: Side;
  /** The key of the destination that has the position. */
  readonly positionKey: Uint8Array | undefined;
}

/** A running mirror waits for a cluster that is out of reach, as etcd's does. */
export const withoutTimeout = { timeoutMs: 2 ** 31 - 1 } as const;

/** The default keys of positions begin with this text, which the usual prefix `/` does not cover. */
export const positionPrefix = Buffer.from('__quorate/mirror/');

type Entry = Pick<mvccpb.KeyValue, 'key' | 'value' | 'lease' | 'modRevision'>;

/** A change of a key of the source. A delete has no value. */
export type Change = Omit<Entry, 'value'> & { readonly value: Uint8Array | undefined };

export const renamed = (key: Uint8Array, from: Side, to: Side): Uint8Array =>
  Buffer.concat([to.prefix, key.subarray(from.prefix.length)]);

/** Returns false for the position of any mirror, and for a key whose copy would replace this mirror's position. */
export function isMirrored({ source, target, positionKey }: Sides, { key, value }: Change): boolean {
  if (positionKey !== undefined && equalBytes(renamed(key, source, target), positionKey)) return false;
  return value === undefined ? !equalBytes(key.subarray(0, positionPrefix.length), positionPrefix) : !isPosition(value);
}

/**
 * Yields each key of the source with its copy, without the positions of mirrors.
 * @param onDenied is called if the user may not read the destination, which then counts as empty
 */
export function pairsOf(sides: Sides, revision?: number, onDenied?: () => void) {
  const { source, target } = sides;
  async function* originals(): AsyncGenerator<Entry, undefined> {
    for await (const entry of entriesOf(source, revision)) if (isMirrored(sides, entry)) yield entry;
  }
  async function* copies(): AsyncGenerator<Entry, undefined> {
    try {
      for await (const entry of entriesOf(target)) if (!isPosition(entry.value)) yield entry;
    } catch (error) {
      if (!(error instanceof PermissionDeniedError)) throw error;
      onDenied?.();
    }
  }
  return keyPairs(source, originals(), target, copies());
}

async function* entriesOf({ client, prefix }: Side, revision?: number): AsyncGenerator<Entry, undefined> {
  for await (const { kvs } of client.range({ prefix }, { revision, ...withoutTimeout }).responses()) yield* kvs;
}
