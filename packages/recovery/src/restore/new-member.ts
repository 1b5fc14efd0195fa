import {
  type Clock,
  CodedError,
  type Disk,
  type Logger,
  latin1ToBytes,
  type Metrics,
  type Random,
  readUint64BE,
  writeUint64BE,
} from '@quorate/base';
import { Database, type WriteTransaction } from '@quorate/bbolt';
import { ConfChangeType, createConfChange, createEntry, EntryType, encodeConfChange } from '@quorate/raft';
import { type Bootstrap, encodeMember, encodeV2Store, memberIdText } from '@quorate/state-machine';
import {
  BucketId,
  bucketNameBytes,
  type ConfState,
  type DataDirectoryLayout,
  encodeRevisionKey,
  encodeWalMetadata,
  isRevisionKey,
  MetaKey,
  readCommitted,
  SnapshotStore,
  Wal,
} from '@quorate/storage';
import { currentRevisionOf, descentOf, lastRevisionOf } from '../directory/database-overview.ts';
import { checkRevision, newerVersionOf } from '../directory/newer-data.ts';
import { type RestoredDatabase, type RestoreRecord, recordRestore } from '../directory/record-restore.ts';

/** A member of a cluster that begins with the data of a snapshot. */
export interface NewMember {
  readonly memberId: bigint;
  readonly clusterId: bigint;
  readonly bootstrap: Bootstrap;
}

/** Tells how a restored database continues the history of its data. */
export interface RestoreMark extends Omit<RestoreRecord, 'revision'> {
  /** The restore adds this number to the revision of the last record. */
  readonly bumpRevision: number;
}

export interface NewMemberDeps {
  readonly disk: Disk;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly metrics: Metrics;
  readonly random: Random;
}

/** The log of a new cluster has one entry for each member, all of this term. */
const firstTerm = 1;

/**
 * Records the restore in the database, replaces its members, and sets its consistent index to the end of the new log.
 * @param revisionMax the highest revision that the bump may lead to
 * @returns the version of the database, if it is too high for this release
 * @throws CodedError restore/open-database, restore/foreign-database, restore/revision, member/revision-too-high
 */
export async function writeMembership(
  deps: NewMemberDeps,
  { database: path }: DataDirectoryLayout,
  member: NewMember,
  mark: RestoreMark,
  revisionMax = Number.MAX_SAFE_INTEGER,
): Promise<string | undefined> {
  const database = await openCopy(deps, path);
  try {
    const newerVersion = readCommitted(database, newerVersionOf);
    if (mark.bumpRevision > 0) readCommitted(database, checkRevision);
    const transaction = database.beginWrite();
    try {
      if (transaction.bucket(bucketNameBytes[BucketId.key] as Uint8Array) === undefined) {
        throw new CodedError('restore/foreign-database', 'the snapshot is not from etcd: it has no bucket "key"');
      }
      markRestore(transaction, mark, revisionMax, deps.logger);
      replaceMembers(transaction, member, deps.logger);
      const meta = transaction.createBucketIfMissing(bucketNameBytes[BucketId.meta] as Uint8Array);
      meta.put(latin1ToBytes(MetaKey.consistentIndex), uint64(member.bootstrap.changes.length));
      meta.put(latin1ToBytes(MetaKey.term), uint64(firstTerm));
    } catch (error) {
      transaction.rollback();
      throw error;
    }
    await transaction.commit();
    return newerVersion;
  } finally {
    await database.close();
  }
}

/** Returns the revision of the last record in a database file, to which a bump is added. */
export function readLastRevision(deps: NewMemberDeps, path: string): Promise<number> {
  // Opening for writing reads the whole file. It is needed only for an empty file, and to say what is damaged.
  return Database.open(deps, path, { readOnly: true })
    .then(readAndClose)
    .catch(() => openCopy(deps, path).then(readAndClose));
}

async function readAndClose(database: Database): Promise<number> {
  try {
    using transaction = database.beginRead();
    return lastRevisionOf(transaction);
  } finally {
    await database.close();
  }
}

const openCopy = (deps: NewMemberDeps, path: string): Promise<Database> =>
  Database.open(deps, path).catch((cause: unknown) => {
    if (!(cause instanceof CodedError)) throw cause;
    throw new CodedError('restore/open-database', `failed to open database ${path}`, { cause });
  });

