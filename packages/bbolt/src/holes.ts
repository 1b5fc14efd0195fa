import { allocateUnsafe, copyBytes, hasCode } from '@quorate/base';
import { decodeBucketHeader } from './bucket-header.ts';
import type { Page } from './page.ts';
import { PageSet } from './page-set.ts';
import type { Pager } from './pager.ts';
import type { ReadTransaction } from './read-transaction.ts';
import type { Slice } from './slice.ts';
import { keyAt, valueAt } from './tree.ts';

/** The keys of a bucket that lie in or below a damaged page. */
export interface Hole {
  readonly pageId: number;
  readonly firstKey: Uint8Array;
  /** The first key after the hole; undefined at the end of the bucket. */
  readonly nextKey: Uint8Array | undefined;
  /** The length of the page. It is undefined unless the page is a leaf, and the other pages show where it ends. */
  readonly slots: number | undefined;
}

type Bounds = Pick<Hole, 'firstKey' | 'nextKey'>;

/** The result of the walk through one bucket. */
interface BucketWalk {
  readonly holes: (Bounds & { readonly pageId: number; readonly depth: number })[];
  leafDepth: number | undefined;
}

/**
 * Returns the holes of a bucket in key order. The header of a damaged page cannot be trusted. So the page ends at the
 * next slot that is free or that begins another page, and the walk must visit the pages of all buckets.
 * @param used the slots of the transaction's commit
 * @throws CodedError bbolt/corrupt if the damage hides the bucket
 */
export async function findHoles(
  pager: Pager,
  transaction: ReadTransaction,
  used: PageSet,
  bucketName: Uint8Array,
  slice: Slice,
): Promise<Hole[]> {
  const { meta } = transaction;
  const wantedId = transaction.bucket(bucketName)?.rootId ?? 0;
  const firstSlots = new PageSet(meta.highWaterMark);
  if (meta.freelistId !== undefined) firstSlots.add(meta.freelistId);
  const rootIds = [meta.rootId];
  const buffer = allocateUnsafe(meta.pageSize);
  const allocate = (size: number) => (size === buffer.length ? buffer : allocateUnsafe(size));
  const visit = async (walk: BucketWalk, pageId: number, depth: number, bounds: Bounds): Promise<void> => {
    if (slice.spent()) await slice.rest();
    firstSlots.add(pageId);
    const page = unlessDamaged(() => pager.pageInto(pageId, allocate));
    if (page === undefined) walk.holes.push({ ...bounds, pageId, depth });
    else if (page.isLeaf) {
      walk.leafDepth = depth;
      rootIds.push(...innerRootIds(page, meta.highWaterMark));
    } else {
      for (let i = 0; i < page.count; i++) {
        const nextKey = i + 1 < page.count ? keyAt(page, i + 1) : bounds.nextKey;
        await visit(walk, page.childId(i), depth + 1, { firstKey: keyAt(page, i), nextKey });
      }
    }
  };
  let found: BucketWalk['holes'] = [];
  let hasSeenAllPages = true;
  for (const rootId of rootIds) {
    const walk: BucketWalk = { holes: [], leafDepth: undefined };
    await visit(walk, rootId, 0, { firstKey: new Uint8Array(0), nextKey: undefined });
    if (rootId === wantedId) found = walk.holes;
    // A damaged branch hides its children, and a damaged leaf elsewhere may hide a bucket.
    hasSeenAllPages &&= walk.holes.every(({ depth }) => rootId === wantedId && depth === walk.leafDepth);
  }
  return found.map(({ pageId, firstKey, nextKey }) => {
    let slots = 1;
    while (used.has(pageId + slots) && !firstSlots.has(pageId + slots)) slots++;
    const keys = { firstKey: copyBytes(firstKey), nextKey: nextKey && copyBytes(nextKey) };
    return { pageId, ...keys, slots: hasSeenAllPages ? slots : undefined };
  });
}

function innerRootIds(leaf: Page, highWaterMark: number): number[] {
  const ids: number[] = [];
  for (let i = 0; i < leaf.count; i++)
    if (leaf.isBucket(i)) ids.push(decodeBucketHeader(valueAt(leaf, i), highWaterMark).rootId);
  return ids.filter((id) => id !== 0);
}

/** Returns undefined if `read` meets a damaged page. */
export function unlessDamaged<Result>(read: () => Result): Result | undefined {
  try {
    return read();
  } catch (error) {
    if (!hasCode(error, 'bbolt/corrupt')) throw error;
    return undefined;
  }
}
