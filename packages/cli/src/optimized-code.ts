import { setFlagsFromString } from 'node:v8';
import { observeCollections } from './collections.ts';
import { maySetFlag } from './v8-flags.ts';

const flagName = 'memory-reducer-favors-memory';
/** This is the version of Node.js 24. */
export const v8WithFlag = /^13\.6\./;

/** Limits the resident memory beyond the objects and buffers. It includes the code of Node.js itself. */
const spareBytesMax = 192 * 1024 * 1024;

/**
 * After a few quiet seconds, V8 runs two collections that return free memory to the system. They also drop the hidden
 * class of each kind of object that no longer exists, and with it the optimized code of requests and commits. The next
 * load then takes a quarter more processor time. So this function makes V8 keep the free memory and the hidden classes,
 * unless the process has much more memory than its objects and buffers use.
 */
export function keepOptimizedCode(memoryLimitBytes: number): void {
  if (!maySetFlag(process, v8WithFlag, `--${flagName}`)) return;
  observeCollections((collections) => {
    if (!collections.some(({ isFull }) => isFull)) return;
    const mustShrink = spareBytes() > Math.min(spareBytesMax, memoryLimitBytes / 4);
    setFlagsFromString(mustShrink ? `--${flagName}` : `--no-${flagName}`);
  });
}

function spareBytes(): number {
  try {
    const { rss, heapUsed, external } = process.memoryUsage();
    return rss - heapUsed - external;
  } catch {
    // On Linux, the call needs /proc and a free file descriptor.
    return Number.POSITIVE_INFINITY;
  }
}
