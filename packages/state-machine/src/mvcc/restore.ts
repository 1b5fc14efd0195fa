import { latin1ToBytes, readUint64BE, type Steps } from '@quorate/base';
import {
  BucketId,
  decodeDescent,
  descentKey,
  invalidRecord,
  MetaKey,
  type RevisionSpanVisitor,
} from '@quorate/storage';
import { restoreBatchMax } from './key-index/key-index.ts';
import { MvccStore, type StoreDeps, type StoreOptions } from './store.ts';

/** A step reads records until they have this size together. */
const stepBytes = 1 << 20;

/** Receives the step that loads the store, and the share of this step that is done, from 0 to 1. */
export type LoadProgress = (step: 'read' | 'sort', share: number) => void;

/**
 * Opens the store with the data of the backend. It reads every record once, in slices, and resumes an unfinished
 * compaction. The lessor must be restored before, because this function attaches the keys to their leases.
 */
export async function openStore(deps: StoreDeps, options: StoreOptions = {}): Promise<MvccStore> {
  return (await loadStore(deps, options))();
}

/** Does the long part of {@link openStore}, which does not use the lessor. @returns a function that does the rest */
export async function loadStore(
  deps: StoreDeps,
  options: StoreOptions,
  onProgress: LoadProgress = () => {},
): Promise<() => MvccStore> {
  const store = new MvccStore(deps, options);
  const compacted = readCompactRevision(store, MetaKey.finishedCompactRevision) ?? -1;
  const scheduled = readCompactRevision(store, MetaKey.scheduledCompactRevision) ?? 0;
  store.descent = decodeDescent(store.backend.get(BucketId.meta, descentKey));
  const leases = new Map<number, bigint>();
  const lastMain = await store.slices.finishSteps(readRecords(store, leases, onProgress));
  await store.slices.finishSteps(store.index.restoreOrder((share) => onProgress('sort', share)));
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
function* readRecords(
  { backend, index, fields, superseded }: MvccStore,
  leases: Map<number, bigint>,
  onProgress: LoadProgress,
): Steps<number> {
  const leasesInBatch = new Array<bigint>(restoreBatchMax).fill(0n);
  const lengthsInBatch = new Uint32Array(restoreBatchMax);
  const mainsInBatch = new Float64Array(restoreBatchMax);
  const tombstonesInBatch = new Uint8Array(restoreBatchMax);
  const finishRecord = (id: number, place: number) => {
    superseded.count(
      id,
      mainsInBatch[place] as number,
      tombstonesInBatch[place] === 1,
      lengthsInBatch[place] as number,
    );
    const lease = leasesInBatch[place] as bigint;
    if (lease !== 0n) leases.set(id, lease);
    else if (leases.size > 0) leases.delete(id);
  };
  let lastMain = 1;
  let fromMain = 1;
  let fromSub = 0;
  let isDone = false;
  let count = 0;
  let bytes = 0;
  const addRecord: RevisionSpanVisitor = (main, sub, tombstone, source, start, end) => {
    if (count === restoreBatchMax || bytes > stepBytes) {
      [fromMain, fromSub, isDone] = [main, sub, false];
      return false;
    }
    bytes += end - start;
    lastMain = main;
    const { keyStart, keyEnd, create, version, lease } = fields.read(source, start, end);
    // The marker of a restore has no version. It counts as a put of the empty key.
    index.restoreRecord(source, keyStart, keyEnd, main, sub, tombstone ? 0 : create, tombstone ? 0 : version || 1);
    mainsInBatch[count] = main;
    tombstonesInBatch[count] = tombstone ? 1 : 0;
    lengthsInBatch[count] = end - start;
    leasesInBatch[count++] = tombstone ? 0n : lease;
    return true;
  };
  while (!isDone) {
    [count, bytes, isDone] = [0, 0, true];
    const share = backend.scanCommitted?.(fromMain, fromSub, addRecord);
    if (share !== undefined) onProgress('read', share);
    else {
      backend.scanRevisions(fromMain, fromSub, Number.MAX_SAFE_INTEGER, (main, sub, tombstone, record) =>
        addRecord(main, sub, tombstone, record, 0, record.length),
      );
    }
    yield;
    if (!index.finishBatch(finishRecord)) yield* index.growTable(share);
  }
  return lastMain;
}

/** Reads the revision of a started or finished compaction, which is stored as a 17-byte revision key. */
function readCompactRevision(store: MvccStore, name: string): number | undefined {
  const bytes = store.backend.get(BucketId.meta, latin1ToBytes(name));
  if (bytes === undefined) return undefined;
  const main = bytes.length >= 8 ? readUint64BE(bytes, 0) : Number.NaN;
  if (!Number.isSafeInteger(main)) throw invalidRecord(`meta ${name} is not a revision`);
  return main;
}
