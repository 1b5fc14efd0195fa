import assert from 'node:assert/strict';
import { test } from 'node:test';
import { codes, examine, withThird } from '../testing/examples.ts';

test('a member whose disk hangs is a warning, although it still serves reads', () => {
  const codesWith = (isUnhealthy: boolean) => codes(examine(withThird({ isUnhealthy })));
  assert.deepEqual([codesWith(false), codesWith(true)], [[], ['warning disk-hangs 3']]);
});
