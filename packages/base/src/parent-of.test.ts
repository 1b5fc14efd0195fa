import assert from 'node:assert/strict';
import { posix, win32 } from 'node:path';
import { test } from 'node:test';
import { parentOf } from './parent-of.ts';

test('parentOf() agrees with Node.js on the paths of both systems', () => {
  const posixPaths = ['db', '/', '/db', 'a/db'];
  const windowsPaths = ['a\\db', 'C:\\', 'C:\\db', 'C:/db', 'C:db', 'C:\\My Data/member\\db', '\\\\host\\share\\a\\db'];
  for (const path of [...posixPaths, ...windowsPaths]) {
    assert.equal(parentOf({}, path), posix.dirname(path));
    assert.equal(win32.normalize(parentOf({ isWindows: true }, path)), win32.normalize(win32.dirname(path)));
  }
});
