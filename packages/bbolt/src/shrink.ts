import { compareBytes, copyBytes, emptyBytes } from '@quorate/base';
import type { Slice } from './slice.ts';
import { type Sweep, SweepStep } from './sweep-step.ts';
import type { WriteTransaction } from './write-transaction.ts';

/** The free space that is never worth a pass. */
export const shrinkSlackBytesDefault = 16 * 1024 * 1024;

// These three are ratios of the size to the bytes in use. A pass ends well below the ratio that starts the next one.
const promisedRatio = 1.5;
/** Above this ratio the free pages are too scattered for the long values, and a pass tries harder. */
const acceptedRatio = 1.3;
/** Pages after this ratio move. */
const targetRatio = 1.1;

/** One step rewrites a fourth of the slack, and no more than it does with the default. */
const stepsPerSlack = 4;

/**
 * Returns true if `sizeBytes` exceeds `1.5 * inUseBytes + slackBytes`. The result is false after a complete pass of
 * `shrink`.
 */
export function isWorthShrinking(sizeBytes: number, inUseBytes: number, slackBytes = shrinkSlackBytesDefault): boolean {
  return sizeBytes > inUseBytes * promisedRatio + slackBytes;
}

/** The part of the database that a pass uses. */
export interface ShrinkOwner {
  beginWrite(): WriteTransaction;
  stats(): { pageSize: number; pendingPages: number; sizeBytes: number; inUseBytes: number };
  /** Tells whether the last page is free, so that a commit would lower the high-water mark. */
  endsWithFreePage(): boolean;
  isFileTooLong(): boolean;
  truncateStep(): Promise<void>;
}

/** The steps of `shrink`. The generator yields between steps, when no write transaction is open. */
export type ShrinkSteps = AsyncGenerator<void, void, undefined>;

/**
 * Moves pages to the front of the file and cuts off its end. During a pass every commit takes the first free pages and
 * lowers the high-water mark. So a page moves when it is rewritten unchanged, by a commit that is as safe in a crash as
 * any other.
 */
export class ShrinkPass {
  private readonly owner: ShrinkOwner;
  private readonly slackBytes: number;
  private readonly slice: Slice;
  /** Counts what the steps have added to the size, because no free run was long enough. */
  private grownBytes = 0;
  /** Is true when further steps would only need more space. */
  private isBlocked = false;

  constructor(owner: ShrinkOwner, slackBytes: number, slice: Slice) {
    this.owner = owner;
    this.slackBytes = slackBytes;
    this.slice = slice;
  }

  async *steps(): ShrinkSteps {
    const moveEnd = (): Sweep => {
      const { inUseBytes, pageSize } = this.owner.stats();
      return { kind: 'move', fromId: (inUseBytes * targetRatio) / pageSize };
    };
    if (this.isAbove(0)) yield* this.sweep(() => ({ kind: 'merge' }));
    if (this.isAbove(targetRatio)) yield* this.sweep(moveEnd);
    // Long values that found no run before may fit where other pages were.
    if (this.isAbove(acceptedRatio)) yield* this.sweep(moveEnd);
    if (this.isAbove(acceptedRatio)) {
      // Each page that moves joins the free runs on both its sides.
      yield* this.sweep(() => ({ kind: 'move', fromId: 0 }));
      yield* this.sweep(moveEnd);
    }
    if (!this.owner.isFileTooLong()) return;
    // After this commit the older meta page, which replaces a damaged newer one, fits the shorter file too.
    await this.owner.beginWrite().commit();
    for (yield; this.owner.isFileTooLong(); yield) await this.owner.truncateStep();
  }

  private isAbove(ratio: number): boolean {
    const { sizeBytes, inUseBytes } = this.owner.stats();
    return sizeBytes > inUseBytes * ratio + this.slackBytes / 2;
  }

  /** Sweeps the top-level buckets and then the root. Finding the buckets inside them would mean reading every leaf. */
  private async *sweep(sweep: () => Sweep): ShrinkSteps {
    for (const { name, lastKey } of this.buckets()) {
      let start: Uint8Array | undefined = emptyBytes;
      // The last key ends the sweep even when keys are appended faster than it advances.
      while (start !== undefined && compareBytes(start, lastKey) <= 0 && !this.isBlocked) {
        start = await this.step(name, start, sweep());
        yield;
      }
    }
    if (!this.isAbove(1) || !this.owner.endsWithFreePage()) return;
    await this.owner.beginWrite().commit();
    yield;
  }

  private buckets(): { name: Uint8Array | undefined; lastKey: Uint8Array }[] {
    const transaction = this.owner.beginWrite();
    try {
      const names: Uint8Array[] = [];
      transaction.root().forEach((name) => void names.push(copyBytes(name)));
      return [...names, undefined].map((name) => {
        const cursor = (name === undefined ? transaction.root() : transaction.bucket(name))?.cursor();
        return { name, lastKey: cursor?.last() ? copyBytes(cursor.key) : emptyBytes };
      });
    } finally {
      transaction.rollback();
    }
  }

  private async step(name: Uint8Array | undefined, start: Uint8Array, sweep: Sweep): Promise<Uint8Array | undefined> {
    const { pageSize, pendingPages, sizeBytes } = this.owner.stats();
    // An old read transaction keeps the pages that a step leaves.
    this.isBlocked = pendingPages * pageSize > this.slackBytes || this.grownBytes > this.slackBytes;
    if (this.isBlocked) return undefined;
    const transaction = this.owner.beginWrite();
    try {
      const bucket = name === undefined ? transaction.root() : transaction.bucket(name);
      if (bucket === undefined) return undefined;
      const pagesMax = Math.min(this.slackBytes, shrinkSlackBytesDefault) / stepsPerSlack / pageSize;
      const next = await new SweepStep(transaction, bucket, sweep, pagesMax, this.slice).run(start);
      if (transaction.freed.length > 0) await transaction.commit();
      else if (next !== undefined) await this.slice.rest();
      this.grownBytes = Math.max(0, this.grownBytes + this.owner.stats().sizeBytes - sizeBytes);
      return next;
    } finally {
      transaction.rollback();
    }
  }
}
