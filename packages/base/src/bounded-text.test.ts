import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { boundedText } from './bounded-text.ts';

test('a long text is cut between characters, and a short text stays as it is', () => {
  const cut = ['', 'abcd', 'abcde', 'ab😀c', 'a😀bc'].map((text) => boundedText(text, 4));
  assert.deepEqual(cut, ['', 'abcd', 'abc…', 'ab…', 'a😀…']);
});

test('the result keeps no longer string alive', () => {
  setFlagsFromString('--expose-gc');
  const collect = runInNewContext('gc') as () => void;
  const heapBytes = () => {
    collect();
    return process.memoryUsage().heapUsed;
  };
  const long = (i: number) => Buffer.alloc(500_000, `${i} `).toString('latin1');
  const before = heapBytes();
  const kept = Array.from({ length: 20 }, (_, i) => [boundedText(long(i), 50), boundedText(long(i).slice(0, 40), 50)]);
  const grown = heapBytes() - before;
  assert.ok(grown < 3_000_000, `${kept.length} pairs keep ${grown} bytes`);
});
