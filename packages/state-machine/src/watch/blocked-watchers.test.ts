// These tests cover a watcher whose stream is full, and how long a compaction keeps the history for that watcher.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { blockedMsMax } from './kept-history.ts';
import { createHub } from './testing/test-hub.ts';
import { createRequest, received } from './testing/watch-response.ts';
import { resumedWatchersMin } from './watch-stream.ts';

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

/** Returns a full stream whose watchers lack revision 2, except for the first 100 that received it. */
function startCrowd(count: number) {
  const fixture = createHub();
  const { output, stream } = fixture.watch();
  for (let i = 1; i < count; i++) stream.create(createRequest({ key: 'k' }));
  output.read();
  output.capacity = 100;
  fixture.write({ k: '' });
  return { ...fixture, output, stream };
}

test('a drain resumes about as many blocked watchers as the stream can serve, and each gets its events once', (t) => {
  const count = 4000;
  const { clock, hub, write, output, stream } = startCrowd(count);
  const { mock } = t.mock.method(hub, 'unblock');
  const revisions = Array.from({ length: count }, (): number[] => []);
  write({ k: '' });
  for (let responses = output.read(); responses.length > 0; responses = output.read()) {
    for (const { watchId, revision } of responses) revisions[Number(watchId)]?.push(revision);
    clock.settle();
  }
  assert.deepEqual([new Set(revisions.map(String)), stream.syncedCount], [new Set(['2,3', '3']), count]);
  assert.ok(mock.callCount() < 6 * count, `${mock.callCount()} watchers were resumed`);
});

test('a stream whose output keeps room resumes all its blocked watchers without another drain', () => {
  const count = 10 * resumedWatchersMin;
  const { clock, output, stream } = startCrowd(count);
  output.capacity = Number.POSITIVE_INFINITY;
  output.read();
  assert.ok(stream.blocked.size > 0);
  clock.settle();
  assert.deepEqual([output.read().length, stream.syncedCount], [count - 100, count]);
});
