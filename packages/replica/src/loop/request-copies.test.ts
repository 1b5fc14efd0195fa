import assert from 'node:assert/strict';
import { test } from 'node:test';
import { RequestCopies } from './request-copies.ts';

test('a released buffer serves one later request of a similar size', () => {
  const copies = new RequestCopies();
  const first = copies.copy(new Uint8Array(100_000));
  copies.release(first);
  const requests = [50_000, 100_100, 100_100].map((size, i) => new Uint8Array(size).fill(i + 1));
  const later = requests.map((request) => copies.copy(request));
  assert.deepEqual(later, requests);
  assert.deepEqual(
    later.map(({ buffer }) => buffer === first.buffer),
    [false, true, false],
  );
});
