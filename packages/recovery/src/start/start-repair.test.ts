import assert from 'node:assert/strict';
import { test } from 'node:test';
import { CodedError, failedChange } from '@quorate/base';
import { ConfChangeType } from '@quorate/raft';
import { layoutOf } from '@quorate/storage';
import { listSalvages } from '../directory/file-names.ts';
import { inspectDirectory } from '../directory/inspect-directory.ts';
import { readContents } from '../directory/read-contents.ts';
import { RecoveryFile } from '../directory/recovery-file.ts';
import { driveRepair } from '../repair/drive-repair.ts';
import { startLog, writeMembership } from '../restore/new-member.ts';
import { cutPower, filesIn, pathsIn, withFiles } from '../testing/disk-files.ts';
import {
  confEntry,
  config,
  type Deps,
  firstSegment,
  layout,
  losePages,
  memberOf,
  names,
  newDeps,
  newMember,
  putUpTo,
  runMember,
  saveInstance,
  segmentBytes,
  stateIn,
  tearLog,
} from '../testing/member-files.ts';
import { StartRepair, type StartRepairDeps, type StartRepairOptions } from './start-repair.ts';

const damageIn = (place: 'log' | 'database', data?: unknown, code = 'test/damage') =>
  new CodedError(code, 'bad', { data, damage: { kind: 'unusable', place } });

function repairOf(deps: Deps, options: Partial<StartRepairOptions> = {}, more: Partial<StartRepairDeps> = {}) {
  const beginCluster = async ({ revisionBump: bump }: { revisionBump: number }) => {
    await writeMembership(deps, layout, newMember(5n), { bumpRevision: bump, marksCompacted: bump > 0 });
    await startLog(deps, layout, newMember(5n), segmentBytes);
  };
  return new StartRepair(
    { ...deps, beginCluster, releaseReserve: async () => {}, ...more },
    { layout, config, hasOtherMembers: false, replaces: false, losses: 'named', ...options },
  );
}

/** The log has lost an entry that the database has, so no healing helps. */
async function withShortLog(): Promise<Deps> {
  const deps = await runMember(putUpTo(9, 9));
  await tearLog(deps, 'k09');
  return deps;
}

const messagesOf = ({ lines }: Deps) => lines.map((line) => line.split(' {')[0]);

test('a start heals its files twice at most, and leaves other errors alone', async () => {
  const deps = await runMember(putUpTo(9, 17, 19));
  const steps: string[] = [];
  const repair = repairOf(deps, { losses: 'none', hasOtherMembers: true }, { onStartStep: (step) => steps.push(step) });
  const error = new Error('other');
  assert.deepEqual([await repair.repair(error), deps.lines], [{ kind: 'failed', error }, []]);
  await losePages(deps, '<k17>');
  const kinds = [];
  for (let i = 0; i < 3; i++) kinds.push((await repair.repair(damageIn('database'))).kind);
  assert.deepEqual([kinds, steps.length], [['repaired', 'repaired', 'failed'], 2]);
  assert.deepEqual((await stateIn(deps)).keys, names(2, 19));
  assert.ok(!messagesOf(deps).includes('cannot continue after the damage'));
});

