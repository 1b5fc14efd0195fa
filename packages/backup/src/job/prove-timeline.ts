import { hasCode } from '@quorate/base';
import { lastSegmentOf, type Timeline } from '../catalog/timeline.ts';
import { isTrustedHash } from '../format/hash.ts';
import type { SegmentFile } from '../format/names.ts';
import { loadSegment, type Position, type SegmentHeader } from '../format/segment.ts';
import { ClusterCheck, isEmptyHistory } from './cluster-check.ts';
import { ClusterReads } from './cluster-reads.ts';
import { compareChanges, countUncompacted, provenBytesMax, provenRevisionsMax } from './compare-changes.ts';
import { compareHash } from './compare-hash.ts';
import type { JobContext, JobTiming } from './contract.ts';
import { RevisionWatch } from './revision-watch.ts';
import type { Scope } from './scope.ts';
import { isTimelineEnd, type TimelineEnd, timelineEnd } from './timeline-end.ts';

/** The last segment of a timeline that the cluster continues, or the reason why it does not. */
export type Proof =
  { readonly header: SegmentHeader; readonly untilMs: number; readonly needsSnapshot: boolean } | TimelineEnd;

/** Asks the cluster whether its history contains that of a timeline. @throws the errors of the client and the store */
export async function proveTimeline(
  deps: JobContext,
  { stallMs }: JobTiming,
  timeline: Timeline,
  parent: Scope,
): Promise<Proof> {
  const { clusterId, manifest, segments } = timeline;
  const last = lastSegmentOf(segments);
  if (last === undefined) return timelineEnd('unproven');
  const scope = parent.child();
  try {
    const { header } = await loadSegment(deps.store, last);
    const { end: position } = header;
    const reads = new ClusterReads(deps, scope.signal);
    const known = { clusterId, instance: manifest.instance, position, revision: position.revision };
    const check = new ClusterCheck({ reads, scope, known: () => known });
    const { instance, losesDeletes } = await check.checkAll();
    if (isEmptyHistory(known, instance)) return { header, untilMs: last.untilMs, needsSnapshot: false };
    if (position.lastSum === undefined) return timelineEnd('unproven');
    // Older releases of etcd send nothing for a compacted delete.
    const mayBeSilent = check.headRevision === position.revision && (await reads.isCompacted(position.revision - 1));
    const silence = mayBeSilent ? timelineEnd('unproven') : new Error('the watch is silent');
    const timer = deps.clock.setTimer(mayBeSilent ? stallMs : 4 * stallMs, () => scope.end(silence));
    const watch = new RevisionWatch({ ...deps, reads, check, scope, losesDeletes });
    const start = await earlierPosition(deps, reads, timeline, position);
    await compareChanges(watch, start, position).finally(() => timer.cancel());
    const hash = timeline.hashes.findLast(({ revision }) => revision <= position.revision);
    const isTrusted = hash !== undefined && hash.revision > 1 && (await isTrustedHash(deps.store, manifest, hash));
    // After a compaction nothing shows that the member has the keys of the last snapshot.
    return { header, untilMs: last.untilMs, needsSnapshot: isTrusted && !(await compareHash(reads, hash)) };
  } catch (error) {
    if (isTimelineEnd(error)) return error;
    if (!hasCode(error, 'backup/damaged')) throw error;
    deps.logger.warn('cannot continue a timeline', { error: (error as Error).message });
    return timelineEnd('unproven');
  } finally {
    scope.end(new Error('the proof has ended'));
  }
}

/** Returns the earliest position within the limits from which the cluster can still send its changes. */
async function earlierPosition(
  { store }: JobContext,
  reads: ClusterReads,
  { segments }: Timeline,
  end: Position,
): Promise<Position> {
  const recent: SegmentFile[] = [];
  let bytes = 0;
  for (const segment of segments.filter(({ after, last }) => last > after).reverse()) {
    bytes += segment.bytes;
    if (end.revision - segment.after > provenRevisionsMax || bytes > provenBytesMax) break;
    recent.push(segment);
  }
  const count = await countUncompacted(reads, recent.length, (i) => (recent[i] as SegmentFile).after);
  const first = recent[count - 1];
  if (first === undefined) return end;
  return { revision: first.after, sum: (await loadSegment(store, first)).header.sumBefore, raftTerm: end.raftTerm };
}
