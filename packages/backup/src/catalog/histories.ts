import type { RestoreFields } from '../format/names.ts';
import { periodsOf, spanOf } from './periods.ts';
import { Succession } from './succession.ts';
import { type Timeline, withArchivedFiles } from './timeline.ts';

/** A restore of several members raises the revision by a multiple of this number. */
export const bumpStep = 1_000_000_000;

/**
 * Tells which timelines are later states of one cluster. A timeline is the later state of an earlier timeline if the
 * job has found the same history in both, or if a recorded restore from this target has begun it.
 */
export class Histories {
  private readonly succession: Succession;
  private readonly restores: readonly RestoreFields[];

  constructor(timelines: readonly Timeline[], restores: readonly RestoreFields[]) {
    this.succession = new Succession(timelines);
    this.restores = restores;
  }

  get latest(): readonly Timeline[] {
    return this.succession.latest;
  }

  /** Returns the timelines with later states of this timeline's cluster, the oldest first. */
  after(earlier: Timeline): Timeline[] {
    return this.succession.timelines.filter((one) => this.isLaterState(one, earlier));
  }

  /**
   * Returns the last timeline of each earlier cluster or history that this timeline has replaced without a recorded
   * restore. It leaves out a timeline that has never had a key, or that cannot be restored.
   */
  replacedBy(later: Timeline): Timeline[] {
    const ids = new Set(this.succession.predecessorsOf(later).map(({ timeline }) => timeline));
    const replaced = this.succession.timelines.filter(
      (one) =>
        ids.has(one.id) &&
        !this.isLaterState(later, one) &&
        periodsOf(withArchivedFiles(one)).some(({ lastRevision }) => lastRevision > 1),
    );
    return replaced.filter((one) => !replaced.some((other) => this.isLaterState(other, one)));
  }

  private isLaterState(later: Timeline, earlier: Timeline): boolean {
    const entry = this.succession.predecessorsOf(later).find(({ timeline }) => timeline === earlier.id);
    if (entry === undefined) return false;
    if (entry.continuedBy === later.id) return true;
    // The manifest still has the revisions of the timelines that the retention has deleted.
    const continued = later.manifest.predecessors.filter(({ continuedBy }) => continuedBy === later.id);
    const revisions = [spanOf(later).firstRevision, ...continued.map(({ revision }) => revision)];
    // No cluster gets near the raised revision by its own writes, least of all a cluster that has started empty.
    // `quorate recover --keep` adds a second step to a restored database.
    return this.restores.some(({ revision, bump }) => {
      // A database without keys starts one revision lower.
      const [low, high] = [revision + bump - 1, revision + bump + 1.5 * bumpStep];
      return Math.max(entry.revision, bumpStep / 2) < low && revisions.some((one) => low <= one && one < high);
    });
  }
}
