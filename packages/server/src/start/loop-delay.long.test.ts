import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { test } from 'node:test';
import { promisify } from 'node:util';
import { ComputedDelays } from './loop-delay.ts';

const noHistogram = { observe() {} };
const quantilesOf = (delays: ComputedDelays) => [0.5, 0.99, 1].map((share) => Math.round(delays.quantileMs(share)));

test('an idle event loop has no delay', () => {
  const delays = new ComputedDelays(0, noHistogram);
  for (let ms = 101; ms < 10_000; ms += 100) delays.addTurn(ms, ms + 0.2);
  assert.deepEqual(quantilesOf(delays), [0, 0, 0]);
});

test('one long turn of an idle event loop shows only in the maximum, until the next scrape', () => {
  const delays = new ComputedDelays(0, noHistogram);
  delays.addTurn(5_005, 5_085);
  assert.deepEqual(quantilesOf(delays), [0, 0, 75]);
  delays.reset();
  assert.deepEqual(quantilesOf(delays), [0, 0, 0]);
});

test('an event loop that is always busy has the delay of one turn, not of all turns', () => {
  const delays = new ComputedDelays(0, noHistogram);
  for (let ms = 0; ms < 10_000; ms += 30) delays.addTurn(ms, ms + 30);
  assert.deepEqual(quantilesOf(delays), [20, 20, 20]);
});

test('the histogram weighs a block or a suspension by its length, however long it is', () => {
  for (const [name, blockMs, isSuspended] of [
    ['a block of a second', 1_000, false],
    ['a suspension of a second', 1_000, true],
    ['a suspension of an hour', 3_600_000, true],
  ] as const) {
    const sum = { calls: 0, count: 0, seconds: 0 };
    const observe = (seconds: number, count = 1) => {
      sum.calls++;
      sum.count += count;
      sum.seconds += seconds * count;
    };
    const delays = new ComputedDelays(0, { observe });
    if (isSuspended) {
      delays.addTurn(2 * blockMs, 2 * blockMs);
      delays.addSuspension(blockMs);
    } else delays.addTurn(blockMs, 2 * blockMs);
    delays.reset();
    // Half of the requests arrive during the block, and wait for half of it.
    assert.ok(Math.abs((1000 * sum.seconds) / sum.count / (blockMs / 4) - 1) < 0.03, name);
    assert.ok(sum.calls <= 101, name);
  }
});

/** Runs `trouble` in a process that measures its event loop. The trouble calls `report` when it is over. */
async function longestDelayMs(trouble: string): Promise<number> {
  const script = `
    import { spawn } from 'node:child_process';
    import { NodeClock } from '${import.meta.resolve('@quorate/base/node')}';
    import { monitorLoopDelay } from '${import.meta.resolve('./loop-delay.ts')}';
    const clock = new NodeClock();
    let scrape, seconds;
    const gauge = () => ({ set: (value) => (seconds = value) });
    monitorLoopDelay({ gauge, histogram: () => ({ observe() {} }), onScrape: (callback) => (scrape = callback) }, clock, true);
    const report = () => clock.defer(() => (scrape(), console.log(String(seconds * 1000))));
    ${trouble}`;
  return Number((await promisify(execFile)(process.execPath, ['--input-type=module', '--eval', script])).stdout);
}

test('the metric shows a blocked event loop', async () => {
  const block = 'for (const endMs = clock.nowMs() + 100; clock.nowMs() < endMs; );';
  assert.ok((await longestDelayMs(`clock.defer(() => { ${block} report(); });`)) >= 89);
});

test('the metric shows a block after frequent disk operations', async () => {
  const delayMs = await longestDelayMs(`
    for (let i = 0; i < 20; i++) await clock.timeIo(new Promise((resolve) => setTimeout(resolve, 1)));
    for (const endMs = clock.nowMs() + 100; clock.nowMs() < endMs; );
    clock.setTimer(30, report);`);
  assert.ok(delayMs >= 89, `${delayMs} ms`);
});

test('the metric shows that the idle process was suspended', {
  skip: process.platform === 'win32' && 'this test does not run on Windows',
}, async () => {
  const delayMs = await longestDelayMs(`
    let timer;
    const tick = () => (timer = clock.setTimer(50, tick));
    tick();
    const suspend = 'sleep 0.02; kill -STOP $PPID; sleep 0.3; kill -CONT $PPID';
    spawn('sh', ['-c', suspend]).on('exit', () => clock.setTimer(1, () => (timer.cancel(), report())));`);
  assert.ok(delayMs >= 200, `${delayMs} ms`);
});