test('a start with the permission continues with a salvage above all known revisions, but only once', async () => {
  const deps = await withShortLog();
  const earlier = await runMember(putUpTo(12, 12));
  const old = [1, 2, 3].flatMap((timeMs) => [`salvage-${timeMs}.automatic`, `snap.aside-${timeMs}/file`]);
  await withFiles(
    [...old, 'salvage.tmp-4/file'].map((name) => `${layout.member}/${name}`),
    deps.disk,
  );
  await withFiles([[`${layout.snap}.aside-7/db`, await earlier.disk.readFile(layout.database)]], deps.disk);
  const repair = repairOf(deps);
  assert.deepEqual(await repair.repair(damageIn('log')), { kind: 'repaired' });
  cutPower(deps.disk);
  assert.deepEqual(await stateIn(deps), { keys: names(2, 9), revision: 1e9 + 12, index: 1, isAuthEnabled: false });
  assert.deepEqual((await readContents(deps, layout)).ids, { clusterId: 8n, memberId: 5n });
  assert.deepEqual(await listSalvages(deps.disk, layout), [2, 3, 1000]);
  const kept = await deps.disk.list(layout.member);
  for (const name of ['salvage-1000.jsonl', 'snap.aside-1000', 'wal.aside-1000']) assert.ok(kept.includes(name), name);
  assert.ok(!kept.includes('snap.aside-1') && !kept.includes('quorate.recovery'));
  assert.match(
    deps.lines.at(-1) ?? '',
    /^continuing after damage.*jumps to 1000000012.*salvage-1000.jsonl.*aside-1000/,
  );
  await deps.disk.remove(firstSegment);
  assert.equal((await repair.repair(damageIn('log'))).kind, 'failed');
  assert.match(deps.lines.at(-1) ?? '', /the salvaged files do not open/);
});

test('a start that may not continue says why, and changes no file', async () => {
  const withSecond = () =>
    runMember(async (member) => {
      await member.add(confEntry(2, ConfChangeType.AddNode, memberOf(2n)));
      await putUpTo(9, 9)(member);
    }).then((deps) => tearLog(deps, 'k09').then(() => deps));
  const withMet = () =>
    withShortLog().then((deps) => saveInstance(deps, { origin: 'founded' }, { confirmedIds: [2n] }).then(() => deps));
  const failure = damageIn('log');
  const rows: readonly (readonly [string, () => Promise<Deps>, Partial<StartRepairOptions>, CodedError, RegExp])[] = [
    ['no permission to lose writes', withShortLog, { losses: 'none' }, failure, /a salvage may lose writes/],
    [
      'other members in the flags',
      withShortLog,
      { hasOtherMembers: true, replaces: true },
      failure,
      /the flags name other members/,
    ],
    [
      'a missing log directory',
      withShortLog,
      { layout: { ...layout, wal: '/unmounted' } },
      failure,
      /may only be unmounted/,
    ],
    ['a failed write', withShortLog, {}, damageIn('log', failedChange), /no healing helps/],
    ['a second member in the log', withSecond, {}, failure, /do not prove that this member is the only one/],
    ['another member in the instance record', withMet, {}, failure, /do not prove that this member is the only one/],
  ];
  for (const [name, arrange, options, error, reason] of rows) {
    const deps = await arrange();
    const copies = [1, 2, 3].map((timeMs) => `${layout.member}/salvage-${timeMs}.automatic`);
    if (options.losses === 'none') await withFiles(copies, deps.disk);
    const before = await filesIn(deps.disk);
    assert.deepEqual(await repairOf(deps, options).repair(error), { kind: 'failed', error }, name);
    assert.match(deps.lines.at(-1) ?? '', RegExp(`^cannot continue after the damage.*${reason.source}`), name);
    const after = [...(await filesIn(deps.disk))].filter(([path]) => !path.includes('.lock'));
    assert.deepEqual(new Map(after), before, name);
  }
});

test('the error of an unreadable block gets the reason why no healing helps', async () => {
  const outcome = await repairOf(await withShortLog(), { hasOtherMembers: true }).repair(
    new CodedError('io/EIO', 'bad'),
  );
  const { code, message } = outcome.kind === 'failed' ? (outcome.error as CodedError) : assert.fail();
  assert.match(`${code} ${message}`, /^io\/EIO bad: the end of the log is lost.*quorate recover/);
});

