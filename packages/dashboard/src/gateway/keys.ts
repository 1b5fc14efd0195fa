import { type ByteString, prefixRange } from './bytes.ts';
import type { Gateway } from './gateway.ts';
import type { WireKeyValue } from './messages.ts';

export interface KeyValue {
  readonly key: ByteString;
  readonly value: ByteString;
  readonly createRevision: number;
  readonly modRevision: number;
  readonly version: number;
  /** The decimal id of the lease; `0` without one. */
  readonly lease: string;
}

export function keyValueOf(wire: WireKeyValue): KeyValue {
  return {
    key: atob(wire.key ?? ''),
    value: atob(wire.value ?? ''),
    createRevision: Number(wire.create_revision ?? 0),
    modRevision: Number(wire.mod_revision ?? 0),
    version: Number(wire.version ?? 0),
    lease: wire.lease ?? '0',
  };
}

export interface ReadKey {
  readonly keyValue: KeyValue | undefined;
  /** The revision of the cluster at the time of the read. */
  readonly revision: number;
}

/** @param revision 0 for the current state */
export async function readKey(gateway: Gateway, key: ByteString, revision = 0, signal?: AbortSignal): Promise<ReadKey> {
  const { kvs = [], header } = await gateway.call('kv/range', { key: btoa(key), revision }, { signal });
  return { keyValue: kvs[0] && keyValueOf(kvs[0]), revision: Number(header?.revision ?? 0) };
}

export interface KeyCount {
  readonly count: number;
  readonly revision: number;
}

export async function countKeys(gateway: Gateway, prefix: ByteString, signal?: AbortSignal): Promise<KeyCount> {
  const { count = '0', header } = await gateway.call(
    'kv/range',
    { ...prefixRange(prefix), count_only: true },
    { signal },
  );
  return { count: Number(count), revision: Number(header?.revision ?? 0) };
}
