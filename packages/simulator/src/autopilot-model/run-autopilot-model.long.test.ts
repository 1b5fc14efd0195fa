import assert from 'node:assert/strict';
import { test } from 'node:test';
import { makeSimulationDeps } from '../node/simulation-deps.ts';
import { runAutopilotModel } from './run-autopilot-model.ts';

test('a cluster with the autopilot keeps every write and becomes whole again', async () => {
  for (const [seed, operation] of [
    [14, 'missing volumes'],
    [15, 'rolling restore'],
  ] as const) {
    const { violations, checks } = await runAutopilotModel(seed, makeSimulationDeps());
    assert.deepEqual(violations, [], `npm run sim -- --autopilot --seed ${seed} --trace`);
    assert.ok((checks.writes ?? 0) > 10);
    assert.ok(operation in checks, `seed ${seed} no longer draws the operation ${operation}`);
  }
});
