import { DecodeError, type MemberInfo } from '@quorate/api';
import { CodedError, type Damage, findDamage, hasCode, messageOf } from '@quorate/base';
import { type CommitMark, Database } from '@quorate/bbolt';
import { ConfChangeType, decodeConfChange, type Entry } from '@quorate/raft';
import { LogStatusFile } from '@quorate/replica/core';
import { decodeMember } from '@quorate/state-machine';
import {
  type DataDirectoryLayout,
  databaseName,
  hasMemberData,
  type Instance,
  type InstanceRecord,
  type LogOutline,
  type OutlineOptions,
  outlineLog,
  readCommitted,
  readInstanceRecord,
  unknownInstance,
} from '@quorate/storage';
import { isLogMarkedCut } from './cut-log.ts';
import { checkDatabase, checkMark, checkNewerChecksums, noDatabaseError } from './damage-errors.ts';
import { type DatabaseOverview, describeDatabase } from './database-overview.ts';
import { namesIn } from './file-names.ts';
import type { InspectionDeps } from './inspect-directory.ts';
import { describeLog, type EntrySample, type LogOverview } from './log-overview.ts';
import { checkOwnLog } from './log-pair.ts';
import { RepairHistory } from './repair-history.ts';
import { readRequiredIndex } from './required-index.ts';
import { TolerantDisk } from './tolerant-disk.ts';

/** The keys after the entries that the database lacks. */
export interface NewestKeys {
  readonly count: number;
  readonly revision: number;
  /** The state after the entries that are known to be committed. */
  readonly committed: Pick<DatabaseOverview, 'revision' | 'compactRevision' | 'hashOfRecords'>;
}

/** What the files of a member contain, as far as they can be read. */
export interface Contents {
  readonly ids?: { readonly clusterId: bigint; readonly memberId: bigint } | undefined;
  readonly instance: Instance;
  readonly record?: Pick<InstanceRecord, 'confirmedIds' | 'replaced' | 'successor'> | undefined;
  readonly database?: DatabaseOverview | undefined;
  readonly newest?: NewestKeys | undefined;
  /** The last entry of an intact log. */
  readonly last?: { readonly index: number; readonly term: number } | undefined;
  readonly committedIndex: number;
  /** The last committed requests. */
  readonly samples: readonly EntrySample[];
  /** A client has written to this cluster. */
  readonly hasWrites: boolean;
  /** The member can build its database from the log alone. */
  readonly hasWholeLog: boolean;
  /** The log lacks entries that the member has acknowledged, or has not received all of them again. */
  readonly mayLackEntries: boolean;
  /** The log ends within a write, or a start has cut off such an end. That write may have been acknowledged. */
  readonly isLogCut?: boolean;
  readonly members: readonly MemberInfo[];
  /** The peer URLs that the members or the records of the directory name. */
  readonly peerUrls: readonly string[];
  /** No member can start with these files. */
  readonly damage?: Damage | undefined;
}

/** Returns the revision of the files, with the entries that the database lacks. */
export const revisionOf = ({ newest, database }: Contents): number | undefined => (newest ?? database)?.revision;

/** The only voter commits each entry of its log. Other members cannot know whether the end of the log is committed. */
export const knownCommitIndex = ({ members, committedIndex }: Contents): number =>
  members.filter(({ isLearner }) => !isLearner).length === 1 ? Infinity : committedIndex;

/**
 * Reads and checks all that a start would read. It changes nothing.
 * @throws CodedError of the disk, and bbolt/timeout if a member has the database open
 */
