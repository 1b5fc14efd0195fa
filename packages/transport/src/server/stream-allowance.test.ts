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
