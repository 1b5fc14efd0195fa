import type { FreePages } from './free-pages.ts';
import { readFreelist } from './freelist.ts';
import type { Meta } from './meta.ts';
import { corruptPage } from './page.ts';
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
  const { file, pageSize } = pager;
  if (meta.freelistId !== undefined) {
    const { ids, slots } = await readFreelist(file, pageSize, meta.freelistId, meta.highWaterMark);
    for (const id of ids) {
      if (free.has(id)) throw corruptPage(meta.freelistId, `lists page ${id} as free twice`);
      free.add(id, 1);
    }
    return slots;
  }
  const used = await reachablePages(
    { file, pageSize, rootId: meta.rootId, highWaterMark: meta.highWaterMark },
    slice,
    onProgress,
  );
  for (let id = 2; id < meta.highWaterMark; id++) {
    if (used.has(id)) continue;
    free.add(id, 1);
    if (slice.spent()) await slice.rest();
  }
  return 0;
}
