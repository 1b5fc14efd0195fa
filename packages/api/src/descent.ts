/*
 * The descent of a history lists the restores that have led to it. A database stores it in the key `quorateDescent` of
 * the bucket `meta`, as JSON, and Status reports the same text.
 *
 *     [{"clusterId":"cdf818194e3a8c32","instance":"8e9e05c52164694d","fromRevision":57,"revision":3200000000000}]
 */

/** A restore or a recovery. The revisions between its two revisions are its gap. */
export interface Restore {
  /** The hexadecimal id of the cluster whose data was restored. A snapshot file does not tell it. */
  readonly clusterId?: string | undefined;
  /** The instance id of that cluster. Neither a snapshot file nor etcd tells it. */
  readonly instance?: string | undefined;
  /** The last revision that both histories are known to share. */
  readonly fromRevision: number;
  /** The revision at which the new history begins. */
  readonly revision: number;
}

/** The oldest restore comes first. */
export type Descent = readonly Restore[];

/**
 * Returns the first revision from `revision` on that lies in no gap. A client can know a revision in a gap only from
 * writes that a restore has lost, so such a revision counts as compacted.
 */
export function skipGaps(descent: Descent, revision: number): number {
  let first = revision;
  for (const restore of descent) if (first > restore.fromRevision && first < restore.revision) first = restore.revision;
  return first;
}

/** Returns whether a read at this revision counts as compacted. */
export const isReadInGap = (descent: Descent, revision: number): boolean => skipGaps(descent, revision) > revision;

/** Returns whether a watch from this revision counts as compacted. Its client has seen the revision before it. */
export const isWatchInGap = (descent: Descent, startRevision: number): boolean =>
  skipGaps(descent, startRevision - 1) > startRevision;

/** Counts the revisions after `after` and up to `last` that lie in no gap. */
export function countRevisions(descent: Descent, after: number, last: number): number {
  let count = last - after;
  for (const { fromRevision, revision } of descent)
    count -= Math.max(0, Math.min(revision - 1, last) - Math.max(fromRevision, after));
  return count;
}

/** Goes back from `last` by `count` revisions that lie in no gap. */
export function revisionBefore(descent: Descent, last: number, count: number): number {
  let result = last - count;
  for (let i = descent.length - 1; i >= 0; i--) {
    const { fromRevision, revision } = descent[i] as Restore;
    if (result < revision && revision <= last) result -= Math.max(0, revision - fromRevision - 1);
  }
  return result;
}

/** Equal descents have equal texts, which consist of ASCII characters. */
export const descentText = (descent: Descent): string =>
  JSON.stringify(descent, ['clusterId', 'instance', 'fromRevision', 'revision']);

/** Tells whether a descent begins with all restores of an earlier descent. */
export const continuesDescent = (descent: Descent, earlier: Descent): boolean =>
  descentText(descent.slice(0, earlier.length)) === descentText(earlier);

const isId = (value: unknown): boolean => value === undefined || /^[\da-f]{1,16}$/.test(String(value));

const isRestore = ({ clusterId, instance, fromRevision, revision }: Restore): boolean =>
  isId(clusterId) && isId(instance) && Number.isSafeInteger(fromRevision) && Number.isSafeInteger(revision);

/** Returns undefined if the text is invalid. */
export function descentFromText(text: string): Descent | undefined {
  try {
    const descent: Descent = JSON.parse(text);
    return descent.every(isRestore) ? descent : undefined;
  } catch {
    return undefined;
  }
}
