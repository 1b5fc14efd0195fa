import type { etcdserverpb } from '@quorate/api';
import { crc32c } from '@quorate/base';
import { isRestoreMarker, KeyValueFields, withNestedTxns } from '@quorate/state-machine';
import type { History } from './history.ts';
import type { StoredRecord } from './record-leaves.ts';
import type { Request } from './salvaged-log.ts';

/** Returns the puts and deletes that a request may make, in all branches of a transaction. */
export function writesOf({ put, deleteRange, txn }: Partial<Request>) {
  const operations = (txn === undefined ? [] : withNestedTxns(txn)).flatMap((one) => [...one.success, ...one.failure]);
  const puts: etcdserverpb.PutRequest[] = [put ?? [], operations.flatMap(({ requestPut }) => requestPut ?? [])].flat();
  const deletes: etcdserverpb.DeleteRangeRequest[] = [
    deleteRange ?? [],
    operations.flatMap(({ requestDeleteRange }) => requestDeleteRange ?? []),
  ].flat();
  return { puts, deletes };
}

/** A read at a revision can make a whole transaction fail. */
export const readsPast = ({ txn }: Request): boolean =>
  txn !== undefined &&
  withNestedTxns(txn).some((one) => [...one.success, ...one.failure].some((op) => op.requestRange?.revision));

/** Two puts with the same key and value have the same fingerprint, in a request and in a record. */
export const fingerprintOf = ({ key, value }: { readonly key: Uint8Array; readonly value: Uint8Array }): number =>
  (crc32c(0, key) >>> 12) * 2 ** 32 + (crc32c(0, value) >>> 0);

export function fingerprintOfRecord({ key, value }: StoredRecord): number {
  const { valueStart, valueEnd } = new KeyValueFields().read(value);
  return fingerprintOf({ key, value: value.subarray(valueStart, valueEnd) });
}

const lastRevisions = 16;

/** Returns the fingerprints of the last puts of a history. */
export function lastPutsOf(history: History): Set<number> {
  const puts = new Set<number>();
  for (const record of history.records(Math.max(0, history.lastSeen - lastRevisions), Infinity))
    if (!record.isTombstone && !isRestoreMarker(record.value)) puts.add(fingerprintOfRecord(record));
  return puts;
}
