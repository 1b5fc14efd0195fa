import { type Disk, type DiskFile, Parity } from '@quorate/base';
import { checkPages } from './check.ts';
import { findRecord, readChecksumRecords, type StampedMeta, updaterOf, visitSlots } from './checksum-records.ts';
import { bboltError } from './errors.ts';
import { readFreelist } from './freelist.ts';
import type { KeptCommit } from './kept-commits.ts';
import { type CommitMark, type Meta, noMark } from './meta.ts';
import { OrderCheck } from './order-check.ts';
import { PageChecksums } from './page-checksums.ts';
import { reachablePages } from './reachable.ts';
import type { Slice } from './slice.ts';

/** The checksums of the commit at which a database opens. */
export interface LoadedChecksums {
  readonly checksums: PageChecksums;
  readonly meta: StampedMeta;
  readonly kept: readonly KeptCommit[];
  /** Describes the checksum file, if it has the commit. */
  readonly saved?: {
    readonly databasePath: string;
    readonly firstEnd: number;
    readonly end: number;
    readonly newestMark: CommitMark;
    readonly completedMark: CommitMark;
  };
}

/** Reads the checksums of a commit from the checksum file. @returns undefined if the file lacks them */
export async function loadChecksums(
  disk: Disk,
  databasePath: string,
  meta: Meta,
  slice: Slice,
): Promise<LoadedChecksums | undefined> {
  const records = await readChecksumRecords(disk, databasePath);
  const position = findRecord(records, meta);
  const [first, own, newest] = [records[0], records[position], records.at(-1)];
  if (first === undefined || own === undefined || newest === undefined) return undefined;
  const checksums = new PageChecksums(meta.pageSize, meta.highWaterMark);
  const kept: KeptCommit[] = [];
  const { added, removed } = updaterOf(checksums);
  let lacksParities = false;
  const addSlot: typeof added = (id, checksum, parity) => {
    lacksParities ||= parity === Parity.unknown;
    added(id, checksum, parity);
  };
  for (const record of records.slice(0, position + 1)) {
    await visitSlots(record, { added: addSlot, removed }, slice);
    if (own.keptTxids.includes(record.meta.txid)) kept.push({ meta: record.meta, used: checksums.used.copy() });
  }
  if (checksums.digest !== own.meta.stamp.digest) return undefined;
  // The next commit rewrites a file that lacks any parity, when the start has read the parities from the pages.
  const end = lacksParities ? 0 : own.end;
  // A commit begins only when the commit before it is complete.
  const completed = newest === own || newest.isConfirmed ? newest : (records.at(-2) ?? own);
  const [newestMark, completedMark] = [newest.meta.stamp.mark, completed.meta.stamp.mark];
  const saved = { databasePath, firstEnd: first.end, end, newestMark, completedMark };
  return { checksums, meta: own.meta, kept, saved };
}

/**
 * Reads all pages of a commit, and computes their checksums. The stamp proves that the pages are intact. Without a
 * stamp, only their structure can be checked.
 * @throws CodedError bbolt/corrupt
 */
export async function computeChecksums(
  file: DiskFile,
  meta: Meta,
  slice: Slice,
  onProgress?: (share: number) => void,
): Promise<LoadedChecksums> {
  const { pageSize, highWaterMark, freelistId, stamp } = meta;
  const checksums = new PageChecksums(pageSize, highWaterMark);
  const order = stamp === undefined ? new OrderCheck(highWaterMark) : undefined;
  await reachablePages({ ...meta, file }, slice, onProgress, (page) => {
    checksums.add(page.id, page.bytes);
    order?.add(page);
  });
  if (freelistId !== undefined)
    checksums.add(freelistId, (await readFreelist(file, pageSize, freelistId, highWaterMark)).bytes);
  if (order?.isSuspicious === true) {
    const [problem] = (await checkPages({ ...meta, file, freeIds: undefined, freelist: undefined }, slice)).errors;
    if (problem !== undefined) throw bboltError('bbolt/corrupt', problem);
  }
  const { digest } = checksums;
  if (stamp !== undefined && stamp.digest !== digest)
    throw bboltError('bbolt/corrupt', `the pages of transaction ${meta.txid} do not match its checksum`);
  return { checksums, meta: { ...meta, stamp: stamp ?? { digest, mark: noMark } }, kept: [] };
}
