import type { KeyValue } from '../keys/key-value.ts';
import { SortedEntries, sortableRevision } from '../keys/sorted-entries.ts';
import type { KeyEvent } from '../watch/key-event.ts';
import { isQueueKey } from './is-queue-key.ts';

/** Keeps the keys of a lock or an election in the order of their create revisions, and ignores all other keys. */
export class QueueOrder<Value> implements Iterable<KeyValue<Value>> {
  private readonly name: string;
  private readonly byKey = new Map<string, KeyValue<Value>>();
  private readonly sorted = new SortedEntries<KeyValue<Value>>();

  constructor(name: string) {
    this.name = name;
  }

  get first(): KeyValue<Value> | undefined {
    const [first] = this;
    return first;
  }

  get(key: string): KeyValue<Value> | undefined {
    return this.byKey.get(key);
  }

  [Symbol.iterator](): Iterator<KeyValue<Value>> {
    return this.sorted.range();
  }

  apply({ key, keyBytes, current }: KeyEvent<Value>): void {
    // The keys of a queue are text.
    if (keyBytes !== undefined) return;
    const previous = this.byKey.get(key);
    if (previous !== undefined) this.sorted.delete(rankOf(previous));
    if (current !== undefined && isQueueKey(this.name, current)) {
      this.byKey.set(key, current);
      this.sorted.set(rankOf(current), current);
    } else this.byKey.delete(key);
  }
}

function rankOf({ createRevision, key }: KeyValue<unknown>): string {
  return sortableRevision(createRevision) + key;
}
