import { assert, type Interval, IntervalTree } from '@quorate/base';
import type { StoreEvent } from '../mvcc/contract.ts';

/** An item knows its position in its list, so that it can be removed in O(1). */
export interface ListItem {
  listIndex: number;
}

/** Holds all items that watch the same key (`end` is empty) or the same interval. */
export class Subscription<T extends ListItem> implements Interval {
  readonly key: string;
  readonly end: string;
  readonly items: T[] = [];
  /** Holds the events of the current revision. The list is empty between revisions. */
  events: StoreEvent[] = [];

  constructor(key: string, end: string) {
    this.key = key;
    this.end = end;
  }
}

export function appendItem<T extends ListItem>(items: T[], item: T): void {
  item.listIndex = items.length;
  items.push(item);
}

/**
 * Removes `item` by moving the last item to its position. A loop from the end to the start therefore still visits all
 * other items, and at worst one of them twice.
 */
export function removeItem<T extends ListItem>(items: T[], item: T): void {
  const last = items.pop();
  assert(last !== undefined && (last === item || items[item.listIndex] === item), 'an item is where its slot says');
  if (last !== item) {
    items[item.listIndex] = last;
    last.listIndex = item.listIndex;
  }
  item.listIndex = -1;
}

/** Finds the items that watch a key, with a map for single keys and an interval tree for ranges. */
export class SubscriptionIndex<T extends ListItem> {
  private readonly byKey = new Map<string, Subscription<T>>();
  private readonly byRange = new Map<string, Subscription<T>>();
  private readonly tree = new IntervalTree<Subscription<T>>();

  /** Counts the subscriptions. */
  get size(): number {
    return this.byKey.size + this.byRange.size;
  }

  /** Returns the subscription of an interval. The caller must append an item to it. */
  add(key: string, end: string): Subscription<T> {
    if (end === '') return this.byKey.getOrInsertComputed(key, () => new Subscription(key, end));
    return this.byRange.getOrInsertComputed(rangeName(key, end), () => {
      const subscription = new Subscription<T>(key, end);
      this.tree.insert(subscription);
      return subscription;
    });
  }

  remove(subscription: Subscription<T>, item: T): void {
    removeItem(subscription.items, item);
    if (subscription.items.length > 0) return;
    if (subscription.end === '') {
      this.byKey.delete(subscription.key);
    } else {
      this.byRange.delete(rangeName(subscription.key, subscription.end));
      this.tree.remove(subscription);
    }
  }

  /** Appends the subscriptions that cover `key`. */
  collect(key: string, into: Subscription<T>[]): void {
    // Even a lookup in an empty map hashes the key.
    const single = this.byKey.size > 0 ? this.byKey.get(key) : undefined;
    if (single !== undefined) into.push(single);
    if (this.tree.size > 0) this.tree.collect(key, into);
  }

  /** Visits every subscription. The visitor must not change the index. */
  forEach(visit: (subscription: Subscription<T>) => void): void {
    for (const subscription of this.byKey.values()) visit(subscription);
    for (const subscription of this.byRange.values()) visit(subscription);
  }
}

function rangeName(key: string, end: string): string {
  return `${key.length}:${key}${end}`;
}
