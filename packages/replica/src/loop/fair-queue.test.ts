import assert from 'node:assert/strict';
import { test } from 'node:test';
import { FairQueue } from './fair-queue.ts';

function setUp() {
  const queue = new FairQueue<{ name: string; bytes: number }>();
  const push = (connection: string, ...sizes: number[]) => {
    for (const bytes of sizes) queue.push(connection, { name: `${connection}${bytes}`, bytes });
  };
  const take = (count: number) => Array.from({ length: count }, () => queue.shift().name).join(' ');
  return { queue, push, take };
}

test('the next item is the one that would end first if all connections were served byte by byte', () => {
  const { queue, push, take } = setUp();
  push('a', 100, 1, 100);
  push('b', 60, 60, 60);
  assert.equal(take(3), 'b60 a100 a1');
  push('c', 19, 30);
  push('d', 90);
  assert.deepEqual([queue.length, queue.bytes], [6, 359]);
  assert.equal(take(6), 'b60 c19 c30 b60 d90 a100');
  assert.deepEqual([queue.length, queue.bytes, queue.has('a')], [0, 0, false]);
});

test('only the first items of a connection are removed, and a connection without items loses its turn', () => {
  const { queue, push, take } = setUp();
  push('a', 1, 2);
  push('b', 3, 50, 4);
  assert.deepEqual(
    queue.removeWhile(({ bytes }) => bytes < 10).map(({ name }) => name),
    ['a1', 'a2', 'b3'],
  );
  assert.deepEqual([queue.has('a'), queue.has('b'), take(2)], [false, true, 'b50 b4']);
});
