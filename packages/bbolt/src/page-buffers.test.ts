import assert from 'node:assert/strict';
import { test } from 'node:test';
import { PageBuffers } from './page-buffers.ts';

/** Counts how many of its ten buffers a large commit gets from the previous large one. */
function reusedAfter(smallCommits: number): number {
  const buffers = new PageBuffers();
  const commit = (pages: number) => {
    const memory = Array.from({ length: pages }, () => buffers.take(200_000).buffer);
    buffers.release();
    assert.equal(new Set(memory).size, pages);
    return memory;
  };
  const first = commit(10);
  for (let i = 0; i < smallCommits; i++) commit(1);
  return commit(10).filter((memory) => first.includes(memory)).length;
}

test('the memory of a large commit outlasts a few small commits, but not many', () => {
  assert.deepEqual([0, 5, 50].map(reusedAfter), [10, 10, 4]);
});
