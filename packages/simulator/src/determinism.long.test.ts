import assert from 'node:assert/strict';
import { test } from 'node:test';
import { drawScenario } from './faults/draw-scenario.ts';
import { makeSimulationDeps } from './node/simulation-deps.ts';
import { runScenario } from './run.ts';

test('the same seed gives the same trace byte for byte, and another seed another trace', async () => {
  const hashes = new Set<string>();
  const seeds = Number(process.env.QUORATE_ROUNDS ?? 2);
  for (let seed = 1; seed <= seeds; seed++) {
    const scenario = drawScenario(seed, { operations: 150 });
    const first = await runScenario(scenario, makeSimulationDeps());
    const second = await runScenario(drawScenario(seed, { operations: 150 }), makeSimulationDeps());
    assert.ok(first.traceLines > 200, `seed ${seed} has a trace of ${first.traceLines} lines`);
    assert.deepEqual(
      [second.traceHash, second.traceLines, second.events],
      [first.traceHash, first.traceLines, first.events],
      `seed ${seed}`,
    );
    hashes.add(first.traceHash);
  }
  assert.equal(hashes.size, seeds);
});
