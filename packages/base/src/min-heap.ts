import { assert } from './assert.ts';

/** Orders items by a number, their key, in a binary heap. */
export class MinHeap<Item> {
  private readonly keys: number[] = [];
  private readonly items: Item[] = [];
  private readonly orderOf: (item: Item) => number;

  /** @param orderOf decides between items with the same key: the item with the lower result comes first */
  constructor(orderOf: (item: Item) => number) {
    this.orderOf = orderOf;
  }

  get size(): number {
    return this.keys.length;
  }

  /** Returns the lowest key, or Infinity when the heap is empty. */
  get firstKey(): number {
    return this.keys[0] ?? Number.POSITIVE_INFINITY;
  }

  clear(): void {
    this.keys.length = 0;
    this.items.length = 0;
  }

  push(key: number, item: Item): void {
    this.keys.push(key);
    this.items.push(item);
    this.siftUp(this.keys.length - 1, key, item);
  }

  /** Removes and returns the item with the lowest key. */
  pop(): Item {
    const first = this.items[0];
    const lastKey = this.keys.pop();
    const last = this.items.pop();
    assert(first !== undefined && lastKey !== undefined && last !== undefined, 'pop of an empty heap');
    if (this.keys.length > 0) this.siftDown(lastKey, last);
    return first;
  }

  /** Removes all items that match. */
  removeWhere(matches: (item: Item) => boolean): void {
    const keys = [...this.keys];
    const items = [...this.items];
    this.clear();
    for (let i = 0; i < items.length; i++) {
      const item = items[i] as Item;
      if (!matches(item)) this.push(keys[i] as number, item);
    }
  }

  private siftUp(start: number, key: number, item: Item): void {
    let at = start;
    while (at > 0) {
      const parent = (at - 1) >> 1;
      if (this.isBefore(parent, key, item)) break;
      this.move(parent, at);
      at = parent;
    }
    this.keys[at] = key;
    this.items[at] = item;
  }

  private siftDown(key: number, item: Item): void {
    const size = this.keys.length;
    let at = 0;
    for (;;) {
      let child = 2 * at + 1;
      if (child >= size) break;
      const right = child + 1;
      if (right < size && this.isBefore(right, this.keys[child] as number, this.items[child] as Item)) child = right;
      if (!this.isBefore(child, key, item)) break;
      this.move(child, at);
      at = child;
    }
    this.keys[at] = key;
    this.items[at] = item;
  }

  /** Returns whether the item at this position comes before the given item. */
  private isBefore(at: number, key: number, item: Item): boolean {
    const ownKey = this.keys[at] as number;
    return ownKey < key || (ownKey === key && this.orderOf(this.items[at] as Item) < this.orderOf(item));
  }

  private move(from: number, to: number): void {
    this.keys[to] = this.keys[from] as number;
    this.items[to] = this.items[from] as Item;
  }
}
