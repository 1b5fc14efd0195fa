import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Levels, mean } from './levels.ts';

test('a figure is level unless its median grows from the third to the fourth quarter', () => {
  const levels = new Levels();
  const figures = {
    warming: [[10], [90], [100], [110]],
    peak: [[100], [100], [100], [100, 900, 100]],
    leak: [[70], [85], [100], [115]],
    unsampled: [[100], [100], [100], []],
  };
  for (const [figure, quarters] of Object.entries(figures))
    for (const [quarter, values] of quarters.entries()) for (const value of values) levels.add(figure, quarter, value);
  const summary = levels.summarize();
  assert.deepEqual(
    summary.map(({ isLevel }) => isLevel),
    [true, true, false, false],
  );
  assert.equal(summary[2]?.line, 'leak: 70, 85, 100, 115 (samples: 100 | 115)');
});

test('the mean of a restarted member is level if a few more samples are on the higher level, unless all grow', () => {
  const isLevel = (third: number[], fourth: number[]) => {
    const levels = new Levels();
    for (const [quarter, values] of [third, third, third, fourth].entries())
      for (const value of values) levels.add('memory', quarter, value, mean);
    return levels.summarize()[0]?.isLevel;
  };
  assert.equal(isLevel([140, 140, 140, 190, 190], [140, 140, 190, 190, 190]), true);
  assert.equal(isLevel([140, 140, 140, 190, 190], [160, 160, 160, 210, 210]), false);
});
