import assert from 'node:assert/strict';
import { test } from 'node:test';
import { nextBelow, SeededRandom } from '@quorate/base';
import { GrantTree } from './grant-tree.ts';

// biome-ignore lint/complexity/useLiteralKeys: the compiler checks this access to a private member.
const rootOf = (tree: GrantTree) => tree['root'];

/**
 * Checks the order and the colours below a node.
 * @returns the number of black nodes on each path to a leaf
 */
function blackHeight(node: ReturnType<typeof rootOf>, parentIsRed: boolean, low: number, high: number): number {
  if (node === undefined) return 1;
  const start = node.interval.start[0] as number;
  assert.ok(start >= low && start <= high, 'nodes stand in their order');
  assert.ok(!(parentIsRed && node.isRed), 'no red node has a red child');
  const left = blackHeight(node.left, node.isRed, low, start);
  assert.equal(blackHeight(node.right, node.isRed, start, high), left, 'all ways down have as many black nodes');
  return left + (node.isRed ? 0 : 1);
}

test('the tree of random grants is a valid red-black tree and finds each grant', () => {
  for (let seed = 1; seed <= 40; seed++) {
    const random = new SeededRandom(seed);
    const intervals = Array.from({ length: nextBelow(random, 60) }, () => {
      const start = nextBelow(random, 200);
      const end = nextBelow(random, 5) === 0 ? undefined : new Uint8Array([start + 1 + nextBelow(random, 20)]);
      return { start: new Uint8Array([start]), end };
    });
    const tree = new GrantTree(intervals);
    blackHeight(rootOf(tree), true, 0, 255);
    // No start is above this end, so the search never stops early.
    for (let key = 0; key < 256; key++) {
      const isInside = intervals.some(({ start, end }) => (start[0] as number) <= key && key < (end?.[0] ?? 256));
      assert.equal(tree.findsGrant(new Uint8Array([key]), new Uint8Array([255])), isInside, `seed ${seed}, key ${key}`);
    }
  }
});

test('a grant with an empty start stands after all others, as in etcd', () => {
  const later = { start: Uint8Array.of(5), end: Uint8Array.of(6) };
  const tree = new GrantTree([{ start: new Uint8Array(), end: Uint8Array.of(1) }, later]);
  assert.deepEqual(rootOf(tree)?.left?.interval, later);
});

test('grants with the same start are in the order of their ends, and before etcd 3.7 in the order of insertion', () => {
  const grant = (start: number, end: number) => ({ start: Uint8Array.of(start), end: Uint8Array.of(end) });
  const grants = [grant(2, 9), grant(2, 3), grant(4, 5)];
  // The middle grant becomes the root, and this search ends there.
  const finds = (tree: GrantTree) => tree.findsGrant(Uint8Array.of(8), Uint8Array.of(1));
  assert.deepEqual([new GrantTree(grants), new GrantTree(grants, false)].map(finds), [true, false]);
});
