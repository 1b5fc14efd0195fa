import { mayBeSameHistory } from '@quorate/api';
import { spanOf } from '../catalog/periods.ts';
import { endOf, type Succession } from '../catalog/succession.ts';
import { hasData, historyOfTimeline, type Timeline } from '../catalog/timeline.ts';
import type { Predecessor } from '../format/manifest.ts';
import { isFromPreviewBuild } from '../format/preview-builds.ts';
import { isOtherHistory, type TimelineEnd } from './timeline-end.ts';

export interface ClusterIdentity {
  readonly clusterId: string;
  readonly instance: string | undefined;
}

/** What a job has found out about the timelines of its target. */
export interface Findings {
  readonly succession: Succession;
  readonly cluster: ClusterIdentity;
  /** The timeline that this process has written until now. */
  readonly previous: string | undefined;
  /** For the timelines that the job has tried: why the cluster does not continue them, or `proven`. */
  readonly verdicts: ReadonlyMap<string, TimelineEnd | 'proven'>;
}

/** The timeline that a job writes, at its present run time. */
export interface Successor {
  readonly id: string;
  readonly runMs: number;
  /** The part of the pause before it that the retention believes, or undefined if the clock has gone back. */
  readonly pauseMsAfter: (timeline: Timeline) => number | undefined;
}

const mayBeOf = (timeline: Timeline, cluster: ClusterIdentity): boolean =>
  mayBeSameHistory(historyOfTimeline(timeline), cluster);

const isEncrypted = ({ manifest, stored }: Timeline): boolean =>
  manifest.isEncrypted || stored.snapshots.some((snapshot) => snapshot.isEncrypted);

/**
 * Returns the timelines that the cluster may continue, the most likely first. A cluster may return to an earlier one
 * with its volume.
 */
export function candidatesOf(succession: Succession, cluster: ClusterIdentity): Timeline[] {
  const continued = new Set(
    succession.latest.flatMap((one) =>
      succession
        .predecessorsOf(one)
        .flatMap(({ timeline, continuedBy }) => (continuedBy === undefined ? [] : timeline)),
    ),
  );
  const earlier = succession.timelines.filter((one) => hasData(one) && !continued.has(one.id)).reverse();
  const latest = succession.latest.toSorted((a, b) => spanOf(b).lastRevision - spanOf(a).lastRevision);
  return [...new Set([...latest, ...earlier])].filter((timeline) => mayBeOf(timeline, cluster));
}

/** Tells whether the last backup of this cluster is encrypted, or without one that of any cluster. */
export function isTargetEncrypted({ latest }: Succession, cluster: ClusterIdentity): boolean {
  const own = latest.filter((timeline) => mayBeOf(timeline, cluster));
  return (own.length > 0 ? own : latest).some(isEncrypted);
}

/**
 * Returns the latest timelines that the chosen one follows. If several could be meant, it returns none of them, so that
 * a restore asks the user and the retention keeps them.
 */
function followedBy({ succession, cluster, previous, verdicts }: Findings, own: string): Timeline[] {
  const { timelines, latest } = succession;
  const proven = latest.filter(({ id }) => id !== own && verdicts.get(id) === 'proven');
  const written = timelines.find(({ id }) => id === previous);
  if (written !== undefined) return [written, ...proven];
  if (proven.length > 0 || latest.some(({ id }) => id === own)) return proven;
  const withInstance = latest.filter(
    ({ manifest }) => cluster.instance !== undefined && manifest.instance === cluster.instance,
  );
  const withClusterId = latest.filter(({ clusterId }) => clusterId === cluster.clusterId);
  const likely = [withInstance, withClusterId, latest].find((some) => some.length > 0) ?? [];
  return likely.length === 1 ? [...likely] : [];
}

/** Returns the entries for the manifest of the timeline that a job writes next. */
export function predecessorsFor(findings: Findings, successor: Successor): Predecessor[] {
  const { succession, verdicts, cluster } = findings;
  // A cluster that has proven an earlier timeline has returned to another history.
  const isNew = verdicts.get(successor.id) !== 'proven';
  const followed = followedBy(findings, successor.id).flatMap((timeline) => {
    const verdict = verdicts.get(timeline.id);
    // Without its instance id, a timeline may be that of any cluster that this one has replaced.
    const isPresumed = isNew && !isFromPreviewBuild(timeline) && timeline.manifest.instance === cluster.instance;
    const isSameHistory = verdict === 'proven' || (isPresumed && verdict !== undefined && !isOtherHistory(verdict));
    return lineageOf(succession, timeline, successor, isSameHistory);
  });
  const empty = succession.timelines.filter((timeline) => !hasData(timeline) && timeline.id !== successor.id);
  const emptyEntries = empty.map((timeline) => ({ ...endOf(timeline), sinceRunMs: successor.runMs, pausedMs: 0 }));
  // The predecessors of a timeline of a preview build are in no manifest yet.
  const previewBuildPredecessors = succession.timelines
    .filter(({ id }) => id === successor.id)
    .flatMap((one) => succession.predecessorsOf(one));
  return [...previewBuildPredecessors, ...followed, ...emptyEntries];
}

/** Returns the entries by which a successor follows a timeline and all predecessors of that timeline. */
export function lineageOf(
  succession: Succession,
  timeline: Timeline,
  successor: Successor,
  isSameHistory: boolean,
): Predecessor[] {
  const continuedBy = isSameHistory ? successor.id : undefined;
  const pauseMs = successor.pauseMsAfter(timeline);
  const inherited = succession.predecessorsOf(timeline).map((entry) => ({
    ...entry,
    sinceRunMs: successor.runMs - (timeline.runMs - entry.sinceRunMs),
    pausedMs: pauseMs === undefined ? 0 : entry.pausedMs + pauseMs,
    continuedBy: entry.continuedBy === timeline.id ? (continuedBy ?? timeline.id) : entry.continuedBy,
  }));
  const own = { ...endOf(timeline), sinceRunMs: successor.runMs, pausedMs: 0, continuedBy };
  return [own, ...inherited.filter((entry) => entry.timeline !== successor.id)];
}