export async function readContents(given: InspectionDeps, layout: DataDirectoryLayout): Promise<Contents> {
  const disk = new TolerantDisk(given.disk);
  const deps = { ...given, disk };
  const damages: Damage[] = [];
  const attempt = async <Result>(read: () => Promise<Result> | Result): Promise<Result | undefined> => {
    try {
      return await read();
    } catch (error) {
      damages.push(damageIn(error));
      return undefined;
    }
  };
  const hasDatabase = await disk.exists(layout.database);
  const database = hasDatabase ? await attempt(() => readDatabase(deps, layout.database)) : undefined;
  const appliedIndex = database?.appliedIndex ?? 0;
  const hasLog = await hasMemberData(deps, layout);
  const fromIndex = await newestSnapshotIndex(deps, layout);
  const log = hasLog ? await describeLog(deps, layout.wal, fromIndex) : undefined;
  const markIndexes = database === undefined ? [] : [database.durableIndex];
  const durableIndex = await readRequiredIndex(disk, layout.database, { appliedIndex, markIndexes });
  const sampled = new Set(database && [database.mark.index]);
  const intactLog = log && (await attempt(() => checkLog(deps, layout, log, { fromIndex, durableIndex, sampled })));
  const [unreadable] = disk.failures.keys();
  if (unreadable !== undefined) damages.unshift(unreadableDamage(unreadable, layout.database));
  const snapshotIndex = Math.max(0, ...(log?.snapshots ?? []).map(({ index }) => index));
  if (hasLog) await attempt(() => checkOwnLog(deps, layout, { isReadOnly: true }));
  // The start installs a database that the leader has sent.
  const isInstalling = await disk.exists(`${layout.snap}/${databaseName(snapshotIndex)}`);
  if (damages.length === 0 && !isInstalling) {
    await attempt(() => {
      if (!hasDatabase && (snapshotIndex > 0 || (log?.entries?.first ?? 1) > 1)) throw noDatabaseError(layout.database);
      checkDatabase(layout.database, appliedIndex, snapshotIndex, log?.last.index ?? 0);
      checkNewerChecksums(layout.database, durableIndex, log?.last.index ?? 0);
      if (database !== undefined && database.mark.index > snapshotIndex)
        checkMark(layout.database, database.mark, intactLog?.samples.get(database.mark.index));
    });
  }
  const record = await readInstanceRecord(disk, layout);
  const ids = log?.metadata ? { clusterId: log.metadata.clusterId, memberId: log.metadata.nodeId } : record;
  const isLogUsable = intactLog !== undefined && !damages.some(({ place }) => place === 'log');
  // A hole in the middle of the log gives the same error, but the log is not usable then.
  const isTorn = isLogUsable && hasCode(log?.error, 'wal/unexpected-eof');
  const committedIndex = Math.max(appliedIndex, log?.state.commit ?? 0);
  const later = (log?.confChanges ?? []).filter(({ index }) => index > appliedIndex);
  const members = later.reduce((list, entry) => membersAfter(list, entry, committedIndex), database?.members ?? []);
  const { kind: status } = await new LogStatusFile(disk, layout).load();
  const repairs = await new RepairHistory(deps, layout).load();
  // The record may be left from the log of another member.
  const own = record?.clusterId === ids?.clusterId && record?.memberId === ids?.memberId ? record : undefined;
  const successorUrls = own?.successor === undefined ? [] : [own.successor.peerUrl];
  return {
    ids,
    instance: own?.instance ?? unknownInstance,
    record: own,
    database,
    last: isLogUsable ? intactLog.last : undefined,
    committedIndex,
    samples: (log?.lastRequests ?? []).filter(([index]) => index <= committedIndex),
    hasWrites: (database?.revision ?? 1) > 1 || (log?.lastWriteIndex ?? 0) > appliedIndex,
    hasWholeLog: isLogUsable && snapshotIndex === 0 && log?.entries?.first === 1,
    mayLackEntries: status === 'lost' || status === 'recovering' || status === 'stale',
    isLogCut: isTorn || (hasLog && (await isLogMarkedCut(disk, layout.wal))),
    members,
    peerUrls: [...members.flatMap(({ peerUrls }) => peerUrls), ...repairs.peerUrls, ...successorUrls],
    damage: damages.find(({ kind }) => kind !== 'unusable') ?? damages[0],
  };
}

/** Does the same for the file of `snapshot save`. Its members are of no use, because a restore replaces them. */
export async function readSavedSnapshot(deps: InspectionDeps, path: string): Promise<Contents> {
  const disk = new TolerantDisk(deps.disk);
  let damage: Damage | undefined;
  const database = await readDatabase({ ...deps, disk }, path).catch((error: unknown) => {
    damage = damageIn(error);
    return undefined;
  });
  if (disk.failures.size > 0) damage = unreadableDamage(path, path);
  const nothing = {
    committedIndex: 0,
    samples: [],
    members: [],
    peerUrls: [],
    hasWholeLog: false,
    mayLackEntries: false,
  };
  return { ...nothing, instance: unknownInstance, database, hasWrites: true, damage };
}

