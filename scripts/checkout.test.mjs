import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { posix, win32 } from 'node:path';
import { test } from 'node:test';
import { sourceOf } from './portable.mjs';

test('a program in a built checkout imports and requires every module of the package', async () => {
  const { exports } = JSON.parse(readFileSync(new URL('../package.json', import.meta.url), 'utf8'));
  for (const path of Object.keys(exports).filter((one) => one !== './package.json')) {
    const name = posix.join('quorate', path);
    assert.notDeepEqual(Object.keys(await import(name)), []);
    assert.notDeepEqual(Object.keys(createRequire(import.meta.url)(name)), []);
  }
});

test('the source of a module is found with drives, backslashes, spaces and a checkout in a folder dist', () => {
  assert.equal(
    sourceOf('C:\\My Code', 'C:\\My Code\\raft\\dist\\log\\a.js', win32),
    'C:\\My Code\\raft\\src\\log\\a.ts',
  );
  assert.equal(sourceOf('/dist/q', '/dist/q/raft/dist/a.js', posix), '/dist/q/raft/src/a.ts');
  assert.equal(sourceOf('/dist/q', '/dist/q/scripts/a.mjs', posix), '/dist/q/scripts/a.mjs');
});
