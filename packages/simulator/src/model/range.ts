import { etcdserverpb, type mvccpb } from '@quorate/api';
import { compareBytes, emptyBytes } from '@quorate/base';
import { type Keys, pairsIn } from './state.ts';

const { SortOrder, SortTarget } = etcdserverpb;

/** Returns the response of a range on one state of the keys, without its header. */
export function readRange(keys: Keys, request: etcdserverpb.RangeRequest): etcdserverpb.RangeResponse {
  const all = pairsIn(keys, request);
  const count = all.length;
  if (request.countOnly) return etcdserverpb.RangeResponse.create({ count, kvs: [] });
  const { limit } = request;
  let kvs = all.filter((keyValue) => passesFilter(keyValue, request));
  sort(kvs, request);
  const more = limit > 0 && kvs.length > limit;
  if (more) kvs = kvs.slice(0, limit);
  if (request.keysOnly) kvs = kvs.map((keyValue) => withoutValue(keyValue, request));
  return etcdserverpb.RangeResponse.create({ count, more, kvs });
}

function passesFilter(keyValue: mvccpb.KeyValue, request: etcdserverpb.RangeRequest): boolean {
  return (
    isWithin(keyValue.modRevision, request.minModRevision, request.maxModRevision) &&
    isWithin(keyValue.createRevision, request.minCreateRevision, request.maxCreateRevision)
  );
}

/** A bound of 0 means no bound. */
function isWithin(revision: number, min: number, max: number): boolean {
  return (min === 0 || revision >= min) && (max === 0 || revision <= max);
}

/** Equal values keep the order of their keys, also in descending order. */
function sort(kvs: mvccpb.KeyValue[], { sortOrder, sortTarget }: etcdserverpb.RangeRequest): void {
  if (sortOrder === SortOrder.NONE && sortTarget === SortTarget.KEY) return;
  const direction = sortOrder === SortOrder.DESCEND ? -1 : 1;
  kvs.sort((a, b) => direction * compareBy(sortTarget, a, b));
}

function compareBy(target: etcdserverpb.SortTarget, a: mvccpb.KeyValue, b: mvccpb.KeyValue): number {
  switch (target) {
    case SortTarget.VERSION:
      return a.version - b.version;
    case SortTarget.CREATE:
      return a.createRevision - b.createRevision;
    case SortTarget.MOD:
      return a.modRevision - b.modRevision;
    case SortTarget.VALUE:
      return compareBytes(a.value, b.value);
    default:
      return compareBytes(a.key, b.key);
  }
}

/** Removes the lease as well, unless the range read the values to sort by them. */
function withoutValue(keyValue: mvccpb.KeyValue, { sortTarget }: etcdserverpb.RangeRequest): mvccpb.KeyValue {
  return { ...keyValue, value: emptyBytes, lease: sortTarget === SortTarget.VALUE ? keyValue.lease : 0n };
}
