import assert from 'node:assert/strict';
import { test } from 'node:test';
import { finishSteps, latin1ToBytes } from '@quorate/base';
import { idBits, idMask, KeyRecords, RecordFloat, recordFloats } from './key-records.ts';
import { KeyTree } from './key-tree.ts';
import { TreeBuilder } from './tree-builder.ts';
import { branchCapacity, type Leaf, leafCapacity } from './tree-node.ts';

/** These keys fill more than two branches. Groups of them differ only after the four bytes of a head. */
const keys = Array.from({ length: 2 * branchCapacity * leafCapacity + 700 }, (_, i) => {
  const digits = String(i).padStart(5, '0');
  return latin1ToBytes(`<${digits.slice(0, 2)}/long/${digits.slice(2)}${'.'.repeat(i % 11)}>`);
});
const partOf = (i: number) => [keys[i] as Uint8Array, 1, (keys[i] as Uint8Array).length - 1] as const;

/** A tree of the numbered keys. Each third key counts as deleted from the start. */
class NumberedTree {
  readonly records = new KeyRecords();
  readonly tree = new KeyTree(this.records);
  readonly ids = new Int32Array(keys.length);
  /** The places of the slab that are in use, with their lengths. */
  readonly used = new Map<number, number>();

  constructor() {
    const { slab } = this.records;
    const [allocate, release] = [slab.allocate.bind(slab), slab.release.bind(slab)];
    slab.allocate = (source, start, end) => {
      const ref = allocate(source, start, end);
      this.used.set(ref, end - start);
      return ref;
    };
    slab.release = (ref, length) => {
      assert.equal(this.used.get(ref), length);
      this.used.delete(ref);
      slab.chunkOf(ref)[slab.positionOf(ref)] = 0xff;
      release(ref, length);
    };
  }

  allocate(i: number): number {
    const id = this.records.allocate(...partOf(i), 0);
    (this.records.floats[id >>> idBits] as Float64Array)[(id & idMask) * recordFloats + RecordFloat.version] = i % 3;
    this.ids[i] = id;
    return id;
  }

  insert(i: number): void {
    this.tree.insert(this.allocate(i), ...partOf(i));
  }

  remove(i: number): void {
    if (i % 3 > 0) this.tree.adjustLive(...partOf(i), -1);
    this.tree.remove(...partOf(i));
    this.records.release(this.ids[i] as number);
    this.ids[i] = 0;
  }

  leafSizes(): number[] {
    const sizes: number[] = [];
    this.tree.seekLast();
    for (let leaf: Leaf | undefined = this.tree.leaf; leaf !== undefined; leaf = leaf.previous)
      sizes.unshift(leaf.count);
    return sizes;
  }

  /** Searches for a sample of the keys, also for those that the tree does not have. */
  check(): void {
    const { tree, ids } = this;
    tree.verify();
    let [live, previous] = [0, 0];
    for (let i = 0; i < ids.length; i++) {
      if (i % 13 === 0) {
        assert.equal(tree.liveBelow(...partOf(i)), live);
        assert.equal(tree.seekBelow(...partOf(i)) ? tree.leaf.ids[tree.position] : 0, previous);
      }
      if (ids[i] === 0) continue;
      previous = ids[i] as number;
      if (i % 3 > 0) live++;
    }
    assert.equal(tree.live, live);
  }
}

const orders: Record<string, (i: number) => number> = {
  ascending: (i) => i,
  descending: (i) => keys.length - 1 - i,
  scattered: (i) => (i * 7919) % keys.length,
};

for (const [growth, removal] of [
  ['ascending', 'ascending'],
  ['scattered', 'descending'],
  ['descending', 'scattered'],
  ['ascending', 'descending'],
] as const) {
  test(`a tree that grows in ${growth} order and shrinks in ${removal} order stays sorted, and frees all memory`, () => {
    const numbered = new NumberedTree();
    for (let i = 0; i < keys.length; i++) numbered.insert(orders[growth]?.(i) as number);
    numbered.check();
    const sizeMin = growth === 'ascending' ? leafCapacity : leafCapacity / 2;
    assert.ok(
      numbered
        .leafSizes()
        .slice(0, -1)
        .every((size) => size >= sizeMin),
    );
    for (let i = 0; i < keys.length; i++) {
      numbered.remove(orders[removal]?.(i) as number);
      if (i % 4500 === 0 || i === keys.length - 2000) numbered.check();
      if (i % 200 === 0)
        assert.ok(
          numbered
            .leafSizes()
            .slice(0, -1)
            .every((size) => size >= leafCapacity / 4),
        );
    }
    numbered.check();
    assert.deepEqual([numbered.tree.seekLast(), numbered.used.size], [false, 0]);
  });
}

test('a full leaf splits correctly wherever the next key belongs', () => {
  for (const gap of [0, 1, 63, 64, 65, 127, 128, 129]) {
    const numbered = new NumberedTree();
    for (let i = 0; i < leafCapacity; i++) numbered.insert(2 * i + 1);
    if (gap === 129) numbered.insert(5000);
    numbered.insert(2 * gap);
    numbered.tree.verify();
    const expected = gap <= 64 ? [65, 64] : gap === 128 ? [128, 1] : gap === 129 ? [64, 65, 1] : [64, 65];
    assert.deepEqual(numbered.leafSizes(), expected, `gap ${gap}`);
  }
});

test('a built tree leaves an eighth of each leaf free, and frees its separators when it shrinks', () => {
  for (const count of [0, 1, 112, 113, 6500]) {
    const numbered = new NumberedTree();
    const { records, ids, tree } = numbered;
    for (let i = 0; i < count; i++) numbered.allocate((i * 7919) % count);
    const scratch = new Uint32Array(records.idEnd);
    tree.load(finishSteps(new TreeBuilder(records, ids.slice(0, count), scratch, () => {}).build()));
    numbered.check();
    assert.equal(numbered.leafSizes().length, Math.max(1, Math.ceil(count / 112)));
    for (let i = 0; i < count; i++) numbered.remove(i);
    assert.equal(numbered.used.size, 0);
  }
});
