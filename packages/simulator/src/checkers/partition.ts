import type { etcdserverpb } from '@quorate/api';
import { latin1FromBytes, lowerBound } from '@quorate/base';
import type { KeyValueRequest } from '../history/history.ts';

interface Interval {
  readonly key: Uint8Array;
  readonly rangeEnd: Uint8Array;
}

const single = new Uint8Array(0);

/** Returns all intervals that a request reads or writes in either branch. */
export function intervalsOf(request: KeyValueRequest): Interval[] {
  switch (request.method) {
    case 'put':
      return [{ key: request.message.key, rangeEnd: single }];
    case 'range':
    case 'delete':
      return [request.message];
    case 'txn':
      return intervalsOfTxn(request.message);
    case 'compact':
      return [];
  }
}

function intervalsOfTxn({ compare, success, failure }: etcdserverpb.TxnRequest): Interval[] {
  const ofOperations = [...success, ...failure].flatMap((operation): Interval[] => {
    const { requestRange, requestPut, requestDeleteRange, requestTxn } = operation;
    if (requestPut !== undefined) return [{ key: requestPut.key, rangeEnd: single }];
    if (requestTxn !== undefined) return intervalsOfTxn(requestTxn);
    return [requestRange ?? requestDeleteRange].filter((interval) => interval !== undefined);
  });
  return [...compare, ...ofOperations];
}

/**
 * Groups the keys that one request uses together. Linearizability is local (Herlihy and Wing, 1990): a history is
 * linearizable if and only if the history of each group is. Small groups are much cheaper to check.
 */
export class Partition {
  /** All named keys, ascending. */
  private readonly keys: readonly string[];
  private readonly parents: Int32Array;

  /** @param others additional keys that the requests do not name */
  constructor(requests: readonly KeyValueRequest[], others: Iterable<string> = []) {
    const intervals = requests.map(intervalsOf);
    const keys = new Set(others);
    for (const { key } of intervals.flat()) keys.add(latin1FromBytes(key));
    this.keys = [...keys].sort((a, b) => (a < b ? -1 : 1));
    this.parents = Int32Array.from(this.keys, (_, i) => i);
    for (const ofOne of intervals) this.uniteAll(ofOne);
  }

  /** Returns the group of a request; undefined for a request without keys. */
  groupOf(request: KeyValueRequest): number | undefined {
    const [first] = intervalsOf(request);
    return first && this.groupOfKey(latin1FromBytes(first.key));
  }

  /** Returns the group of a key that a request or `others` contains. */
  groupOfKey(key: string): number {
    return this.find(lowerBound(this.keys, key));
  }

  private uniteAll(intervals: readonly Interval[]): void {
    const [first] = intervals;
    if (first === undefined) return;
    const index = lowerBound(this.keys, latin1FromBytes(first.key));
    for (const { key, rangeEnd } of intervals) {
      const start = lowerBound(this.keys, latin1FromBytes(key));
      this.unite(index, start);
      if (rangeEnd.length === 0) continue;
      const isOpen = rangeEnd.length === 1 && rangeEnd[0] === 0;
      const end = isOpen ? this.keys.length : lowerBound(this.keys, latin1FromBytes(rangeEnd));
      for (let i = start + 1; i < end; i++) this.unite(i, start);
    }
  }

  private find(index: number): number {
    let root = index;
    while (this.parents[root] !== root) root = this.parents[root] as number;
    for (let i = index; i !== root;) {
      const next = this.parents[i] as number;
      this.parents[i] = root;
      i = next;
    }
    return root;
  }

  private unite(a: number, b: number): void {
    this.parents[this.find(a)] = this.find(b);
  }
}
