import { continuesDescent, type History, mayBeSameHistory } from '@quorate/api';
import type { RestoreFields } from '../format/names.ts';
import { periodsOf, spanOf } from './periods.ts';
import { Succession } from './succession.ts';
import { historyOfTimeline, type Timeline, withArchivedFiles } from './timeline.ts';

/**
 * Tells which timelines are later states of one cluster. A timeline is the later state of an earlier timeline if the
 * job has found the same history in both, or if an operator has restored its cluster from a cluster of this target.
 */
export class Histories {
  private readonly succession: Succession;
  private readonly restores: readonly RestoreFields[];

  /** @param restores the records that earlier releases have written to the target */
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
    const replaced = this.before(later).filter(
      (one) =>
        !this.isLaterState(later, one) &&
        periodsOf(withArchivedFiles(one)).some(({ lastRevision }) => lastRevision > 1),
    );
    return replaced.filter((one) => !replaced.some((other) => this.isLaterState(other, one)));
  }

  /** Tells whether a later timeline has keys of an unrelated history, so that its clients may have any revision. */
  isReplaced(earlier: Timeline): boolean {
    const isUnrelated = (later: Timeline) => !this.isLaterState(later, earlier) && spanOf(later).lastRevision > 1;
    return this.succession.timelines.some(
      (one) => this.before(one).some(({ id }) => id === earlier.id) && isUnrelated(one),
    );
  }

  private before(later: Timeline): Timeline[] {
    const ids = new Set(this.succession.predecessorsOf(later).map(({ timeline }) => timeline));
    return this.succession.timelines.filter(({ id }) => ids.has(id));
  }

  private isLaterState(later: Timeline, earlier: Timeline): boolean {
    const entry = this.succession.predecessorsOf(later).find(({ timeline }) => timeline === earlier.id);
    if (entry === undefined) return false;
    if (entry.continuedBy === later.id || this.isRestoredSince(later, earlier)) return true;
    // Such a record has only the first revision of the restored cluster, which is one lower without keys.
    const { firstRevision } = spanOf(later);
    return this.restores.some(({ revision, bump }) => {
      const start = revision + bump - 1;
      return entry.revision < start && start <= firstRevision;
    });
  }

  /**
   * Tells whether the later cluster has a restore from this target that the earlier cluster lacks. The operator has
   * then given up the earlier cluster on purpose. A snapshot file names no cluster, so its restore does not count.
   */
  private isRestoredSince(later: Timeline, earlier: Timeline): boolean {
    const { descent = [] } = later.manifest;
    const sources = this.before(later).map(historyOfTimeline);
    return descent.some(({ clusterId, instance }, i) => {
      const source: History = { clusterId, instance, descent: descent.slice(0, i) };
      const isNew = !continuesDescent(earlier.manifest.descent ?? [], descent.slice(0, i + 1));
      return isNew && clusterId !== undefined && sources.some((one) => mayBeSameHistory(one, source));
    });
  }
}
