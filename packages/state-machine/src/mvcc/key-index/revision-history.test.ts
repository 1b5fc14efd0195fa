import assert from 'node:assert/strict';
import { test } from 'node:test';
import { RevisionHistory } from './revision-history.ts';

const chunkBytes = 512 * 1024;

/** Adds the even revisions from 2 to `2 * count`, and returns the first block. */
function pushAll(history: RevisionHistory, count: number): number {
  let head = 0;
  for (let i = 1; i <= count; i++) head = history.push(head, 2 * i, i % 5, false);
  return head;
}

test('the blocks of a key hold 2, 8, 32, 128 and then always 512 revisions, in 16 bytes and 12 for each', () => {
  let [count, bytes] = [0, 0];
  for (const capacity of [2, 8, 32, 128, 512, 512]) {
    bytes += 16 + 12 * capacity;
    for (const more of [1, capacity]) {
      const history = new RevisionHistory();
      pushAll(history, count + more);
      assert.equal(history.usedBytes, bytes);
    }
    count += capacity;
  }
});

test('a history that needs several chunks finds each revision, and reuses its blocks after a compaction', () => {
  const history = new RevisionHistory();
  const count = 45_000;
  const head = pushAll(history, count);
  assert.equal(history.bytes, 2 * chunkBytes);
  assert.equal(history.findAt(head, 1), false);
  for (let i = 1; i <= count; i += i < 1300 ? 1 : 97) {
    assert.ok(history.findAt(head, 2 * i + (i % 2)));
    assert.ok(history.foundMain === 2 * i && history.foundSub === i % 5, `revision ${2 * i}`);
  }
  let dropped = 0;
  const sink = { drop: () => dropped++ };
  assert.equal(history.compact(head, 2 * count, false, sink), 0);
  const before = dropped;
  assert.equal(history.releaseDetached(3, sink), false);
  assert.equal(dropped - before, 3 * 512);
  while (!history.releaseDetached(3, sink));
  assert.deepEqual([dropped, history.usedBytes], [count, 0]);
  pushAll(history, count);
  assert.equal(history.bytes, 2 * chunkBytes);
});

test('a compaction at any place of a chain drops exactly the older revisions, and frees the blocks without others', () => {
  for (let kept = 1; kept <= 12; kept++) {
    for (const keepsState of [false, true]) {
      const history = new RevisionHistory();
      const dropped: number[] = [];
      const sink = { drop: (main: number) => dropped.push(main / 2) };
      const head = history.compact(pushAll(history, 12), 2 * kept, keepsState, sink);
      assert.ok(history.releaseDetached(2, sink));
      const remaining: number[] = [];
      history.forEach(head, (main) => remaining.unshift(main / 2) > 0);
      const all = Array.from({ length: 12 }, (_, i) => i + 1);
      const count = keepsState ? kept - 1 : kept;
      assert.deepEqual([dropped.sort((a, b) => a - b), remaining], [all.slice(0, count), all.slice(count)]);
      assert.equal(history.usedBytes, (count < 2 ? 40 : 0) + (count < 10 ? 112 : 0) + (count < 12 ? 400 : 0));
    }
  }
});

test('a compaction keeps the tombstone before a put of its own revision, wherever a block ends', () => {
  for (let puts = 1; puts <= 11; puts++) {
    const history = new RevisionHistory();
    const head = history.push(history.push(pushAll(history, puts), 100, 0, true), 100, 1, false);
    const dropped: number[] = [];
    const sink = { drop: (main: number) => dropped.push(main) };
    const kept: number[] = [];
    history.forEach(history.compact(head, 100, true, sink), (main, sub) => kept.unshift(main, sub) > 0);
    history.releaseDetached(9, sink);
    assert.deepEqual([kept, dropped.length], [[100, 0, 100, 1], puts], `after ${puts} puts`);
  }
});
