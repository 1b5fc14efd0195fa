import assert from 'node:assert/strict';
import { test } from 'node:test';
import { nextBelow, SeededRandom } from '@quorate/base';
import { periodsOf } from '../catalog/periods.ts';
import { endOf, Succession } from '../catalog/succession.ts';
import { type Timeline, timelineOf } from '../catalog/timeline.ts';
import { emptyManifest, type Predecessor, type SnapshotEntry } from '../format/manifest.ts';
import { hashName, hex32, segmentName, snapshotName, timelineName } from '../format/names.ts';
import { type Pruning, planRetention } from './retention.ts';

const stepMs = 100_000;
const yearMs = 365 * 86_400_000;
const [ownId, earlierId] = [timelineName(9000, 'a', 1), timelineName(0, 'a', 2)];

interface Shape {
  readonly seed?: number;
  readonly steps?: number;
  /** The run time of a step, and its time on the wall clock. */
  readonly runStepMs?: number;
  readonly wallMsOf?: (step: number) => number;
  /** Each step is a process of its own, with a snapshot. */
  readonly restarts?: boolean;
  readonly predecessors?: readonly Predecessor[];
  readonly keeps?: (name: string) => boolean;
}

/** Returns a timeline with one segment in each step, and some snapshots. */
function drawTimeline(id: string, shape: Shape): Timeline {
  const { seed = 1, steps = 40, runStepMs = stepMs, wallMsOf = (step) => step * stepMs, predecessors = [] } = shape;
  const random = new SeededRandom(seed);
  const names: string[] = [`${id}/changes/notes.txt`];
  const snapshots: SnapshotEntry[] = [];
  for (let step = 0, after = 1; step < steps; step++) {
    const [last, timeMs, number] = [after + nextBelow(random, 3), wallMsOf(step), (step + 1) * runStepMs];
    const job = hex32(shape.restarts ? (step + 1) * 2 ** 24 : 10);
    const times = { fromMs: timeMs, untilMs: timeMs + runStepMs - 1 };
    names.push(segmentName(id, { after, last, ...times, job, firstNumber: number, lastNumber: number }));
    names.push(hashName(id, { revision: last, compactRevision: 0, timeMs: timeMs + 2, hash: 1 }));
    if (step === 0 || shape.restarts || nextBelow(random, 5) === 0) {
      const name = snapshotName(id, {
        low: after,
        high: last,
        timeMs: timeMs + 1,
        users: job,
        job,
        isEncrypted: false,
      });
      names.push(name);
      snapshots.push({ name, high: last, runMs: step * runStepMs + 1, bytes: 1, members: [] });
    }
    after = last;
  }
  const files = names.filter(shape.keeps ?? Boolean).map((name) => ({ name, bytes: 1 }));
  return timelineOf(id, files, { ...emptyManifest, snapshots, predecessors });
}

/** Returns the timelines after the retention of the job that writes the first one. */
function pruned(shapesById: Readonly<Record<string, Shape>>, retentionMs: number): Timeline[] {
  const shapes = Object.entries(shapesById);
  const timelines = shapes.map(([id, shape]) => drawTimeline(id, shape));
  const own = timelines[0] as Timeline;
  const plan = planRetention(new Succession(timelines), { own, runMs: own.runMs, retentionMs });
  const removed = new Set(plan.flatMap(({ expired, needless }) => [...expired, ...needless]));
  assert.ok(![...removed].some((name) => name.endsWith('notes.txt')));
  return shapes.map(([id, shape]) => drawTimeline(id, { ...shape, keeps: (name) => !removed.has(name) }));
}

test('the retention keeps every moment since its limit, and no snapshot more than needed, whatever the wall clock shows', () => {
  for (let seed = 1; seed <= 70; seed++) {
    const retentionMs = (1 + (seed % 35)) * stepMs;
    const wallMsOf = (step: number) => yearMs + step * stepMs + (step > seed % 40 ? (1 - (seed % 3)) * yearMs : 0);
    const [timeline] = pruned({ [ownId]: { seed, wallMsOf } }, retentionMs) as [Timeline];
    const [period, ...others] = periodsOf(timeline);
    assert.deepEqual(others, [], `seed ${seed}`);
    assert.equal(period?.lastRevision, periodsOf(drawTimeline(ownId, { seed }))[0]?.lastRevision, `seed ${seed}`);
    const cutoffMs = 40 * stepMs - retentionMs;
    assert.equal(period?.snapshots.filter(({ runMs }) => runMs <= cutoffMs).length, 1, `seed ${seed}`);
    assert.ok((period?.segments[0]?.runMs ?? 0) > (period?.snapshots[0]?.runMs ?? 0) - stepMs, `seed ${seed}`);
    assert.ok(timeline.hashes.length <= (period?.snapshots.length ?? 0) + 1, `seed ${seed}`);
  }
});

