import assert from 'node:assert/strict';
import { test } from 'node:test';
import { codes, examine, textOf, withThird } from '../testing/examples.ts';

test('a cluster is not healthy if it is open although a member has --initial-auth', () => {
  const diagnosis = examine(withThird({ lacksAuth: true }));
  assert.deepEqual(codes(diagnosis), ['warning auth-off 3']);
  assert.match(textOf(diagnosis), /auth enable/);
});
