import assert from 'node:assert/strict';
import { test } from 'node:test';
import { candidatesOf } from './candidates.mjs';
import { applyEdit } from './edit.mjs';

test('each mutation changes one place of the code, and no text or comment', () => {
  const lines = ['// a < b', 'if (a < b)', "    keys.add('a < b');", 'else', "    keys.add('a < b');"];
  const source = lines.join('\n');
  const candidates = candidatesOf('a.js', source);
  assert.deepEqual(
    candidates.map(({ changed }) => changed),
    ['if (a <= b)', 'if (false)', ';', ';'],
  );
  assert.equal(applyEdit(source, candidates[3]), [...lines.slice(0, -1), '    ;'].join('\n'));
});
