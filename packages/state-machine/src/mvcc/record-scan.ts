import type { Slice } from '@quorate/base';
import type { Backend, RevisionPair } from '@quorate/storage';
import type { LongWork } from './long-work.ts';

/** The scan reads the clock after this many bytes. A record counts with 1 KiB more. */
const bytesPerClockCheck = 64 * 1024;

export interface RecordReceiver {
  /** The record is borrowed. */
  add(main: number, sub: number, tombstone: boolean, record: Uint8Array): void;
}

/**
 * Visits records in slices. While the file is cold, it loads their pages first.
 *
 * The code for each record is in methods. V8 would drop the optimized code of closures between two compactions.
 */
export class RecordScan {
  private readonly backend: Backend;
  private readonly receiver: RecordReceiver;
  /** The next slice begins here. */
  private next: RevisionPair | undefined;
  /** The first revision that is not prefetched. */
  private cold: RevisionPair = [0, 0];
  private bytes = 0;

  constructor(backend: Backend, receiver: RecordReceiver) {
    this.backend = backend;
    this.receiver = receiver;
  }

  /** Visits the records of the revisions [from, to). */
  async run(from: number, to: number, { slices, isCancelled }: LongWork): Promise<void> {
    const { backend } = this;
    this.next = [from, 0];
    while (this.next !== undefined && !isCancelled()) {
      const start: RevisionPair = this.next;
      if (this.mustPrefetch(...start)) this.cold = (await backend.prefetch?.([start], true)) ?? [to, 0];
      [this.next, this.bytes] = [undefined, 0];
      await slices.run((slice) => isCancelled() || backend.scanRevisions(...start, to, this.visit.bind(this, slice)));
    }
  }

  private visit(slice: Slice, main: number, sub: number, tombstone: boolean, record: Uint8Array): boolean {
    const isDue = this.bytes >= bytesPerClockCheck;
    if (this.bytes > 0 && (this.mustPrefetch(main, sub) || (isDue && slice.isOver()))) this.next = [main, sub];
    else this.receiver.add(main, sub, tombstone, record);
    this.bytes = (isDue ? 0 : this.bytes) + 1024 + record.length;
    return this.next === undefined;
  }

  private mustPrefetch(main: number, sub: number): boolean {
    return this.backend.isCold === true && (main - this.cold[0] || sub - this.cold[1]) >= 0;
  }
}
