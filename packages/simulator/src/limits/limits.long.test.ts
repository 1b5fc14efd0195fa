import assert from 'node:assert/strict';
import { test } from 'node:test';
import { drawScenario } from '../faults/draw-scenario.ts';
import { makeSimulationDeps } from '../node/simulation-deps.ts';
import { runScenario } from '../run.ts';

test('a run with limits rejects and delays writes, without a violation', async () => {
  const scenario = drawScenario(3, { limits: true, operations: 40 });
  const { violations, situations } = await runScenario(scenario, makeSimulationDeps());
  assert.deepEqual(violations, []);
  assert.ok(situations.has('write rejected by a limit') && situations.has('member delays writes'));
});
