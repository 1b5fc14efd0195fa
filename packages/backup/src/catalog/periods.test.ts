import assert from 'node:assert/strict';
import { test } from 'node:test';
import { nextBelow, SeededRandom } from '@quorate/base';
import type { Manifest } from '../format/manifest.ts';
import { manifestName } from '../format/names.ts';
import {
  hash,
  jobs,
  type NamedFile,
  periodWith,
  previewBuildSegment,
  segment,
  snapshot,
  timelineId,
  timelineWith,
} from '../testing/named-files.ts';
import { gapsOf, lostFilesOf } from './gaps.ts';
import { periodsOf, spanOf } from './periods.ts';
import { hasData, lastSegmentOf, withArchivedFiles } from './timeline.ts';

type Range = { readonly firstRevision: number; readonly lastRevision: number };
const range = (first: number, last: number) => Array.from({ length: last - first + 1 }, (_, i) => first + i);
const revisionsIn = (all: readonly Range[]) => all.flatMap((one) => range(one.firstRevision, one.lastRevision));
const namesOf = (files: readonly NamedFile[]) => files.map(({ name }) => name);
const archived = (file: NamedFile): NamedFile => ({ ...file, isArchived: true });

test('the periods have the revisions that a snapshot and its changes reach, and the gaps have the others', () => {
  for (let seed = 1; seed <= 200; seed++) {
    const random = new SeededRandom(seed);
    const draw = (count: number, width: number) =>
      Array.from({ length: count }, () => {
        const from = 1 + nextBelow(random, 12);
        return [from, from + nextBelow(random, width)] as const;
      });
    const [segments, snapshots] = [draw(nextBelow(random, 7), 4), draw(1 + nextBelow(random, 3), 3)];
    const timeline = timelineWith([
      ...segments.map(([after, last], i) => segment(after, last, { lastNumber: i + 1 })),
      ...snapshots.map(([low, high], i) => snapshot(high, { low, timeMs: i })),
    ]);
    const isSaved = (revision: number) => segments.some(([after, last]) => after < revision && revision <= last);
    const canRestore = (revision: number) =>
      snapshots.some(([low, high]) => high <= revision && range(low + 1, revision).every(isSaved));
    const periods = periodsOf(timeline);
    assert.deepEqual(revisionsIn(periods), range(1, 20).filter(canRestore), `seed ${seed}`);
    if (periods.length === 0) continue;
    const first = Math.min(...snapshots.map(([, high]) => high));
    const last = Math.max(...segments.map(([, last]) => last), ...snapshots.map(([low]) => low));
    const lost = range(first, last).filter((revision) => !canRestore(revision));
    assert.deepEqual(revisionsIn(gapsOf(timeline, periods)), lost, `seed ${seed}`);
  }
});

test('a period ends at the time of its last file, which the run time chooses between two jobs', () => {
  const other = { job: jobs.second };
  const rows: readonly (readonly [NamedFile[], number])[] = [
    [[snapshot(3)], 3000],
    [[snapshot(2, { timeMs: 9000 }), segment(1, 3)], 3000],
    [[snapshot(3, { timeMs: 9000, runMs: 1 }), segment(1, 3)], 9000],
    [[snapshot(3, { timeMs: 2000, runMs: 9000 }), segment(1, 3)], 3000],
    [[snapshot(3, { ...other, timeMs: 2000, runMs: 3001 }), segment(1, 3)], 2000],
    [[snapshot(3, { ...other, timeMs: 9000, runMs: 3000 }), segment(1, 3)], 3000],
    [[snapshot(3, { ...other, timeMs: 2000 }), previewBuildSegment(1, 3)], 3000],
  ];
  for (const [i, [files, untilMs]] of rows.entries()) assert.equal(periodWith(...files).untilMs, untilMs, `row ${i}`);
});

test('the span of a timeline has its archived files, but no missing snapshot and no hash of a rival', () => {
  const spanWith = (...given: Parameters<typeof timelineWith>) => Object.values(spanOf(timelineWith(...given)));
  assert.deepEqual(spanWith([segment(2, 4), archived(segment(4, 6))]), [2, 6, 2000, 6000]);
  assert.deepEqual(spanWith([segment(2, 4), snapshot(2, { timeMs: 2500 }), hash(7)]), [2, 7, 2000, 4000]);
  assert.deepEqual(spanWith([segment(2, 4), hash(7)], { diverged: [{ job: '', after: 1 }] }), [2, 4, 2000, 4000]);
  assert.deepEqual(spanWith([archived(snapshot(3))]), [3, 3, 3000, 3000]);
  assert.deepEqual(spanWith([], { snapshots: timelineWith([snapshot(3)]).manifest.snapshots }), [0, 0, 0, 0]);
});