test('a healing gives up the reserve for room, and a full disk is no reason for a salvage', async () => {
  for (const helps of [true, false]) {
    const deps = await runMember(putUpTo(9, 17, 19));
    await losePages(deps, '<k17>');
    deps.disk.onOperation = (operation, path) =>
      operation === 'write' && /healed/.test(path) ? 'no-space' : undefined;
    const releaseReserve = async () => {
      if (helps) deps.disk.onOperation = undefined;
    };
    const repaired = repairOf(deps, {}, { releaseReserve }).repair(damageIn('database'));
    if (helps) assert.deepEqual(await repaired, { kind: 'repaired' });
    else await assert.rejects(repaired, { code: 'disk/no-space', message: /^the disk has no room for healing/ });
  }
});

test('a salvage is not installed if its copy would not fit', async () => {
  const deps = await withShortLog();
  Object.assign(deps.disk, { space: async () => ({ totalBytes: 1e9, availableBytes: 1024 * 1024 }) });
  assert.equal((await repairOf(deps).repair(damageIn('log'))).kind, 'failed');
  assert.match(deps.lines.at(-1) ?? '', /nothing was changed: the plan needs 2 MiB/);
});

test('the next start finishes an interrupted salvage, but not the recovery of an operator', async () => {
  const deps = await withShortLog();
  const beginCluster = () => Promise.reject(new CodedError('disk/no-space', 'full'));
  const releaseReserve = () => assert.fail('only the journal may continue');
  assert.equal((await repairOf(deps, {}, { beginCluster, releaseReserve }).repair(damageIn('log'))).kind, 'failed');
  assert.match(deps.lines.at(-1) ?? '', /"full"/);
  cutPower(deps.disk);
  const operators = newDeps(await withFiles(await filesIn(deps.disk)));
  const journal = new RecoveryFile(operators.disk, layout);
  const record = await journal.load();
  assert.ok(record?.kind === 'working');
  await journal.save({ ...record, keep: '/old' });
  for (const one of [deps, operators]) await repairOf(one).finishInterrupted();
  assert.equal((await inspectDirectory(operators, layout)).kind, 'incomplete');
  assert.deepEqual(
    [(await inspectDirectory(deps, layout)).kind, (await stateIn(deps)).keys],
    ['restored', names(2, 9)],
  );
  assert.deepEqual(
    (await pathsIn(deps.disk)).filter((path) => path.includes('salvage.tmp')),
    [],
  );
});

test('a damaged page leads to the other members first, and to its flipped bits only once', async () => {
  const pageError = damageIn('database', { page: 5 }, 'bbolt/corrupt');
  const callsFor = async (isIntact: boolean, hasBits: boolean, error = pageError) => {
    const calls: string[] = [];
    const reply = (name: string, result: boolean) => async () => calls.push(name) > 0 && result;
    const more = { askMembers: reply('ask', isIntact), restoreBits: reply('bits', hasBits) };
    const repair = repairOf(newDeps(), { replaces: true, hasOtherMembers: true }, more);
    for (let i = 0; i < 2; i++) calls.push((await repair.repair(error)).kind);
    return calls.join(' ');
  };
  assert.equal(await callsFor(true, true), 'ask failed ask failed');
  assert.equal(await callsFor(false, true), 'ask bits repaired failed');
  assert.equal(await callsFor(false, false), 'ask bits failed ask bits failed');
  assert.equal(await callsFor(true, true, damageIn('database')), 'failed failed');
});

test('a dry run predicts the repair, and leaves no file', async () => {
  const healable = await runMember(putUpTo(9, 9));
  for (const [deps, kind] of [
    [healable, 'heal'],
    [await withShortLog(), 'salvage'],
  ] as const) {
    const before = await filesIn(deps.disk);
    const { plan } = await driveRepair(
      { damage: { kind: 'unusable', place: 'log' }, databaseBytes: 1, hasLog: true, hasOtherMembers: false },
      { replaces: false, losses: 'named' },
      {
        isDryRun: true,
        config,
        layout,
        makesRoom: false,
        depsOfTrial: () => deps,
        makeStaging: async () => layoutOf('/s'),
      },
    );
    assert.deepEqual([plan.kind, await filesIn(deps.disk)], [kind, before]);
  }
});
