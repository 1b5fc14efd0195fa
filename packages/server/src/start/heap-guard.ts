import { getHeapStatistics, setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { loopTurns } from '@quorate/base/node';

type Collect = (options?: { type: 'minor' }) => void;

/** Without the second flag, buffers are freed, and counted as free, only some time after a collection. */
const flags = ['--expose-gc', '--no-concurrent-array-buffer-sweeping'];
/** Reading the statistics takes about two microseconds. */
const checkEveryMs = 1;
/** This share of the budget may always be garbage, so that a full heap does not spend all time in collections. */
const garbageShareMin = 1 / 8;

/**
 * Keeps the heap and the buffers of this process within a budget. V8 fixes the limits of its heap when it starts, and
 * lets 64 MiB of buffers become garbage before it looks at them. So this guard starts the collections that V8 starts
 * too late. With a large budget it never has to.
 */
export class HeapGuard {
  private readonly budgetBytes: number;
  private readonly collect: Collect;
  private thresholdBytes: number;
  private checkedMs = 0;
  readonly close: () => void;
  /** It is called after each collection that leaves more than the budget. */
  onFull: () => void = () => {};

  constructor(budgetBytes: number) {
    this.budgetBytes = budgetBytes;
    this.thresholdBytes = budgetBytes / 4;
    // A member that has not got these flags from its launcher sets them here, before it opens its files.
    for (const flag of flags) if (!process.execArgv.includes(flag)) setFlagsFromString(flag);
    this.collect = (globalThis.gc ?? runInNewContext('gc')) as Collect;
    this.close = loopTurns.listen(() => this.check(loopTurns.endMs));
  }

  private check(nowMs: number): void {
    if (nowMs - this.checkedMs < checkEveryMs) return;
    this.checkedMs = nowMs;
    if (usedBytes() > this.thresholdBytes) this.release();
  }

  private release(): void {
    const garbageBytesMin = this.budgetBytes * garbageShareMin;
    this.collect({ type: 'minor' });
    if (usedBytes() < this.thresholdBytes - garbageBytesMin / 2) return;
    this.collect();
    const liveBytes = usedBytes();
    this.thresholdBytes = liveBytes + Math.max(garbageBytesMin, Math.min(liveBytes, this.budgetBytes - liveBytes) / 3);
    if (liveBytes > this.budgetBytes) this.onFull();
  }
}

function usedBytes(): number {
  const { used_heap_size: heap, external_memory: buffers } = getHeapStatistics();
  return heap + buffers;
}
