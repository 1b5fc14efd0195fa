import { performance } from 'node:perf_hooks';
import { loopTurns, shortTurnsMs } from './loop-turns.ts';

/**
 * Measures an operation of the thread pool. Node.js does not tell when it has ended, and a busy event loop runs its
 * callback much later. But each poll of the loop that does not deliver the result proves that the operation still runs.
 * So the result is exact if the loop was waiting at the end, unless a long turn came just before. Otherwise the result
 * is too short by up to two turns of the loop.
 */
export async function timeThreadPool(operation: Promise<unknown>): Promise<number> {
  const { nodeTiming } = performance;
  const startMs = performance.now();
  const idleMs = nodeTiming.idleTime;
  loopTurns.acquire();
  loopTurns.operationBegan(startMs, idleMs);
  try {
    await operation;
  } finally {
    loopTurns.release();
  }
  const waitedMs = nodeTiming.idleTime - Math.max(idleMs, loopTurns.idleMs);
  if (waitedMs <= 0) return Math.max(0, loopTurns.polledMs - startMs);
  // A long turn may have followed the wait.
  return Math.min(performance.now(), Math.max(startMs, loopTurns.endMs) + waitedMs + shortTurnsMs) - startMs;
}
