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

export async function countKeys(gateway: Gateway, prefix: ByteString): Promise<number> {
  const { count = '0' } = await gateway.call('kv/range', { ...prefixRange(prefix), count_only: true });
  return Number(count);
}

export type SaveResult =
  | { readonly saved: true; readonly revision: number }
  | { readonly saved: false; readonly current: KeyValue | undefined };

export interface SaveOptions {
  /** The revision that the change is based on; 0 for a key that must not exist yet. */
  readonly baseRevision: number;
  /** Attaches the key to this lease. By default it keeps the lease that it has. */
  readonly lease?: string | undefined;
}

/**
 * Writes a key if nobody has changed it since `baseRevision`. Otherwise nothing is written, and the current key is
 * returned.
 */
export async function saveKey(
  gateway: Gateway,
  key: ByteString,
  value: ByteString,
  { baseRevision, lease }: SaveOptions,
): Promise<SaveResult> {
  const leaseFields = lease !== undefined ? { lease } : baseRevision > 0 ? { ignore_lease: true } : {};
  const response = await gateway.call('kv/txn', {
    compare: [{ target: 'MOD', key: btoa(key), mod_revision: baseRevision }],
    success: [{ request_put: { key: btoa(key), value: btoa(value), ...leaseFields } }],
    failure: [{ request_range: { key: btoa(key) } }],
  });
  if (response.succeeded) return { saved: true, revision: Number(response.header?.revision ?? 0) };
  const current = response.responses?.[0]?.response_range?.kvs?.[0];
  return { saved: false, current: current && keyValueOf(current) };
}

/**
 * Writes the value and the lease of `source` to a new key, in one transaction that fails if the source has changed or
 * the target exists.
 */
export async function copyKey(
  gateway: Gateway,
  source: KeyValue,
  target: ByteString,
  { deletesSource }: { readonly deletesSource: boolean },
): Promise<'copied' | 'targetExists' | 'sourceChanged'> {
  const [from, to] = [btoa(source.key), btoa(target)];
  const { succeeded, responses } = await gateway.call('kv/txn', {
    compare: [
      { target: 'MOD', key: from, mod_revision: source.modRevision },
      { target: 'MOD', key: to, mod_revision: 0 },
    ],
    success: [
      { request_put: { key: to, value: btoa(source.value), lease: source.lease } },
      ...(deletesSource ? [{ request_delete_range: { key: from } }] : []),
    ],
    failure: [{ request_range: { key: to, count_only: true } }],
  });
  if (succeeded) return 'copied';
  return Number(responses?.[0]?.response_range?.count ?? 0) > 0 ? 'targetExists' : 'sourceChanged';
}

/** Deletes a key if nobody has changed it since `baseRevision`. Returns whether it did. */
export async function deleteKey(gateway: Gateway, key: ByteString, baseRevision: number): Promise<boolean> {
  const response = await gateway.call('kv/txn', {
    compare: [{ target: 'MOD', key: btoa(key), mod_revision: baseRevision }],
    success: [{ request_delete_range: { key: btoa(key) } }],
  });
  return response.succeeded === true;
}

/** Deletes all keys with a prefix. Returns their number. */
export async function deletePrefix(gateway: Gateway, prefix: ByteString): Promise<number> {
  const { deleted = '0' } = await gateway.call('kv/deleterange', prefixRange(prefix));
  return Number(deleted);
}
