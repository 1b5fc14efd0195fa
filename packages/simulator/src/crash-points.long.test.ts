import assert from 'node:assert/strict';
import { test } from 'node:test';
import { crashPoints, withoutFaults } from './crash-points.ts';
import { drawScenario } from './faults/draw-scenario.ts';
import { makeSimulationDeps } from './node/simulation-deps.ts';
import { runScenario } from './run.ts';

/** A scenario with three members. The test uses a few of its about 1,400 crash points. */
const seed = 6;
const stride = 90;

test('a cluster survives a crash at any disk operation or after any message, and another during recovery', {
  timeout: 300_000,
}, async () => {
  const scenario = withoutFaults(drawScenario(seed, { operations: 40 }));
  const { activity, violations } = await runScenario(scenario, makeSimulationDeps());
  assert.deepEqual(violations, []);
  let runs = 0;
  let crashes = 0;
  for (const one of crashPoints(scenario, activity, stride)) {
    const result = await runScenario(one, makeSimulationDeps());
    assert.deepEqual(result.violations, [], JSON.stringify(one.faults));
    runs++;
    crashes += result.downCounts.get('crash') ?? 0;
  }
  const counts = activity.flatMap(({ diskOperations, messages }) => [diskOperations, messages]);
  assert.equal(
    runs,
    counts.map((count) => Math.ceil(count / stride)).reduce((sum, count) => sum + count),
  );
  assert.ok(crashes > 1.5 * runs, `${crashes} crashes in ${runs} runs`);
});
