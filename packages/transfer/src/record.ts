import type { LeaseTtls } from './lease-ttls.ts';
import type { Warnings } from './warnings.ts';

export const fileKinds = ['export', 'etcdctl', 'consul', 'tree', 'env'] as const;

/** Tells how the content of a file maps to keys. In a `tree`, the names of nested or flat objects are the keys. */
export type FileKind = (typeof fileKinds)[number];

/** A key in a cluster. Its lease is 0 if it has none. */
export interface StoredKey {
  readonly key: Uint8Array;
  readonly value: Uint8Array;
  readonly lease: bigint;
}

/** A key from a file or from the source of a copy. */
export interface KeyRecord {
  readonly key: Uint8Array;
  readonly value: Uint8Array;
  readonly lease: SourceLease | undefined;
}

export interface SourceLease {
  /** Keys with the same id and TTL expire together. An export writes it in hexadecimal digits. */
  readonly id: string;
  /** Is undefined if the source does not tell it. */
  readonly ttlSeconds: number | undefined;
  readonly origin?: LeaseOrigin;
}

/** Tells in which cluster and at which revision a key had its lease. A file has it as `CLUSTER@REVISION`. */
export interface LeaseOrigin {
  readonly clusterId: bigint;
  readonly revision: number;
}

export const originText = ({ clusterId, revision }: LeaseOrigin): string => `${clusterId.toString(16)}@${revision}`;

export function parseOrigin(text: string): LeaseOrigin | undefined {
  const [, cluster, revision] = /^([\da-f]{1,16})@([1-9]\d{0,15})$/.exec(text) ?? [];
  return cluster === undefined ? undefined : { clusterId: BigInt(`0x${cluster}`), revision: Number(revision) };
}

/** No cluster knows the TTL of a lease that has ended. Its keys must still expire, as they do after a restore. */
export const endedLeaseSeconds = 60;

/** With `without`, the keys lose their leases. With `unknown`, the source cannot tell the TTLs. */
export type TtlSource = LeaseTtls | 'without' | 'unknown';

export async function recordOf(
  { key, value, lease }: StoredKey,
  ttls: TtlSource,
  warnings: Warnings,
): Promise<KeyRecord> {
  if (lease === 0n || ttls === 'without') return { key, value, lease: undefined };
  const id = lease.toString(16);
  if (ttls === 'unknown') {
    warnings.add('ttlNotExported', key);
    return { key, value, lease: { id, ttlSeconds: undefined } };
  }
  const seconds = await ttls.secondsOf(lease);
  if (seconds === undefined) warnings.add('sourceLeaseEnded', key);
  return { key, value, lease: { id, ttlSeconds: seconds ?? endedLeaseSeconds } };
}
