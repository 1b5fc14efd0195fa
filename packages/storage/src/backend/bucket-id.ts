import { latin1ToBytes } from '@quorate/base';

/**
 * The names of etcd's buckets in byte order, the order of the whole-database hash. A {@link BucketId} is an index into
 * them.
 */
export const bucketNames = [
  'alarm',
  'auth',
  'authRoles',
  'authUsers',
  'cluster',
  'key',
  'lease',
  'members',
  'members_removed',
  'meta',
] as const;

export type BucketName = (typeof bucketNames)[number];

export const BucketId = {
  alarm: 0,
  auth: 1,
  authRoles: 2,
  authUsers: 3,
  cluster: 4,
  key: 5,
  lease: 6,
  members: 7,
  membersRemoved: 8,
  meta: 9,
} as const;
export type BucketId = (typeof BucketId)[keyof typeof BucketId];

/** Every bucket except `key`. The keys of that bucket are revisions and have functions of their own. */
export type PlainBucketId = Exclude<BucketId, 5>;

export const bucketNameBytes: readonly Uint8Array[] = bucketNames.map((name) => latin1ToBytes(name));

/**
 * Keys of bucket `meta` that the backend reads and writes, and `storageVersion`, which the whole-database hash leaves
 * out as well.
 */
export const MetaKey = {
  consistentIndex: 'consistent_index',
  term: 'term',
  confState: 'confState',
  scheduledCompactRevision: 'scheduledCompactRev',
  finishedCompactRevision: 'finishedCompactRev',
  storageVersion: 'storageVersion',
  /** Only Quorate reads this key. etcd keeps it. */
  descent: 'quorateDescent',
} as const;
