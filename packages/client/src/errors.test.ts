import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as errors from './errors.ts';

test('errors keep their names when a minifier renames the classes', () => {
  for (const [name, Class] of Object.entries(errors)) {
    if (!name.endsWith('Error')) continue;
    Object.defineProperty(Class, 'name', { value: 'a' });
    assert.equal(new (Class as typeof errors.EtcdError)('').name, name);
  }
});

test('a subclass of a program has its own name', () => {
  class OwnError extends errors.UnavailableError {}
  assert.equal(new OwnError('').name, 'OwnError');
});
