import assert from 'node:assert/strict';
import { test } from 'node:test';
import { makeSimulationDeps } from '../node/simulation-deps.ts';
import { runReplicaModel } from './run-replica-model.ts';

test('the replica library keeps its promises under faults', async () => {
  // With seed 102 the disk fails during a restore. With seed 66 a leader whose machine is ahead of its commit index
  // must send a snapshot.
  for (const seed of [1, 2, 66, 102]) {
    const { violations, checks } = await runReplicaModel(seed, makeSimulationDeps());
    assert.deepEqual(violations, [], `npm run sim -- --replica --seed ${seed} --trace`);
    assert.ok((checks.result ?? 0) > 10);
  }
});
