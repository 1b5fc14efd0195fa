import { performance } from 'node:perf_hooks';
import { loopTurns, shortTurnsMs } from './loop-turns.ts';

const { nodeTiming } = performance;

/**
 * Measures an operation of the thread pool. Node.js does not tell when it has ended, and a busy event loop runs its
 * callback much later. But each poll of the loop that does not deliver the result proves that the operation still runs.
 * So the result is exact if the loop was waiting at the end, unless a long turn came just before. Otherwise the result
 * is too short by up to two turns of the loop.
 */
export function timeThreadPool(operation: Promise<unknown>): Promise<number> {
  const startMs = performance.now();
  const idleMs = nodeTiming.idleTime;
  loopTurns.acquire();
  loopTurns.operationBegan(startMs, idleMs);
  return operation.then(() => finish(startMs, idleMs), fail);
}

function fail(error: unknown): never {
  loopTurns.release();
  throw error;
}

function finish(startMs: number, idleMs: number): number {
  loopTurns.release();
  const waitedMs = nodeTiming.idleTime - Math.max(idleMs, loopTurns.idleMs);
  if (waitedMs <= 0) return Math.max(0, loopTurns.polledMs - startMs);
  // A long turn may have followed the wait.
  return Math.min(performance.now(), Math.max(startMs, loopTurns.endMs) + waitedMs + shortTurnsMs) - startMs;
}
