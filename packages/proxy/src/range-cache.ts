import type { KeyRange } from '@quorate/api';
import { type RangeGroup, RangeIndex } from './range-index.ts';

export interface RangeCacheLimits {
  readonly entriesMax: number;
  readonly bytesMax: number;
  /** A response is cached up to this time. Writes that bypass the proxy become visible after it. */
  readonly maxAgeMs: number;
}

export const defaultRangeCacheLimits: RangeCacheLimits = {
  entriesMax: 2048,
  bytesMax: 64 * 1024 * 1024,
  maxAgeMs: 1000,
};

/** An entry has the response to a range, or waits for it. A write to the range removes the entry from its group. */
interface Entry {
  readonly cacheKey: string;
  readonly group: RangeGroup<Entry>;
  /** It is empty until the response arrives. */
  response: Uint8Array;
  storedMs: number;
}

/** The range waits for its response. If a write changes the range in the meantime, the response is not cached. */
export type PendingRange = Readonly<Entry>;

const noResponse = new Uint8Array(0);

/**
 * Caches responses to serializable ranges by the whole request and its caller. The least recently used entry is dropped
 * first. A write through the proxy drops all ranges that it may have changed, even if their response has not arrived
 * yet.
 */
export class RangeCache {
  private readonly limits: RangeCacheLimits;
  /** The entries with a response. */
  private readonly entries = new Map<string, Entry>();
  /** All entries, with and without a response. */
  private readonly index = new RangeIndex<Entry>();
  private bytes = 0;

  constructor(limits: RangeCacheLimits = defaultRangeCacheLimits) {
    this.limits = limits;
  }

  get size(): number {
    return this.entries.size;
  }

  get(cacheKey: string, nowMs: number): Uint8Array | undefined {
    const entry = this.entries.get(cacheKey);
    if (entry === undefined) return undefined;
    if (nowMs - entry.storedMs > this.limits.maxAgeMs) {
      this.drop(entry);
      return undefined;
    }
    // The end of the map has the most recently used entries.
    this.entries.delete(cacheKey);
    this.entries.set(cacheKey, entry);
    return entry.response;
  }

  /** Call this before the request is sent. A call of {@link store} or {@link discard} must follow. */
  begin(cacheKey: string, range: KeyRange): PendingRange {
    const entry: Entry = { cacheKey, group: this.index.groupOf(range), response: noResponse, storedMs: 0 };
    entry.group.items.add(entry);
    return entry;
  }

  /** @param response belongs to the cache afterwards */
  store(pending: PendingRange, response: Uint8Array, nowMs: number): void {
    const entry: Entry = pending;
    if (response.length * 16 > this.limits.bytesMax) this.discard(entry);
    if (!entry.group.items.has(entry)) return;
    const old = this.entries.get(entry.cacheKey);
    if (old !== undefined) this.drop(old);
    entry.response = response;
    entry.storedMs = nowMs;
    this.entries.set(entry.cacheKey, entry);
    this.bytes += sizeOf(entry);
    for (const oldest of this.entries.values()) {
      if (this.entries.size <= this.limits.entriesMax && this.bytes <= this.limits.bytesMax) break;
      this.drop(oldest);
    }
  }

  discard(pending: PendingRange): void {
    this.index.remove(pending.group, pending);
  }

  /** Call this when keys in the range change or have just changed. */
  invalidate(range: KeyRange): void {
    for (const entry of this.index.findOverlapping(range)) this.drop(entry);
  }

  clear(): void {
    this.index.clear();
    this.entries.clear();
    this.bytes = 0;
  }

  private drop(entry: Entry): void {
    this.index.remove(entry.group, entry);
    if (this.entries.get(entry.cacheKey) !== entry) return;
    this.entries.delete(entry.cacheKey);
    this.bytes -= sizeOf(entry);
  }
}

function sizeOf({ response, cacheKey }: Entry): number {
  return response.length + 2 * cacheKey.length;
}