test('a job that runs for a moment now and then prunes at twice the retention, and three jumps of the clock do not prune', () => {
  const left = (wallMsOf: (step: number) => number) =>
    pruned({ [ownId]: { restarts: true, runStepMs: 10, wallMsOf } }, 10 * stepMs)[0]?.snapshots.length;
  const steady = left((step) => step * stepMs);
  const jumpingThreeTimes = left((step) => step * 10 + Math.floor(step / 10) * yearMs);
  const alternating = left((step) => step * 10 + (step % 2) * yearMs);
  assert.deepEqual([steady, jumpingThreeTimes, alternating], [21, 40, 40]);
});

test('an ended timeline stays whole for a retention, and its last state until a later timeline has its history', () => {
  const earlier = drawTimeline(earlierId, {});
  const left = (entry: Partial<Predecessor> | undefined, retentionMs: number, own: Shape = {}) => {
    const predecessors = entry === undefined ? [] : [{ ...endOf(earlier), sinceRunMs: 0, pausedMs: 0, ...entry }];
    const [, timeline] = pruned({ [ownId]: { ...own, predecessors }, [earlierId]: {} }, retentionMs);
    return periodsOf(timeline as Timeline).map(({ snapshots, lastRevision }) => [snapshots.length, lastRevision]);
  };
  const { revision } = endOf(earlier);
  const [whole, lastState] = [[[earlier.snapshots.length, revision]], [[1, revision]]];
  assert.deepEqual(left({ continuedBy: ownId }, 41 * stepMs), whole);
  assert.deepEqual(left({ continuedBy: ownId }, 39 * stepMs), []);
  assert.deepEqual(left({}, 39 * stepMs), lastState);
  assert.deepEqual(left({ continuedBy: timelineName(0, 'a', 3) }, stepMs), lastState);
  // The successor cannot be restored, the timeline has grown, or the job does not follow it.
  assert.deepEqual(left({ continuedBy: ownId }, stepMs, { keeps: (name) => !name.endsWith('.db') }), lastState);
  assert.deepEqual(left({ continuedBy: ownId, runMs: earlier.runMs - 1 }, stepMs), whole);
  assert.deepEqual(left(undefined, stepMs), whole);
});

test('the parts of a merged segment go a minute after it', () => {
  const usual = { fromMs: 0, untilMs: 5, job: hex32(1) };
  const segment = (first: number, last: number) =>
    segmentName(ownId, { ...usual, after: first, last: last + 1, firstNumber: first, lastNumber: last });
  const files = [segment(1, 1), segment(2, 2), segment(1, 2), segment(3, 3)].map((name) => ({ name, bytes: 1 }));
  const own = timelineOf(ownId, files);
  const removedAt = (runMs: number) =>
    planRetention(new Succession([own]), { own, runMs, retentionMs: 1e9 })[0]?.needless;
  assert.deepEqual(removedAt(60_001), []);
  assert.deepEqual(removedAt(60_002), [segment(1, 1), segment(2, 2)]);
});

test('the snapshots of an ended timeline stay without their segments, unless another timeline continues it', () => {
  const [job, bytes] = [hex32(1), 1];
  const name = snapshotName(earlierId, { low: 1, high: 2, timeMs: 1, users: job, job, isEncrypted: false });
  const earlier = timelineOf(earlierId, [{ name, bytes }], {
    ...emptyManifest,
    snapshots: [{ name, high: 2, runMs: 1, bytes, members: [] }],
  });
  const expired = (entry: Partial<Predecessor>) => {
    const own = drawTimeline(ownId, { predecessors: [{ ...endOf(earlier), sinceRunMs: 0, pausedMs: 0, ...entry }] });
    return planRetention(new Succession([own, earlier]), { own, runMs: own.runMs, retentionMs: stepMs })[1]?.expired;
  };
  assert.deepEqual([expired({}), expired({ continuedBy: ownId })], [[], [name]]);
});

test('the segments of the ten seconds before the oldest snapshot stay, by the run time or else by the wall clock', () => {
  const [job, baseMs] = [hex32(1), 100_000];
  const name = snapshotName(ownId, { low: 1, high: 1, timeMs: baseMs, users: job, job, isEncrypted: false });
  const manifest = { ...emptyManifest, snapshots: [{ name, high: 1, runMs: baseMs, bytes: 1, members: [] }] };
  for (const hasRunTime of [true, false]) {
    const segments = [baseMs - 10_001, baseMs - 10_000, baseMs + 20_000].map((ms) => {
      const fields = { after: 1, last: 1, fromMs: ms, untilMs: ms, job, firstNumber: ms, lastNumber: ms };
      // The numbers of a preview build have no leading zeros.
      return hasRunTime
        ? segmentName(ownId, fields)
        : segmentName(ownId, fields).replace(/-0+(\d+)-0+(\d+)\.seg$/, '-$1-$2.seg');
    });
    const own = timelineOf(
      ownId,
      [name, ...segments].map((name) => ({ name, bytes: 1 })),
      manifest,
    );
    const [plan] = planRetention(new Succession([own]), { own, runMs: 10 * baseMs, retentionMs: baseMs });
    assert.deepEqual(plan?.expired, segments.slice(0, 1));
  }
});

