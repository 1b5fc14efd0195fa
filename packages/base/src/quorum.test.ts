import assert from 'node:assert/strict';
import { test } from 'node:test';
import { majorityValue, quorumOf } from './quorum.ts';

test('a quorum is more than half of the voters', () => {
  assert.deepEqual([1, 2, 3, 4, 5].map(quorumOf), [1, 2, 2, 3, 3]);
});

test('a value needs a majority of all voters, including those whose value is unknown', () => {
  assert.equal(majorityValue([7, 0, 0], 3), 0);
  assert.equal(majorityValue([7, 0, 0], 4), undefined);
  assert.equal(majorityValue([7], 3), undefined);
});
