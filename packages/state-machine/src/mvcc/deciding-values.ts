import { etcdserverpb } from '@quorate/api';
import { intervalEnd } from './interval.ts';
import type { MvccStore } from './store.ts';

/** The reads block the event loop, and the entry repeats them. So there are few, unless damage is known. */
const keysMax = { intact: 4, damaged: 1024 };

/**
 * Reads the values that decide what a write changes: those that it compares, and those that a put keeps. A member that
 * cannot read them when it applies the entry must stop, so it should refuse the request before it proposes it.
 * @throws CodedError bbolt/corrupt
 */
export function readDecidingValues(store: MvccStore, request: etcdserverpb.TxnRequest): void {
  readWithin(store, request, { keys: 0 });
}

function readWithin(store: MvccStore, request: etcdserverpb.TxnRequest, visited: { keys: number }): void {
  for (const { target, key, rangeEnd } of request.compare)
    if (target === etcdserverpb.CompareTarget.VALUE) readRange(store, key, rangeEnd, visited);
  for (const operations of [request.success, request.failure]) {
    for (const { requestPut, requestTxn } of operations) {
      if (requestPut?.ignoreValue === true) readRange(store, requestPut.key, undefined, visited);
      else if (requestTxn !== undefined) readWithin(store, requestTxn, visited);
    }
  }
}

function readRange(store: MvccStore, key: Uint8Array, rangeEnd: Uint8Array | undefined, visited: { keys: number }) {
  const { index, backend } = store;
  const limit = backend.protection?.damagedPages.length ? keysMax.damaged : keysMax.intact;
  const read = (id: number) => {
    if (++visited.keys > limit) return false;
    if (id !== 0 && index.isLive(id)) store.record(index.main(id), index.sub(id));
    return true;
  };
  const end = rangeEnd && intervalEnd(rangeEnd);
  if (end === undefined) read(index.find(key));
  else index.scan(key, end, read);
}
