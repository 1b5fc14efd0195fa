import assert from 'node:assert/strict';
import { test } from 'node:test';
import { etcdserverpb } from '@quorate/api';
import { CodedError, emptyBytes, latin1ToBytes } from '@quorate/base';
import { double } from '@quorate/base/testing';
import { checksumPathOf } from '@quorate/bbolt';
import { ConfChangeType, createEntry, EntryType } from '@quorate/raft';
import { databaseName, layoutOf, pairWithLog, readInstanceRecord } from '@quorate/storage';
import { deleteOf, putOf } from '../salvage/testing/story.ts';
import { filesIn, withFiles } from '../testing/disk-files.ts';
import {
  changeValue,
  confEntry,
  type Deps,
  firstSegment,
  layout,
  losePages,
  type MemberFiles,
  memberOf,
  names,
  newDeps,
  putUpTo,
  requestEntry,
  runMember,
  savedSnapshot,
  saveInstance,
  tearLog,
} from '../testing/member-files.ts';
import { markLogCut } from './cut-log.ts';
import { readRevision } from './database-overview.ts';
import { inspectDirectory } from './inspect-directory.ts';
import { describeLog } from './log-overview.ts';
import { checkOwnLog } from './log-pair.ts';
import { findPlacedSnapshot } from './placed-snapshot.ts';
import { readContents, readSavedSnapshot } from './read-contents.ts';
import { RecoveryFile } from './recovery-file.ts';
import { RepairHistory } from './repair-history.ts';

type Change = (deps: Deps) => Promise<unknown>;
const write = (path: string, bytes: Uint8Array | string) => (deps: Deps) =>
  withFiles([[path, typeof bytes === 'string' ? latin1ToBytes(bytes) : bytes]], deps.disk);
const remove =
  (...paths: string[]): Change =>
  ({ disk }) =>
    Promise.all(paths.map((path) => disk.removeAll(path)));
const checksums = checksumPathOf(layout.database);
const statusPath = `${layout.member}/quorate.log-status`;

/** Returns a function that changes a copy of the files. */
async function copierOf(...given: Parameters<typeof runMember>) {
  const files = await filesIn((await runMember(...given)).disk);
  return async (...changes: Change[]) => {
    const deps = newDeps(await withFiles(files));
    for (const change of changes) await change(deps);
    return deps;
  };
}

test('the contents describe the database, the log, and the members after the entries of the log', async () => {
  const moved = { ...memberOf(3n), peerUrls: ['http://moved:2380'] };
  const deps = await runMember(async (member) => {
    await member.put(['a', 'b', 'a=2']);
    await member.apply({ deleteRange: deleteOf('b') });
    await member.commit();
    await member.add(confEntry(6, ConfChangeType.AddNode, memberOf(2n)));
    await member.add(confEntry(7, ConfChangeType.AddLearnerNode, memberOf(3n)));
    await member.add(confEntry(8, ConfChangeType.UpdateNode, moved));
    await member.add(confEntry(9, ConfChangeType.RemoveNode, memberOf(2n)));
    await member.add(confEntry(10, ConfChangeType.RemoveNode, memberOf(1n)), false);
    await member.put(['c'], false);
  });
  await saveInstance(deps, { origin: 'founded' });
  await new RepairHistory(deps, layout).update({ peerUrls: ['http://old:2380'] });
  const { database, samples, record, ...rest } = await readContents(deps, layout);
  assert.deepEqual(record?.confirmedIds, []);
  assert.deepEqual(rest, {
    ids: { clusterId: 7n, memberId: 1n },
    instance: { origin: 'founded' },
    last: { index: 11, term: 2 },
    committedIndex: 9,
    hasWrites: true,
    hasWholeLog: true,
    mayLackEntries: false,
    isLogCut: false,
    members: [memberOf(1n), { ...moved, isLearner: true }],
    peerUrls: ['http://m1:2380', 'http://moved:2380', 'http://old:2380'],
    damage: undefined,
  });
  assert.deepEqual(
    samples.map(([index]) => index),
    [2, 3, 4, 5],
  );
  const { revision, appliedIndex, liveKeys, hasChecksums, compactRevision, clusterVersion, buckets } = database ?? {};
  assert.deepEqual([revision, appliedIndex, liveKeys, new Map(buckets).get('key')], [5, 5, 1, 4]);
  assert.deepEqual([hasChecksums, compactRevision, clusterVersion], [true, undefined, '']);
  assert.deepEqual([await readRevision(deps, layout.database), await readRevision(deps, firstSegment)], [5, 0]);
  for (const ids of [{ clusterId: 8n }, { memberId: 2n }]) {
    await saveInstance(deps, { origin: 'founded' }, ids);
    assert.deepEqual((await readContents(deps, layout)).instance, { origin: 'unknown' });
  }
});

