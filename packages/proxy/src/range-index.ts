import type { KeyRange } from '@quorate/api';
import { type Interval, IntervalTree, latin1FromBytes, openEnd } from '@quorate/base';

/** All items of a group have the same range. `end` is empty for a single key. */
export class RangeGroup<T> implements Interval {
  readonly key: string;
  readonly end: string;
  readonly items = new Set<T>();

  constructor(key: string, end: string) {
    this.key = key;
    this.end = end;
  }
}

/** Finds items by their range of keys. A map has all groups, and an interval tree has those with more than one key. */
export class RangeIndex<T> {
  private readonly groups = new Map<string, RangeGroup<T>>();
  private tree = new IntervalTree<RangeGroup<T>>();

  /**
   * Returns the group of a range. The caller must add an item immediately, because only removing the last item removes
   * a group.
   */
  groupOf({ key, rangeEnd }: KeyRange): RangeGroup<T> {
    const from = latin1FromBytes(key);
    const end = endOf(rangeEnd);
    const name = nameOf(from, end);
    let group = this.groups.get(name);
    if (group === undefined) {
      group = new RangeGroup(from, end);
      this.groups.set(name, group);
      if (end !== '') this.tree.insert(group);
    }
    return group;
  }

  /** @returns false if the item was already removed */
  remove(group: RangeGroup<T>, item: T): boolean {
    if (!group.items.delete(item)) return false;
    if (group.items.size === 0) {
      this.groups.delete(nameOf(group.key, group.end));
      if (group.end !== '') this.tree.remove(group);
    }
    return true;
  }

  clear(): void {
    for (const { items } of this.groups.values()) items.clear();
    this.groups.clear();
    this.tree = new IntervalTree();
  }

  /**
   * Returns the items whose range overlaps this one. That takes O(log n + hits) for a single key, and a check of each
   * group for a range.
   */
  findOverlapping({ key, rangeEnd }: KeyRange): T[] {
    const from = latin1FromBytes(key);
    const end = endOf(rangeEnd);
    const found: RangeGroup<T>[] = [];
    if (end === '') {
      const single = this.groups.get(from);
      if (single !== undefined) found.push(single);
      this.tree.collect(from, found);
    } else {
      for (const group of this.groups.values()) {
        if (group.key < end && (group.end === '' ? group.key >= from : group.end > from)) found.push(group);
      }
    }
    return found.flatMap(({ items }) => [...items]);
  }
}

/** Returns an empty text for a single key. */
function endOf(rangeEnd: Uint8Array): string {
  return rangeEnd.length === 1 && rangeEnd[0] === 0 ? openEnd : latin1FromBytes(rangeEnd);
}

/**
 * Returns the map key of a range. For more than one key it begins with a character that no key has, so it differs from
 * all single keys.
 */
function nameOf(key: string, end: string): string {
  return end === '' ? key : `${openEnd}${key.length}:${key}${end}`;
}
