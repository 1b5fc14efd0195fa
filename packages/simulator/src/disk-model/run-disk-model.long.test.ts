import assert from 'node:assert/strict';
import { test } from 'node:test';
import { makeSimulationDeps } from '../node/simulation-deps.ts';
import { runDiskModel } from './run-disk-model.ts';

test('members with bad disks serve no wrong value, and heal where no write is lost', async () => {
  let healings = 0;
  for (let seed = 1; seed <= 8; seed++) {
    const { violations, checks } = await runDiskModel(seed, makeSimulationDeps());
    assert.deepEqual(violations, [], `npm run sim -- --disks --seed ${seed} --trace`);
    healings += checks['healings begun'] ?? 0;
  }
  assert.ok(healings > 0);
});
