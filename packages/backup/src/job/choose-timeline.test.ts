import assert from 'node:assert/strict';
import { test } from 'node:test';
import { endOf, Succession } from '../catalog/succession.ts';
import { timelineOf } from '../catalog/timeline.ts';
import { emptyManifest, mergeManifests } from '../format/manifest.ts';
import { manifestName, timelineName } from '../format/names.ts';
import * as named from '../testing/named-files.ts';
import { lineageOf, predecessorsFor } from './choose-timeline.ts';
import { type TimelineEnd, timelineEnd } from './timeline-end.ts';

const cluster = { clusterId: 'a', instance: undefined };
const [first, second] = [timelineName(0, 'a', 1), timelineName(9_000, 'a', 2)];

/** Returns a segment as preview builds name it. */
const segment = (id: string, after: number) => {
  const revisions = [after, after + 2].map((revision) => String(revision).padStart(16, '0')).join('-');
  return { name: `${id}/changes/${revisions}-${after * 1_000}-${after * 1_000 + 500}-0000000a-1-1.seg`, bytes: 1 };
};

test('the timelines of an earlier release keep their order when a job continues the last one', () => {
  const earlier = timelineOf(first, [segment(first, 1)]);
  const succession = new Succession([earlier, timelineOf(second, [segment(second, 9)])]);
  const findings = { succession, cluster, previous: undefined, verdicts: new Map([[second, 'proven' as const]]) };
  const predecessors = predecessorsFor(findings, { id: second, runMs: 0, pauseMsAfter: () => 0 });
  const files = [segment(second, 9), { name: manifestName(second, 1, '0000000b'), bytes: 1 }];
  const continued = timelineOf(second, files, mergeManifests(emptyManifest, { predecessors }));
  assert.deepEqual(new Succession([earlier, continued]).latest, [continued]);
  assert.equal(predecessors[0]?.continuedBy, undefined);
});

test('a timeline that the cluster has left for an earlier one keeps its last state', () => {
  const succession = new Succession([timelineOf(first, [segment(first, 1)]), timelineOf(second, [segment(second, 9)])]);
  const verdicts = new Map<string, TimelineEnd | 'proven'>([
    [second, timelineEnd('compacted')],
    [first, 'proven'],
  ]);
  const findings = { succession, cluster, previous: undefined, verdicts };
  const predecessors = predecessorsFor(findings, { id: first, runMs: 0, pauseMsAfter: () => 0 });
  assert.deepEqual(
    predecessors.map(({ timeline, continuedBy }) => [timeline, continuedBy]),
    [[second, undefined]],
  );
});

test('a timeline of an earlier release keeps its last state if the cluster cannot prove its history', () => {
  const succession = new Succession([timelineOf(first, [segment(first, 1)])]);
  const findings = { succession, cluster, previous: undefined, verdicts: new Map([[first, timelineEnd('compacted')]]) };
  const [entry] = predecessorsFor(findings, { id: second, runMs: 0, pauseMsAfter: () => 0 });
  assert.deepEqual([entry?.timeline, entry?.continuedBy], [first, undefined]);
});

test('of two rival timelines, a new one follows only those that the job has written or the cluster has proven', () => {
  const succession = new Succession([first, second].map((id) => timelineOf(id, [segment(id, 1)])));
  const successor = { id: timelineName(20_000, 'a', 3), runMs: 0, pauseMsAfter: () => 0 };
  for (const [name, previous, proven, expected] of [
    ['none is written or proven', undefined, [], []],
    ['one is proven', undefined, [second], [second]],
    ['both are proven', undefined, [first, second], [first, second]],
    ['one is written', first, [], [first]],
    ['one is written and the other is proven', first, [second], [first, second]],
  ] as const) {
    const verdicts = new Map<string, TimelineEnd | 'proven'>(
      [first, second].map((id) => [id, timelineEnd('compacted')]),
    );
    for (const id of proven) verdicts.set(id, 'proven');
    const entries = predecessorsFor({ succession, cluster, previous, verdicts }, successor);
    assert.deepEqual(
      entries.map(({ timeline }) => timeline),
      expected,
      name,
    );
  }
});

test('an inherited predecessor keeps its age and adds the pause, but loses its pauses if the clock has gone back', () => {
  const earlier = timelineOf(second, [segment(second, 1)]);
  const predecessors = [{ ...endOf(earlier), sinceRunMs: 1_000, pausedMs: 30 }];
  const last = named.timelineWith([named.segment(3, 5)], { predecessors });
  const succession = new Succession([earlier, last]);
  for (const [name, pauseMs, pausedMs] of [
    ['no pause', 0, 30],
    ['a pause', 12, 42],
    ['a clock that has gone back', undefined, 0],
  ] as const) {
    const entries = lineageOf(succession, last, { id: 'next', runMs: 100, pauseMsAfter: () => pauseMs }, false);
    assert.deepEqual(
      entries.map((entry) => [entry.timeline, entry.sinceRunMs, entry.pausedMs]),
      [
        [last.id, 100, 0],
        [second, 100 - 4_000, pausedMs],
      ],
      name,
    );
  }
});
