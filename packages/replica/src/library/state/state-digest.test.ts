import assert from 'node:assert/strict';
import { test } from 'node:test';
import { StateDigest } from './state-digest.ts';

test('objects whose content is not in their properties have different digests', () => {
  const values = [/a/, /b/, /a/g, new Error('a'), new Error('b'), ...[1, 2, true, false, 3n, 4n].map(Object)];
  const digests = values.map((value) => {
    const digest = new StateDigest();
    digest.add({ value });
    return digest.value;
  });
  assert.equal(new Set(digests).size, values.length);
});
