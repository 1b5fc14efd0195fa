import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type Slice, SliceScheduler } from './slices.ts';
import { ManualClock } from './testing/manual-clock.ts';
import type { SliceShare } from './work-classes.ts';

/** Runs one turn, in which time passes only while work runs, and returns its duration in milliseconds. */
async function runTurn(clock: ManualClock): Promise<number> {
  const startMs = clock.nowMs();
  await clock.turnAsync();
  return clock.nowMs() - startMs;
}

/** Starts work that never ends; `spent` counts its time. */
function endless(clock: ManualClock, slices: SliceScheduler, share?: SliceShare) {
  const work = { spent: 0 };
  const slice = (slice: Slice) => {
    const startMs = clock.nowMs();
    while (!slice.isOver()) clock.skip(0.25);
    work.spent += clock.nowMs() - startMs;
  };
  const runAgain = (): Promise<void> => slices.run(slice, share).then(runAgain);
  void runAgain();
  return work;
}

test('a turn lasts no longer with two hundred pieces of work than with one, and all get the same time', async () => {
  const clock = new ManualClock();
  const slices = new SliceScheduler(clock, { turnMs: 4, sliceMs: 2 });
  const works = Array.from({ length: 200 }, () => endless(clock, slices));
  for (let turn = 0; turn < 300; turn++) assert.ok((await runTurn(clock)) <= 4);
  const spent = works.map((work) => work.spent);
  assert.ok(Math.min(...spent) >= 4 && Math.max(...spent) <= Math.min(...spent) + 2, `${spent}`);
});

test('entries get half of each turn when there is other work, and the whole turn otherwise', async () => {
  const clock = new ManualClock();
  const slices = new SliceScheduler(clock, { turnMs: 4, sliceMs: 2 });
  const apply = endless(clock, slices, 'apply');
  for (let turn = 0; turn < 10; turn++) await runTurn(clock);
  assert.equal(apply.spent, 40);
  for (let i = 0; i < 50; i++) endless(clock, slices);
  for (let turn = 0; turn < 10; turn++) assert.equal(await runTurn(clock), 4);
  assert.equal(apply.spent, 60);
});

test('short pieces of work share a turn, but nothing runs after asynchronous work in the same turn', async () => {
  const clock = new ManualClock();
  const slices = new SliceScheduler(clock);
  const done: string[] = [];
  for (const name of ['a', 'b']) void slices.run(() => done.push(name));
  void slices.next().then(() => done.push('c'));
  for (const name of ['d', 'e']) void slices.run(() => done.push(name));
  await runTurn(clock);
  assert.deepEqual(done, ['a', 'b', 'c']);
  await runTurn(clock);
  assert.deepEqual(done, ['a', 'b', 'c', 'd', 'e']);
});

test('a failure goes to the caller of the work, and other work continues', async () => {
  const clock = new ManualClock();
  let flushes = 0;
  const slices = new SliceScheduler(clock, { beforeWork: () => flushes++ });
  const failing = assert.rejects(
    slices.run(() => {
      throw new Error('broken');
    }),
    /broken/,
  );
  const next = slices.run(() => 7);
  await runTurn(clock);
  await failing;
  assert.deepEqual([await next, flushes], [7, 1]);
  slices.defer(() => {
    throw new Error('thrown');
  });
  const last = slices.run(() => 8);
  await assert.rejects(runTurn(clock), /thrown/);
  await runTurn(clock);
  assert.equal(await last, 8);
});

/** Returns the slice that a piece gets beside pieces of the class `other`, after other work of `waitMs`. */
function sliceMsOf(share: SliceShare, { others = 0, waitMs = 50, backlog = 0 }): number {
  const clock = new ManualClock();
  const slices = new SliceScheduler(clock);
  let sliceMs = 0;
  for (let i = 0; i < others; i++) slices.defer(() => {});
  const measure = ({ endMs }: Slice) => {
    sliceMs = Number((endMs - clock.nowMs()).toFixed(1));
  };
  slices.defer(measure, share, { backlog });
  clock.skip(waitMs);
  clock.turn();
  return sliceMs;
}

test('the time of a class does not depend on the number of pieces in another class', () => {
  for (const share of ['compaction', 'hash', 'watch', 'parse', 'request', 'output'] as const)
    for (const others of [1, 200]) assert.equal(sliceMsOf(share, { others }), 2);
});

test('the share of the compaction grows with its backlog', () => {
  const sliceMs = [0, 0.25, 1].map((backlog) => sliceMsOf('compaction', { others: 200, backlog }));
  assert.deepEqual(sliceMs, [2, 2.9, 3.6]);
});

test('a background slice is as long as the other work, unless it has a backlog', () => {
  const sliceMs = [0, 2, 50].map((waitMs) => sliceMsOf('compaction', { waitMs }));
  assert.deepEqual(sliceMs, [0.7, 2, 4]);
  assert.equal(sliceMsOf('compaction', { waitMs: 0, backlog: 1 }), 4);
});

test('an early compaction rests before each slice', () => {
  assert.deepEqual(
    [sliceMsOf('earlyCompaction', { waitMs: 2 }), sliceMsOf('earlyCompaction', { waitMs: 3 })],
    [0, 0.7],
  );
});

test('indivisible pieces run at once until their class has used its time, and then their owners take turns', () => {
  const clock = new ManualClock();
  const slices = new SliceScheduler(clock);
  let served = '';
  const send = (owner: object, name: string) => {
    const serve = () => {
      served += name;
      clock.skip(1.2);
    };
    slices.runSoon(serve, 'request', owner);
  };
  const [busy, other] = [{}, {}];
  for (const name of 'abcde') send(busy, name);
  send(other, 'x');
  for (const expected of ['ab', 'abcx', 'abcxde']) {
    assert.equal(served, expected);
    clock.turn();
  }
  clock.settle();
  assert.ok(slices.hasTime('request'));
});

test('a long piece leaves free turns in proportion to its time, and other classes do not wait for them', () => {
  const turnsAfter = (tookMs: number) => {
    const clock = new ManualClock();
    let turn = 0;
    const slices = new SliceScheduler(clock, { beforeWork: () => turn++ });
    const turns: number[] = [];
    slices.defer(() => clock.skip(tookMs), 'parse');
    slices.defer(() => turns.push(turn), 'parse');
    slices.defer(() => slices.defer(() => turns.push(turn)));
    clock.settle();
    return turns;
  };
  assert.deepEqual(turnsAfter(10), [2, 6]);
  assert.deepEqual(turnsAfter(19), [2, 10]);
});

test('after a very long piece, its class rests for as long again, up to a limit, and leaves the processor idle', () => {
  for (const [tookMs, restMs] of [
    [50, 50],
    [500, 200],
  ] as const) {
    const clock = new ManualClock();
    const slices = new SliceScheduler(clock);
    let hasRun = false;
    slices.charge('parse', tookMs);
    clock.settle();
    slices.runSoon(() => (hasRun = true), 'parse');
    clock.advance(restMs - 1);
    assert.equal(hasRun, false);
    clock.advance(1);
    clock.settle();
    assert.equal(hasRun, true);
  }
});
