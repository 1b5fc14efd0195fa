import { attempt, type DiskFile, ignoreDamage, SequentialWriter } from '@quorate/base';
import { type ChecksumRecord, findRecord, readChecksumRecords, visitSlots } from './checksum-records.ts';
import { encodeMetaPages } from './compact.ts';
import { openFile, readMeta } from './database-file.ts';
import type { DatabaseDeps } from './database-options.ts';
import { FileWindow, windowBytes } from './file-window.ts';
import { computeChecksums } from './load-checksums.ts';
import { decodeMeta, type Meta, metaBytes } from './meta.ts';
import { PageChecksums } from './page-checksums.ts';
import { PageSet } from './page-set.ts';
import { Slice } from './slice.ts';

/** A commit that a database file or its checksum file knows. */
export interface FoundCommit {
  readonly meta: Meta;
  /** Without a stamp, this says only that the structure is right. */
  readonly isIntact: boolean;
  /** The database opens at this commit. */
  readonly isCurrent: boolean;
  /** The checksum file has the commit. All commits there have one history. */
  readonly isRecorded: boolean;
}

/**
 * Finds the commits of a database that may be damaged, and checks their pages. It changes nothing.
 * @returns the commits of the checksum file from new to old, and then those of the meta pages
 * @throws CodedError bbolt/timeout, and errors of the disk
 */
export async function findCommits(deps: DatabaseDeps, path: string): Promise<FoundCommit[]> {
  const file = await openFile(deps, path, { readOnly: true, lockTimeoutMs: 0 });
  try {
    const slice = new Slice(deps.clock);
    const records = await readChecksumRecords(deps.disk, path);
    const current = await readMeta(file).catch(ignoreDamage);
    const position = current === undefined ? -1 : findRecord(records, current);
    const intact = await checkRecords(file, records, slice);
    const fits = ({ highWaterMark, pageSize }: Meta) => highWaterMark * pageSize <= file.size();
    const commits: FoundCommit[] = records
      .map(({ meta }, i) => ({
        meta,
        isIntact: intact[i] === true,
        isCurrent: i === position && fits(meta),
        isRecorded: true,
      }))
      .reverse();
    for (const meta of current === undefined ? [] : [current, ...(await olderMetas(file, current))]) {
      if (findRecord(records, meta) >= 0) continue;
      const isIntact = (await computeChecksums(file, meta, slice).catch(ignoreDamage)) !== undefined;
      commits.push({ meta, isIntact, isCurrent: meta === current && fits(meta), isRecorded: false });
      if (isIntact) break;
    }
    return commits;
  } finally {
    await file.close();
  }
}

/** Without a stamp, nothing shows whether an unfinished commit has reused the pages of the older meta page. */
async function olderMetas(file: DiskFile, { txid, pageSize }: Meta): Promise<Meta[]> {
  const bytes = new Uint8Array(pageSize + metaBytes);
  await file.read(bytes, 0);
  return [0, pageSize]
    .map((at) => attempt(() => decodeMeta(bytes, at)))
    .filter((meta) => typeof meta === 'object')
    .filter((meta) => meta.stamp !== undefined && meta.txid < txid);
}

/** Reads the file once, and tells for each record whether all its pages are there. */
async function checkRecords(file: DiskFile, records: readonly ChecksumRecord[], slice: Slice): Promise<boolean[]> {
  const pageSize = records[0]?.meta.pageSize;
  if (pageSize === undefined) return [];
  const slots = Math.floor(file.size() / pageSize);
  const actual = new PageChecksums(pageSize, slots);
  const window = new FileWindow(file);
  for (let position = 0; position < slots * pageSize; position += windowBytes)
    actual.compute(
      position / pageSize,
      await window.load(position, Math.min(windowBytes, slots * pageSize - position)),
    );
  const damaged = new PageSet(slots);
  const visitor = {
    added: (id: number, checksum: number) => {
      if (id >= slots || actual.get(id) !== checksum) damaged.add(id);
    },
    removed: (id: number) => damaged.delete(id),
  };
  const intact: boolean[] = [];
  for (const record of records) {
    await visitSlots(record, visitor, slice);
    intact.push(damaged.size === 0);
  }
  return intact;
}

/** Writes a new database file that opens at one commit of another file. */
export async function copyCommit({ disk }: DatabaseDeps, from: string, meta: Meta, to: string): Promise<void> {
  const sizeBytes = meta.highWaterMark * meta.pageSize;
  const source = await disk.open(from);
  try {
    const target = await disk.open(to, { write: true, create: true, exclusive: true });
    const copy = async (writer: SequentialWriter) => {
      await writer.append(encodeMetaPages(meta));
      const window = new FileWindow(source);
      for (let position = 2 * meta.pageSize; position < sizeBytes; position += windowBytes)
        await writer.append(await window.load(position, Math.min(windowBytes, sizeBytes - position)));
    };
    await SequentialWriter.run(target, 0, copy)
      // The file may have lost free pages at its end.
      .then(() => target.truncate(sizeBytes))
      .then(() => target.sync())
      .finally(() => target.close());
  } finally {
    await source.close();
  }
}
