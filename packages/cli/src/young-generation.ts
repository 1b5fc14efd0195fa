import { getHeapSpaceStatistics, setFlagsFromString } from 'node:v8';
import { observeCollections } from './collections.ts';
import { maySetFlag } from './v8-flags.ts';

const growthFlag = '--semi-space-growth-factor';
/** With longer pauses between collections, a larger young generation saves less than 1% of the processor time. */
const frequentMs = 150;
const frequentCollectionsMin = 2;
/**
 * The young generation doubles only after a series of frequent collections, one for each 2 MiB of its size. So a short
 * burst, such as one long list, does not enlarge a young generation that is already large.
 */
const bytesPerFrequentCollection = 2 * 1024 * 1024;
/**
 * V8 shrinks the young generation of an idle member. The next load restores its former size in one step, up to this.
 */
const restoredBytesMax = 32 * 1024 * 1024;

/** These are the versions of Node.js 20 to 26. */
const v8WithGrowthFactor = /^1[1-4]\./;

/**
 * Lets the young generation grow only while collections are frequent. V8 doubles it whenever as many bytes have
 * survived as it holds, however long that took, so that even a light load ends with 64 MiB. V8 itself shrinks it when
 * the member is idle.
 * @param semiSpaceBytesMax each half of the young generation stops growing at this size
 */
export function limitYoungGeneration(semiSpaceBytesMax = Number.POSITIVE_INFINITY): void {
  if (!maySetFlag(process, v8WithGrowthFactor, growthFlag)) return;
  let lastMs = Number.NEGATIVE_INFINITY;
  let frequentCollections = 0;
  let largestBytes = 0;
  setFlagsFromString(`${growthFlag}=1`);
  observeCollections((collections) => {
    for (const { startMs } of collections) {
      frequentCollections = startMs - lastMs < frequentMs ? frequentCollections + 1 : 0;
      lastMs = startMs;
    }
    const bytes = getHeapSpaceStatistics().find(({ space_name: name }) => name === 'new_space')?.space_size ?? 0;
    largestBytes = Math.max(largestBytes, bytes);
    const factor = growthFactor({ bytes, largestBytes, frequentCollections, semiSpaceBytesMax });
    // The flag is set every time, because V8 resets it when a worker thread starts.
    setFlagsFromString(`${growthFlag}=${factor}`);
  });
}

interface YoungGeneration {
  readonly bytes: number;
  readonly largestBytes: number;
  readonly frequentCollections: number;
  readonly semiSpaceBytesMax: number;
}

/** Returns the factor by which the young generation may grow next. */
export function growthFactor({ bytes, largestBytes, frequentCollections, semiSpaceBytesMax }: YoungGeneration): number {
  if (frequentCollections < frequentCollectionsMin || bytes === 0) return 1;
  const restoring = 2 ** Math.round(Math.log2(Math.min(largestBytes, restoredBytesMax) / bytes));
  // The observer runs only between turns, so the young generation may grow twice before it is asked again.
  if (restoring > 1 && !Number.isFinite(semiSpaceBytesMax)) return restoring;
  return bytes <= Math.min(semiSpaceBytesMax / 2, frequentCollections * bytesPerFrequentCollection) ? 2 : 1;
}
