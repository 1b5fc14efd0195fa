import assert from 'node:assert/strict';
import { test } from 'node:test';
import { compareBytes, equalBytes } from './bytes.ts';

test('arrays of any length are ordered by their first difference, and a prefix comes first', () => {
  for (const length of [1, 8, 9, 48, 49, 1000]) {
    const low = new Uint8Array(length + 3).fill(7).subarray(3);
    assert.deepEqual([compareBytes(low, low.slice()), equalBytes(low, low.slice())], [0, true]);
    assert(compareBytes(low.subarray(0, -1), low) < 0 && compareBytes(low, low.subarray(0, -1)) > 0);
    for (let at = 0; at < length; at++) {
      const high = low.with(at, 200).fill(0, at + 1);
      assert(
        compareBytes(low, high) < 0 && compareBytes(high, low) > 0 && !equalBytes(low, high),
        `${at} of ${length}`,
      );
    }
  }
});