test('the contents name the damage that would stop a start, and what is still usable', async () => {
  const copy = await copierOf(putUpTo(9, 12));
  const other = await runMember((member) => member.put(names(2, 12).map((name) => `${name}=x`)));
  const short = await runMember(putUpTo(8));
  const [otherLog, shortLog] = [await other.disk.readFile(firstSegment), await short.disk.readFile(firstSegment)];
  const rows: readonly (readonly [Change[], RegExp])[] = [
    [[], /^log 12 whole$/],
    [[(deps) => tearLog(deps, 'k10')], /^log 9 whole cut$/],
    [[({ disk }) => markLogCut(disk, layout.wal)], /^log 12 whole cut$/],
    [[(deps) => tearLog(deps, 'k09')], /^in the log/],
    [[(deps) => changeValue(deps, 'k04', firstSegment)], /^in the log/],
    [[write(firstSegment, shortLog)], /^in the log: .* is ahead of the write-ahead log \(last index 8\)/],
    [[write(firstSegment, shortLog), remove(layout.database)], /^in the log: .* this member has had index 9\./],
    [[remove(layout.wal)], /^in the log: .*\(last index 0\)/],
    [[write(firstSegment, otherLog)], /^log 12 whole in the database: .* was not written from this/],
    [[(deps) => losePages(deps, '<k04>')], /^log 12 whole in the database/],
    [[write(layout.database, ''), remove(checksums)], /^log 12 whole$/],
    [[remove(layout.database)], /^log 12 whole$/],
    [[write(statusPath, 'unverified')], /^log 12 whole$/],
    ...['lost', 'stale', 'recovering 3'].map(
      (text) => [[write(statusPath, text)], /^log 12 whole lacks$/] as [Change[], RegExp],
    ),
  ];
  for (const [i, [changes, expected]] of rows.entries()) {
    const { last, hasWholeLog, isLogCut, mayLackEntries, damage } = await readContents(await copy(...changes), layout);
    const words = [last && `log ${last.index}`, hasWholeLog && 'whole', isLogCut && 'cut', mayLackEntries && 'lacks'];
    assert.match(
      [...words, damage && `in the ${damage.place}: ${damage.text}`].filter(Boolean).join(' '),
      expected,
      `row ${i}`,
    );
  }
  const failing = await copy();
  const checkDatabaseVersion = () => assert.fail('too new');
  await assert.rejects(readContents({ ...failing, checkDatabaseVersion }, layout), /too new/);
  for (const [path, place] of [
    [layout.database, 'database'],
    [firstSegment, 'log'],
  ]) {
    failing.disk.onOperation = (operation, read) => (operation === 'read' && read === path ? 'fail' : undefined);
    const text = `the device cannot read a part of ${path}`;
    assert.deepEqual((await readContents(failing, layout)).damage, { kind: 'unusable', place, text });
  }
});

