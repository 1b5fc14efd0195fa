import assert from 'node:assert/strict';
import { test } from 'node:test';
import { makeSimulationDeps } from '../node/simulation-deps.ts';
import { runAutopilotModel } from './run-autopilot-model.ts';

test('a cluster with the autopilot keeps every write and becomes whole again', async () => {
  // With seed 169 a comparison has no result during a dispute, and with seed 867 the only founder crashes during its repair.
  for (const seed of [169, 867]) {
    const { violations, checks } = await runAutopilotModel(seed, makeSimulationDeps());
    assert.deepEqual(violations, [], `npm run sim -- --autopilot --seed ${seed} --trace`);
    assert.ok((checks.writes ?? 0) > 10);
  }
});
