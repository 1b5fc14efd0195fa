import type { Clock } from '@quorate/base';
import type { MvccStore } from '@quorate/state-machine';
import { retentionMs, type Sample } from './decide-compaction.ts';

/** A record has about this size besides its key and value. */
const recordBytes = 64;

/** Estimates how much of a store is history, from what was written since its last compaction. */
export class HistorySize {
  samples: Sample[] = [];
  /** The last compaction whose pages are free. */
  settledRevision = -1;
  private readonly clock: Clock;
  private readonly currentStore: () => MvccStore;
  private store: MvccStore | undefined;
  /** The written bytes at {@link settledRevision}. After a restart all data may be history. */
  private settledBytes = Number.NEGATIVE_INFINITY;

  constructor(clock: Clock, currentStore: () => MvccStore) {
    this.clock = clock;
    this.currentStore = currentStore;
  }

  /** Estimates the live data in a database. It errs low, because a record can take twice its bytes in pages. Every put calls it. */
  liveBytes(inUseBytes: number): number {
    return inUseBytes - 2 * this.bytes();
  }

  bytes(): number {
    const store = this.currentStore();
    return store === this.store ? writtenBytes(store) - this.settledBytes : Number.POSITIVE_INFINITY;
  }

  sample(): void {
    const store = this.currentStore();
    if (store !== this.store) {
      this.store = store;
      this.samples = [];
      this.settledRevision = -1;
      this.settledBytes = Number.NEGATIVE_INFINITY;
    }
    const { samples } = this;
    const now = { timeMs: this.clock.nowMs(), revision: store.currentRevision, writtenBytes: writtenBytes(store) };
    // A revision keeps its first sample, and the last sample is always of now.
    if (samples.length > 1 && samples.at(-1)?.revision === samples.at(-2)?.revision) samples.pop();
    samples.push(now);
    while (now.timeMs - (samples[1]?.timeMs ?? now.timeMs) > 2 * retentionMs) samples.shift();
  }

  /** The compaction at this revision has freed its pages. */
  settle(revision: number): void {
    const index = this.samples.findLastIndex((sample) => sample.revision <= Math.max(revision, 1));
    this.settledRevision = revision;
    this.settledBytes = this.samples[index]?.writtenBytes ?? Number.NEGATIVE_INFINITY;
    this.samples.splice(0, Math.max(index, 0));
  }
}

const writtenBytes = (store: MvccStore): number => store.metrics.putBytesTotal + recordBytes * store.currentRevision;
