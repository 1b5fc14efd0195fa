import assert from 'node:assert/strict';
import { test } from 'node:test';
import { candidatesOf } from './candidates.ts';
import { applyEdit } from './edit.ts';

test('each mutation changes one place of the code, and no type, text or comment', () => {
  const lines = ['// a < b', 'type Flag = true;', "if (a < b) keys.add('a < b');", 'else', "  keys.add('a < b');"];
  const source = lines.join('\n');
  const candidates = candidatesOf('a.ts', source);
  assert.deepEqual(
    candidates.map(({ changed }) => changed),
    ["if (a <= b) keys.add('a < b');", "if (false) keys.add('a < b');", 'void 0;'],
  );
  assert.equal(applyEdit(source, candidates[2] ?? assert.fail()), [...lines.slice(0, -1), '  void 0;'].join('\n'));
});
