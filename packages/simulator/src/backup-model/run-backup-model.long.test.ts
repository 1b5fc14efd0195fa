import assert from 'node:assert/strict';
import { test } from 'node:test';
import { makeSimulationDeps } from '../node/simulation-deps.ts';
import { runBackupModel } from './run-backup-model.ts';

test('a backup that reports healthy restores its cluster, and the retention keeps what is promised', async () => {
  const { violations, checks } = await runBackupModel(3, makeSimulationDeps());
  assert.deepEqual(violations, [], 'npm run sim -- --backup --seed 3 --trace');
  for (const checker of ['healthy', 'offered', 'retention', 'last state'])
    assert.ok((checks[checker] ?? 0) > 10, checker);
});
