import assert from 'node:assert/strict';
import { test } from 'node:test';
import { StreamAllowance } from './stream-allowance.ts';

test('a connection gets more streams while there is memory, and gives them back', () => {
  const bytesMax = 800 * 2560;
  const allowance = new StreamAllowance(250, bytesMax);
  const after = (openStreams: number, bytes: number) => `${allowance.update(openStreams, bytes)} ${allowance.streams}`;
  assert.deepEqual(
    [after(60, 0), after(100, bytesMax), after(100, 0), after(200, 0), after(250, bytesMax), after(10, 0)],
    ['unchanged 100', 'exhausted 100', 'changed 200', 'changed 250', 'unchanged 250', 'changed 100'],
  );
});

test('without memory, streaming calls leave some streams to unary calls', () => {
  const bytesMax = 800 * 2560;
  const allowance = new StreamAllowance(250, bytesMax);
  const admits = (streamingCalls: number, bytes: number) =>
    Object.assign(allowance, { streamingCalls }).admitsStreamingCall(bytes);
  assert.deepEqual([admits(83, bytesMax), admits(84, bytesMax), admits(99, 0)], [true, false, true]);
  allowance.streamingCalls = 100;
  assert.deepEqual([allowance.update(100, bytesMax), allowance.streams], ['changed', 116]);
  assert.equal(admits(100, bytesMax), false);
});
