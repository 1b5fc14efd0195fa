import assert from 'node:assert/strict';
import { test } from 'node:test';
import { LogCounts, waitingLinesMax } from './log-counts.ts';

test('a worker drops log lines while too many wait for the other thread, and reports their number once', () => {
  const program = new LogCounts();
  const worker = new LogCounts(program.memory);
  const admitted = Array.from({ length: waitingLinesMax + 3 }, () => worker.admit()).filter((gap) => gap === 0);
  assert.equal(admitted.length, waitingLinesMax);
  program.logged(0);
  program.logged(4);
  assert.deepEqual([worker.admit(), worker.admit(), worker.droppedLines], [3, 0, 7]);
});
