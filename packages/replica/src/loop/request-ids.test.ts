import assert from 'node:assert/strict';
import { test } from 'node:test';
import { RequestIds } from './request-ids.ts';

test('an id consists of member, time and count, and maps back to its sequence', () => {
  const ids = new RequestIds(0x1234_5678_9abc_def0n, 1_700_000_000_000);
  for (let i = 0; i < 1000; i++) {
    const sequence = ids.nextSequence();
    assert.equal(sequence, i);
    assert.equal(ids.high(sequence) >>> 16, 0xdef0);
    assert.equal(ids.sequenceOf(ids.high(sequence), ids.low(sequence)), sequence);
    assert.equal(ids.sequenceOfBytes(ids.toBytes(sequence)), sequence);
  }
  assert.equal(ids.sequenceOf(ids.high(1000), ids.low(1000)), -1, 'not generated yet');
  assert.equal(ids.sequenceOfBytes(ids.toBytes(0).subarray(1)), -1, 'cut short');
  assert.equal(new RequestIds(0x1111n, 1_700_000_000_000).sequenceOf(ids.high(1), ids.low(1)), -1, 'of another member');
});
