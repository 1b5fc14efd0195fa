import type { Clock } from '@quorate/base';
import type { MvccStore } from '@quorate/state-machine';
import { ClientCompactions } from './client-compactions.ts';
import { retentionMs, type Sample } from './decide-compaction.ts';

/** Follows the history of a store: how old it is, who compacts it, and how much of it still takes pages. */
export class HistorySize {
  readonly samples: Sample[] = [];
  private readonly clock: Clock;
  private readonly currentStore: () => MvccStore;
  private readonly clients = new ClientCompactions();
  /** The last compaction whose pages are free. */
  private settled: { readonly store: MvccStore; readonly revision: number; readonly bytes: number } | undefined;
  /** The last compaction that has left the key index. Its pages may still be in use. */
  private finished: { readonly store: MvccStore; readonly revision: number } | undefined;

  constructor(clock: Clock, currentStore: () => MvccStore) {
    this.clock = clock;
    this.currentStore = currentStore;
  }

  /** Returns the revision of the last compaction whose pages are known to be free. */
  get settledRevision(): number {
    return this.settled?.store === this.currentStore() ? this.settled.revision : -1;
  }

  /** Tells whether the key index may still have revisions that are compacted. */
  get isCompacting(): boolean {
    const store = this.currentStore();
    return store.compactRevision !== (this.finished?.store === store ? this.finished.revision : -1);
  }

  get clientCompacts(): boolean {
    return this.clients.isActive(this.clock.nowMs());
  }

  /**
   * Estimates the pages of the live data. It errs low, because a record can take twice its bytes in pages. Every put
   * calls it.
   */
  liveBytes(inUseBytes: number): number {
    return inUseBytes - 2 * this.bytes();
  }

  /** Returns the bytes of the superseded records that may still take pages. */
  bytes(): number {
    const store = this.currentStore();
    return store.superseded.totalBytes - (this.settled?.store === store ? this.settled.bytes : 0);
  }

  sample(): void {
    const { samples } = this;
    const store = this.currentStore();
    const now = { timeMs: this.clock.nowMs(), revision: store.currentRevision };
    this.clients.observe(store, now.timeMs);
    // A revision keeps its first sample, and the last sample is always of now.
    if (samples.length > 1 && samples.at(-1)?.revision === samples.at(-2)?.revision) samples.pop();
    samples.push(now);
    while (now.timeMs - (samples[1]?.timeMs ?? now.timeMs) >= retentionMs) samples.shift();
  }

  /** The compaction at this revision has freed its memory in the key index. */
  finish(store: MvccStore, revision: number): void {
    this.finished = { store, revision };
  }

  /**
   * The compaction at this revision has freed its pages.
   * @param compactedBytes the count of the store at that compaction
   */
  settle(revision: number, compactedBytes: number): void {
    this.settled = { store: this.currentStore(), revision, bytes: compactedBytes };
  }
}
