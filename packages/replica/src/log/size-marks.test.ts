import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SizeMarks } from './size-marks.ts';

test('size marks find the indexes after which the log has at least, and at most, a size', () => {
  const marks = new SizeMarks();
  const around = (sizeBytes: number) => `${marks.indexBefore(sizeBytes)} ${marks.indexWithin(sizeBytes)}`;
  assert.equal(around(0), '0 0');
  for (const index of [1, 2, 3]) marks.add(index, 100 * index);
  assert.deepEqual([0, 99, 100, 101, 200, 299, 300].map(around), ['3 3', '2 3', '2 2', '1 2', '1 1', '0 1', '0 0']);
  marks.dropBefore(2);
  assert.deepEqual([100, 200].map(around), ['2 2', '0 2']);
});
