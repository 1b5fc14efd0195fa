import type { Timeline } from '../catalog/timeline.ts';
import type { Manifest } from '../format/manifest.ts';
import type { SegmentFile } from '../format/names.ts';
import { loadSegment } from '../format/segment.ts';
import type { JobContext } from './contract.ts';
import type { TimelineWriter } from './timeline-writer.ts';

interface FinderDeps extends Pick<JobContext, 'store' | 'wall'> {
  readonly writer: TimelineWriter;
  /** Reads the revision of the cluster. It is undefined if the cluster is away. */
  readonly readRevision: () => Promise<number | undefined>;
}

/**
 * Compares the segments of other jobs with the history that this job sees. Two copies of one cluster both pass the
 * proof for its timeline, and differ only later.
 */
export class DivergenceFinder {
  private readonly deps: FinderDeps;
  private readonly firstRevision: number;
  /** For each other job, the last revision at which its history was this one. */
  private readonly agreed = new Map<string, number>();

  constructor(deps: FinderDeps) {
    this.deps = deps;
    this.firstRevision = deps.writer.savedRevision;
  }

  /**
   * Returns the jobs whose files leave the timeline. It stays with the job that was the first to write after the common
   * revision.
   */
  async find({ segments }: Timeline): Promise<Manifest['diverged']> {
    const { wall } = this.deps;
    const later = segments.filter(({ last }) => last > this.firstRevision);
    const own = later.filter(({ job }) => wall.isOwn(job));
    for (const job of new Set(later.map((segment) => segment.job))) {
      if (wall.isOwn(job)) continue;
      const theirs = later.filter((segment) => segment.job === job);
      const after = this.agreed.get(job) ?? this.firstRevision;
      if (await this.agrees(job, theirs, after)) continue;
      const [ownFirst, theirFirst] = [own, theirs].map((some) => some.find(({ last }) => last > after));
      const order = (ownFirst?.firstNumber ?? Infinity) - (theirFirst?.firstNumber ?? Infinity);
      if (order < 0 || (order === 0 && (ownFirst?.job ?? '') < job)) return [{ job, after }];
      return [...new Set([...own.map((segment) => segment.job), wall.read().job])].map((job) => ({ job, after }));
    }
    return [];
  }

  private async agrees(job: string, theirs: readonly SegmentFile[], after: number): Promise<boolean> {
    const { store, writer, readRevision } = this.deps;
    const comparable = theirs.findLast(({ last }) => last > after && writer.builder.sumAt(last) !== undefined);
    if (comparable !== undefined) {
      const sum = writer.builder.sumAt(comparable.last);
      // `verify` reports a segment that cannot be read.
      const segment = await loadSegment(store, comparable).catch(() => undefined);
      if (segment !== undefined && segment.header.end.sum !== sum) return false;
      if (segment !== undefined) this.agreed.set(job, comparable.last);
    }
    const last = theirs.reduce((revision, segment) => Math.max(revision, segment.last), 0);
    return last <= writer.clusterRevision || last <= ((await readRevision()) ?? Infinity);
  }
}
