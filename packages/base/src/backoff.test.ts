import assert from 'node:assert/strict';
import { test } from 'node:test';
import { backoffMs } from './backoff.ts';

test('the pause grows up to its limit, and stays there after any number of failures', () => {
  assert.deepEqual(
    [1, 2, 3, 4, 5000].map((failures) => backoffMs(100, failures, 500)),
    [100, 200, 400, 500, 500],
  );
  assert.equal(backoffMs(100, 3, 500, 1.5), 225);
});
