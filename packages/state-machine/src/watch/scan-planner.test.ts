import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Descent } from '@quorate/api';
import { noMetrics } from '@quorate/base';
import { ManualClock } from '@quorate/base/testing';
import type { CatchUpGroup } from './catch-up-group.ts';
import { ScanPlanner } from './scan-planner.ts';
import { SharedScan } from './shared-scan.ts';
import { createWatcher } from './testing/test-hub.ts';
import type { Watcher } from './watcher.ts';
import { WatcherStates } from './watcher-states.ts';

const current = 100_000;

function start(nearRevisions = 10, descent: Descent = []) {
  const clock = new ManualClock();
  clock.advance(5000);
  let hasWork = false;
  const states = new WatcherStates(noMetrics);
  const planner = new ScanPlanner(
    {
      clock,
      states,
      descent: () => descent,
      onWork: () => {
        hasWork = true;
      },
    },
    { nearRevisions },
  );
  /** Lets the planner decide, if it has asked for that. */
  const run = (ms = 0) => {
    clock.advance(ms);
    assert.equal(hasWork, planner.hasUndecided);
    for (hasWork = false; planner.hasUndecided;) planner.assignNext(current);
  };
  /** Adds a watcher that lacks this many revisions. */
  const add = (distance: number, isNew = false) => {
    const watcher = createWatcher(current + 1 - distance);
    if (!isNew) states.becomeBlocked(watcher, 0, false);
    planner.add(watcher, 0, current);
    run();
    return watcher;
  };
  return { clock, states, planner, run, add };
}

const scanOf = ({ state }: Watcher) =>
  state.kind === 'scanning' ? ((state.group as CatchUpGroup).scan as SharedScan) : assert.fail(state.kind);
/** Lets the scan of a watcher pass all revisions, so that no other watcher can join it. */
const finishReading = (watcher: Watcher, visits = 0) => Object.assign(scanOf(watcher), { cursor: current + 1, visits });

test('a watcher joins a scan that has not reached it, if that scan is near or at most eight times as far behind', () => {
  for (const [scanDistance, distance, joins] of [
    [100, 100, true],
    [100, 101, false],
    [800, 100, true],
    [801, 100, false],
    [11, 1, true],
    [12, 1, false],
  ] as const) {
    const { add, planner, states } = start();
    assert.equal(scanOf(add(scanDistance)) === scanOf(add(distance)), joins, `${scanDistance} and ${distance}`);
    assert.deepEqual([states.waiting.size, planner.scans[0]?.distance], [0, scanDistance]);
  }
});

test('a watcher joins the nearest scan, but none that has begun its first revision', () => {
  const { add } = start();
  const [near, far] = [add(200), add(300)];
  assert.ok(scanOf(add(200)) === scanOf(near));
  scanOf(near).cursorSub = 1;
  assert.ok(scanOf(add(200)) === scanOf(far));
  assert.ok(scanOf(add(199)) === scanOf(near));
});

test('a new watcher waits 5 ms for others only if it is far behind and can join no scan', () => {
  const { add, run } = start();
  const [near, far] = [add(10, true), add(11, true)];
  assert.deepEqual([near.state.kind, far.state.kind], ['scanning', 'waiting']);
  const first = add(1000, true);
  run(4);
  const second = add(2000, true);
  run(4);
  assert.equal(first.state.kind, 'waiting');
  run(1);
  assert.ok(scanOf(first) === scanOf(second));
  assert.equal(add(1500, true).state.kind, 'scanning');
});

test('new watchers that keep arriving wait for 100 ms at most', () => {
  const { add, run } = start();
  const first = add(1000, true);
  for (let ms = 0; ms < 100; ms++) {
    assert.equal(first.state.kind, 'waiting');
    add(1000, true);
    run(1);
  }
  assert.equal(first.state.kind, 'scanning');
});

test('a new watcher waits for a round only if their distances differ by at most a factor of eight', () => {
  for (const [distance, waits] of [
    [9, false],
    [10, true],
    [640, true],
    [641, false],
  ] as const) {
    const { add } = start(1000);
    finishReading(add(80, true));
    assert.equal(add(distance, true).state.kind === 'waiting', waits, `distance ${distance}`);
  }
  const { add } = start(1000);
  finishReading(add(80));
  assert.equal(add(80, true).state.kind, 'scanning', 'the scan of a resumed watcher is no round');
});

