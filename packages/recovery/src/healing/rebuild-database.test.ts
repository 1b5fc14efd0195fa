import assert from 'node:assert/strict';
import { test } from 'node:test';
import { membershippb } from '@quorate/api';
import { CodedError } from '@quorate/base';
import { checksumPathOf } from '@quorate/bbolt';
import { databaseName } from '@quorate/storage';
import { failBlock, pathsIn, withFiles } from '../testing/disk-files.ts';
import {
  changeValue,
  config,
  type Deps,
  firstSegment,
  layout,
  losePages,
  type MemberFiles,
  names,
  positionsOf,
  putUpTo,
  runMember,
  saveInstance,
  stateIn,
} from '../testing/member-files.ts';
import { type DamagedFiles, type DatabaseState, examineFiles } from './examine-files.ts';
import { healDirectory } from './heal-directory.ts';
import type { Base } from './plan-healing.ts';
import { tolerating } from './prepare-healing.ts';
import { rebuildDatabase } from './rebuild-database.ts';

const examine = (deps: Deps) => examineFiles(tolerating(deps), layout);
type Change = (files: DamagedFiles) => Partial<DamagedFiles>;

/** Rebuilds from the current commit or from nothing. @returns the replayed indexes, or the reason of the refusal */
async function rebuilt(deps: Deps, kind: Base['kind'], change: Change = () => ({})): Promise<string> {
  const found = await examine(deps);
  const base = { kind, commit: found.commits.find(({ isCurrent }) => isCurrent) ?? assert.fail() };
  const rebuild = { files: { ...found, ...change(found) }, base, walDirectory: layout.wal, path: '/new/db' };
  await withFiles([rebuild.path, checksumPathOf(rebuild.path)], deps.disk);
  try {
    const { fromIndex, toIndex } = await rebuildDatabase(deps, config, rebuild);
    assert.equal((await stateIn(deps, rebuild.path)).index, toIndex);
    return `${fromIndex} to ${toIndex}`;
  } catch (error) {
    assert.deepEqual(
      [(error as { code: string }).code, await pathsIn(deps.disk, '/new')],
      ['healing/unusable-base', []],
    );
    return (error as Error).message;
  }
}

const setVersion = (member: MemberFiles, ver: string) =>
  member.apply({ clusterVersionSet: membershippb.ClusterVersionSetRequest.create({ ver }) });

/** Gives a database of etcd its checksums, as the first start does. Its commit has no mark. */
async function adopt(deps: Deps): Promise<Deps> {
  const backend = await config.openDatabase({ ...deps, onFatal() {} }, layout.database);
  config.protectDatabase(backend);
  backend.setConsistentIndex(backend.consistentIndex, backend.consistentTerm);
  await backend.commit();
  await backend.close();
  return deps;
}

const afterSnapshot = async (member: MemberFiles) => {
  await member.put(names(2, 5));
  await member.purgeLog();
  await member.put(names(6, 7));
};

