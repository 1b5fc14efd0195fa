import assert from 'node:assert/strict';
import { test } from 'node:test';
import { passwordFormFor } from './password-form.ts';

test('without a cluster version, only a silent member that has run before prevents a new password', () => {
  const formBeside = (second: string, clientUrls: string[]) =>
    passwordFormFor(
      new Map([
        [{ name: 'm2', clientUrls: ['http://m2'] }, second],
        [{ name: 'm3', clientUrls }, undefined],
      ]),
    );
  assert.deepEqual(
    [formBeside('3.7.4', []), formBeside('3.4.23', ['http://m3']), formBeside('3.5.0', ['http://m3'])],
    ['hashed', 'plain', { missingName: 'm3' }],
  );
});
