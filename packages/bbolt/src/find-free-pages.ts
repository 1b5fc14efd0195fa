import type { DiskFile } from '@quorate/base';
import type { FreePages } from './free-pages.ts';
import { readFreelist } from './freelist.ts';
import type { Meta } from './meta.ts';
import { corruptPage } from './page.ts';
import type { PageSet } from './page-set.ts';
import type { Pager } from './pager.ts';
import { reachablePages } from './reachable.ts';
import type { Slice } from './slice.ts';

/** Collects the free pages. @returns the number of pages that the stored list occupies, 0 without a list. */
export async function findFreePages(
  pager: Pager,
  meta: Meta,
  free: FreePages,
  slice: Slice,
  onProgress?: (share: number) => void,
): Promise<number> {
  const { file, pageSize, checksums } = pager;
  const { freelistId, highWaterMark } = meta;
  const list = freelistId === undefined ? undefined : await readFreelist(file, pageSize, freelistId, highWaterMark);
  if (freelistId !== undefined && list !== undefined) {
    if (!pager.isIntact(freelistId, list.bytes)) throw pager.damaged(freelistId);
    // The checksums tell which pages are in use, and so also find the pages that a list has lost.
    if (checksums === undefined) {
      for (const id of list.ids) {
        if (free.has(id)) throw corruptPage(freelistId, `lists page ${id} as free twice`);
        free.add(id, 1);
      }
      return list.slots;
    }
  }
  const used = checksums?.used ?? (await reachablePages({ ...meta, file }, slice, onProgress));
  for (let id = 2; id < highWaterMark; id++) {
    if (used.has(id)) continue;
    free.addOrHold(id, 1);
    if (slice.spent()) await slice.rest();
  }
  return list?.slots ?? 0;
}

/** Returns the slots of a commit's tree, and of its stored list of free pages. */
export async function findUsedSlots(file: DiskFile, meta: Meta, slice: Slice): Promise<PageSet> {
  const { freelistId, pageSize, highWaterMark } = meta;
  const used = await reachablePages({ ...meta, file }, slice);
  if (freelistId === undefined) return used;
  const { slots } = await readFreelist(file, pageSize, freelistId, highWaterMark);
  for (let id = freelistId; id < freelistId + slots; id++) used.add(id);
  return used;
}
