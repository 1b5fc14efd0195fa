import { readUint16LE, readUint32LE } from '@quorate/base';
import { Node } from './node.ts';
import { childIndexOf, corruptPage, PageFlag, pageHeaderBytes } from './page.ts';
import { childOf, depthMax, type Pages, type Tree } from './tree.ts';

/**
 * Provides the pages for a deletion. A lone leaf has one value, and was written since the database was opened. So its
 * parent is known to have its exact key, and the deletion of that key need not read it.
 */
export interface DeletionPages extends Pages {
  /** Returns the number of slots of a page, or 0 if only a read can tell it. */
  knownSlots(id: number): number;
  /** Tells whether the page is a lone leaf. If it is, {@link knownSlots} returns its size. */
  isLoneLeaf(id: number): boolean;
}

/** Tells whether the page that begins with these bytes is a leaf whose only element is a value. */
export function hasOneValue(bytes: Uint8Array): boolean {
  const [flags, count] = [readUint16LE(bytes, 8), readUint16LE(bytes, 10)];
  return flags === PageFlag.leaf && count === 1 && readUint32LE(bytes, pageHeaderBytes) === 0;
}

/** Finds the element to delete: a key in its leaf, or its lone leaf in a branch. The index is negative without one. */
export function findDeletion(
  pages: DeletionPages,
  root: Tree,
  source: Uint8Array,
  start: number,
  length: number,
): { tree: Tree; index: number } {
  let tree = root;
  for (let depth = 0; ; depth++) {
    const index = tree.search(source, start, length);
    if (tree.isLeaf || (index >= 0 && hasLoneLeafAt(pages, tree, index))) return { tree, index };
    if (depth === depthMax) throw corruptPage(tree.childId(0), 'the tree is too deep');
    tree = childOf(pages, tree, childIndexOf(index));
  }
}

function hasLoneLeafAt(pages: DeletionPages, branch: Tree, index: number): boolean {
  const isChanged = branch instanceof Node && branch.children[index] !== undefined;
  return !isChanged && pages.isLoneLeaf(branch.childId(index));
}
