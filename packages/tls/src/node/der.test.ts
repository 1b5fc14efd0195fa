import assert from 'node:assert/strict';
import { test } from 'node:test';
import { objectId, objectIdBytesMax, objectIdText, readElements } from './der.ts';

test('an object identifier is decoded to the text that it was encoded from', () => {
  for (const id of ['0.9.2342', '1.2.840.113549.1.1.11', '2.5.29.37.0', '2.999.16384']) {
    assert.equal(objectIdText(readElements(objectId(id))[0]?.content), id);
  }
});

test('an object identifier beyond the limit is not decoded', () => {
  assert.match(objectIdText(Buffer.alloc(objectIdBytesMax, 1)), /^0\.1\.1\./);
  assert.equal(objectIdText(Buffer.alloc(objectIdBytesMax + 1, 1)), '01'.repeat(objectIdBytesMax + 1));
});

test('the elements end before a truncated value', () => {
  assert.deepEqual(readElements(Buffer.of(2, 1, 7, 4, 2, 0)), [{ tag: 2, content: Buffer.of(7) }]);
});
