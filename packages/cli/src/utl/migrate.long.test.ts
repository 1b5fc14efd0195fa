import assert from 'node:assert/strict';
import { test } from 'node:test';
import { utl } from './testing/run-utl.ts';
import { sampleSnapshot } from './testing/sample-store.ts';

/** The steps of one directory, which begins with version 3.7. `last` is the last message with its fields. */
const steps: readonly (readonly [flags: string, code: number, last: string])[] = [
  ['3.7', 0, 'storage version up-to-date {"storage-version": "3.7"}'],
  ['3.5', 0, 'updated storage version {"new-storage-version": "3.5.0"}'],
  ['3.5', 0, 'storage version up-to-date {"storage-version": "3.5"}'],
  ['3.6', 0, 'updated storage version {"new-storage-version": "3.6.0"}'],
  ['3.8', 1, 'Error: cannot create migration plan: version "3.8.0" is not supported'],
  ['4.0', 1, 'Error: cannot create migration plan: changing major storage version is not supported'],
  ['3.8 --force', 0, 'forcefully set storage version {"storage-version": "3.8"}'],
  ['3.7', 1, 'Error: cannot create migration plan: version "3.8.0" is not supported'],
  ['3.5 --force', 0, 'forcefully cleared storage version'],
  ['3.7', 0, 'updated storage version {"new-storage-version": "3.7.0"}'],
  ['3.4', 128, 'Error: target version "3.4" not supported. Minimal "3.5"'],
  ['3', 128, 'Error: wrong target version format, expected "X.Y", got "3"'],
  ['a.b', 128, 'Error: failed to parse target version: strconv.ParseInt: parsing "a": invalid syntax'],
];

test('the version of a database changes step by step, or not at all', async () => {
  const { snapshot, dataDir } = await sampleSnapshot();
  assert.equal((await utl('snapshot', 'restore', snapshot, '--data-dir', dataDir)).code, 0);
  for (const [flags, code, last] of steps) {
    const outcome = await utl('migrate', '--data-dir', dataDir, '--target-version', ...flags.split(' '));
    const line = outcome.stderr.trimEnd().split('\n').at(-1) ?? '';
    assert.deepEqual([outcome.code, line.replace(/^.*utl\/migrate\t/, '').replace('\t', ' ')], [code, last], flags);
  }
});
