import { DecodeError, type MemberInfo } from '@quorate/api';
import { CodedError, type Damage, findDamage, hasCode, messageOf } from '@quorate/base';
import { Database } from '@quorate/bbolt';
import { LogStatusFile } from '@quorate/replica/core';
import {
  checkLogPair,
  type DataDirectoryLayout,
  databaseName,
  hasMemberData,
  type Instance,
  readCommitted,
  readInstanceRecord,
  unknownInstance,
} from '@quorate/storage';
import { checkDatabase, noDatabaseError } from './damage-errors.ts';
import { type DatabaseOverview, describeDatabase } from './database-overview.ts';
import type { InspectionDeps } from './inspect-directory.ts';
import { describeLog, type EntrySample, type LogOverview } from './log-overview.ts';
import { RepairJournal } from './repair-journal.ts';

/** What the files of a member contain, as far as they can be read. */
export interface Contents {
  readonly ids?: { readonly clusterId: bigint; readonly memberId: bigint } | undefined;
  readonly instance: Instance;
  readonly database?: DatabaseOverview | undefined;
  /** The last entry of an intact log. */
  readonly last?: { readonly index: number; readonly term: number } | undefined;
  readonly committedIndex: number;
  /** The last committed requests. */
  readonly samples: readonly EntrySample[];
  /** A client has written to this cluster. */
  readonly hasWrites: boolean;
  /** The member can build its database from the log alone. */
  readonly hasWholeLog: boolean;
  /** The member has lost its log before, and has not received all entries again. */
  readonly mayLackEntries: boolean;
  readonly members: readonly MemberInfo[];
  /** The peer URLs that the members or the autopilot's record name. */
  readonly peerUrls: readonly string[];
  /** No member can start with these files. */
  readonly damage?: Damage | undefined;
}

/**
 * Reads and checks all that a start would read. It changes nothing.
 * @throws CodedError of the disk, and bbolt/timeout if a member has the database open
 */
export async function readContents(deps: InspectionDeps, layout: DataDirectoryLayout): Promise<Contents> {
  const { disk } = deps;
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
  const log = hasLog ? await describeLog(deps, layout.wal, await newestSnapshotIndex(deps, layout)) : undefined;
  const intactLog = log && (await attempt(() => checkLog(log)));
  const snapshotIndex = Math.max(0, ...(log?.snapshots ?? []).map(({ index }) => index));
  if (hasLog) await attempt(() => checkLogPair(disk, layout, { isReadOnly: true }));
  // The start installs a database that the leader has sent.
  const isInstalling = await disk.exists(`${layout.snap}/${databaseName(snapshotIndex)}`);
  if (damages.length === 0 && !isInstalling) {
    await attempt(() => {
      if (!hasDatabase && snapshotIndex > 0) throw noDatabaseError(layout.database);
      checkDatabase(layout.database, appliedIndex, snapshotIndex, log?.last.index ?? 0);
    });
  }
  const record = await readInstanceRecord(disk, layout);
  const ids = log?.metadata ? { clusterId: log.metadata.clusterId, memberId: log.metadata.nodeId } : record;
  const isLogUsable = intactLog !== undefined && !damages.some(({ place }) => place === 'log');
  const committedIndex = Math.max(appliedIndex, log?.state.commit ?? 0);
  const members = database?.members ?? [];
  const { kind: status } = await new LogStatusFile(disk, layout).load();
  const repairs = await new RepairJournal(deps, layout).load();
  return {
    ids,
    // The record may be left from the log of another member.
    instance:
      record && record.clusterId === ids?.clusterId && record.memberId === ids.memberId
        ? record.instance
        : unknownInstance,
    database,
    last: isLogUsable ? intactLog.last : undefined,
    committedIndex,
    samples: (log?.lastRequests ?? []).filter(([index]) => index <= committedIndex),
    hasWrites: (database?.revision ?? 1) > 1 || (log?.lastWriteIndex ?? 0) > appliedIndex,
    hasWholeLog: isLogUsable && snapshotIndex === 0,
    mayLackEntries: status === 'lost' || status === 'recovering',
    members,
    peerUrls: [...members.flatMap(({ peerUrls }) => peerUrls), ...repairs.peerUrls],
    damage: damages.find(({ kind }) => kind !== 'unusable') ?? damages[0],
  };
}

/** Does the same for the file of `snapshot save`. Its members are of no use, because a restore replaces them. */
export async function readSavedSnapshot(deps: InspectionDeps, path: string): Promise<Contents> {
  const database = await readDatabase(deps, path);
  const nothing = {
    committedIndex: 0,
    samples: [],
    members: [],
    peerUrls: [],
    hasWholeLog: false,
    mayLackEntries: false,
  };
  return { ...nothing, instance: unknownInstance, database, hasWrites: true };
}

/** Throws the error unless it shows damage. */
function damageIn(error: unknown): Damage {
  if (error instanceof DecodeError) return { kind: 'unusable', place: 'database', text: error.message };
  if (hasCode(error, 'datadir/foreign-log')) return { kind: 'different', place: 'log', text: messageOf(error) };
  const damage = findDamage(error);
  if (damage === undefined) throw error;
  return damage;
}

/** @returns undefined for an empty file, which a start takes for a new database */
async function readDatabase(deps: InspectionDeps, path: string): Promise<DatabaseOverview | undefined> {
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
    return await describeDatabase(database, deps.clock, { countsLiveKeys: true });
  } finally {
    await database.close();
  }
}

/** A start cuts a torn record off the end. */
function checkLog(log: LogOverview): LogOverview {
  if (log.error !== undefined && !hasCode(log.error, 'wal/unexpected-eof')) throw log.error;
  if (log.metadata !== undefined) return log;
  throw new CodedError('wal/corrupt', 'the log names no member', { damage: { kind: 'unusable', place: 'log' } });
}

/** A start reads no segment before its snapshot, so damage there does not count. */
async function newestSnapshotIndex({ disk }: InspectionDeps, { snap }: DataDirectoryLayout): Promise<number> {
  const names = (await disk.exists(snap)) ? await disk.list(snap) : [];
  const indexes = names.map((name) => Number.parseInt(/^\w{16}-(\w{16})\.snap$/.exec(name)?.[1] ?? '0', 16));
  return Math.max(0, ...indexes);
}
