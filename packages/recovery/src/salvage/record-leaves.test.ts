import assert from 'node:assert/strict';
import { test } from 'node:test';
import { emptyBytes, MemoryDisk } from '@quorate/base';
import { ManualClock } from '@quorate/base/testing';
import { DamagedFile, Slice } from '@quorate/bbolt';
import { openBackend } from '@quorate/storage';
import { readCheckpoints } from './checkpoints.ts';
import { RecordLeaves } from './record-leaves.ts';

test('the records of an inline bucket are found after any number of other inline buckets', async () => {
  const deps = { disk: new MemoryDisk(), clock: new ManualClock({ turns: 'automatic' }) };
  const backend = await openBackend(deps, '/db', { onFatal: assert.ifError });
  backend.putRevision(7, 0, false, emptyBytes);
  backend.setConsistentIndex(3, 1);
  await backend.commit();
  await backend.close();
  const file = await DamagedFile.scan(deps, await deps.disk.open('/db'), () => false);
  for (let i = 0; i < 100; i++) file.addInline(emptyBytes);
  const [source, slice] = [new RecordLeaves(file, false), new Slice(deps.clock)];
  await source.addAll(slice);
  const [checkpoint] = await readCheckpoints(source, slice);
  const ids = checkpoint?.runs.flatMap((run) => run.ids) ?? [];
  assert.deepEqual([checkpoint?.revision, ids.length, (ids[0] ?? 0) >= file.slots + 100], [7, 1, true]);
});
