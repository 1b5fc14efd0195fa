import type { ErrorSymbol } from '@quorate/api';
import type { Slice } from '@quorate/base';
import type { KeyHashResult } from './compaction-hashes.ts';
import { firstKey } from './interval.ts';
import { openEnd } from './key-index/index.ts';
import type { LongWork } from './long-work.ts';
import { RecordDigests } from './record-digests.ts';
import { RecordHasher } from './record-hasher.ts';
import { RecordScan } from './record-scan.ts';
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
  if (!isWorthIt || hasDamage(store) || !(await hasKeyAt(store, revision, work)))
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
    const work: LongWork = {
      slices: { run: (step) => store.slices.run(step, 'hash') },
      isCancelled: () => pin.isBroken,
    };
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
  const isEmpty = !(await hasKeyAt(store, revision, work));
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
  // Even when all records count, those that a running compaction is about to delete do not.
  const hasher = new RecordHasher(store, compactRevision, keepsAll ? compactRevision : hashRevision, digests?.next);
  if (digests?.known !== undefined) hasher.crc = await digests.known.moveTo(digests.next, store, hasher.crc, work);
  await new RecordScan(store.backend, hasher).run(digests?.known?.revision ?? 0, hashRevision + 1, work);
  return work.isCancelled() ? undefined : hasher.crc;
}

function hasTombstoneAt(store: StoreState, revision: number): boolean {
  let found = false;
  store.backend.rangeRevisions(revision, 0, revision + 1, (_main, _sub, tombstone) => {
    found = tombstone;
    return !found;
  });
  return found;
}

async function hasKeyAt(store: StoreState, revision: number, { slices }: LongWork): Promise<boolean> {
  const { index } = store;
  if (revision === store.currentRevision && !store.isSuspended) return index.liveCount > 0;
  let start: Uint8Array = firstKey;
  let found = false;
  const search = (slice: Slice) => {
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
  };
  while (!(await slices.run(search)));
  return found;
}
