import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type Slice, SliceScheduler, type SliceShare } from './slices.ts';
import { ManualClock } from './testing/manual-clock.ts';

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

test('the time of a class does not depend on the number of pieces in another class', () => {
  for (const [share, expectedMs] of [
    ['compaction', 2],
    ['lateCompaction', 3.2],
    ['watch', 2],
  ] as const) {
    for (const others of [1, 200]) {
      const clock = new ManualClock();
      const slices = new SliceScheduler(clock);
      const seen: (number | 'other')[] = [];
      for (let i = 0; i < others; i++) slices.defer(() => seen.push('other'));
      slices.defer(({ endMs }) => seen.push(Number((endMs - clock.nowMs()).toFixed(1))), share);
      clock.settle();
      assert.deepEqual([seen[0], seen.length], [expectedMs, 1 + others]);
    }
  }
});
