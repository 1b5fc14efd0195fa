import assert from 'node:assert/strict';
import { test } from 'node:test';
import { nextBelow, SeededRandom } from '@quorate/base';
import { periodsOf, timelineOf } from '../catalog.ts';
import { hashName, segmentName, snapshotName, timelineName } from '../format/names.ts';
import { expiredFiles } from './retention.ts';

const stepMs = 100_000;
const job = '0000000a';

/** Returns the names of a timeline with one segment in each step, and some snapshots. */
function namesOf(id: string, seed: number, steps: number): string[] {
  const random = new SeededRandom(seed);
  const names: string[] = [];
  for (let step = 0, after = 1; step < steps; step++) {
    const [last, timeMs] = [after + nextBelow(random, 3), step * stepMs];
    names.push(
      segmentName(id, {
        after,
        last,
        fromMs: timeMs,
        untilMs: timeMs + stepMs - 1,
        job,
        firstNumber: step,
        lastNumber: step,
      }),
    );
    names.push(hashName(id, { revision: last, compactRevision: 0, timeMs: timeMs + 2, hash: 1 }));
    const snapshot = { low: after, high: last, timeMs: timeMs + 1, users: job, job, isEncrypted: false };
    if (step === 0 || nextBelow(random, 5) === 0) names.push(snapshotName(id, snapshot));
    after = last;
  }
  return names;
}

const timeline = (id: string, names: readonly string[]) =>
  timelineOf(
    id,
    names.map((name) => ({ name, bytes: 1 })),
  );
const [own, earlier, foreign] = [timelineName(9000, 'a', 1), timelineName(0, 'a', 2), timelineName(0, 'b', 3)];
const options = { own: { id: own, clusterId: 'a' }, nowMs: 40 * stepMs };

test('the retention keeps every moment since its limit, and no snapshot more than needed', () => {
  for (let seed = 1; seed <= 200; seed++) {
    const names = namesOf(own, seed, 40);
    const retentionMs = (1 + (seed % 35)) * stepMs;
    const cutoffMs = options.nowMs - retentionMs;
    const expired = expiredFiles([timeline(own, [...names, `${own}/changes/notes.txt`])], { ...options, retentionMs });
    assert.ok(expired.every((name) => names.includes(name)));
    const [period, ...others] = periodsOf(
      timeline(
        own,
        names.filter((name) => !expired.includes(name)),
      ),
    );
    assert.deepEqual(others, [], `seed ${seed}`);
    assert.equal(period?.lastRevision, periodsOf(timeline(own, names))[0]?.lastRevision, `seed ${seed}`);
    assert.equal(period?.snapshots.filter(({ timeMs }) => timeMs <= cutoffMs).length, 1, `seed ${seed}`);
    assert.ok((period?.segments[0]?.untilMs ?? 0) > (period?.fromMs ?? 0) - stepMs, `seed ${seed}`);
    assert.ok((period?.timeline.hashes.length ?? 0) <= (period?.snapshots.length ?? 0), `seed ${seed}`);
  }
});

test('an old timeline goes only if its cluster has a newer one that can be restored', () => {
  const settings = { ...options, retentionMs: stepMs };
  const remains = (id: string, steps: number, ownNames: readonly string[]) => {
    const names = namesOf(id, 1, steps);
    const expired = expiredFiles([timeline(id, names), timeline(own, ownNames)], settings);
    return periodsOf(
      timeline(
        id,
        names.filter((name) => !expired.includes(name)),
      ),
    )[0]?.snapshots.length;
  };
  const ownNames = namesOf(own, 2, 40);
  assert.equal(remains(earlier, 20, ownNames), undefined);
  assert.equal(
    remains(
      earlier,
      20,
      ownNames.filter((name) => !name.endsWith('.db')),
    ),
    1,
  );
  assert.equal(remains(foreign, 20, ownNames), 1);
  // Another cluster whose job still writes keeps everything.
  assert.equal(remains(foreign, 40, ownNames), timeline(foreign, namesOf(foreign, 1, 40)).snapshots.length);
});

test('the parts of a merged segment go a minute after it', () => {
  const segment = (first: number, last: number) =>
    segmentName(own, {
      after: first,
      last: last + 1,
      fromMs: 0,
      untilMs: 5,
      job,
      firstNumber: first,
      lastNumber: last,
    });
  const timelines = [timeline(own, [segment(1, 1), segment(2, 2), segment(1, 2), segment(3, 3)])];
  const expiredAt = (nowMs: number) => expiredFiles(timelines, { ...options, nowMs, retentionMs: 1e9 });
  assert.deepEqual(expiredAt(50_000), []);
  assert.deepEqual(expiredAt(70_000), [segment(1, 1), segment(2, 2)]);
});
