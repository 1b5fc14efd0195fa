import { hasCode } from '@quorate/base';
import { lastSegmentOf, type Timeline } from '../catalog/timeline.ts';
import { loadSegment, type SegmentHeader } from '../format/segment.ts';
import { ClusterCheck } from './cluster-check.ts';
import { ClusterReads } from './cluster-reads.ts';
import type { JobContext, JobTiming } from './contract.ts';
import { RevisionWatch } from './revision-watch.ts';
import type { Scope } from './scope.ts';
import { isTimelineEnd, type TimelineEnd, timelineEnd } from './timeline-end.ts';

/** The last segment of a timeline that the cluster continues, or the reason why it does not. */
export type Proof = { readonly header: SegmentHeader; readonly untilMs: number } | TimelineEnd;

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
    if (position.lastSum === undefined) return timelineEnd('unproven');
    // Older releases of etcd send nothing for a compacted delete.
    const mayBeSilent = check.headRevision === position.revision && (await reads.isCompacted(position.revision - 1));
    const silence = mayBeSilent ? timelineEnd('unproven') : new Error('the watch is silent');
    const timer = deps.clock.setTimer(mayBeSilent ? stallMs : 4 * stallMs, () => scope.end(silence));
    const watch = new RevisionWatch({ ...deps, reads, check, scope, losesDeletes });
    await readFirstRevision(watch, header).finally(() => timer.cancel());
    if (instance === undefined || manifest.instance === undefined)
      await compareHash(reads, timeline, position.revision);
    return { header, untilMs: last.untilMs };
  } catch (error) {
    if (isTimelineEnd(error)) return error;
    if (!hasCode(error, 'backup/damaged')) throw error;
    deps.logger.warn('cannot continue a timeline', { error: (error as Error).message });
    return timelineEnd('unproven');
  } finally {
    scope.end(new Error('the proof has ended'));
  }
}

async function readFirstRevision(watch: RevisionWatch, { end }: SegmentHeader): Promise<void> {
  for (;;) for await (const { first } of watch.open(end)) if (first !== undefined) return;
}

/** Two clusters of etcd may have equal ids and an equal last change. Hashes can be compared only until the next compaction. */
async function compareHash(reads: ClusterReads, { hashes, manifest }: Timeline, revision: number): Promise<void> {
  const saved = hashes.findLast((hash) => hash.revision <= revision);
  if (saved === undefined || manifest.corrupt.length + manifest.diverged.length > 0) return;
  if (saved.revision < 2 || (await reads.isCompacted(saved.revision - 1))) return;
  const { compactRevision, hash } = await reads.hash(saved.revision);
  if (compactRevision === saved.compactRevision && hash !== saved.hash) throw timelineEnd('restored');
}
