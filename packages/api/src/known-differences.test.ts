import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type DifferenceId, followsDifference, hasDifference, mayHaveDifference } from './known-differences.ts';

const having = (predicate: (version: string, id: DifferenceId) => boolean, id: DifferenceId, versions: string) =>
  versions
    .split(' ')
    .filter((version) => predicate(version, id))
    .join(' ');

test('a release has a difference until the fix in its own minor version', () => {
  const releases = '3.4.45 3.5.0 3.5.7 3.5.8 3.5.33 3.6.0 3.6.14 3.7.0 3.7.1 3.8.0-alpha.0';
  assert.equal(having(hasDifference, 'nested-cost', releases), '3.4.45 3.5.0 3.5.7 3.5.8 3.6.0 3.7.0');
  assert.equal(having(hasDifference, 'user-without-options', releases), '3.5.0 3.5.7');
  assert.equal(having(hasDifference, 'invalid-text', releases), '3.7.0 3.7.1 3.8.0-alpha.0');
});

test('a cluster admits the patches of its version and of all later versions', () => {
  const versions = '3.0.0 3.4.0 3.5.0 3.6.0 3.7.0';
  assert.equal(having(mayHaveDifference, 'invalid-grant', versions), '3.0.0 3.4.0 3.5.0');
  assert.equal(having(mayHaveDifference, 'nested-cost', versions), versions);
  assert.equal(mayHaveDifference(undefined, 'long-password'), true);
});

test('Quorate follows an old rule only where all patches agree, and never copies a missing permission check', () => {
  const versions = '3.0.0 3.4.0 3.5.0 3.6.0 3.7.0';
  assert.equal(having(followsDifference, 'nested-cost', versions), '3.4.0');
  assert.equal(having(followsDifference, 'one-learner', versions), '3.4.0 3.5.0');
  assert.equal(having(followsDifference, 'alarm-permissions', versions), '');
  assert.equal(followsDifference(undefined, 'one-learner'), false);
});
