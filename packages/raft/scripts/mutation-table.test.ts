import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { applyEdit } from '../../../scripts/mutations/edit.ts';
import { mutations } from './mutation-table.ts';

// These tests check only the table, which is fast. `npm run raft:mutations` runs the mutations.

test('the text that a mutation replaces occurs exactly once in the library', () => {
  const stale = mutations.flatMap(({ name, edits }) => {
    const misses = edits.filter((edit) => {
      const text = readFileSync(new URL(`../src/${edit.file}`, import.meta.url), 'utf8');
      return applyEdit(text, edit) === undefined;
    });
    return misses.map(({ file, from }) => `${name}: ${file} does not have exactly once: ${from}`);
  });
  assert.deepEqual(stale, []);
});

test('the names of the mutations are unique', () => {
  assert.equal(new Set(mutations.map(({ name }) => name)).size, mutations.length);
});
