import { getHeapStatistics, setFlagsFromString } from 'node:v8';
import { observeCollections } from './collections.ts';
import { maySetFlag } from './v8-flags.ts';

/** With the value 1, V8 begins to mark the heap in the background as soon as the old generation has grown a little. */
const triggerFlag = '--incremental-marking-hard-trigger';
/** These are the versions of Node.js 20 to 26. */
const v8WithTrigger = /^1[1-4]\./;

const grownBytesMax = 24 * 1024 * 1024;
/** The time of a full collection grows with the heap, so the pause before an early one does too. */
const pauseMsPerMebibyte = 120;

/**
 * Starts a full collection early if buffers have piled up, and full collections are rare. A buffer that waits for a
 * commit reaches the old generation, where V8 lets 64 MiB of buffers become garbage.
 */
export function collectOldBuffers(): void {
  if (!maySetFlag(process, v8WithTrigger, triggerFlag)) return;
  let lowestBytes = Number.POSITIVE_INFINITY;
  let lastFullMs = 0;
  let wasDue = false;
  observeCollections((collections) => {
    const { external_memory: bytes, used_heap_size: heapBytes } = getHeapStatistics();
    let pauseMs = 0;
    for (const { isFull, startMs } of collections) {
      if (isFull) [lowestBytes, lastFullMs] = [bytes, startMs];
      pauseMs = startMs - lastFullMs;
    }
    lowestBytes = Math.min(lowestBytes, bytes);
    const isDue = bytes - lowestBytes > grownBytesMax && pauseMs > (heapBytes / 2 ** 20) * pauseMsPerMebibyte;
    if (isDue !== wasDue) setFlagsFromString(`${triggerFlag}=${isDue ? 1 : 0}`);
    wasDue = isDue;
  });
}
