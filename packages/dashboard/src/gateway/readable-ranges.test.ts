import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type KeyRange, rangesWithin } from './readable-ranges.ts';

test('merged ranges contain each permitted key within the bounds once, in order', () => {
  const keys = ['\0', 'a', 'a\0', 'b', '\xff'];
  const ranges = ['', ...keys].flatMap((key) => keys.map((end) => ({ key, end })));
  const keysOf = ({ key, end }: KeyRange) => keys.filter((one) => one >= key && (end === '\0' || one < end));
  for (const granted of ranges.flatMap((a) => ranges.map((b) => [a, b]))) {
    for (const bounds of ranges) {
      const expected = keysOf(bounds).filter((key) => granted.flatMap(keysOf).includes(key));
      assert.deepEqual(rangesWithin(granted, bounds).flatMap(keysOf), expected);
    }
  }
});
