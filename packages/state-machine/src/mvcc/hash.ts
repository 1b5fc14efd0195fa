import type { ErrorSymbol } from '@quorate/api';
import { crc32c, joinCrc32c, latin1ToBytes } from '@quorate/base';
import { writeRevisionKey } from '@quorate/storage';
import { BackgroundSlices, type LongWork } from './background-slices.ts';
import type { KeyHashResult } from './compaction-hashes.ts';
import { firstKey } from './interval.ts';
import { openEnd } from './key-index/index.ts';
import { RecordDigests } from './record-digests.ts';
import { scanRecords } from './scan-records.ts';
import type { StoreState } from './store-state.ts';
import { hasDamage } from './stored-record.ts';

type Hashes = Pick<KeyHashResult, 'hash' | 'otherHash'>;

const recordsPerClockCheck = 64;
/** A digest takes 40 bytes, which is too much for records of a smaller mean size. */
const digestedBytesMin = 1024;

/**
 * Computes the response to HashKV. If a compaction has hashed the revision, it returns that hash with the compacted
 * revision before it. Like etcd, it also does so for revision 0 after a compaction at 0. Otherwise see
 * {@link hashAtRevision}.
 */
export async function hashKeys(store: StoreState, revision: number): Promise<KeyHashResult | ErrorSymbol> {
  const stored = store.compactionHashes.find(revision);
  if (stored !== undefined) return { ...stored, currentRevision: store.currentRevision };
  return hashAtRevision(store, revision);
}

/**
 * Computes the hash that a compaction at `revision` stores. `compactRevision` is the previous compacted revision. Call
 * it before the compaction removes anything from the index. Returns undefined when the work is cancelled.
 */
export async function hashForCompaction(
  store: StoreState,
  revision: number,
  compactRevision: number,
  work: LongWork,
): Promise<Hashes | undefined> {
  const { compactionHashes, index, superseded } = store;
  const { digests } = compactionHashes;
  compactionHashes.digests = undefined;
  const isWorthIt = index.keyCount <= store.digestsMax && superseded.allLiveBytes >= index.liveCount * digestedBytesMin;
  if (!isWorthIt || hasDamage(store) || !(await hasKeyAt(store, revision)))
    return hashInBothModes(store, revision, compactRevision, true, work);
  const [known, next] = [digests?.revision === compactRevision ? digests : undefined, new RecordDigests(revision)];
  const hash = await hashRecords(store, revision, compactRevision, false, work, { known, next });
  if (hash === undefined) return undefined;
  compactionHashes.digests = next;
  return { hash };
}

/**
 * Computes etcd's hash by revision: the CRC-32C of `key` and of the keys and values of all records with main <=
 * `revision`, in order. At or below the compacted revision, only records that are the state at `revision` count, and
 * tombstones at the compacted revision do not.
 *
 * Members of etcd 3.4.34, 3.5.16 and later with the same compacted revision return the same hash. The function works in
 * slices at a pinned revision.
 *
 * @param revision 0 for the current revision
 */
async function hashAtRevision(store: StoreState, revision: number): Promise<KeyHashResult | ErrorSymbol> {
  const { compactRevision, currentRevision } = store;
  const hashRevision = revision === 0 ? currentRevision : revision;
  if (revision !== 0 && revision < compactRevision) return 'ErrGRPCCompacted';
  if (hashRevision > currentRevision) return 'ErrGRPCFutureRev';
  // The hash includes records that a later compaction would delete.
  const pin = store.pins.add(compactRevision);
  const startedMs = store.clock.nowMs();
  try {
    const work = { slices: new BackgroundSlices(store, () => false), isCancelled: () => pin.isBroken };
    const hashes = await hashInBothModes(store, hashRevision, compactRevision, false, work);
    return hashes === undefined ? 'ErrGRPCCompacted' : { ...hashes, compactRevision, hashRevision, currentRevision };
  } finally {
    store.pins.release(pin);
    store.metrics.hashSeconds.observe((store.clock.nowMs() - startedMs) / 1000);
  }
}

/** Computes the hash for a compaction or for a request, and also the other one where the two differ. */
async function hashInBothModes(
  store: StoreState,
  revision: number,
  compactRevision: number,
  inCompaction: boolean,
  work: LongWork,
): Promise<Hashes | undefined> {
  const isEmpty = !(await hasKeyAt(store, revision));
  // Only a compaction counts a tombstone at its own revision as a remaining record.
  const hashesDiffer = isEmpty && hasTombstoneAt(store, revision);
  const keepsAll = isEmpty && !(hashesDiffer && inCompaction);
  const hash = await hashRecords(store, revision, compactRevision, keepsAll, work);
  if (hash === undefined) return undefined;
  if (!hashesDiffer) return { hash };
  const otherHash = await hashRecords(store, revision, compactRevision, !keepsAll, work);
  return otherHash === undefined ? undefined : { hash, otherHash };
}

async function hashRecords(
  store: StoreState,
  hashRevision: number,
  compactRevision: number,
  keepsAll: boolean,
  work: LongWork,
  digests?: { readonly known: RecordDigests | undefined; readonly next: RecordDigests },
): Promise<number | undefined> {
  const { index, fields } = store;
  const recordKey = new Uint8Array(18);
  let crc = crc32c(0, latin1ToBytes('key'));
  if (digests?.known !== undefined) crc = await digests.known.moveTo(digests.next, store, crc, work);
  /** Returns the id of the key if the record is its state, and otherwise 0. */
  const idIfState = (main: number, sub: number, record: Uint8Array): number => {
    fields.read(record);
    const id = index.find(record, fields.keyStart, fields.keyEnd);
    // Even when all records count, those that a running compaction is about to delete do not.
    const exists = id !== 0 && index.findAt(id, keepsAll ? compactRevision : hashRevision);
    return exists && index.foundMain === main && index.foundSub === sub ? id : 0;
  };
  const span = { from: digests?.known?.revision ?? 0, to: hashRevision + 1 };
  await scanRecords(store, span, work, (main, sub, tombstone, record) => {
    const isOld = main <= compactRevision;
    const id = !tombstone && (isOld || digests !== undefined) ? idIfState(main, sub, record) : 0;
    if (isOld && id === 0) return;
    const length = writeRevisionKey(recordKey, 0, main, sub, tombstone);
    const isKept = digests !== undefined && id !== 0 && main < hashRevision;
    const sum = crc32c(crc32c(isKept ? 0 : crc, recordKey, 0, length), record);
    if (isKept) digests.next.add(main, sub, id, sum, length + record.length);
    crc = isKept ? joinCrc32c(crc, sum, length + record.length) : sum;
  });
  return work.isCancelled() ? undefined : crc;
}

function hasTombstoneAt(store: StoreState, revision: number): boolean {
  let found = false;
  store.backend.rangeRevisions(revision, 0, revision + 1, (_main, _sub, tombstone) => {
    found = tombstone;
    return !found;
  });
  return found;
}

async function hasKeyAt(store: StoreState, revision: number): Promise<boolean> {
  const { slices, index } = store;
  if (revision === store.currentRevision && !store.isSuspended) return index.liveCount > 0;
  let start: Uint8Array = firstKey;
  let found = false;
  await slices.finish((slice) => {
    let isDone = true;
    let visited = 0;
    index.scan(start, openEnd, (id) => {
      if (++visited % recordsPerClockCheck === 0 && slice.isOver()) {
        start = index.keyBytes(id);
        isDone = false;
        return false;
      }
      found = index.findAt(id, revision);
      return !found;
    });
    return isDone;
  });
  return found;
}
