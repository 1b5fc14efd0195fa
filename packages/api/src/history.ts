/* Relates two copies of a cluster's data. docs/decisions/0027 has the model. */
import { type Descent, descentText, type Restore } from './descent.ts';

/** The recorded facts about one copy of the data. A missing field is unknown. */
export interface History {
  /** The cluster id, in hexadecimal. */
  readonly clusterId?: string | undefined;
  readonly instance?: string | undefined;
  /** A running etcd does not tell its descent. */
  readonly descent?: Descent | undefined;
  /** The last revision of the copy. */
  readonly revision?: number | undefined;
}

/**
 * The result of a comparison of two copies, up to their {@link sharedRevision}.
 * - `equal`: both have the same keys at that revision
 * - `overlapping`: a compaction or a short log hides a part, but the copies have common records and no contradiction
 * - `unknown`: nothing could be compared
 */
export type ContentComparison = 'equal' | 'overlapping' | 'different' | 'unknown';

/**
 * - `same`: both copies have one history, so the copy with the higher revision has all writes of the other copy
 * - `continued`: a restore has begun the second history from the first history, and has lost none of the first copy
 * - `continues`: the same, in the other direction
 */
type Kinship = 'same' | 'continued' | 'continues';

/** The result of {@link relateHistories}. */
export type Relation = {
  /** A restore has begun this one of the two histories from the other history, with or without a loss. */
  readonly restored?: 'first' | 'second' | undefined;
} & (
  | { readonly kind: Kinship }
  /** `evidence` names what differs. With `restore`, a copy has writes that a restore has dropped. */
  | { readonly kind: 'diverged'; readonly evidence: 'cluster' | 'instance' | 'restore' | 'contents' }
  /** `likely` has the kinship for which a random instance id or common records speak. */
  | { readonly kind: 'unknown'; readonly likely?: Kinship | undefined }
);

type Id = string | undefined;
const differ = (one: Id, other: Id): boolean => one !== undefined && other !== undefined && one !== other;
const agree = (one: Id, other: Id): boolean => one !== undefined && one === other;

/** Returns the first restore of each history that the other history lacks. */
function forkOf(first: History, second: History): readonly [Restore | undefined, Restore | undefined] {
  // The members of one instance may have been restored by different tools.
  if (agree(first.instance, second.instance)) return [undefined, undefined];
  const [one, other] = [first.descent, second.descent];
  if (one === undefined || other === undefined) {
    // Only a restore that names the cluster shows where an etcd without a descent belongs.
    const from = (descent: Descent | undefined, { clusterId }: History, own: History) =>
      descent?.findLast((restore) => agree(restore.clusterId, clusterId) && differ(own.clusterId, clusterId));
    return [from(one, second, first), from(other, first, second)];
  }
  let shared = 0;
  const textAt = (descent: Descent) => descentText(descent.slice(shared, shared + 1));
  while (shared < one.length && textAt(one) === textAt(other)) shared++;
  return [one[shared], other[shared]];
}

/** Returns the last revision at which two copies may be compared. */
export function sharedRevision(first: History, second: History): number {
  const forks = forkOf(first, second).map((restore) => restore?.fromRevision);
  return Math.min(...[first.revision, second.revision, ...forks].map((revision) => revision ?? Infinity));
}

/**
 * Tells how two histories are related. Records can only show that histories differ, because copies and etcd's tools
 * keep the records. So a kinship needs equal contents.
 */
export function relateHistories(first: History, second: History, contents: ContentComparison = 'unknown'): Relation {
  const [ofFirst, ofSecond] = forkOf(first, second);
  if (ofFirst !== undefined && ofSecond !== undefined)
    return { kind: 'diverged', evidence: contents === 'different' ? 'contents' : 'restore' };
  const restore = ofFirst ?? ofSecond;
  const parent = ofFirst === undefined ? first : second;
  // A restore names the history that it has continued. Without a restore, both copies name the same history.
  const named = restore ?? second;
  if (differ(parent.clusterId, named.clusterId)) return { kind: 'diverged', evidence: 'cluster' };
  if (differ(parent.instance, named.instance)) return { kind: 'diverged', evidence: 'instance' };
  if (contents === 'different') return { kind: 'diverged', evidence: 'contents' };
  const restored = restore === undefined ? {} : ({ restored: parent === first ? 'second' : 'first' } as const);
  if (restore !== undefined && (parent.revision ?? Infinity) > restore.fromRevision)
    return { kind: 'diverged', evidence: 'restore', ...restored };
  const kinship = restore === undefined ? 'same' : parent === first ? 'continued' : 'continues';
  if (contents === 'equal') return { kind: kinship, ...restored };
  const isLikely = contents === 'overlapping' || agree(parent.instance, named.instance);
  return { kind: 'unknown', ...(isLikely && { likely: kinship }), ...restored };
}

/** Returns the kinship that is proven or likely. */
export const likelyKinship = (relation: Relation): Kinship | undefined =>
  relation.kind === 'unknown' ? relation.likely : relation.kind === 'diverged' ? undefined : relation.kind;

/** Tells whether the records allow that two copies have one history, without a restore between them. */
export function mayBeSameHistory(first: History, second: History): boolean {
  const { kind, restored } = relateHistories(first, second);
  return kind !== 'diverged' && restored === undefined;
}
