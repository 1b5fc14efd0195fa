import assert from 'node:assert/strict';
import { test } from 'node:test';
import { openEnd } from '@quorate/base';
import { firstChangeVisitsMax } from './first-change.ts';
import { createStore, numberedKeys } from './testing/test-store.ts';

test('the search finds the first change of a key or range, unless the revision is compacted or a write has paused', () => {
  const { store, write } = createStore();
  for (const changes of [{ a: '' }, { b: '' }, { a: '' }, { c: '' }, { b: null }]) write(changes);
  for (let i = 0; i < 10; i++) write({ A: '' });
  const firstsOf = (key: string, end: string) =>
    [2, 3, 4, 5, 6, 7].map((from) => store.findFirstChange(key, end, from));
  assert.deepEqual(firstsOf('a', ''), [2, 4, 4, 17, 17, 17]);
  assert.deepEqual(firstsOf('b', 'c'), [3, 3, 6, 6, 6, 17]);
  assert.deepEqual(firstsOf('b', openEnd), [3, 3, 5, 5, 6, 17]);
  assert.deepEqual(firstsOf('missing', ''), [17, 17, 17, 17, 17, 17]);
  store.close();
  store.compact(3);
  assert.deepEqual(firstsOf('c', ''), [2, 3, 5, 5, 17, 17]);
  store.suspend();
  assert.deepEqual(firstsOf('c', ''), [2, 3, 4, 5, 6, 7]);
});

test('the search gives up after two visits for each revision that it could save, and after 256 visits', (t) => {
  for (const [keys, revisions, isFound] of [
    [5, 3, true],
    [6, 3, false],
    [firstChangeVisitsMax - 1, 200, true],
    [firstChangeVisitsMax, 200, false],
    [50, 3, false],
  ] as const) {
    const { store, write } = createStore();
    for (let i = 0; i < 2; i++) write(numberedKeys(keys));
    for (let i = 0; i < revisions; i++) write({ other: '' });
    const visits = t.mock.method(store.index, 'forEachRevision').mock;
    assert.equal(store.findFirstChange('k', 'l', 4), isFound ? 4 + revisions : 4, `${keys} keys`);
    assert.equal(visits.callCount(), Math.min(keys, 2 * revisions));
  }
});
