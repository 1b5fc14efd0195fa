import { latin1ToBytes, openEnd as openTextEnd } from '@quorate/base';
import { openEnd } from './key-index/index.ts';
import type { StoreState } from './store-state.ts';

/** By default a search visits at most this many keys and revisions. That costs less than the creation of a watcher. */
export const firstChangeVisitsMax = 256;

/** See `History.findFirstChange`. It reads only the index. */
export function findFirstChange(
  store: StoreState,
  key: string,
  end: string,
  from: number,
  visitsMax = firstChangeVisitsMax,
): number {
  const { index, currentRevision } = store;
  // The index may have dropped the changes of the compacted revision.
  if (from <= store.compactRevision || store.isSuspended) return from;
  let first = currentRevision + 1;
  // A short history is cheaper to read than to search.
  let visitsLeft = Math.min(visitsMax, 2 * (first - from));
  const visitRevision = (main: number) => {
    if (main >= from) first = Math.min(first, main);
    return --visitsLeft > 0 && main > from;
  };
  const visitKey = (id: number) => {
    index.forEachRevision(id, visitRevision);
    return visitsLeft > 0;
  };
  const start = latin1ToBytes(key);
  if (end !== '') index.scan(start, end === openTextEnd ? openEnd : latin1ToBytes(end), visitKey);
  else {
    const id = index.find(start);
    if (id !== 0) visitKey(id);
  }
  return visitsLeft > 0 ? first : from;
}