test('the next round begins after a pause of one millisecond for each 50 visits, and of 100 ms at most', () => {
  for (const [visits, pauseMs] of [
    [49, 0],
    [500, 10],
    [1_000_000, 100],
  ] as const) {
    const { add, run, planner, clock, states } = start(1000);
    const round = finishReading(add(80, true), visits);
    const [next, left] = [add(80, true), add(70, true)];
    states.end(left, 'closed');
    for (let i = 0; i < 2; i++) planner.end(round);
    assert.deepEqual([planner.scans.length, clock.timerCount], [0, Math.sign(pauseMs)]);
    assert.equal(planner.hasUndecided ? 0 : clock.nextTimerMs(), pauseMs);
    run(pauseMs);
    assert.deepEqual([next.state.kind, left.state.kind], ['scanning', 'closed']);
    planner.end(finishReading(next));
    assert.equal(add(80, true).state.kind, 'scanning', 'a round that has ended is no obstacle');
  }
});

test('a resumed watcher waits once beside four similar scans, and without a pause', () => {
  const { add, run, planner, states } = start();
  const scans = [1, 2, 3, 4].map(() => finishReading(add(80), 1_000_000));
  const watchers = [add(80), add(80)];
  assert.deepEqual(
    watchers.map(({ state }) => state.kind),
    ['waiting', 'waiting'],
  );
  planner.end(scans[0] as SharedScan);
  planner.scans.push(new SharedScan(current + 1, 80));
  states.end(watchers[1] as Watcher, 'closed');
  run();
  assert.deepEqual(
    watchers.map(({ state }) => state.kind),
    ['scanning', 'closed'],
  );
});

test('a closed planner leaves no timer', () => {
  const { add, planner, clock } = start();
  add(1000, true);
  planner.close();
  assert.equal(clock.timerCount, 0);
});

test('watchers share a group if they need the same events, until their scan has passed their first revision', () => {
  const [scan, states] = [new SharedScan(5, 1), new WatcherStates(noMetrics)];
  const groupOf = (...args: Parameters<typeof createWatcher>) => {
    const watcher = createWatcher(...args);
    const group = scan.groupFor(watcher);
    states.becomeScanning(watcher, group);
    return group;
  };
  const empty = (group: CatchUpGroup) => {
    for (const watcher of [...group.watchers]) states.end(watcher, 'closed');
  };
  const first = groupOf(5);
  assert.ok(groupOf(5) === first);
  const others = [
    groupOf(9),
    groupOf(8, { flags: 1 }),
    groupOf(8),
    groupOf(8, { key: 'k', end: 'z' }),
    groupOf(8, { key: 'kz' }),
  ];
  assert.equal(new Set([first, ...others]).size, 6);
  scan.cursor = 6;
  const second = groupOf(5);
  assert.ok(second !== first);
  empty(first);
  scan.skipUnneeded();
  assert.equal(scan.cursor, 6);
  empty(second);
  scan.skipUnneeded();
  assert.equal(scan.cursor, 8, 'the scan skips what no group needs');
  for (const group of others) empty(group);
  scan.skipUnneeded();
  scan.index.forEach(({ items }) => {
    assert.fail(`a subscription with ${items.length} groups is left`);
  });
  assert.deepEqual([scan.cursor, scan.groups.size, others.includes(groupOf(8)), scan.groups.size], [8, 0, false, 1]);
});

test('the gap of a restore adds nothing to the distance of a watcher', () => {
  const gap = 50_000;
  const descent = [{ fromRevision: current - 1 - gap, revision: current }];
  for (const [name, scanDistance, distance, joins] of [
    ['a far scan', gap + 801, gap + 100, false],
    ['a similar scan', gap + 800, gap + 100, true],
    ['a near scan before the gap', gap + 11, 1, true],
  ] as const) {
    const { add } = start(10, descent);
    assert.equal(scanOf(add(scanDistance)) === scanOf(add(distance)), joins, name);
  }
});
