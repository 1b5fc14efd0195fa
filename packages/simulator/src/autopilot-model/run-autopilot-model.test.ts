import assert from 'node:assert/strict';
import { test } from 'node:test';
import { makeSimulationDeps } from '../node/simulation-deps.ts';
import { runAutopilotModel } from './run-autopilot-model.ts';

test('a cluster with the autopilot keeps every write and becomes whole again', async () => {
  // With seed 4 a learner crashes during its first snapshot, and with seed 7 a founder while it creates its database.
  for (const seed of [4, 7]) {
    const { violations, checks } = await runAutopilotModel(seed, makeSimulationDeps());
    assert.deepEqual(violations, [], `npm run sim -- --autopilot --seed ${seed} --trace`);
    assert.ok((checks.writes ?? 0) > 10);
  }
});
