import assert from 'node:assert/strict';
import { test } from 'node:test';
import { makeSimulationDeps } from '../node/simulation-deps.ts';
import { runScenario } from '../run.ts';
import { drawScenario } from './draw-scenario.ts';
import { hasQuota } from './quota.ts';

const noSpace = /database space exceeded/;

test('a cluster that exceeds its quota gets space again, and clients finish their work', async () => {
  const drawn = Array.from({ length: 300 }, (_, seed) => drawScenario(seed)).filter(hasQuota);
  assert.ok(drawn.length > 10 && drawn.length < 60, `${drawn.length} have a quota`);
  const counts = { failed: 0, disarmed: 0 };
  for (const scenario of drawn.slice(0, 2)) {
    const lines: string[] = [];
    const run = { ...scenario, faults: [], operations: 600 };
    const { violations, history } = await runScenario(
      run,
      makeSimulationDeps((line) => lines.push(line)),
    );
    assert.deepEqual(violations, [], `seed ${scenario.seed}`);
    assert.ok(history.operations.length >= 600);
    counts.failed += lines.filter((line) => noSpace.test(line)).length;
    counts.disarmed += lines.filter((line) => /alarms disarm alarm 1 .* ok/.test(line)).length;
  }
  assert.ok(counts.failed > 0, 'no request failed for lack of space');
  assert.ok(counts.disarmed > 0, 'no alarm was disarmed');
});
