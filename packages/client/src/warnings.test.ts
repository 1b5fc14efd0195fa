import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Warnings } from './warnings.ts';

test('an error of onWarning becomes a rejection, and does not reach the background work', (t) => {
  const error = new Error('broken');
  const reject = t.mock.method(Promise, 'reject', async () => {});
  new Warnings(() => {
    throw error;
  }).report('a problem');
  assert.deepEqual(reject.mock.calls[0]?.arguments, [error]);
});

test('a callback that throws a value without a text causes a warning', () => {
  const warnings: string[] = [];
  new Warnings((message) => warnings.push(message)).runCallback('the callback', () => {
    throw Object.create(null);
  });
  assert.deepEqual(warnings, ['the callback has failed: an error without a text']);
});
