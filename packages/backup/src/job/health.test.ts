import assert from 'node:assert/strict';
import { test } from 'node:test';
import { noMetrics, silentLogger } from '@quorate/base';
import { ManualClock } from '@quorate/base/testing';
import { type Progress, statusOf } from './health.ts';
import { JobReport, type Step } from './job-report.ts';
import { Scope } from './scope.ts';

test('a backup is healthy until its keys or users lag too far, or a vital step fails', () => {
  const textOf = (change: Partial<Progress>, ...steps: Step[]) => {
    const progress = { timeline: 't', revision: 5, keysMs: 100_000, usersMs: 100_000, throttledMs: 0, ...change };
    const problems = new Map(steps.map((step) => [step, { text: step }]));
    const { healthy, lagSeconds, problem } = statusOf(progress, { nowMs: 100_000, intervalMs: 500, problems });
    return `${healthy} ${lagSeconds} ${problem}`;
  };
  assert.equal(textOf({ keysMs: 100_001, usersMs: 55_000 }), 'true 0 undefined');
  assert.equal(textOf({ keysMs: 89_500 }), 'true 10.5 undefined');
  assert.match(textOf({ keysMs: 89_499 }), /^false 10.501 the job is behind/);
  assert.match(textOf({ revision: 0 }), /^false 0 the first snapshot/);
  assert.match(textOf({ usersMs: 54_999 }), /^false 0 a change of users or roles is not saved yet$/);
  assert.match(textOf({ usersMs: 54_999, throttledMs: 55_000 }), /^true 0 .* because they change too often$/);
  for (const step of ['member', 'endpoints', 'changes', 'snapshot', 'manifest', 'users'] as const)
    assert.equal(textOf({}, 'hash', step), `false 0 ${step}`);
  for (const step of ['cluster', 'hash', 'merge', 'retention'] as const)
    assert.equal(textOf({}, step), `true 0 ${step}`);
});

test('a failing step is repeated ever more slowly, and logged once a minute and at its end', async () => {
  const clock = new ManualClock();
  const [lines, timesMs]: [string[], number[]] = [[], []];
  const log = (message: string) => lines.push(`${clock.nowMs()} ${message}`);
  const report = new JobReport({ clock, logger: { ...silentLogger, warn: log, info: log }, metrics: noMetrics }, 2500);
  const scope = new Scope(clock);
  report.failed('hash', 'first');
  await clock.advanceAsync(2500);
  const retried = report.retry('hash', scope, async () => {
    if (timesMs.push(clock.nowMs()) < 15) throw new Error('again');
  });
  await clock.advanceAsync(10_000);
  assert.deepEqual([timesMs, report.problems.get('hash')?.text], [[2500, 5000, 10_000], 'cannot save a hash: again']);
  await clock.advanceAsync(60_000);
  await retried;
  const warning = 'cannot save a hash, and keeps trying';
  assert.deepEqual(lines, [`0 ${warning}`, `60000 ${warning}`, '70000 a problem has ended']);
  scope.end(new Error('over'));
  await assert.rejects(
    report.attempt('hash', scope, () => Promise.reject(new Error('other'))),
    /over/,
  );
  assert.equal(report.problems.size, 0);
});
