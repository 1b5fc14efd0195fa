import type { ErrorSymbol, etcdserverpb, mvccpb } from '@quorate/api';
import { latin1FromBytes } from '@quorate/base';
import type { KeyValueRequest, KeyValueResponse } from '../history/history.ts';
import { SortedMap } from './sorted-map.ts';

/** The existing keys. Their key-value pairs are immutable. */
export type Keys = SortedMap<mvccpb.KeyValue>;

/** The complete immutable state that determines the next response, except the past revisions for historical reads. */
export interface ModelState {
  /** An empty store has revision 1. */
  readonly revision: number;
  /** The value is -1 before the first compaction. */
  readonly compactRevision: number;
  readonly keys: Keys;
  /** Existing leases, by decimal ID. */
  readonly leases: SortedMap<true>;
  /** Active alarms, as `type:member`. */
  readonly alarms: SortedMap<true>;
}

export type ModelRequest =
  | KeyValueRequest
  | { readonly method: 'lease-grant'; readonly message: etcdserverpb.LeaseGrantRequest }
  | { readonly method: 'lease-revoke'; readonly message: etcdserverpb.LeaseRevokeRequest }
  | { readonly method: 'alarm'; readonly message: etcdserverpb.AlarmRequest };

/** The result of a request. A rejected request changes nothing. */
export interface Applied {
  readonly state: ModelState;
  /** The events, in order, all at the revision of the new state; empty when the revision did not change. */
  readonly events: readonly mvccpb.Event[];
  readonly error: ErrorSymbol | undefined;
  /** The response of a KV request that succeeded. Its header contains only the revision. */
  readonly response: KeyValueResponse | undefined;
}

/** Returns the keys of a past revision, undefined when it is unknown. */
export type Past = (revision: number) => Keys | undefined;

export const emptyKeys: Keys = SortedMap.empty(hashKeyValue);

export const initialState: ModelState = {
  revision: 1,
  compactRevision: -1,
  keys: emptyKeys,
  leases: SortedMap.empty<true>(() => 1),
  alarms: SortedMap.empty<true>(() => 1),
};

function hashKeyValue({ createRevision, modRevision, version }: mvccpb.KeyValue): number {
  return Math.imul(modRevision, 0x85eb_ca6b) ^ Math.imul(version, 0xc2b2_ae35) ^ createRevision;
}

/**
 * Returns the key-value pairs of an interval of the API in key order. Without a range end the interval contains only
 * the key; the range end `\0` means all keys from the key on.
 */
export function pairsIn(keys: Keys, { key, rangeEnd }: { key: Uint8Array; rangeEnd: Uint8Array }): mvccpb.KeyValue[] {
  const from = latin1FromBytes(key);
  if (rangeEnd.length === 0) return keys.values(from, `${from}\0`);
  return keys.values(from, isOpenEnd(rangeEnd) ? undefined : latin1FromBytes(rangeEnd));
}

export function isInInterval(text: string, from: string, rangeEnd: Uint8Array): boolean {
  if (rangeEnd.length === 0) return text === from;
  return text >= from && (isOpenEnd(rangeEnd) || text < latin1FromBytes(rangeEnd));
}

function isOpenEnd(rangeEnd: Uint8Array): boolean {
  return rangeEnd.length === 1 && rangeEnd[0] === 0;
}

/** Returns all puts that a request may execute, in either branch. */
export function putsOf(request: ModelRequest): etcdserverpb.PutRequest[] {
  if (request.method === 'put') return [request.message];
  if (request.method !== 'txn') return [];
  return [...request.message.success, ...request.message.failure].flatMap(
    ({ requestPut, requestTxn }) =>
      requestPut ?? (requestTxn === undefined ? [] : putsOf({ method: 'txn', message: requestTxn })),
  );
}