test('the segments of an ended timeline without any snapshot expire', () => {
  const earlier = drawTimeline(earlierId, { steps: 2, keeps: (name) => name.endsWith('.seg') });
  const own = drawTimeline(ownId, { predecessors: [{ ...endOf(earlier), sinceRunMs: 0, pausedMs: 0 }] });
  const plans = planRetention(new Succession([own, earlier]), { own, runMs: own.runMs, retentionMs: stepMs });
  assert.equal(plans[1]?.expired.filter((name) => name.endsWith('.seg')).length, 2);
});

test('an ended timeline loses needless files after a minute, and expires after a retention, or two with pauses', () => {
  const [earlier, sinceRunMs, retentionMs] = [drawTimeline(earlierId, {}), 50 * stepMs, 10 * stepMs];
  const cases = [
    [59_999, 0, 'nothing'],
    [60_000, 0, 'needless'],
    [retentionMs - 1, 0, 'needless'],
    [retentionMs, 0, 'expired'],
    [1, 2 * retentionMs - 2, 'nothing'],
    [1, 2 * retentionMs - 1, 'expired'],
  ] as const;
  for (const [ageMs, pausedMs, expected] of cases) {
    const own = drawTimeline(ownId, { steps: 1, predecessors: [{ ...endOf(earlier), sinceRunMs, pausedMs }] });
    const [, plan] = planRetention(new Succession([own, earlier]), { own, runMs: sinceRunMs + ageMs, retentionMs });
    const removed = (['expired', 'needless'] as const).find((kind) => plan?.[kind].length) ?? 'nothing';
    assert.equal(removed, expected, `${ageMs} ms, and a pause of ${pausedMs} ms`);
  }
});

/** The manifest lacks a snapshot without a run time. */
type Saved = readonly [revision: number, runMs: number | undefined, timeMs?: number];

/** Plans a retention of one step for a timeline in which each snapshot is from another process. */
function planFor(saved: readonly Saved[], runMs: number, otherNames: readonly string[] = []) {
  const all = saved.map(([high, runMs, timeMs = 0], i) => {
    const job = hex32((i + 1) * 2 ** 24);
    const name = snapshotName(ownId, { low: high, high, timeMs, users: job, job, isEncrypted: false });
    return { name, high, runMs, bytes: 1, members: [] };
  });
  const snapshots = all.flatMap(({ runMs, ...entry }) => (runMs === undefined ? [] : { ...entry, runMs }));
  const files = [...all, ...otherNames.map((name) => ({ name, bytes: 1 }))];
  const own = timelineOf(ownId, files, { ...emptyManifest, snapshots });
  return planRetention(new Succession([own]), { own, runMs, retentionMs: stepMs })[0] as Pruning;
}

test('files expire after eight long pauses, unless a later time has gone back or is unknown', () => {
  const paused = Array.from({ length: 10 }, (_, i): Saved => [i + 1, i + 1, (i + 1) * yearMs]);
  const oldestWith = (runMs: number | undefined, timeMs: number) =>
    planFor([...paused, [11, runMs, timeMs]], 20).base?.high;
  assert.equal(oldestWith(11, 11 * yearMs), 3);
  assert.equal(oldestWith(10, 10 * yearMs), 2);
  assert.equal(oldestWith(11, 9 * yearMs), undefined);
  assert.equal(oldestWith(9, 11 * yearMs), undefined);
  assert.equal(oldestWith(undefined, 11 * yearMs), undefined);
});

test('the newest hash stays, and so does the last hash up to each snapshot that stays', () => {
  const revisions = [9, 10, 11, 19, 21, 29, 30, 31, 32];
  const nameOf = (revision: number) => hashName(ownId, { revision, compactRevision: 0, timeMs: 0, hash: 1 });
  const saved = [10, 20, 30].map((revision, i): Saved => [revision, i + 1]);
  const { expired, needless } = planFor(saved, stepMs + 1, revisions.map(nameOf));
  const kept = revisions.filter((revision) => ![...expired, ...needless].includes(nameOf(revision)));
  assert.deepEqual(kept, [10, 19, 30, 32]);
});

test('the changes after the oldest snapshot stay, even if the job has saved them long before that snapshot', () => {
  const segments = [1, 2, 3].map((i) =>
    segmentName(ownId, { after: i, last: i + 1, fromMs: i, untilMs: i, job: hex32(1), firstNumber: i, lastNumber: i }),
  );
  const saved = [2, 4].map((revision): Saved => [revision, revision * stepMs]);
  assert.deepEqual(planFor(saved, 4 * stepMs, segments).expired, segments.slice(0, 1));
});
