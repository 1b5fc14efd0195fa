import { once } from 'node:events';
import { Worker } from 'node:worker_threads';
import type { Violation } from '../history/history.ts';
import type { Scenario } from '../scenario.ts';
import { addTotals, emptyTotals, type Totals } from '../totals.ts';
import type { WorkerReport } from './worker.ts';

export interface FailedRun {
  readonly scenario: Scenario;
  readonly violations: readonly Violation[];
  /** The index of the scenario. */
  readonly index: number;
}

export interface ManyRuns {
  readonly totals: Totals;
  /** The failed runs in the order of their scenarios. */
  readonly failed: readonly FailedRun[];
  readonly tookMs: number;
}

/**
 * Runs scenarios in several threads.
 *
 * @param mayContinue called before each scenario with the number of failures so far
 */
export async function runMany(
  scenarios: Iterator<Scenario>,
  jobs: number,
  mayContinue: (failed: number) => boolean,
): Promise<ManyRuns> {
  const startedMs = performance.now();
  const totals = emptyTotals();
  const failed: FailedRun[] = [];
  let count = 0;
  const runWorker = async () => {
    const worker = new Worker(new URL('./worker.ts', import.meta.url));
    while (mayContinue(failed.length)) {
      const next = scenarios.next();
      if (next.done === true) break;
      const index = count++;
      worker.postMessage(next.value);
      const [{ totals: own, violations }] = (await once(worker, 'message')) as [WorkerReport];
      addTotals(totals, own);
      if (violations.length > 0) failed.push({ scenario: next.value, violations, index });
    }
    await worker.terminate();
  };
  await Promise.all(Array.from({ length: jobs }, runWorker));
  failed.sort((a, b) => a.index - b.index);
  return { totals, failed, tookMs: performance.now() - startedMs };
}
