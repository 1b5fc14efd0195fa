import assert from 'node:assert/strict';
import { test } from 'node:test';
import { codes, examine, textOf, withThird } from '../testing/examples.ts';

test('a cluster is not healthy if an autopilot has no credentials that the leader accepts', () => {
  const diagnosis = examine(withThird({ needsJoinToken: true }));
  assert.deepEqual(codes(diagnosis), ['warning join-token-missing 3']);
  assert.match(textOf(diagnosis), /--join-token-file/);
});