test('each loss is reported with its revisions and its cause', () => {
  const lossesOf = (files: NamedFile[], change: Partial<Manifest> = {}) => {
    const timeline = timelineWith(files, change);
    return [...gapsOf(timeline, periodsOf(timeline)), ...lostFilesOf(timeline, periodsOf(timeline))].map(
      (gap) => `${gap.firstRevision}-${gap.lastRevision} ${gap.problem.replace(/\S+\.db /, '')}`,
    );
  };
  const ends = [snapshot(1), segment(1, 3), snapshot(6), segment(6, 8)];
  const { snapshots } = timelineWith(ends).manifest;
  assert.deepEqual(lossesOf([...ends, segment(3, 6)]), []);
  assert.deepEqual(lossesOf(ends), ['4-5 a segment is missing']);
  assert.deepEqual(lossesOf(ends, { diverged: [{ job: '', after: 3 }] }), ['4-5 two clusters have written them']);
  for (const after of [3, 4])
    assert.deepEqual(lossesOf([...ends, archived(segment(after, 6))]), ['4-5 a segment is archived']);
  for (const after of [2, 5])
    assert.deepEqual(lossesOf([...ends, archived(segment(after, 6))]), ['4-5 a segment is missing']);
  assert.deepEqual(lossesOf([...ends, segment(3, 5)]), [
    '6-6 a segment is missing, and only a snapshot has this revision',
  ]);
  const rest = [...ends.slice(1), segment(3, 6)];
  assert.deepEqual(lossesOf(rest, { snapshots }), ['1-5 their snapshot is missing', '1-1 the snapshot is missing']);
  assert.deepEqual(lossesOf(rest, { snapshots, keptFrom: { high: 1, runMs: 1001 } }), []);
  assert.equal(lossesOf(rest, { snapshots, keptFrom: { high: 1, runMs: 1000 } }).length, 2);
  assert.deepEqual(lossesOf([segment(1, 3)]), ['1-3 there is no usable snapshot']);
  assert.deepEqual(lossesOf([segment(1, 3), { ...snapshot(2), bytes: 2 }]), [
    '2-3 their snapshot is damaged',
    '2-2 the snapshot is damaged',
  ]);
});

test('a job that has diverged keeps only its files up to the common revision', () => {
  const other = { job: jobs.second };
  const kept = [snapshot(3, other), snapshot(5), segment(1, 3, other), segment(3, 5)];
  const rivals = [snapshot(4, other), archived(snapshot(6, other)), segment(3, 4, other)];
  const timeline = timelineWith([...rivals, ...kept], { diverged: [{ ...other, after: 3 }] });
  assert.deepEqual(namesOf([...timeline.snapshots, ...timeline.segments]), namesOf(kept));
  assert.deepEqual(timeline.lostSnapshots, []);
});

test('a merged segment replaces the segments of its job in its range of numbers', () => {
  const parts = [segment(1, 2), segment(2, 3)];
  const kept = [segment(1, 2, { job: jobs.second }), segment(1, 3, { firstNumber: 2000 }), segment(3, 4)];
  const { segments, replaced } = timelineWith([...parts, ...kept.toReversed()]);
  assert.deepEqual(namesOf(segments), namesOf(kept));
  assert.deepEqual(
    replaced.map(({ file, by }) => [file.name, by.name]),
    parts.map(({ name }) => [name, kept[1]?.name]),
  );
});

test('files are ordered by their revisions, then by the run time, and then by the wall clock', () => {
  const ordered = [
    snapshot(2, { timeMs: 9000 }),
    snapshot(3, { timeMs: 8000, runMs: 1 }),
    snapshot(3, { timeMs: 10, runMs: 2 }),
    snapshot(3, { timeMs: 11, runMs: 2 }),
    segment(1, 2, { lastNumber: 9000 }),
    previewBuildSegment(1, 3, { untilMs: 8000, job: jobs.second }),
    previewBuildSegment(1, 3, { untilMs: 8001, job: jobs.third }),
    segment(1, 3, { untilMs: 10, job: jobs.jumped }),
    hash(2, 2, 9000),
    hash(3, 0, 9000),
    hash(3, 1, 10),
    hash(3, 1, 11),
  ];
  for (const files of [ordered, ordered.toReversed()]) {
    const { snapshots, segments, hashes, runMs } = timelineWith(files);
    assert.deepEqual(namesOf([...snapshots, ...segments, ...hashes]), namesOf(ordered));
    assert.deepEqual([lastSegmentOf(segments.toReversed())?.untilMs, runMs], [10, 9000]);
  }
});

test('a snapshot is suspect after an alarm of its member, and after any alarm if no manifest has it', () => {
  const files = [snapshot(1), snapshot(2, { members: ['2'] }), snapshot(3), { name: snapshot(4).name, bytes: 1 }];
  const { snapshots } = timelineWith(files, { corrupt: [{ member: '1', runMs: 2500 }] });
  assert.deepEqual(
    snapshots.map(({ isSuspect }) => isSuspect),
    [true, false, false, true],
  );
});

test('each kind of file but a manifest counts as data, and archived files come back', () => {
  for (const file of [snapshot(1), segment(1, 2), hash(2)]) assert.ok(hasData(timelineWith([file])));
  assert.ok(!hasData(timelineWith([{ name: manifestName(timelineId, 1, jobs.first), bytes: 1 }])));
  const timeline = timelineWith([snapshot(1), segment(1, 2)].map(archived));
  assert.deepEqual([periodsOf(timeline), revisionsIn(periodsOf(withArchivedFiles(timeline)))], [[], [1, 2]]);
});