test('a checkpoint from the leader is a base only if the log has a snapshot with its index and its term', async () => {
  const deps = await runMember(afterSnapshot);
  for (const change of [{ index: 4 }, { term: 3 }]) {
    const changed: Change = ({ log }) => ({
      log: { ...log, snapshots: log.snapshots.map((one) => ({ ...one, ...change })) },
    });
    assert.equal(await rebuilt(deps, 'received', changed), 'nothing proves that the checkpoint belongs to the log');
  }
  assert.equal(await healDirectory(deps, config, layout, 'database'), undefined);
  assert.deepEqual((await stateIn(deps)).keys, names(2, 7));
  assert.match(deps.lines.join(), /older checkpoint {"from-index":5,"to-index":7,.*"advice":.*db\.1000\.broken/);
});

test('a checkpoint is no base if etcd 3.4 has written it', async () => {
  for (const [name, version, isEtcd, expected] of [
    ['etcd 3.4', '3.4.0', true, 'etcd 3.4 has written the checkpoint'],
    ['etcd 3.5', '3.5.0', true, '3 to 4'],
    ['Quorate at the cluster version 3.4', '3.4.0', false, '3 to 4'],
  ] as const) {
    const script = (member: MemberFiles) => setVersion(member, version).then(() => putUpTo(3, 4)(member));
    const deps = await runMember(script, { isEtcd });
    assert.equal(await rebuilt(isEtcd ? await adopt(deps) : deps, 'checkpoint'), expected, name);
  }
});

test('an entry that an old etcd applies differently is replayed only if no etcd can have applied it', async () => {
  const script = (member: MemberFiles) => putUpTo(3, 3)(member).then(() => member.enableAuth());
  const [own, refusal] = [await runMember(script), 'an old etcd may have applied entry 4 differently'];
  assert.equal(await rebuilt(own, 'checkpoint'), '3 to 6');
  const withForeignCommit: Change = ({ commits }) => ({
    commits: commits.flatMap((one) => [one, { ...one, meta: { ...one.meta, stamp: undefined } }]),
  });
  assert.equal(await rebuilt(own, 'checkpoint', withForeignCommit), refusal);
  assert.equal(await rebuilt(await adopt(await runMember(script, { isEtcd: true })), 'checkpoint'), refusal);
});

test('the damaged database extends the replay within the log, and must confirm a log of etcd', async () => {
  const script = (member: MemberFiles) => putUpTo(4, 4)(member).then(() => member.put(['k05'], false));
  const deps = await runMember(script, { isEtcd: true });
  const unproven = 'nothing proves that the log began without keys';
  const rows: readonly (readonly [Partial<DatabaseState>, string])[] = [
    [{}, '0 to 4'],
    [{ index: 5 }, '0 to 5'],
    [{ index: 6 }, unproven],
    [{ index: 0 }, unproven],
    [{ lastRecord: undefined }, unproven],
    [{ index: 1 }, 'the log does not lead to the last record of the database'],
    [{ isAuthEnabled: true }, 'the database has keys or users from before the log'],
  ];
  for (const [change, expected] of rows) {
    const changed: Change = ({ database }) => ({ database: { ...(database as DatabaseState), ...change } });
    assert.equal(await rebuilt(deps, 'empty', changed), expected, JSON.stringify(change));
  }
});

test('a healing tries the whole log after a checkpoint has failed, but only if damage is the cause', async () => {
  const deps = await runMember(putUpTo(9, 17, 19));
  await losePages(deps, '<k17>');
  let [opened, failure] = [0, new Error('no damage')];
  const openDatabase: typeof config.openDatabase = (...given) =>
    opened++ === 0 ? Promise.reject(failure) : config.openDatabase(...given);
  const heal = () => healDirectory(deps, { ...config, openDatabase }, layout, 'database');
  await assert.rejects(heal(), failure);
  [opened, failure] = [0, new CodedError('io/EIO', 'unreadable')];
  assert.equal(await heal(), undefined);
  assert.match(deps.lines.join(), /rebuilt it from the log {"from-index":0,"to-index":19/);
});

test('a healing replaces a database with an unreadable block, and refuses a log with an unreadable end', async () => {
  const outcomeOf = async (path: string, text: string) => {
    const deps = await runMember(putUpTo(9, 17, 30));
    failBlock(deps.disk, path, (await positionsOf(deps, path, text))[0] ?? 0);
    return (await healDirectory(deps, config, layout, 'log')) ?? deps.lines.map((line) => line.split(':')[0]).join();
  };
  assert.equal(await outcomeOf(layout.database, '<k17>'), 'healed the database');
  assert.match(await outcomeOf(firstSegment, '<k30>'), /^the end of the log is lost/);
  const deps = await runMember(putUpTo(9, 17, 30));
  failBlock(deps.disk, firstSegment, 4096);
  const { unreadableSegment, isDatabaseUnreadable } = await examine(deps);
  assert.deepEqual([unreadableSegment, isDatabaseUnreadable], [firstSegment, false]);
});

test('the records of a damaged database are witnesses, unless nothing locates its damage', async () => {
  const deps = await runMember((member) => member.enableAuth().then(() => putUpTo(20, 21)(member)));
  const witnessOf = async () => {
    const { index, firstRecord, lastRecord, isAuthEnabled } = (await examine(deps)).database ?? assert.fail();
    return [index, firstRecord?.main, lastRecord?.main, isAuthEnabled];
  };
  await changeValue(deps, 'k12', layout.database);
  assert.deepEqual(await witnessOf(), [20, 2, 17, true]);
  await deps.disk.remove(checksumPathOf(layout.database));
  assert.deepEqual(await witnessOf(), [20, undefined, undefined, true]);
  await changeValue(deps, 'k12', firstSegment);
  assert.equal((await examine(deps)).durableIndex, 20);
});

test('a database from the leader counts only if it is intact and the own one still exists', async () => {
  const [deps, path] = [await runMember(afterSnapshot), `${layout.snap}/${databaseName(5)}`];
  const bytes = await deps.disk.readFile(layout.database);
  await withFiles([[path, bytes]], deps.disk);
  assert.equal((await examine(deps)).receivedPath, path);
  await changeValue(deps, 'k03', path);
  assert.equal((await examine(deps)).receivedPath, undefined);
  await withFiles([[path, bytes]], deps.disk);
  await deps.disk.remove(layout.database);
  assert.equal((await examine(deps)).receivedPath, undefined);
});

test('the ids of a member come from its instance file only if the log has lost them', async () => {
  const deps = await runMember(putUpTo(3, 4));
  await saveInstance(deps, { origin: 'founded' }, { memberId: 5n, clusterId: 6n });
  assert.deepEqual({ ...(await examine(deps)).metadata }, { nodeId: 1n, clusterId: 7n });
  deps.disk.damage(firstSegment, 0, new Uint8Array(64).fill(0xff));
  assert.deepEqual((await examine(deps)).metadata, { nodeId: 5n, clusterId: 6n });
});
