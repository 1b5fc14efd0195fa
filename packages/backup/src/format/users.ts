import { crc32c, utf8ToBytes } from '@quorate/base';
import { hex32 } from './names.ts';

/** A moment at which a job has read the revision of the cluster. */
export interface Mark {
  readonly revision: number;
  /** This time is on the wall clock of `job`. */
  readonly timeMs: number;
  readonly job: string;
  readonly runMs: number;
}

/**
 * A time in which the users and roles did not change, and whose users a snapshot has. The manifest lists the spans. The
 * header of each segment repeats the last span of its job, which saves a new manifest for each poll.
 */
export interface UsersSpan {
  readonly id: string;
  /**
   * Every snapshot with this checksum has the users of the span. It is missing if the checksum only counts changes,
   * because a cluster that was rolled back can reach the same count. The entries of the snapshots then name the span.
   */
  readonly checksum?: string | undefined;
  /** The id of an earlier span with the same digest of the users. The entries of the snapshots then name that span. */
  readonly sameAs?: string | undefined;
  /** The job has read this mark after the first poll. It is missing if the cluster has never had users or roles. */
  readonly from?: Mark | undefined;
  /** The job has read this mark before the last poll. */
  readonly until: Mark;
  /** A later poll has found other users, or the cluster has rejected the job's own user. */
  readonly end?: 'changed' | 'denied' | undefined;
  /** The polls cannot see a new password or `auth enable`, because the cluster runs etcd 3.4. */
  readonly isPartial?: boolean | undefined;
}

/** Returns the checksum of the responses with which a cluster has described its users and roles. */
export const checksumOfUsers = (responses: readonly unknown[]): string =>
  hex32(crc32c(0, utf8ToBytes(JSON.stringify(responses))));

/** An unchanged `AuthStatus` has one of two counts, and etcd 3.4 has only the lists of users and roles. */
const checksumsWithoutUsers = [[[false, 0]], [[false, 1]], [[], []]].map(checksumOfUsers);

/** Tells whether the cluster of a snapshot had no users and no roles. */
export const hasNoUsers = ({ users }: { readonly users: string }): boolean => checksumsWithoutUsers.includes(users);

/** Tells whether the names of two snapshots show no change of the users or roles between them. */
export const hasSameUsers = (a: { readonly users: string }, b: { readonly users: string }): boolean =>
  a.users === b.users || (hasNoUsers(a) && hasNoUsers(b));

export const compareMarks = (a: Mark, b: Mark): number => a.revision - b.revision || a.runMs - b.runMs;

/** Orders the records of one span, the latest first. */
export const latestSpanFirst = (a: UsersSpan, b: UsersSpan): number =>
  compareMarks(b.until, a.until) || (b.end ?? '').length - (a.end ?? '').length;

/** Returns the id by which the entry of a snapshot names the users of a span. */
export const usersIdOf = ({ id, sameAs = id }: UsersSpan): string => sameAs;

/** Tells whether a snapshot has the users of a span. */
export const isInSpan = (snapshot: { readonly users?: string; readonly span?: string | undefined }, span: UsersSpan) =>
  snapshot.span === usersIdOf(span) || (span.checksum !== undefined && span.checksum === snapshot.users);
