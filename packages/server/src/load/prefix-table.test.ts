import assert from 'node:assert/strict';
import { test } from 'node:test';
import { latin1ToBytes } from '@quorate/base';
import { PrefixTable } from './prefix-table.ts';

test('a watcher has the prefix of a request with the same key, also in the next interval', () => {
  const table = new PrefixTable();
  const keys = [
    '/a/b/c',
    '/a/',
    '\0',
    'k1',
    '/\xc3\xa9/\xff/',
    'x'.repeat(128),
    'x'.repeat(129),
    `/${'y'.repeat(999)}/`,
  ];
  for (let interval = 0; interval < 2; interval++) {
    for (const key of [...keys, ...keys])
      assert.equal(table.findWatched(key), table.find(latin1ToBytes(key), 0, key.length, false));
    table.restart(new Set());
  }
});
