import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import { utf8ToBytes } from '@quorate/base';
import { scratchDir } from '@quorate/harness';
import { openDatabase } from './index.ts';

test('a database on the disk keeps its content', async (t) => {
  const folder = scratchDir('bbolt');
  const path = join(folder, 'x.db');
  const [name, key, value] = ['bucket', 'key', 'value'].map(utf8ToBytes) as [Uint8Array, Uint8Array, Uint8Array];
  const first = await openDatabase(path);
  const write = first.beginWrite();
  write.createBucket(name).put(key, value);
  await write.commit();
  await first.close();
  const second = await openDatabase(path, { readOnly: true });
  t.after(() => second.close());
  const read = second.beginRead();
  assert.deepEqual(read.bucket(name)?.get(key), value);
  read.close();
});
