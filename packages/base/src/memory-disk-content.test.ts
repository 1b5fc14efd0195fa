import assert from 'node:assert/strict';
import { test } from 'node:test';
import { MemoryContent } from './memory-disk-content.ts';

test('damage in an unsynced write is on the device both before and after the sync', () => {
  const content = new MemoryContent();
  content.write(Uint8Array.of(1, 2), 0);
  content.write(Uint8Array.of(3, 4, 5), 2);
  content.overwrite(Uint8Array.of(9, 9), 1);
  content.rot(4, 2);
  assert.deepEqual([...content.inspect().stored], [1, 9, 9, 4, 7]);
  content.syncUpTo(content.mark);
  assert.deepEqual([...content.inspect().stored], [1, 9, 9, 4, 7]);
  assert.deepEqual([...content.inspect().written], [1, 2, 3, 4, 5]);
});
