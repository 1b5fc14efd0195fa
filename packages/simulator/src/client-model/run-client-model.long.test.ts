import assert from 'node:assert/strict';
import { test } from 'node:test';
import { makeSimulationDeps } from '../node/simulation-deps.ts';
import { runClientModel } from './run-client-model.ts';

test('the client keeps its promises to random programs', async () => {
  for (let seed = 1; seed <= 10; seed++) {
    const { violations } = await runClientModel(seed, makeSimulationDeps());
    assert.deepEqual(violations, [], `npm run sim -- --client --seed ${seed} --trace`);
  }
});

test('a seed of the client model gives the same trace again', async () => {
  const traces: string[][] = [[], []];
  for (const lines of traces)
    await runClientModel(
      3,
      makeSimulationDeps((line) => lines.push(line)),
    );
  assert.deepEqual(traces[0], traces[1]);
});
