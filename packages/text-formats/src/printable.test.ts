import assert from 'node:assert/strict';
import { test } from 'node:test';
import { printable } from './printable.ts';

test('control characters, line separators and changes of the direction are escaped', () => {
  assert.equal(printable('ä\x1b[2J\n\x9b\u2028\u202e\u2066→'), 'ä\\x1b[2J\\x0a\\x9b\\u2028\\u202e\\u2066→');
});