test('a log that begins after a snapshot needs the database of that snapshot, unless the leader has sent it', async () => {
  const copy = await copierOf(async (member) => {
    await member.put(names(2, 9));
    await member.purgeLog();
  });
  const old = await (await runMember(putUpTo(8, 8))).disk.readFile(layout.database);
  const read = async (...changes: Change[]) => readContents(await copy(...changes), layout);
  const { last, hasWholeLog, damage } = await read();
  assert.deepEqual([last, hasWholeLog, damage], [{ index: 9, term: 2 }, false, undefined]);
  assert.match((await read(remove(layout.database))).damage?.text ?? '', /of the backend is missing/);
  const older = [write(layout.database, old), remove(checksums)];
  assert.match((await read(...older)).damage?.text ?? '', /index 8\) does not match with snapshot \(index 9\)/);
  assert.equal((await read(...older, write(`${layout.snap}/${databaseName(9)}`, old))).damage, undefined);
});

test('only a request of a client counts as a write, and a later leader replaces entries', async () => {
  const hasWrites = async (script: (member: MemberFiles) => Promise<unknown>) =>
    (await readContents(await runMember(script), layout)).hasWrites;
  const empty = (index: number, term = 2) => createEntry(term, index, EntryType.Normal, emptyBytes);
  const applied = (member: MemberFiles) =>
    member.apply({ leaseGrant: etcdserverpb.LeaseGrantRequest.create({ id: 1n, ttl: 9 }) }).then(() => member.commit());
  assert.deepEqual([await hasWrites((member) => member.add(empty(2))), await hasWrites(applied)], [false, false]);
  assert.deepEqual([await hasWrites(putUpTo(2)), await hasWrites(putUpTo(2, 2))], [true, true]);
  const deps = await runMember(async (member) => {
    for (let index = 2; index <= 35; index++) await member.add(requestEntry(index, { put: putOf('a', '') }), false);
    await member.add(confEntry(36, ConfChangeType.AddNode, memberOf(2n)), false);
    await member.add(empty(35, 3), false);
  });
  const { entries, lastRequests, confChanges, segments, snapshots } = await describeLog(deps, layout.wal);
  assert.deepEqual([entries, confChanges.length, segments, snapshots], [{ first: 1, last: 35, lastTerm: 3 }, 1, 1, []]);
  assert.deepEqual([lastRequests[0]?.[0], lastRequests.at(-1)?.[0]], [4, 34]);
});

test('the state of a directory tells what a start must do with it', async () => {
  const copy = await copierOf(putUpTo(9, 9));
  const join = { clusterId: 7n, peerUrls: [] };
  const journal = (record: object) => (deps: Deps) => new RecoveryFile(deps.disk, layout).save(double(record));
  const forced =
    (...confirmedIds: bigint[]) =>
    (deps: Deps) =>
      saveInstance(deps, { origin: 'forced' }, { confirmedIds });
  const marked: Change = (deps) => new RepairHistory(deps, layout).update({ damage: { kind: 'ahead', text: 'x' } });
  const [joining, all] = [journal({ kind: 'joining', ...join }), remove(layout.wal, layout.database, checksums)];
  const rows: readonly (readonly [Change[], string])[] = [
    [[], 'complete'],
    [[joining], 'complete join'],
    [[all], 'empty'],
    [[all, joining], 'empty join'],
    [[all, write(layout.database, new Uint8Array(16_384).fill(1))], 'empty'],
    [[all, write(layout.database, new Uint8Array(16_385).fill(1))], 'damaged bbolt'],
    [[remove(layout.wal)], 'damaged member/database-mismatch'],
    [[remove(layout.wal, layout.database)], 'damaged member/no-database'],
    [[remove(layout.wal), write(layout.database, '')], 'damaged member/no-database'],
    [[write(statusPath, 'stale')], 'damaged member/stale-log hasLog'],
    [[marked], 'damaged hasLog'],
    [[forced()], 'forced'],
    [[forced(2n)], 'complete'],
    [[forced(), joining], 'complete join'],
    [[journal({ kind: 'working', work: { kind: 'continue' } })], 'incomplete recover progress'],
    [[journal({ kind: 'working', work: { kind: 'replace' } })], 'incomplete autopilot'],
    [[journal({ kind: 'working', work: { kind: 'other' } })], 'incomplete recover'],
    [[journal({ kind: 'joining' })], 'incomplete recover'],
    [[write(`${layout.member}/quorate.recovery`, '{')], 'incomplete recover'],
    [[remove(layout.member), write('/data/restore.tmp/file', '')], 'incomplete restore'],
  ];
  for (const [i, [changes, expected]] of rows.entries()) {
    const state: Record<string, unknown> = await inspectDirectory(await copy(...changes), layout);
    const cause = state.program ?? (state.error instanceof CodedError && state.error.code.replace(/^bbolt.*/, 'bbolt'));
    const flags = ['join', 'hasLog', 'progress'].filter((name) => state[name]);
    assert.equal([state.kind, cause, ...flags].filter(Boolean).join(' '), expected, `row ${i}`);
  }
});

