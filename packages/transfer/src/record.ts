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
