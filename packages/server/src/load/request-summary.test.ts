import assert from 'node:assert/strict';
import { test } from 'node:test';
import { services } from '@quorate/api';
import { lightBytesMax, RequestSummary, requestReaders } from './request-summary.ts';

function isLightRange(...parts: readonly (readonly number[])[]): boolean {
  const summary = new RequestSummary();
  summary.read(requestReaders.get(services.KV.methods.Range.path), Uint8Array.from(parts.flat()));
  return summary.isLight;
}

test('only a get of one key is light, whatever stands before the end of a range', () => {
  const [key, rangeEnd, unknownNumber] = [
    [0x0a, 1, 0x61],
    [0x12, 1, 0],
    [0x78, 1],
  ];
  const group = (fields: number) => [0x7b, ...new Array<number[]>(fields).fill(unknownNumber).flat(), 0x7c];
  assert.equal(isLightRange(key), true);
  assert.equal(isLightRange(key, group(1)), true);
  assert.equal(isLightRange(key, rangeEnd), false);
  assert.equal(isLightRange(key, group(1), rangeEnd), false);
  assert.equal(isLightRange(key, group(lightBytesMax), rangeEnd), false);
});
