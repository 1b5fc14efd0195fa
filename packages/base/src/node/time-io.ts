import { performance } from 'node:perf_hooks';
import { clearImmediate, setImmediate } from 'node:timers';

/**
 * Measures an operation of the thread pool. Node.js does not tell when it has ended, and a busy event loop runs its
 * callback much later. But each poll of the loop that does not deliver the result proves that the operation still runs.
 * So the result is exact if the loop was waiting at the end, and otherwise too short by up to two turns of the loop.
 */
export async function timeThreadPool(operation: Promise<unknown>): Promise<number> {
  const { nodeTiming } = performance;
  const startMs = performance.now();
  let runningAtMs = startMs;
  let turnMs = startMs;
  let idleMs = nodeTiming.idleTime;
  // An immediate runs after the poll of each turn. Without a reference, it wakes no idle process.
  const afterPoll = (): void => {
    const { idleTime } = nodeTiming;
    runningAtMs = turnMs + (idleTime - idleMs);
    turnMs = performance.now();
    idleMs = idleTime;
    immediate = setImmediate(afterPoll).unref();
  };
  let immediate = setImmediate(afterPoll).unref();
  try {
    await operation;
  } finally {
    clearImmediate(immediate);
  }
  return (nodeTiming.idleTime > idleMs ? performance.now() : runningAtMs) - startMs;
}
