import { once } from 'node:events';
import { Worker } from 'node:worker_threads';
import type { ModelResult } from '../client-model/run-client-model.ts';
import { type ModelName, models } from '../models.ts';
import type { Options } from './options.ts';
import { reportViolations } from './report-failure.ts';
import { makeSimulationDeps } from './simulation-deps.ts';

/** Runs the model test of a library. @returns false after a violation */
export async function runModelSeeds(
  model: ModelName,
  { seed, trace, from, seeds, minutes, jobs, stop }: Options,
): Promise<boolean> {
  if (seed !== undefined) {
    const { violations } = await models[model](
      seed,
      makeSimulationDeps(trace ? (line) => process.stdout.write(line) : undefined),
    );
    console.log(`seed ${seed}: ${violations.length} violations`);
    reportViolations(violations);
    return violations.length === 0;
  }
  const startedMs = performance.now();
  const totals = new Map<string, number>();
  let [runs, failed] = [0, 0];
  const hasMore = () => (minutes === undefined ? runs < seeds : performance.now() - startedMs < minutes * 60_000);
  const runWorker = async () => {
    const worker = new Worker(new URL('./model-worker.ts', import.meta.url), { workerData: model });
    while (hasMore() && !(stop && failed > 0)) {
      const next = from + runs++;
      worker.postMessage(next);
      const [{ violations, checks }] = (await once(worker, 'message')) as [ModelResult];
      for (const [checker, count] of Object.entries(checks)) totals.set(checker, (totals.get(checker) ?? 0) + count);
      if (violations.length === 0) continue;
      failed++;
      console.log(`npm run sim -- --${model} --seed ${next} --trace`);
      reportViolations(violations.slice(0, 1));
    }
    await worker.terminate();
  };
  await Promise.all(Array.from({ length: jobs }, runWorker));
  console.log(
    `checks: ${[...totals]
      .map((entry) => entry.join(' '))
      .sort()
      .join(', ')}`,
  );
  console.log(`${failed} of ${runs} seeds failed, in ${((performance.now() - startedMs) / 1000).toFixed(1)} s`);
  return failed === 0;
}
