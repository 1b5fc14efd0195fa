import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Levels } from './levels.ts';

test('a figure is level unless its mean grows from the third to the fourth quarter', () => {
  const levels = new Levels();
  const figures = {
    warming: [[10], [90], [100], [110]],
    restarted: [[150], [150], [140, 140, 140, 190, 190], [140, 140, 190, 190, 190]],
    peak: [[100], [100], [100], [100, 900, 100]],
    leak: [[70], [85], [100], [115]],
    unsampled: [[100], [100], [100], []],
  };
  for (const [figure, quarters] of Object.entries(figures))
    for (const [quarter, values] of quarters.entries()) for (const value of values) levels.add(figure, quarter, value);
  const summary = levels.summarize();
  assert.deepEqual(
    summary.map(({ isLevel }) => isLevel),
    [true, true, false, false, false],
  );
  assert.equal(summary[0]?.line, 'warming: 10, 90, 100, 110');
  assert.equal(summary[3]?.line, 'leak: 70, 85, 100, 115 (samples: 100 | 115)');
});
