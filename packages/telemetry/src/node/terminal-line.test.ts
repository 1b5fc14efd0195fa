import assert from 'node:assert/strict';
import { test } from 'node:test';
import { terminalLine } from './terminal-line.ts';

const now = new Date(2026, 0, 2, 3, 4, 5);
const line = { level: 'warn' as const, now, caller: 'a/b.ts:1', message: 'slow disk' };

test('a line for a terminal has the time of day, the level, the message with its reason, and the other fields', () => {
  const fields = { took: '2s', error: new Error('why'), id: 0xabn, list: [1, 2] };
  assert.equal(terminalLine({ ...line, fields }, false), '03:04:05 warn  slow disk: why  took=2s id=ab list=[1,2]\n');
  assert.equal(terminalLine({ ...line, fields: undefined }, false), '03:04:05 warn  slow disk\n');
  assert.ok(terminalLine({ ...line, fields: undefined }, true).endsWith('\x1b[33mwarn \x1b[0m slow disk\n'));
});

test('control characters in texts have no effect on the terminal', () => {
  const fields = { error: 'a\x1b[2Jb\nc', key: '\x9bz', stacktrace: 'at x\x07\nat y' };
  const text = terminalLine({ ...line, message: 'm\r', fields }, false);
  assert.equal(text, '03:04:05 warn  m\\x0d: a\\x1b[2Jb\\x0ac  key=\\x9bz\nat x\\x07\nat y\n');
});