test('a saved snapshot in the place of the database is found if the log would change or contradict it', async () => {
  const deps = await runMember(putUpTo(5, 5), { isEtcd: true });
  const saved = await savedSnapshot(deps);
  const findWith = async (bytes: Uint8Array, ...revisions: number[]) => {
    const own = await runMember(putUpTo(...revisions), { isEtcd: true });
    await write(layout.database, bytes)(own);
    return findPlacedSnapshot(own, layout);
  };
  assert.match(
    (await findWith(saved, 6)) ?? '',
    /snapshot of revision 5, but the log has later writes.*--keep=\/data`\.$/,
  );
  for (const bytes of [saved.slice(0, -32), saved.slice(0, -1), saved.with(-1, (saved.at(-1) ?? 0) ^ 1)])
    assert.equal(await findWith(bytes, 6), undefined);
  assert.equal(await findWith(saved, 5), undefined);
  assert.equal(await findPlacedSnapshot(newDeps(), layout), undefined);
  const foreign = await runMember(async (member) => {
    await member.add(confEntry(2, ConfChangeType.AddNode, memberOf(2n)));
    await member.add(confEntry(3, ConfChangeType.RemoveNode, memberOf(1n)));
    await member.commit();
  });
  assert.match(
    (await findWith(await savedSnapshot(foreign), 2)) ?? '',
    /is that of another cluster.*put the database back/,
  );
  const { database, damage, ...flags } = await readSavedSnapshot(deps, layout.database);
  assert.deepEqual([database?.liveKeys, damage], [4, undefined]);
  assert.deepEqual([flags.hasWrites, flags.hasWholeLog, flags.mayLackEntries], [true, false, false]);
  await losePages(deps, '<k04>');
  assert.equal((await readSavedSnapshot(deps, layout.database)).damage?.place, 'database');
});

test('a separate log without its record belongs to the database only if it has its last request', async () => {
  const own = layoutOf('/data', '/log');
  const isPair = async (memberId: bigint, logKeys: string[]) => {
    const deps = await runMember(putUpTo(3, 4, 4), { layout: own });
    await saveInstance(deps, { origin: 'founded' }, { memberId }, own);
    await pairWithLog(deps.disk, own, (await readInstanceRecord(deps.disk, own)) ?? assert.fail(), 'pair');
    await deps.disk.removeAll(own.wal);
    await runMember((member) => member.put(logKeys), { layout: layoutOf('/other', '/log') }, deps);
    const { damage } = await readContents(deps, own);
    assert.ok(!(await deps.disk.exists('/log/quorate.instance')));
    if (damage !== undefined) return damage.kind;
    await checkOwnLog(deps, own);
    return deps.disk.exists('/log/quorate.instance');
  };
  assert.equal(await isPair(1n, names(2, 4)), true);
  assert.equal(await isPair(2n, names(2, 4)), 'different');
  assert.equal(await isPair(1n, ['k02', 'k03', 'other']), 'different');
});
