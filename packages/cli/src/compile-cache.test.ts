import assert from 'node:assert/strict';
import { chmodSync, mkdirSync, readdirSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { pathToFileURL } from 'node:url';
import { scratchDir } from '@quorate/harness';
import { openCacheFolder } from './compile-cache.ts';

test('others cannot write to the cache, and what they could have written is removed', {
  skip: process.platform === 'win32' && 'Windows has no modes',
}, (t) => {
  const mask = process.umask(0);
  t.after(() => process.umask(mask));
  const program = join(scratchDir('cache'), 'dist');
  mkdirSync(program, { mode: 0o755 });
  const open = () => openCacheFolder(pathToFileURL(`${program}/`)) ?? assert.fail();
  const folder = open();
  writeFileSync(join(folder, 'code'), '');
  assert.deepEqual([statSync(open()).mode & 0o777, readdirSync(folder)], [0o755, ['code']]);
  chmodSync(folder, 0o777);
  assert.deepEqual([statSync(open()).mode & 0o777, readdirSync(folder)], [0o755, []]);
});
