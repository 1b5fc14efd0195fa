import { addChecksum } from '../format/records.ts';
import type { Position } from '../format/segment.ts';
import type { ClusterReads } from './cluster-reads.ts';
import { checksumOf, type RevisionWatch } from './revision-watch.ts';
import { timelineEnd } from './timeline-end.ts';
import type { TimelineWriter } from './timeline-writer.ts';

/** A cluster that was rolled back may repeat the last change, so a proof also reads this much earlier history. */
export const provenRevisionsMax = 1_000;
export const provenBytesMax = 1024 * 1024;

/** Returns how many of the revisions the cluster has not compacted. `revisionAt` returns them in descending order. */
export async function countUncompacted(
  reads: ClusterReads,
  length: number,
  revisionAt: (i: number) => number,
): Promise<number> {
  let count = 0;
  for (let limit = length; count < limit;) {
    const middle = (count + limit) >>> 1;
    if (await reads.isCompacted(revisionAt(middle))) limit = middle;
    else count = middle + 1;
  }
  return count;
}

/**
 * Compares the last changes that a writer has received with those of the cluster.
 * @throws CodedError backup/timeline-end
 */
export async function compareReceived(
  watch: RevisionWatch,
  reads: ClusterReads,
  writer: TimelineWriter,
): Promise<void> {
  const { builder, changeBytes } = writer;
  const { position: end, firstRevision } = builder;
  const received = end.revision - firstRevision;
  const fitting = Math.floor((received * provenBytesMax) / Math.max(1, changeBytes + builder.changeBytes));
  const count = await countUncompacted(
    reads,
    Math.min(received, provenRevisionsMax, fitting),
    (i) => end.revision - 1 - i,
  );
  if (count === 0) return;
  const revision = end.revision - count;
  await compareChanges(watch, { revision, sum: builder.sumAt(revision) as number, raftTerm: end.raftTerm }, end);
}

/** @throws CodedError backup/timeline-end unless the changes from the start on add up to the sum at the end */
export async function compareChanges(watch: RevisionWatch, start: Position, end: Position): Promise<void> {
  for (let position = start; ;) {
    let sum = 0;
    for await (const { first, parts } of watch.open(position)) {
      for (const { events, isComplete } of parts) {
        if (position.revision === end.revision) break;
        sum = addChecksum(sum, checksumOf(events));
        if (!isComplete) continue;
        position = { ...position, revision: position.revision + 1, sum: addChecksum(position.sum, sum), lastSum: sum };
        sum = 0;
      }
      if (first === undefined || position.revision < end.revision) continue;
      if (position.sum !== end.sum) throw timelineEnd('restored');
      return;
    }
  }
}
