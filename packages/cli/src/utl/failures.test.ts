import assert from 'node:assert/strict';
import { test } from 'node:test';
import { CodedError } from '@quorate/base';
import { failureText, reportsLock } from './failures.ts';

test('a lock is recognized in the failures of this release and in the files of the first release', () => {
  const texts = ['bbolt/timeout', 'datadir/locked', 'bbolt/invalid'].map((code) =>
    failureText(new CodedError(code, 'x')),
  );
  assert.deepEqual(texts.map(reportsLock), [true, true, false]);
  assert.ok(reportsLock('timeout: another process uses the database, probably a running member'));
});