const unreadableDamage = (path: string, databasePath: string): Damage => ({
  kind: 'unusable',
  place: path.startsWith(databasePath) ? 'database' : 'log',
  text: `the device cannot read a part of ${path}`,
});

/** The database may lack the members that the log adds, or be lost. A removal counts only if it is committed. */
function membersAfter(members: readonly MemberInfo[], entry: Entry, committedIndex: number): readonly MemberInfo[] {
  const { type, nodeId, context } = decodeConfChange(entry.data);
  const others = members.filter(({ id }) => id !== nodeId);
  if (type === ConfChangeType.RemoveNode) return entry.index <= committedIndex ? others : members;
  const [known, { peerUrls, ...given }] = [members.find(({ id }) => id === nodeId), decodeMember(context)];
  const isLearner =
    type === ConfChangeType.UpdateNode ? known?.isLearner === true : type === ConfChangeType.AddLearnerNode;
  return [
    ...others,
    { ...given, ...known, isLearner, peerUrls: peerUrls.length > 0 ? peerUrls : (known?.peerUrls ?? []) },
  ];
}

/** Throws the error unless it shows damage. */
function damageIn(error: unknown): Damage {
  const damage = damageShownBy(error);
  if (damage === undefined) throw error;
  return damage;
}

/** Returns the damage that an error from reading the files shows. */
export function damageShownBy(error: unknown): Damage | undefined {
  // The records in a database of etcd have no checksums.
  if (error instanceof DecodeError) return { kind: 'unusable', place: 'database', text: error.message };
  if (hasCode(error, 'datadir/foreign-log')) return { kind: 'different', place: 'log', text: messageOf(error) };
  return findDamage(error);
}

/** @returns undefined for an empty file, which a start takes for a new database */
async function readDatabase(
  deps: InspectionDeps,
  path: string,
): Promise<(DatabaseOverview & { readonly durableIndex: number; readonly mark: CommitMark }) | undefined> {
  const file = await deps.disk.open(path);
  const isEmpty = file.size() === 0;
  await file.close();
  if (isEmpty) return undefined;
  const database = await Database.open(deps, path, { readOnly: true, lockTimeoutMs: 0 });
  try {
    readCommitted(database, (content) => deps.checkDatabaseVersion?.(content));
    const [problem] = (await database.check()).errors;
    if (problem !== undefined)
      throw new CodedError('bbolt/corrupt', problem, { damage: { kind: 'unusable', place: 'database' } });
    const overview = await describeDatabase(database, deps.clock, { countsLiveKeys: true });
    return { ...overview, durableIndex: database.marks.newestSaved.index, mark: database.marks.last };
  } finally {
    await database.close();
  }
}

/** A start cuts a torn record off the end, unless later records show that the log was durable there. */
async function checkLog(
  deps: InspectionDeps,
  { wal }: DataDirectoryLayout,
  log: LogOverview,
  options: OutlineOptions,
): Promise<LogOverview & Pick<LogOutline, 'samples'>> {
  if (log.error !== undefined && !hasCode(log.error, 'wal/unexpected-eof')) throw log.error;
  const { end, samples } = await outlineLog(deps, wal, options);
  const [hole] = end.errors;
  if (hole !== undefined)
    throw new CodedError('wal/corrupt', hole.message, { damage: { kind: 'unusable', place: 'log' } });
  if (log.metadata !== undefined) return { ...log, samples };
  throw new CodedError('wal/corrupt', 'the log names no member', { damage: { kind: 'unusable', place: 'log' } });
}

/** A start reads no segment before its snapshot, so damage there does not count. */
async function newestSnapshotIndex({ disk }: InspectionDeps, { snap }: DataDirectoryLayout): Promise<number> {
  const indexes = (await namesIn(disk, snap)).map((name) =>
    Number.parseInt(/^\w{16}-(\w{16})\.snap$/.exec(name)?.[1] ?? '0', 16),
  );
  return Math.max(0, ...indexes);
}
