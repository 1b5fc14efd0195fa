import { assert, latin1ToBytes, readUint64BE, type Steps } from '@quorate/base';
import { BucketId, MetaKey } from '@quorate/storage';
import { restoreBatchMax } from './key-index/key-index.ts';
import { MvccStore, type StoreDeps, type StoreOptions } from './store.ts';

/** A step reads records until they have this size together. */
const stepBytes = 1 << 20;

/**
 * Opens the store with the data of the backend. It reads every record once, in slices, and resumes an unfinished
 * compaction. The lessor must be restored before, because this function attaches the keys to their leases.
 */
export async function openStore(deps: StoreDeps, options: StoreOptions = {}): Promise<MvccStore> {
  return (await loadStore(deps, options))();
}

/** Does the long part of {@link openStore}, which does not use the lessor. @returns a function that does the rest */
export async function loadStore(deps: StoreDeps, options: StoreOptions): Promise<() => MvccStore> {
  const store = new MvccStore(deps, options);
  const compacted = readCompactRevision(store, MetaKey.finishedCompactRevision) ?? -1;
  const scheduled = readCompactRevision(store, MetaKey.scheduledCompactRevision) ?? 0;
  const leases = new Map<number, bigint>();
  const lastMain = await store.slices.finishSteps(readRecords(store, leases));
  await store.slices.finishSteps(store.index.restoreOrder());
  return () => {
    for (const [id, lease] of leases) store.restoreLease(id, lease);
    store.finishRestore(Math.max(1, lastMain, compacted, scheduled), compacted, scheduled);
    return store;
  };
}

/**
 * Adds all records to the index.
 * @param leases receives the leases by key id. The last put of a key decides.
 * @returns the newest main revision
 */
function* readRecords({ backend, index, fields, superseded }: MvccStore, leases: Map<number, bigint>): Steps<number> {
  const leasesInBatch = new BigInt64Array(restoreBatchMax);
  const lengthsInBatch = new Uint32Array(restoreBatchMax);
  const finishRecord = (id: number, place: number) => {
    superseded.count(id, index.main(id), !index.isLive(id), lengthsInBatch[place] as number);
    const lease = leasesInBatch[place] as bigint;
    if (lease !== 0n) leases.set(id, lease);
    else if (leases.size > 0) leases.delete(id);
  };
  let lastMain = 1;
  let fromMain = 1;
  let fromSub = 0;
  for (let isDone = false; !isDone; ) {
    let count = 0;
    let bytes = 0;
    isDone = true;
    backend.scanRevisions(fromMain, fromSub, Number.MAX_SAFE_INTEGER, (main, sub, tombstone, record) => {
      if (count === restoreBatchMax || bytes > stepBytes) {
        [fromMain, fromSub, isDone] = [main, sub, false];
        return false;
      }
      bytes += record.length;
      lastMain = main;
      fields.read(record);
      const { keyStart, keyEnd } = fields;
      // `snapshot restore --bump-revision` writes an empty KeyValue. It counts as a put of the empty key.
      if (!tombstone) index.restoreRecord(record, keyStart, keyEnd, main, sub, fields.create, fields.version || 1);
      else index.restoreRecord(record, keyStart, keyEnd, main, sub, 0, 0);
      lengthsInBatch[count] = record.length;
      leasesInBatch[count++] = tombstone ? 0n : fields.lease;
      return true;
    });
    yield;
    if (!index.finishBatch(finishRecord)) yield* index.growTable();
  }
  return lastMain;
}

/** Reads the revision of a started or finished compaction, which is stored as a 17-byte revision key. */
function readCompactRevision(store: MvccStore, name: string): number | undefined {
  const bytes = store.backend.get(BucketId.meta, latin1ToBytes(name));
  if (bytes === undefined) return undefined;
  const main = bytes.length >= 8 ? readUint64BE(bytes, 0) : Number.NaN;
  assert(Number.isSafeInteger(main), `meta ${name} is not a revision`);
  return main;
}
