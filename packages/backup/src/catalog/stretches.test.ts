import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  jobs,
  mark,
  type NamedFile,
  periodWith,
  previewBuildSegment,
  segment,
  snapshot,
} from '../testing/named-files.ts';
import { isSavedBy, type Stretch, stretchesAt, stretchesOf } from './stretches.ts';

const start = [snapshot(1), segment(1, 2), segment(2, 3)];
const later = (after: number, job: string, fromMs: number, untilMs = fromMs + 2000) =>
  segment(after, after + 2, { job, fromMs, untilMs, lastNumber: (after + 2) * 1000 });
const textOf = ({ fromMs, untilMs, segments, snapshots }: Stretch) =>
  `${fromMs}-${untilMs} ${segments.length}+${snapshots.length}`;

test('each job has a stretch with the snapshots of its time, and any other snapshot has its own', () => {
  const snapshots = [
    snapshot(3),
    snapshot(3, { timeMs: 3001 }),
    snapshot(2, { job: jobs.second }),
    snapshot(1, { timeMs: 999 }),
  ];
  const stretches = stretchesOf(periodWith(...start, later(3, jobs.second, 60_000), ...snapshots));
  assert.deepEqual(
    stretches.map((one) => `${textOf(one)} from ${one.revision} at ${one.runMs}`),
    [
      '999-999 0+1 from 1 at 999',
      '1000-3000 2+2 from 1 at 2000',
      '2000-2000 0+1 from 2 at 2000',
      '3001-3001 0+1 from 3 at 3001',
      '60000-62000 1+0 from 3 at 5000',
    ],
  );
});

test('a segment that only repeats the time of the job before it begins no stretch', () => {
  const textsWith = (...files: NamedFile[]) => stretchesOf(periodWith(...start, ...files)).map(textOf);
  const next = later(5, jobs.second, 60_000);
  assert.deepEqual(textsWith(later(3, jobs.second, 3000, 3000), next), ['1000-3000 2+1', '60000-62000 1+0']);
  assert.equal(textsWith(later(3, jobs.second, 3001, 3001), next)[1], '3001-62000 2+0');
  assert.equal(textsWith(later(3, jobs.second, 2999, 3000), next)[1], '2999-62000 2+0');
  assert.deepEqual(textsWith(later(3, jobs.first, 3000, 3000)), ['1000-3000 3+1']);
});

test('the stretches of a preview build have no run time, so the wall clock orders them', () => {
  const files = [
    previewBuildSegment(1, 3),
    snapshot(1, { timeMs: 3500 }),
    snapshot(1, { job: jobs.second, timeMs: 7 }),
  ];
  assert.deepEqual(
    stretchesOf(periodWith(...files)).map(({ fromMs, runMs }) => [fromMs, runMs]),
    [
      [1000, 0],
      [3500, 0],
      [7, 7],
    ],
  );
});

test('a time belongs to its stretch, to the two seconds after it, or to a pause between two processes', () => {
  const at = (timeMs: number, ...files: NamedFile[]) => stretchesAt(periodWith(...start, ...files), timeMs).map(textOf);
  const [first, joined] = [['1000-3000 2+1'], ['1000-62000 3+1']];
  assert.deepEqual(
    [999, 1000, 3000, 5000, 5001].map((timeMs) => at(timeMs)),
    [[], first, first, first, []],
  );
  const second = later(3, jobs.second, 60_000);
  assert.deepEqual(
    [3000, 3001, 59_999, 60_000].map((timeMs) => at(timeMs, second)),
    [first, joined, joined, ['60000-62000 1+0']],
  );
  assert.deepEqual(
    [5000, 5001].map((timeMs) => at(timeMs, later(3, jobs.jumped, 60_000))),
    [first, []],
  );
  assert.deepEqual(at(30_000, second, later(5, jobs.third, 58_001)), joined);
  assert.deepEqual(at(30_000, second, later(5, jobs.third, 58_000)), []);
  assert.deepEqual(at(2500, later(3, jobs.second, 2000)), [...first, '2000-4000 1+0']);
  assert.deepEqual(at(9000, later(3, jobs.second, 100), later(5, jobs.third, 60_000)), joined);
  assert.deepEqual(at(3500, snapshot(3, { timeMs: 4000 })), ['1000-4000 2+2']);
});

test('the wall clock orders the marks of one job, and the run time those of another job', () => {
  const own = [segment(1, 2, { lastNumber: 52_000 }), segment(2, 3, { lastNumber: 63_000 })];
  const stretch = stretchesOf(periodWith(snapshot(1), ...own))[0] as Stretch;
  const isOthersBy = (runMs: number, timeMs: number, by = stretch) =>
    isSavedBy(mark(1, 1500, { job: jobs.second, runMs }), by, timeMs);
  assert.deepEqual([isSavedBy(mark(1), stretch, 1000), isSavedBy(mark(1), stretch, 999)], [true, false]);
  for (const [timeMs, runMs] of [
    [1200, 51_200],
    [2000, 52_000],
    [2500, 62_500],
    [4000, 63_000],
  ] as const)
    assert.deepEqual([isOthersBy(runMs, timeMs), isOthersBy(runMs + 1, timeMs)], [true, false], `at ${timeMs}`);
  assert.deepEqual([isOthersBy(Infinity, 1500), isOthersBy(Infinity, 1499)], [true, false]);
  assert.ok(isOthersBy(99_000, 1500, { ...stretch, runMs: 0 }));
  assert.ok(isOthersBy(52_000, 0, { ...stretch, segments: [] }));
});
