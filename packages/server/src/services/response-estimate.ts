import { etcdserverpb } from '@quorate/api';
import { emptyBytes } from '@quorate/base';
import type { MvccStore } from '@quorate/state-machine';
import type { Call } from '@quorate/transport';

/** The number of keys whose size is used to estimate the size of a range. */
const sampledKeys = 8;
/** Smaller responses are not reserved. */
const smallBytes = 64 * 1024;

/**
 * Reserves memory on the connection for a response that is created when an entry is applied. That response cannot wait
 * for the connection, so later calls on the connection wait as if it existed already.
 */
export function holdForResponse(call: Call, bytes: number): void {
  if (bytes > smallBytes) call.budget?.reserve(bytes);
}

/** Estimates the size of the key-values in a range from the average size of the first ones. */
export function rangeBytes(store: MvccStore, key: Uint8Array, rangeEnd: Uint8Array): number {
  if (rangeEnd.length === 0) return store.get(key)?.length ?? 0;
  const reader = store.openRange(etcdserverpb.RangeRequest.create({ key, rangeEnd, limit: sampledKeys }));
  if (typeof reader === 'string') return 0;
  reader.step(sampledKeys);
  const { kvs, count } = reader.result;
  reader.close();
  return kvs.length === 0 ? 0 : (reader.bufferedBytes / kvs.length) * count;
}

/** Estimates the largest response of a transaction. */
export function txnBytes(store: MvccStore, { success, failure }: etcdserverpb.TxnRequest): number {
  return Math.max(operationsBytes(store, success), operationsBytes(store, failure));
}

function operationsBytes(store: MvccStore, operations: readonly etcdserverpb.RequestOp[]): number {
  let bytes = 0;
  for (const { requestRange, requestPut, requestDeleteRange, requestTxn } of operations) {
    if (requestRange !== undefined && !requestRange.countOnly && !requestRange.keysOnly) {
      bytes += rangeBytes(store, requestRange.key, requestRange.rangeEnd);
    } else if (requestPut?.prevKv === true) {
      bytes += rangeBytes(store, requestPut.key, emptyBytes);
    } else if (requestDeleteRange?.prevKv === true) {
      bytes += rangeBytes(store, requestDeleteRange.key, requestDeleteRange.rangeEnd);
    } else if (requestTxn !== undefined) {
      bytes += txnBytes(store, requestTxn);
    }
  }
  return bytes;
}
