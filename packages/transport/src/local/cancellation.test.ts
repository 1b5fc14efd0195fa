import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Cancellation } from './cancellation.ts';

test('a cancellation runs each callback once, a late callback at once, and a removed callback never', () => {
  const cancellation = new Cancellation();
  const events: string[] = [];
  cancellation.onCancel(() => events.push('removed'))();
  cancellation.onCancel(() => {
    events.push('early');
    cancellation.cancel();
  });
  assert.deepEqual([cancellation.cancelled, events], [false, []]);
  cancellation.cancel();
  cancellation.onCancel(() => events.push('late'));
  assert.deepEqual([cancellation.cancelled, events], [true, ['early', 'late']]);
});
