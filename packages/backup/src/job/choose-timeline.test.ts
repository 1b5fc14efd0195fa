import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Succession } from '../catalog/succession.ts';
import { timelineOf } from '../catalog/timeline.ts';
import { emptyManifest, mergeManifests } from '../format/manifest.ts';
import { manifestName, timelineName } from '../format/names.ts';
import { predecessorsFor } from './choose-timeline.ts';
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
