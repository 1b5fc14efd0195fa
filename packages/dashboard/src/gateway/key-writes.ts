import { type ByteString, prefixRange } from './bytes.ts';
import type { Gateway } from './gateway.ts';
import type { KeyValue } from './keys.ts';

// Each write is one transaction. It returns undefined or false if its condition has failed.

const hasRevision = (key: ByteString, revision: number) => ({ target: 'MOD', key: btoa(key), mod_revision: revision });

export interface Save {
  readonly key: ByteString;
  readonly value: ByteString;
  /** The revision that the key must have; 0 for a key that must not exist yet, and undefined for any. */
  readonly baseRevision: number | undefined;
  /** Attaches the key to this lease. By default it keeps the lease that it has. */
  readonly lease?: string | undefined;
}

/** @returns the revision of the write */
export async function saveKey(
  gateway: Gateway,
  { key, value, baseRevision, lease }: Save,
  signal: AbortSignal,
): Promise<number | undefined> {
  const put = (fields: object) => [{ request_put: { key: btoa(key), value: btoa(value), ...fields } }];
  const write = async (compare: object, exists: boolean) => {
    const success = put(lease === undefined ? { ignore_lease: exists } : { lease });
    const { succeeded, header } = await gateway.call('kv/txn', { compare: [compare], success }, { signal });
    return succeeded ? Number(header?.revision ?? 0) : undefined;
  };
  if (baseRevision !== undefined) return write(hasRevision(key, baseRevision), baseRevision > 0);
  // Only a key that exists can keep its lease.
  return (await write({ ...hasRevision(key, 0), result: 'GREATER' }, true)) ?? write(hasRevision(key, 0), false);
}

export interface Copy {
  readonly source: KeyValue;
  readonly target: ByteString;
  readonly deletesSource: boolean;
}

/** Writes the value and the lease of a key to a new key, unless the source has changed or the target exists. */
export async function copyKey(
  gateway: Gateway,
  { source, target, deletesSource }: Copy,
  signal: AbortSignal,
): Promise<'copied' | 'targetExists' | 'sourceChanged'> {
  const request = {
    compare: [hasRevision(source.key, source.modRevision), hasRevision(target, 0)],
    success: [
      { request_put: { key: btoa(target), value: btoa(source.value), lease: source.lease } },
      ...(deletesSource ? [{ request_delete_range: { key: btoa(source.key) } }] : []),
    ],
    failure: [{ request_range: { key: btoa(target), count_only: true } }],
  };
  const { succeeded, responses } = await gateway.call('kv/txn', request, { signal });
  if (succeeded) return 'copied';
  return Number(responses?.[0]?.response_range?.count ?? 0) > 0 ? 'targetExists' : 'sourceChanged';
}

/** @param baseRevision the revision that the key must have, or undefined for any */
export async function deleteKey(
  gateway: Gateway,
  key: ByteString,
  baseRevision: number | undefined,
  signal: AbortSignal,
): Promise<boolean> {
  const compare = baseRevision === undefined ? [] : [hasRevision(key, baseRevision)];
  const success = [{ request_delete_range: { key: btoa(key) } }];
  return (await gateway.call('kv/txn', { compare, success }, { signal })).succeeded === true;
}

/**
 * @param lastRevision no key may have been created after this revision; undefined allows all keys
 * @returns the number of deleted keys
 */
export async function deletePrefix(
  gateway: Gateway,
  prefix: ByteString,
  lastRevision: number | undefined,
  signal: AbortSignal,
): Promise<number | undefined> {
  const range = prefixRange(prefix);
  const compare =
    lastRevision === undefined
      ? []
      : [{ ...range, target: 'CREATE', result: 'LESS', create_revision: lastRevision + 1 }];
  const { succeeded, responses } = await gateway.call(
    'kv/txn',
    { compare, success: [{ request_delete_range: range }] },
    { signal },
  );
  return succeeded ? Number(responses?.[0]?.response_delete_range?.deleted ?? 0) : undefined;
}
