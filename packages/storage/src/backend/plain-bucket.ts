import { latin1ToBytes, lowerBound } from '@quorate/base';

/** Holds the pairs of one small bucket in a hash map. It sorts the keys (latin1) when a caller walks over them. */
export class PlainBucket {
  private pairs = new Map<string, Uint8Array>();
  private order: string[] | undefined;

  get size(): number {
    return this.pairs.size;
  }

  get(key: string): Uint8Array | undefined {
    return this.pairs.get(key);
  }

  put(key: string, value: Uint8Array): void {
    if (!this.pairs.has(key)) this.order = undefined;
    this.pairs.set(key, value);
  }

  delete(key: string): void {
    if (this.pairs.delete(key)) this.order = undefined;
  }

  entries(): IterableIterator<[string, Uint8Array]> {
    return this.pairs.entries();
  }

  /** Visits pairs in key order from `start`. `visit` returns false to stop, and must not change the bucket. */
  walk(
    start: string,
    end: string | undefined,
    limit: number,
    visit: (key: Uint8Array, value: Uint8Array) => boolean | undefined,
  ): void {
    this.order ??= [...this.pairs.keys()].sort(compareLatin1);
    const order = this.order;
    let remaining = limit;
    for (let i = lowerBound(order, start); i < order.length && remaining > 0; i++, remaining--) {
      const key = order[i] as string;
      if (end !== undefined && key >= end) return;
      if (visit(latin1ToBytes(key), this.pairs.get(key) as Uint8Array) === false) return;
    }
  }

  clone(): PlainBucket {
    const copy = new PlainBucket();
    copy.pairs = new Map(this.pairs);
    copy.order = this.order;
    return copy;
  }
}

/** Compares strings as the bytes that they stand for. */
export function compareLatin1(a: string, b: string): number {
  return a < b ? -1 : a > b ? 1 : 0;
}
