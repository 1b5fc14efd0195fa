import assert from 'node:assert/strict';
import { test } from 'node:test';
import { makeSimulationDeps } from '../node/simulation-deps.ts';
import { runReplicaModel } from './run-replica-model.ts';

test('the replica library keeps its promises under faults', async () => {
  for (let seed = 1; seed <= 4; seed++) {
    const { violations, checks } = await runReplicaModel(seed, makeSimulationDeps());
    assert.deepEqual(violations, [], `npm run sim -- --replica --seed ${seed} --trace`);
    assert.ok((checks.result ?? 0) > 10);
  }
});
