import assert from 'node:assert/strict';
import { test } from 'node:test';
import { MemoryDisk } from '@quorate/base';
import { instancePath, readInstanceRecord, writeInstanceRecord } from './instance-file.ts';
import { layoutOf } from './layout.ts';

test('the spare stands in for a damaged instance file, but not for a removed one', async () => {
  const [disk, layout] = [new MemoryDisk(), layoutOf('/data')];
  await disk.makeDirectory(layout.member);
  const record = { clusterId: 1n, memberId: 2n, confirmedIds: [], formerIds: [] };
  await writeInstanceRecord(disk, layout, { ...record, instance: { origin: 'founded' } });
  disk.rot(instancePath(layout), 14, 2);
  assert.equal((await readInstanceRecord(disk, layout))?.clusterId, 1n);
  await disk.remove(instancePath(layout));
  assert.equal(await readInstanceRecord(disk, layout), undefined);
});
