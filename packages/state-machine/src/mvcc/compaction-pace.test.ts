import assert from 'node:assert/strict';
import { test } from 'node:test';
import { CompactionPace, unlimitedRoom } from './compaction-pace.ts';
import { createStore } from './testing/test-store.ts';

/** Starts a compaction that deletes as much as eight further updates of the key `a` supersede. */
function start(freeBytes = 800) {
  const { clock, store, write } = createStore();
  const update = (count = 1) => {
    for (let i = 0; i < count; i++) write({ a: 'v' });
  };
  update(9);
  clock.advance(60_000);
  const state = { freeBytes, isLacking: false };
  const room = { freeBytes: () => state.freeBytes, isLacking: () => state.isLacking };
  return { clock, store, update, state, pace: new CompactionPace(store, room, store.superseded.totalBytes) };
}

test('readers must yield when the writes have used half of the free room, and writes wait from three quarters on', () => {
  const rows = [
    [800, 800, 'none', false, 0],
    [800, 600, 'none', false, 0.5],
    [800, 400, 'room', false, 1],
    [800, 201, 'room', false, 1],
    [800, 200, 'room', true, 1],
    [0, 0, 'room', true, 1],
    [Number.POSITIVE_INFINITY, Number.POSITIVE_INFINITY, 'none', false, 0],
  ] as const;
  for (const [before, after, ...expected] of rows) {
    const { pace, state } = start(before);
    state.freeBytes = after;
    assert.deepEqual([pace.urgency, pace.delaysWrites, pace.backlog], expected, `${after} of ${before} bytes`);
  }
});

test('a waiting caller makes a compaction urgent, and a lack of room comes first', () => {
  const { pace, state, store } = start();
  pace.isHurried = true;
  assert.deepEqual([pace.urgency, pace.backlog], ['caller', 1]);
  state.isLacking = true;
  assert.equal(pace.urgency, 'room');
  const unlimited = new CompactionPace(store, unlimitedRoom, 0);
  assert.deepEqual([unlimited.urgency, unlimited.backlog], ['none', 0]);
});

test('the backlog is the new history as a share of the deleted history, and at most 1', () => {
  const { pace, update } = start();
  const backlogs = [2, 4, 4].map((count) => {
    update(count);
    return pace.backlog;
  });
  assert.deepEqual(backlogs, [0.25, 0.75, 1]);
});

test('a compaction yields for 100 ms after it has seen a write, while it is young and has little backlog', () => {
  for (const [writeMs, updates, laterMs, expected] of [
    [0, 0, 0, false],
    [0, 1, 99, true],
    [0, 1, 100, false],
    [0, 2, 0, false],
    [2499, 1, 0, true],
    [2500, 1, 0, false],
  ] as const) {
    const { clock, pace, update } = start();
    clock.advance(writeMs);
    update(updates);
    pace.yieldsToWrites();
    clock.advance(laterMs);
    assert.equal(pace.yieldsToWrites(), expected, `${updates} updates at ${writeMs} ms, ${laterMs} ms later`);
  }
});

test('the work of a compaction rests before its slice only if it yields to writes', async () => {
  const { clock, pace, update } = start();
  assert.equal(await pace.run(() => 1), 1);
  update();
  const result = pace.run(() => 2);
  assert.equal(clock.timerCount, 1);
  await clock.advanceAsync(10);
  assert.equal(await result, 2);
});
