import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { test } from 'node:test';
import { printable } from './printable.ts';
import { shellWord } from './shell-word.ts';

test('bash reads a quoted word as the original text, and the word has no control character', {
  skip: process.platform === 'win32' && 'this test does not run on Windows',
}, () => {
  const texts = ['a/b', '', "it's $HOME `x` \\n", "\x1b[2J'\\1", 'a\n7\tä\x9b💀$(x)'];
  const words = texts.map(shellWord).join(' ');
  assert.equal(printable(words), words);
  assert.deepEqual(String(execFileSync('bash', ['-c', `printf '%s\\0' ${words}`])).split('\0'), [...texts, '']);
});
