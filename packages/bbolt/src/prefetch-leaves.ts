import { childIndexOf } from './page.ts';
import type { Pager } from './pager.ts';
import { depthMax, keyAt, type Tree } from './tree.ts';

/** A leaf of unknown size is read with this size, which costs a device hardly more than one slot. */
const guessedBytes = 32 * 1024;

const childIndex = (branch: Tree, key: Uint8Array): number => childIndexOf(branch.search(key, 0, key.length));

/**
 * Loads the leaves of these keys into the system's cache. It reads the branches and the first leaf synchronously.
 * @param isScan also loads the later leaves of each branch
 * @returns the key at which the next branch begins, if there is one
 */
export async function prefetchLeaves(
  pager: Pager,
  root: Tree,
  keys: readonly Uint8Array[],
  isScan: boolean,
): Promise<Uint8Array | undefined> {
  const [first] = keys;
  if (first === undefined || root.isLeaf) return undefined;
  let levels = 0;
  for (let tree = root; !tree.isLeaf && levels < depthMax; levels++)
    tree = pager.transient.page(tree.childId(childIndex(tree, first)));
  const ids: number[] = [];
  let next: Uint8Array | undefined;
  for (const key of keys) {
    let branch = root;
    for (let level = 1; level < levels && !branch.isLeaf; level++) {
      const index = childIndex(branch, key);
      if (isScan && index + 1 < branch.count) next = keyAt(branch, index + 1);
      branch = pager.page(branch.childId(index));
    }
    const index = childIndex(branch, key);
    for (let i = index; !branch.isLeaf && i < (isScan ? branch.count : index + 1); i++) ids.push(branch.childId(i));
  }
  const missing = ids.filter((id) => pager.cache.get(id) === undefined);
  await pager.prefetcher.load(missing, (id) => pager.knownBytes(id) || guessedBytes);
  return next;
}
