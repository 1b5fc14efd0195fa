// A bare key is a KeyValue without its value and its lease. `keys_only` returns bare keys, and the index has their
// data.
import { etcdserverpb } from '@quorate/api';
import { recordLengthOf, writeRecordHead } from './key-value.ts';
import type { KeyMetadata, StoreState } from './store-state.ts';

export const wantsBareKeys = (request: etcdserverpb.RangeRequest | undefined): boolean =>
  request?.keysOnly === true && request.sortTarget !== etcdserverpb.SortTarget.VALUE;

export const bareKeyLength = (
  { index }: StoreState,
  id: number,
  mod: number,
  { create, version }: KeyMetadata,
): number => recordLengthOf(index.keyLength(id), create, mod, version, 0, 0n);

/** Returns the position after the bare key. */
export function writeBareKey(
  { index }: StoreState,
  id: number,
  mod: number,
  { create, version }: KeyMetadata,
  target: Uint8Array,
  position: number,
): number {
  const start = index.keyStart(id);
  return writeRecordHead(
    index.keyChunk(id),
    start,
    start + index.keyLength(id),
    create,
    mod,
    version,
    target,
    position,
  );
}
