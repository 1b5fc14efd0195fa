import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import { scratchDir } from '@quorate/harness';
import { NodeDisk } from './node-disk.ts';

test('a file has another handle only while this process has it open twice', async (t) => {
  const path = join(scratchDir('handles'), 'file');
  const open = () => new NodeDisk().open(path, { create: true, write: true });
  const [first, second] = [await open(), await open()];
  t.after(() => first.close());
  assert.equal(first.hasOtherHandle?.(), true);
  await second.close();
  assert.equal(first.hasOtherHandle?.(), false);
});
