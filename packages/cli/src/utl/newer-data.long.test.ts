import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import { fileDigests } from '@quorate/harness';
import { startQuorate } from 'quorate';
import { utl } from './testing/run-utl.ts';
import { createSnapshot, sampleSnapshot } from './testing/sample-store.ts';

test('a snapshot of a newer etcd is restored with a warning, and nothing changes the directory afterwards', async () => {
  const { directory, dataDir } = await sampleSnapshot();
  const snapshot = join(directory, 'newer.db');
  await createSnapshot(snapshot, '3.8.0');
  const restored = await utl('snapshot', 'restore', snapshot, '--data-dir', dataDir);
  assert.equal(restored.code, 0);
  assert.match(restored.stderr, /\twarn\tutl\/restore\tThe data is from etcd 3\.8,/);

  const before = fileDigests(dataDir);
  const defragmented = await utl('defrag', '--data-dir', dataDir);
  assert.equal(defragmented.code, 2);
  assert.match(defragmented.stderr, /The data is from etcd 3\.8,/);
  // Without its log, the autopilot would take the database for damaged.
  for (const flags of [{}, { autopilot: true }, { autopilot: true, 'wal-dir': join(directory, 'no-wal') }]) {
    const start = startQuorate({ dataDir, flags }).then((member) => member.stop());
    await assert.rejects(start, { code: 'member/version-too-high' }, JSON.stringify(flags));
  }
  assert.deepEqual(fileDigests(dataDir), before);
});