function replaceMembers(transaction: WriteTransaction, { clusterId, bootstrap }: NewMember, logger: Logger): void {
  const members = emptyBucket(transaction, BucketId.members);
  emptyBucket(transaction, BucketId.membersRemoved);
  for (const member of bootstrap.members) {
    members.put(latin1ToBytes(memberIdText(member.id)), encodeMember(member));
    logger.info('added member', {
      'cluster-id': clusterId,
      'local-member-id': '0',
      'added-peer-id': member.id,
      'added-peer-peer-urls': member.peerUrls,
      'added-peer-is-learner': member.isLearner,
    });
  }
}

function emptyBucket(transaction: WriteTransaction, id: BucketId) {
  const name = bucketNameBytes[id] as Uint8Array;
  if (transaction.bucket(name) !== undefined) transaction.deleteBucket(name);
  return transaction.createBucket(name);
}

function markRestore(transaction: WriteTransaction, mark: RestoreMark, revisionMax: number, logger: Logger): void {
  const keys = transaction.bucket(bucketNameBytes[BucketId.key] as Uint8Array);
  const meta = transaction.createBucketIfMissing(bucketNameBytes[BucketId.meta] as Uint8Array);
  const cursor = keys?.cursor();
  const { bumpRevision, marksCompacted } = mark;
  let latest = 0;
  if (bumpRevision > 0 && cursor?.last()) {
    if (!isRevisionKey(cursor.keySource, cursor.keyStart, cursor.keyLength))
      throw new CodedError('restore/revision', 'the last key of bucket "key" is not a revision that can be raised');
    latest = readUint64BE(cursor.keySource, cursor.keyStart);
  }
  const bumped = latest + bumpRevision;
  if (bumped > revisionMax)
    throw new CodedError(
      'restore/revision',
      `revision ${latest} with the bump is too high; the limit is ${revisionMax}`,
    );
  if (bumpRevision > 0)
    logger.info('bumping latest revision', {
      'latest-revision': latest,
      'bump-amount': bumpRevision,
      'new-latest-revision': bumped,
    });
  if (marksCompacted === true) logger.info('marking revision compacted', { revision: bumped });
  const database: RestoredDatabase = {
    revision: currentRevisionOf(transaction),
    descent: descentOf(transaction),
    putMeta: (key, value) => meta.put(key, value),
    putRecord: (revision, record) => keys?.put(encodeRevisionKey(revision, 0, false), record),
  };
  recordRestore(database, { ...mark, revision: bumped });
}

/** Writes a log that adds all members, and the raft snapshot after it. */
export async function startLog(
  deps: NewMemberDeps,
  layout: DataDirectoryLayout,
  member: NewMember,
  segmentBytes?: number,
): Promise<void> {
  const { memberId, clusterId, bootstrap } = member;
  const { members, changes } = bootstrap;
  const entries = changes.map(({ nodeId, context }, i) => {
    const change = createConfChange({ type: ConfChangeType.AddNode, nodeId, context });
    return createEntry(firstTerm, i + 1, EntryType.ConfChange, encodeConfChange(change));
  });
  const last = { index: entries.length, term: firstTerm };
  const voters = members.map(({ id }) => id);
  const confState: ConfState = { voters, learners: [], votersOutgoing: [], learnersNext: [], autoLeave: false };
  const options = { directory: layout.wal, ...(segmentBytes === undefined ? {} : { segmentBytes }) };
  const wal = await Wal.create(deps, options, encodeWalMetadata({ nodeId: memberId, clusterId }));
  try {
    wal.append({ term: firstTerm, vote: voters[0] as bigint, commit: last.index }, entries);
    await wal.sync();
    const data = encodeV2Store({ members, removedIds: [], version: undefined });
    await new SnapshotStore(deps, layout.snap).save({ data, metadata: { ...last, confState } });
    await wal.saveSnapshot({ ...last, confState });
  } finally {
    await wal.close();
  }
}

function uint64(value: number): Uint8Array {
  const bytes = new Uint8Array(8);
  writeUint64BE(value, bytes, 0);
  return bytes;
}
