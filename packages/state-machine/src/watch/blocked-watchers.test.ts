// These tests cover a watcher whose stream is full, and how long a compaction keeps the history for that watcher.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { blockedMsMax } from './kept-history.ts';
import { createHub } from './testing/test-hub.ts';
import { received } from './testing/watch-response.ts';

/** The stream is full after revision 2, and the store has the revisions up to 5. */
function start(compactRevision: number) {
  const fixture = createHub();
  const { clock, store, write, watch } = fixture;
  clock.advance(60_000);
  const { output, stream } = watch({ prevKv: true });
  output.capacity = 1;
  for (let i = 0; i < 4; i++) write({ k: '' });
  store.close();
  store.compact(compactRevision);
  const readAll = () => {
    output.capacity = Number.POSITIVE_INFINITY;
    output.read(1);
    clock.settle();
    return received(output).join();
  };
  return { ...fixture, stream, readAll, keptFrom: () => store.pins.oldestForWatchers(store.compactRevision) };
}

const all = '0@5 k@3 (was k@2) k@4 (was k@3) k@5 (was k@4)';

for (const [compactRevision, late] of [
  [4, '0@0 canceled compact=4'],
  [3, '0@5 k@3 k@4 (was k@3) k@5 (was k@4)'],
] as const) {
  test(`after ten seconds, a compaction at ${compactRevision} leaves a blocked watcher with: ${late}`, () => {
    for (const ms of [blockedMsMax.none - 1, blockedMsMax.none]) {
      const { clock, readAll, keptFrom } = start(compactRevision);
      clock.advance(ms);
      const isKept = ms < blockedMsMax.none;
      assert.deepEqual([keptFrom(), readAll()], isKept ? [2, all] : [compactRevision, late]);
      clock.advance(100);
      assert.deepEqual([keptFrom(), clock.timerCount], [compactRevision, 0]);
    }
  });
}

test('a compaction before the next revision of a blocked watcher keeps nothing', () => {
  const { clock, readAll, keptFrom } = start(2);
  assert.deepEqual([keptFrom(), clock.timerCount, readAll()], [2, 0, all]);
});

test('a pause of the member does not count against a blocked watcher, and a second compaction adds no timer', () => {
  const { clock, store, readAll } = start(4);
  clock.skip(2 * blockedMsMax.none);
  store.compact(5);
  assert.deepEqual([clock.timerCount, readAll()], [1, all]);
});

test('a broken pin cancels a blocked watcher at once', () => {
  const { clock, store, stream, readAll } = start(4);
  store.pins.breakAll();
  assert.deepEqual([clock.timerCount, stream.blocked.size, readAll()], [0, 0, '0@0 canceled compact=4']);
});

test('a compaction that lacks room cancels a watcher that has been blocked for half a second', async () => {
  for (const [ms, expected] of [
    [499, all],
    [600, '0@0 canceled compact=4'],
  ] as const) {
    const { clock, store, readAll } = start(4);
    void store.pins.waitBelow(4, { clock, idleMsMax: 150, urgency: () => 'room', isStopped: () => false });
    await clock.advanceAsync(ms);
    assert.equal(readAll(), expected);
  }
});

test('a watcher whose stream becomes full in catch-up is blocked only if it lacks further events', () => {
  for (const [writes, blocked, expected] of [
    [1, 0, ['0@2 k@2', '-1@2']],
    [3, 1, ['0@3 k@2 k@3', '0@4 k@4']],
  ] as const) {
    const { clock, write, watch } = createHub({ revisionsPerBatchMax: 2 });
    for (let i = 0; i < writes; i++) write({ k: '' });
    const { output, stream } = watch({ startRevision: 2 });
    output.capacity = 1;
    clock.settle();
    // Only a stream of synced watchers responds to this request.
    stream.requestProgress();
    const blockedCount = stream.blocked.size;
    output.capacity = Number.POSITIVE_INFINITY;
    const first = received(output);
    clock.settle();
    assert.deepEqual([blockedCount, [...first, ...received(output)]], [blocked, expected]);
  }
});
