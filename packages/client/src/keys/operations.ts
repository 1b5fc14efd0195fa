import { encodeUtf8Shared, etcdserverpb } from '@quorate/api';
import { assert } from '@quorate/base';
import { choose, leaseIdOf } from '../arguments.ts';
import type { CallOptions } from '../connection/call-types.ts';
import { InvalidRequestError } from '../errors.ts';
import { isKey, type Key, type KeySelector } from '../key-selector.ts';
import { text, type ValueCodec } from './codecs.ts';
import type { KeyValue, KeyValueReader } from './key-value.ts';
import type { Namespace } from './namespace.ts';

const { RangeRequest, PutRequest, DeleteRangeRequest, SortOrder, SortTarget } = etcdserverpb;

/** Filters and sorts the keys of a range. */
export interface RangeFilters {
  /** Reads no values. The property `value` is then undefined. */
  readonly keysOnly?: boolean | undefined;
  /** The field to sort by. The default is the key. */
  readonly sortBy?: 'key' | 'version' | 'createRevision' | 'modRevision' | 'value' | undefined;
  readonly order?: 'ascending' | 'descending' | undefined;
  /** The maximum number of keys; 0 means no limit. */
  readonly limit?: number | undefined;
  /** The four revision limits are inclusive. */
  readonly minModRevision?: number | undefined;
  readonly maxModRevision?: number | undefined;
  readonly minCreateRevision?: number | undefined;
  readonly maxCreateRevision?: number | undefined;
}

/** The settings of a put. They also apply to a put in a transaction. */
export interface PutSettings {
  /**
   * The key expires after this time, unless it is put again. The cluster raises a shorter time to its minimum TTL,
   * which is at least one second. The client grants a lease for the key, and renews it for the key's next put
   * with the same `ttlSeconds`.
   */
  readonly ttlSeconds?: number | undefined;
  /** The key expires with this lease. Without a lease, the key does not expire. */
  readonly lease?: bigint | { readonly id: bigint } | undefined;
  /** The key keeps its current lease. */
  readonly keepLease?: boolean | undefined;
  /** Returns the key as it was before the put. */
  readonly previous?: boolean | undefined;
}

/** The options of `put`. */
export interface PutOptions extends CallOptions, PutSettings {
  /**
   * Writes only if the key's last change has this revision. 0 means that the key must not exist. With any other
   * revision, the client may send the put again after a lost response, because the condition cannot be true twice.
   */
  readonly ifRevision?: number;
}

/** The settings of a delete. They also apply to a delete in a transaction. */
export interface DeleteSettings {
  /** Returns the deleted keys. */
  readonly previous?: boolean | undefined;
}

/** The result of a range in a transaction. */
export interface RangeResult<Value> {
  readonly entries: readonly KeyValue<Value>[];
  /** The number of keys in the range. The limit and the revision filters do not affect this number. */
  readonly count: number;
}

/** The result of a put. */
export interface PutResult<Value> {
  readonly revision: number;
  /** The key before the put, if `previous` was set and the key existed. */
  readonly previous: KeyValue<Value> | undefined;
}

/** The result of a delete. */
export interface DeleteResult<Value> {
  readonly revision: number;
  /** The number of deleted keys. */
  readonly deleted: number;
  /** The deleted keys, if `previous` was set. */
  readonly previous: readonly KeyValue<Value>[];
}

export const noFilters: RangeFilters = {};

const sortTargets = {
  key: SortTarget.KEY,
  version: SortTarget.VERSION,
  createRevision: SortTarget.CREATE,
  modRevision: SortTarget.MOD,
  value: SortTarget.VALUE,
} as const;

/** Also understands the short forms of other libraries, such as `desc`. */
export function isDescending({ order }: RangeFilters): boolean {
  return /^desc/i.test(order ?? '');
}

export function rangeRequest(
  namespace: Namespace,
  selector: KeySelector,
  filters: RangeFilters,
): etcdserverpb.RangeRequest {
  // Assignments to a complete message are much faster here than an object with spread parts.
  const request = RangeRequest.create();
  const { key, rangeEnd } = namespace.rangeOf(selector);
  request.key = key;
  request.rangeEnd = rangeEnd;
  if (filters === noFilters) return request;
  const { sortBy, order } = filters;
  request.keysOnly = filters.keysOnly === true;
  request.limit = Number.isFinite(filters.limit) ? (filters.limit as number) : 0;
  if (sortBy !== undefined || order !== undefined) {
    request.sortTarget = choose('sortBy', sortBy ?? 'key', sortTargets);
    request.sortOrder = isDescending(filters) ? SortOrder.DESCEND : SortOrder.ASCEND;
  }
  request.minModRevision = filters.minModRevision ?? 0;
  request.maxModRevision = filters.maxModRevision ?? 0;
  request.minCreateRevision = filters.minCreateRevision ?? 0;
  request.maxCreateRevision = filters.maxCreateRevision ?? 0;
  return request;
}

/** Rejects a range, of which the caller would get only the first key. */
export function getRequest(namespace: Namespace, key: Key): etcdserverpb.RangeRequest {
  if (typeof key === 'object' && key !== null && !isKey(key))
    throw new InvalidRequestError('get reads one key; use range for a selector');
  return rangeRequest(namespace, key, noFilters);
}

export function putRequest<Value>(
  { namespace, codec }: { readonly namespace: Namespace; readonly codec: ValueCodec<Value> },
  key: Key,
  value: Value,
  { lease = 0n, keepLease, previous }: PutSettings,
): etcdserverpb.PutRequest {
  const request = PutRequest.create();
  request.key = namespace.keyOf(key);
  const isText = codec === text && typeof value === 'string' && value.isWellFormed();
  request.value = isText ? encodeUtf8Shared(value) : codec.encode(value);
  request.lease = typeof lease === 'bigint' ? lease : leaseIdOf(lease);
  request.ignoreLease = keepLease === true;
  request.prevKv = previous === true;
  return request;
}

export function deleteRequest(
  namespace: Namespace,
  selector: KeySelector,
  settings: DeleteSettings,
): etcdserverpb.DeleteRangeRequest {
  return DeleteRangeRequest.create({ ...namespace.strictRangeOf('the delete', selector), prevKv: settings.previous });
}

/** Every response has a header. */
export function revisionOf(response: { readonly header: etcdserverpb.ResponseHeader | undefined }): number {
  return response.header?.revision ?? 0;
}

export function readRange<Value>(
  reader: KeyValueReader<Value>,
  { kvs, count }: etcdserverpb.RangeResponse,
): RangeResult<Value> {
  return { entries: kvs.map((kv) => reader.read(kv)), count };
}

export function readPut<Value>(
  reader: KeyValueReader<Value>,
  response: etcdserverpb.PutResponse,
  revision: number = revisionOf(response),
): PutResult<Value> {
  const { prevKv } = response;
  return { revision, previous: prevKv === undefined ? undefined : reader.read(prevKv) };
}

export function readDelete<Value>(
  reader: KeyValueReader<Value>,
  response: etcdserverpb.DeleteRangeResponse,
  revision: number = revisionOf(response),
): DeleteResult<Value> {
  const { deleted, prevKvs } = response;
  return { revision, deleted, previous: prevKvs.map((kv) => reader.read(kv)) };
}

/** Returns the part of a response that belongs to the request. */
export function partOf<Part>(part: Part | undefined): Part {
  assert(part !== undefined, 'the response to a transaction has the parts of its operations');
  return part;
}
