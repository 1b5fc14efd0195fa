import { getHeapStatistics, setFlagsFromString } from 'node:v8';
import { type Collection, observeCollections } from './collections.ts';
import { maySetFlag } from './v8-flags.ts';

/** With the value 1, V8 begins to mark the heap in the background as soon as the old generation has grown a little. */
const triggerFlag = '--incremental-marking-hard-trigger';
/** These are the versions of Node.js 20 to 26. */
const v8WithTrigger = /^1[1-4]\./;
/** With this flag, buffers have no limit of their own. They count against a limit that grows with the live memory. */
const sharedLimitName = 'external-memory-accounted-in-global-limit';
/** This is the version of Node.js 24, the only one on which the flag has shown a gain. */
export const v8WithSharedLimit = /^13\.6\./;

const mebibyte = 1024 * 1024;
/** The time of a full collection grows with the heap, so the pause before an early one does too. */
const early = { grownBytesMin: 24 * mebibyte, pauseMsPerMebibyte: 120 };
/** Collections become late after a pause below `firstPauseMsMax`. They stay late until a pause reaches `pauseMsMax`. */
const late = { firstPauseMsMax: 450, pauseMsMax: 1800, grownBytesMax: 128 * mebibyte, limitBytesMin: 1024 * mebibyte };

export type Timing = 'early' | 'normal' | 'late';

/**
 * Decides when the next full collection should run. A buffer that waits for a commit reaches the old generation, and V8
 * runs a full collection for every 64 MiB of new buffers. That wastes memory under a moderate load. Under a stream of
 * long values, it takes a fifth of the processor time.
 */
export class CollectionTiming {
  private readonly mayBeLate: boolean;
  private lowestBytes = Number.POSITIVE_INFINITY;
  private lastFullMs = 0;
  private isFrequent = false;

  constructor(memoryLimitBytes: number) {
    this.mayBeLate = memoryLimitBytes >= late.limitBytesMin;
  }

  after(collections: readonly Collection[], bufferBytes: number, heapBytes: number): Timing {
    let pauseMs = 0;
    for (const { isFull, startMs } of collections) {
      if (isFull) {
        this.isFrequent = startMs - this.lastFullMs < (this.isFrequent ? late.pauseMsMax : late.firstPauseMsMax);
        [this.lowestBytes, this.lastFullMs] = [bufferBytes, startMs];
      }
      pauseMs = startMs - this.lastFullMs;
    }
    this.lowestBytes = Math.min(this.lowestBytes, bufferBytes);
    const grownBytes = bufferBytes - this.lowestBytes;
    if (this.mayBeLate && this.isFrequent && pauseMs < late.pauseMsMax && grownBytes < late.grownBytesMax)
      return 'late';
    const isRare = pauseMs > (heapBytes / mebibyte) * early.pauseMsPerMebibyte;
    return isRare && grownBytes > early.grownBytesMin ? 'early' : 'normal';
  }
}

/** Makes V8 follow {@link CollectionTiming}, as far as it has the flags. */
export function collectOldBuffers(memoryLimitBytes = Number.POSITIVE_INFINITY): void {
  if (!maySetFlag(process, v8WithTrigger, triggerFlag)) return;
  const mayShareLimit = maySetFlag(process, v8WithSharedLimit, `--${sharedLimitName}`);
  const timing = new CollectionTiming(memoryLimitBytes);
  let current: Timing = 'normal';
  observeCollections((collections) => {
    const { external_memory: bufferBytes, used_heap_size: heapBytes } = getHeapStatistics();
    const next = timing.after(collections, bufferBytes, heapBytes);
    if (next === current) return;
    current = next;
    setFlagsFromString(`${triggerFlag}=${next === 'early' ? 1 : 0}`);
    if (mayShareLimit) setFlagsFromString(`--${next === 'late' ? '' : 'no-'}${sharedLimitName}`);
  });
}
