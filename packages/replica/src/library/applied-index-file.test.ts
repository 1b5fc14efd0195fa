import assert from 'node:assert/strict';
import { test } from 'node:test';
import { MemoryDisk } from '@quorate/base';
import { AppliedIndexFile } from './applied-index-file.ts';

test('indexes that arrive during a write need one more write, which has the newest', async () => {
  const disk = new MemoryDisk();
  const file = await AppliedIndexFile.open(disk, '/applied');
  await Promise.all([1, 2, 3, 4, 2].map((index) => file.raise(index)));
  await file.close();
  assert.equal(disk.operations('write'), 2);
  assert.equal((await AppliedIndexFile.open(disk, '/applied')).index, 4);
});
