import type { ByteString } from '../../gateway/bytes.ts';
import { unlessFails } from '../../gateway/errors.ts';
import type { Gateway } from '../../gateway/gateway.ts';
import { saveKey } from '../../gateway/key-writes.ts';

export interface NewKey {
  readonly key: ByteString;
  readonly value: ByteString;
  /** It is 0 for a key that does not expire. */
  readonly ttlSeconds: number;
}

/** The page chooses the id, so that it knows its lease even without a response. */
const newLeaseId = (): string => String((crypto.getRandomValues(new BigUint64Array(1))[0] as bigint) >> 1n || 1n);

async function revokeIfUnused(gateway: Gateway, ID: string): Promise<void> {
  const options = { isBackground: true };
  const { keys = [] } = await gateway.call('lease/timetolive', { ID, keys: true }, options);
  if (keys.length === 0) await gateway.call('lease/revoke', { ID }, options);
}

/** @returns false if the key exists already */
export async function createKey(
  gateway: Gateway,
  { key, value, ttlSeconds }: NewKey,
  signal: AbortSignal,
): Promise<boolean> {
  const lease = ttlSeconds > 0 ? newLeaseId() : undefined;
  let isCreated = false;
  try {
    if (lease !== undefined)
      await unlessFails('ErrGRPCLeaseExist', gateway.call('lease/grant', { TTL: ttlSeconds, ID: lease }, { signal }));
    isCreated = (await saveKey(gateway, { key, value, baseRevision: 0, lease }, signal)) !== undefined;
    return isCreated;
  } finally {
    // If this fails too, the lease expires by itself.
    if (lease !== undefined && !isCreated) revokeIfUnused(gateway, lease).catch(() => {});
  }
}
