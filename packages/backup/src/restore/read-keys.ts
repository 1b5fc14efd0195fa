import { leasepb } from '@quorate/api';
import { latin1FromBytes, nextTurn } from '@quorate/base';
import { Database } from '@quorate/bbolt';
import { KeyValueFields, leaseKey } from '@quorate/state-machine';
import { BucketId, CommittedReader } from '@quorate/storage';
import type { RestoreDeps } from './contract.ts';

const recordsPerStep = 1_000;
const pageBytes = 1024 * 1024;

export interface RestoredKey {
  readonly key: Uint8Array;
  readonly value: Uint8Array;
  readonly lease: bigint;
}

export interface RestoredKeys {
  /** Yields the keys with a prefix in their order. */
  pages(prefix: Uint8Array): AsyncGenerator<RestoredKey[]>;
  /** Returns 0 if there is no such lease. */
  grantedSeconds(id: bigint): number;
}

/** Tells whether the key of a record begins with the prefix. */
export function hasPrefix(record: Uint8Array, { keyStart, keyEnd }: KeyValueFields, prefix: Uint8Array): boolean {
  return keyEnd - keyStart >= Math.max(1, prefix.length) && prefix.every((byte, i) => record[keyStart + i] === byte);
}

/** Opens a restored database for its last state. Only the keys that are asked for take memory. */
export async function withKeys<Result>(
  deps: RestoreDeps,
  path: string,
  work: (keys: RestoredKeys) => Promise<Result>,
): Promise<Result> {
  const database = await Database.open(deps, path, { readOnly: true, cacheBytesMax: 16 * pageBytes });
  const view = new CommittedReader(database.beginRead());
  const grantedSeconds = (id: bigint) => {
    const lease = view.get(BucketId.lease, leaseKey(id));
    return lease === undefined ? 0 : leasepb.Lease.decode(lease).ttl;
  };
  try {
    return await work({ pages: (prefix) => pagesOf(deps, view, prefix), grantedSeconds });
  } finally {
    view.close();
    await database.close();
  }
}

async function* pagesOf(
  { clock }: RestoreDeps,
  view: CommittedReader,
  prefix: Uint8Array,
): AsyncGenerator<RestoredKey[]> {
  const fields = new KeyValueFields();
  const revisions = new Map<string, readonly [main: number, sub: number]>();
  for (let from: readonly [number, number] | undefined = [0, 0]; from !== undefined; await nextTurn(clock)) {
    let count = 0;
    const [fromMain, fromSub]: readonly [number, number] = from;
    from = undefined;
    view.scanRevisions(fromMain, fromSub, Number.MAX_SAFE_INTEGER, (main, sub, isDelete, record) => {
      if (++count > recordsPerStep) from = [main, sub];
      else if (hasPrefix(record, fields.read(record), prefix)) {
        const key = latin1FromBytes(record, fields.keyStart, fields.keyEnd);
        if (isDelete) revisions.delete(key);
        else revisions.set(key, [main, sub]);
      }
      return from === undefined;
    });
  }
  let [page, bytes]: [RestoredKey[], number] = [[], 0];
  for (const key of [...revisions.keys()].sort()) {
    const record = view.getRevision(...(revisions.get(key) as [number, number])) as Uint8Array;
    const { keyStart, keyEnd, valueStart, valueEnd, lease } = fields.read(record);
    page.push({ key: record.subarray(keyStart, keyEnd), value: record.subarray(valueStart, valueEnd), lease });
    bytes += record.length;
    if (bytes < pageBytes && page.length < recordsPerStep) continue;
    yield page;
    [page, bytes] = [[], 0];
  }
  yield page;
}
