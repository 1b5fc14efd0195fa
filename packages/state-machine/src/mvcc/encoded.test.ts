import assert from 'node:assert/strict';
import { test } from 'node:test';
import { JoinedSource } from '@quorate/base';
import { bytesOf, encodeField, partsOf } from './encoded.ts';
import { inlineBytesMax, ResponseSize } from './response-size.ts';

test('a field joins short arrays, and keeps long arrays and sources as its parts', () => {
  const [one, long] = [Uint8Array.of(1), new Uint8Array(inlineBytesMax - 1).fill(2)];
  assert.deepEqual([...(encodeField(3, [one, Uint8Array.of(2, 3)]) as Uint8Array)], [0x1a, 3, 1, 2, 3]);
  assert.ok(encodeField(1, [one, long]) instanceof Uint8Array);
  const field = encodeField(1, [one, long, one]);
  assert.ok(partsOf([field])[2] === long);
  assert.equal(field.length, 4 + inlineBytesMax + 1);
  assert.equal(Buffer.compare(bytesOf(field), Buffer.concat([Uint8Array.of(0x0a, 0x81, 0x80, 2), one, long, one])), 0);
  const nested = encodeField(2, [encodeField(1, [new JoinedSource([one])]), one]);
  assert.deepEqual([nested.length, ...bytesOf(nested)], [6, 0x12, 4, 0x0a, 1, 1, 1]);
});

test('a response is discarded above its limit of memory, and above the limit of gRPC', () => {
  const isDiscarded = (bytes: number, heldBytes: number) =>
    Object.assign(new ResponseSize(100), { bytes, heldBytes }).isDiscarded;
  assert.deepEqual([isDiscarded(2 ** 31 - 1, 100), isDiscarded(2 ** 31, 0), isDiscarded(0, 101)], [false, true, true]);
});
