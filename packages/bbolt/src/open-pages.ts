import { type DiskFile, parentOf, silentLogger } from '@quorate/base';
import { CheckedCommits } from './checked-commits.ts';
import { initializeFile, isUninitialized, openFile, readMeta } from './database-file.ts';
import type { DatabaseDeps, DatabaseOptions } from './database-options.ts';
import { bboltError } from './errors.ts';
import { findFreePages } from './find-free-pages.ts';
import { FreePages } from './free-pages.ts';
import { computeChecksums, type LoadedChecksums, loadChecksums } from './load-checksums.ts';
import type { Meta } from './meta.ts';
import { Pager } from './pager.ts';
import { Slice } from './slice.ts';

const defaultPageSize = 4096;
const defaultCacheBytes = 128 * 1024 * 1024;

/** An open and locked file at its last commit. */
export interface OpenPages {
  readonly pager: Pager;
  readonly meta: Meta;
  readonly free: FreePages;
  /** The number of pages that the stored list of free pages occupies. */
  readonly freelistSlots: number;
  readonly checked: CheckedCommits | undefined;
}

export async function openPages(deps: DatabaseDeps, path: string, options: DatabaseOptions): Promise<OpenPages> {
  const { clock, logger = silentLogger } = deps;
  const file = await openFile(deps, path, options);
  try {
    const meta = await findLastCommit(deps, file, options);
    const pager = new Pager(deps.clock, file, meta, options.cacheBytesMax ?? defaultCacheBytes);
    const free = new FreePages();
    const slice = new Slice(clock);
    const hasChecksums = options.checksums ?? meta.stamp !== undefined;
    const loaded = hasChecksums ? await findChecksums(deps, file, meta, slice, options.onProgress) : undefined;
    pager.checksums = loaded?.checksums;
    if (loaded !== undefined) loaded.checksums.onAmbiguousBit = options.onAmbiguousBit;
    free.holdPagesOf(loaded?.kept.map(({ used }) => used) ?? []);
    const needsFreePages = options.readOnly !== true || meta.freelistId !== undefined;
    const freelistSlots = needsFreePages ? await findFreePages(pager, meta, free, slice, options.onProgress) : 0;
    pager.onDamage = options.onDamage;
    pager.onMended = options.onMended;
    logger.debug('opened database', { path, 'page-size': meta.pageSize, pages: meta.highWaterMark, txid: meta.txid });
    return { pager, meta, free, freelistSlots, checked: loaded && new CheckedCommits(deps, loaded, free) };
  } catch (error) {
    await file.close();
    throw error;
  }
}

async function findLastCommit({ disk }: DatabaseDeps, file: DiskFile, options: DatabaseOptions): Promise<Meta> {
  const { readOnly = false, mustExist = false, pageSize = defaultPageSize } = options;
  const isNew = !readOnly && !mustExist && (await isUninitialized(file, pageSize));
  const meta = isNew ? await initializeFile(file, pageSize) : await readMeta(file);
  if (isNew) await disk.syncDirectory(parentOf(disk, file.path));
  // A killed process may have left its last meta page in the page cache only. The pages that this commit freed must
  // not be overwritten before the meta page is durable: after a power failure the previous root would be valid
  // again, and it uses these pages.
  else if (!readOnly) await file.datasync();
  if (meta.highWaterMark * meta.pageSize <= file.size()) return meta;
  throw bboltError(
    'bbolt/invalid',
    `invalid database: ${meta.highWaterMark} pages do not fit the file's ${file.size()} bytes`,
  );
}

async function findChecksums(
  { disk, logger }: DatabaseDeps,
  file: DiskFile,
  meta: Meta,
  slice: Slice,
  onProgress: DatabaseOptions['onProgress'],
): Promise<LoadedChecksums> {
  const loaded = await loadChecksums(disk, file.path, meta, slice);
  if (loaded !== undefined) return loaded;
  if (meta.stamp === undefined && meta.txid > 1)
    logger?.info('the database has no checksums yet; checking its structure', { path: file.path });
  return computeChecksums(file, meta, slice, onProgress);
}
