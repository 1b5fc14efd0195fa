import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SeededRandom } from '@quorate/base';
import { type Plan, RecoveryFile } from '@quorate/recovery';
import { copyFile, layoutOf } from '@quorate/storage';
import { fakeBackup } from '../testing/fake-backup.ts';
import { clusterFlag, copyTree, databasePath, Machine } from '../testing/machine.ts';
import type { MemberRecoveryOptions } from './member-recovery.ts';
import {
  examine,
  keepDirectory,
  keepSnapshot,
  planOf,
  recoveryOf,
  saveSnapshot,
  singleMember,
  treeOf,
  withoutMajority,
} from './testing/examine.ts';

const jumpIn = (plan: string): number => Number(/jumps to (\d+)/.exec(plan)?.[1]);
const values = { key: 'value' };

async function served(machine: Machine, ...flags: string[]) {
  const { values, revision } = await machine.read(...flags);
  return { values, revision };
}

/** Returns a machine that has only a saved snapshot. */
async function withSnapshot(): Promise<Machine> {
  const machine = await singleMember();
  await saveSnapshot(machine, '/saved.db');
  await machine.disk.removeAll('/data');
  return machine;
}

test('a member that continues without its majority raises the revision, and one that only moves keeps it', async () => {
  const machine = await withoutMajority();
  const revision = jumpIn(await machine.recover());
  assert.deepEqual(await served(machine, clusterFlag), { values, revision });
  const moved = new Machine('--initial-advertise-peer-urls=http://localhost:2390');
  await copyTree((await singleMember()).disk, moved.disk, '', '');
  await moved.recover();
  assert.deepEqual(await served(moved), { values, revision: 2 });
});

test('a restore creates the directory with new ids and holds its lock, and a flipped bit there is restored', async () => {
  const machine = await withSnapshot();
  const recovery = recoveryOf(machine, keepSnapshot('/saved.db'));
  const findings = await recovery.examine();
  await recovery.carryOut(findings, planOf(findings));
  await assert.rejects(examine(machine), { code: 'datadir/locked' });
  await recovery.close();
  const clusterIdOf = async (one: Machine) => (await examine(one)).own.contents.ids?.clusterId;
  assert.notEqual(await clusterIdOf(machine), await clusterIdOf(await singleMember()));
  assert.deepEqual(await served(machine), { values, revision: jumpIn(planOf(findings).losses.join()) });

  // The log of a restored member lacks the earlier entries, so it cannot heal the page.
  await machine.flip(databasePath, 'value');
  assert.match(await machine.recover(), /heal the files from what is intact/);
  assert.match(await machine.recover(), /The files are usable/);
});

test('a recovery changes nothing if its preparation fails, or if another program has filled the directory', async () => {
  const machine = await withSnapshot();
  const refusing = recoveryOf(machine, keepSnapshot('/saved.db'), {
    prepare: () => Promise.reject(new Error('owner')),
  });
  const findings = await refusing.examine();
  await assert.rejects(refusing.carryOut(findings, planOf(findings)), /owner/);
  assert.equal(await machine.disk.exists('/data'), false);

  const late = recoveryOf(machine, keepSnapshot('/saved.db'));
  await late.examine();
  await copyTree((await singleMember()).disk, machine.disk, '/data', '/data');
  const before = await treeOf(machine.disk);
  await assert.rejects(late.carryOut(findings, planOf(findings)), { code: 'datadir/locked' });
  await late.close();
  assert.deepEqual(await treeOf(machine.disk), before);
});

test('a plan that copies files needs room for them, unless it heals, rejoins or writes another directory', async () => {
  const machine = await withSnapshot();
  Object.assign(machine.disk, { space: async () => ({ totalBytes: 2 ** 30, availableBytes: 1 }) });
  const recovery = recoveryOf(machine, keepSnapshot('/saved.db'));
  const findings = await recovery.examine();
  const plan = planOf(findings);
  await assert.rejects(recovery.carryOut(findings, plan), { code: 'disk/no-space' });
  assert.equal(await machine.disk.exists('/data'), false);
  const rejoin: Plan['work'] = { kind: 'rejoin', join: { clusterId: 7n, peerUrls: [] } };
  for (const [name, change] of [
    ['a plan that needs no space', { space: undefined }],
    ['a healing', { heals: true }],
    ['a rejoin', { work: rejoin }],
  ] as const)
    await assert.doesNotReject(recovery.checkSpace({ ...plan, ...change }), name);
  await recoveryOf(machine, { outputPath: '/output' }).checkSpace(plan);
});

test('the database of a salvage counts as written, except in a dry run', async () => {
  for (const isDryRun of [false, true]) {
    const machine = await singleMember();
    const recovery = recoveryOf(machine, { salvages: true, isDryRun });
    const findings = await recovery.examine();
    const databaseBytes = typeof findings.salvage === 'object' ? findings.salvage.databaseBytes : assert.fail();
    Object.assign(machine.disk, { space: async () => ({ totalBytes: 2 ** 30, availableBytes: 1 }) });
    const checked = recovery.checkSpace({ ...planOf(findings), space: { databaseBytes, logBytes: 0 } });
    await (isDryRun ? assert.rejects(checked, { code: 'disk/no-space' }) : checked);
    await recovery.close();
  }
});

test('a healing of the database or the log keeps the revision, and leaves no other work', async () => {
  for (const place of ['database', 'log'] as const) {
    const machine = await singleMember();
    if (place === 'log') await machine.run((client) => client.put([['key', 'newer']]));
    await machine.flip(place === 'log' ? await machine.logPath() : databasePath, 'value');
    const recovery = recoveryOf(machine, {}, { makeScratch: () => assert.fail('the own volume has the room') });
    const findings = await recovery.examine();
    const { healable, contents } = findings.own;
    assert.deepEqual([healable?.place, healable?.hasFlippedBits, contents.damage], [place, false, undefined]);
    assert.deepEqual(await recovery.carryOut(findings, planOf(findings)), {});
    await recovery.close();
    const { own } = await examine(machine);
    const revision = place === 'log' ? 3 : 2;
    assert.deepEqual(
      [own.healable, own.contents.damage, own.contents.database?.revision],
      [undefined, undefined, revision],
    );
    assert.doesNotMatch(String(await machine.disk.list('/data/member')), /salvage/);
  }
});

test('a healing that fails advises a salvage', async () => {
  const machine = await singleMember();
  await machine.flip(databasePath, 'value');
  const recovery = recoveryOf(machine);
  const findings = await recovery.examine();
  await machine.zero(await machine.logPath(), 'value');
  await assert.rejects(recovery.carryOut(findings, planOf(findings)), { code: 'healing/failed', message: /--salvage/ });
  await recovery.close();
});

test('a member without a majority heals its files before it continues alone', async () => {
  const machine = await withoutMajority();
  await machine.flip(databasePath, 'value');
  assert.match(await machine.recover(), /heal the files, continue with the data/);
  const { own } = await examine(machine);
  assert.deepEqual([own.state.kind, own.healable, own.contents.members.length], ['forced', undefined, 1]);
});

test('a salvage into another directory is durable, asks nobody, and changes no other file', async () => {
  const machine = await withoutMajority();
  await machine.disk.makeDirectory('/output/lost+found');
  await machine.disk.syncDirectory('/');
  const before = await treeOf(machine.disk, '/data');
  const recovery = recoveryOf(machine, { outputPath: '/output' }, { probe: () => assert.fail('a member is asked') });
  const findings = await recovery.examine();
  assert.deepEqual(await recovery.carryOut(findings, planOf(findings)), { report: '/output/member/salvage.jsonl' });
  await recovery.close();
  assert.deepEqual(await machine.disk.list('/output'), ['lost+found', 'member']);
  assert.deepEqual(await treeOf(machine.disk, '/data'), before);
  assert.equal((await examine(machine, { outputPath: '/output' })).salvage, '/output is not empty.');
  machine.disk.crash(new SeededRandom(1), 'synced');
  assert.deepEqual(await served(machine, '--data-dir=/output'), {
    values,
    revision: jumpIn(planOf(findings).losses.join()),
  });
});

test('a salvage that is not carried out removes the output directory only if it has created that directory', async () => {
  const machine = await singleMember();
  await machine.disk.makeDirectory('/existing');
  for (const outputPath of ['/existing', '/new']) await examine(machine, { outputPath });
  assert.deepEqual([await machine.disk.list('/'), await machine.disk.list('/existing')], [['data', 'existing'], []]);
});

test('a salvage takes later keys from another directory, a snapshot or a backup, but not from a running member', async () => {
  const [machine, newer] = [await singleMember(), await singleMember()];
  await newer.run((client) => client.put([['later', 'value']]));
  await saveSnapshot(newer, '/saved.db');
  await machine.write('/saved.db', await newer.disk.readFile('/saved.db'));
  await copyTree(newer.disk, machine.disk, '/data', '/other');
  const write = (path: string) => copyFile(machine.disk, '/other/member/snap/db', path);
  const cases: MemberRecoveryOptions[] = [
    { combined: [{ path: '/other' }] },
    { combined: [{ path: '/saved.db', isFile: true }] },
    { backup: fakeBackup(write), salvages: true },
  ];
  for (const options of cases) {
    const recovery = recoveryOf(machine, options);
    const { salvage } = await recovery.examine();
    assert.equal(typeof salvage === 'object' ? salvage.keys : salvage, 2, JSON.stringify(options));
    assert.doesNotMatch(String(await treeOf(machine.disk, '/data')), /backup\.db/);
    await recovery.close();
  }
  await (await machine.disk.open('/other/member/snap/db')).tryLock('exclusive');
  await assert.rejects(examine(machine, cases[0]), { code: 'bbolt/timeout' });
});

test('a salvage refuses a directory with another history', async () => {
  const [machine, other] = [await singleMember(), new Machine()];
  await other.run((client) => client.put([['key', 'other']]));
  await copyTree(other.disk, machine.disk, '/data', '/other');
  assert.equal(typeof (await examine(machine, { combined: [{ path: '/other' }] })).salvage, 'string');
});

/** Runs a recovery until it has set the files aside, and then fails. */
async function interrupt(machine: Machine, options: MemberRecoveryOptions): Promise<void> {
  machine.disk.onOperation = (operation, path) =>
    operation === 'create' && path.endsWith('copy.tmp') ? 'fail' : undefined;
  await assert.rejects(machine.recover(options), { code: 'io/EIO' });
  machine.disk.onOperation = undefined;
  assert.equal((await new RecoveryFile(machine.disk, layoutOf('/data')).load())?.kind, 'working');
}

test('the same command finishes an interrupted salvage, or a restore whose snapshot it has set aside', async () => {
  for (const options of [{ salvages: true }, keepSnapshot(databasePath)]) {
    const machine = await singleMember();
    await interrupt(machine, options);
    const [, planned] = /finish the interrupted recovery.*jumps to (\d+)/s.exec(await machine.recover(options)) ?? [];
    const { own, earlierCopies, earlierRevision } = await examine(machine);
    assert.deepEqual([own.contents.database?.revision, earlierCopies.length, earlierRevision], [Number(planned), 1, 2]);
  }
});

test('after an interruption, the own directory means the former files, and a lost snapshot cannot be resumed', async () => {
  const machine = await singleMember();
  await saveSnapshot(machine, '/saved.db');
  await interrupt(machine, keepSnapshot('/saved.db'));
  await machine.disk.rename('/saved.db', '/moved.db');
  const { own, choice } = await examine(machine, keepDirectory('/data'));
  assert.ok(own.state.kind === 'incomplete' && choice?.kind === 'directory');
  assert.deepEqual([own.state.progress, choice.copy.contents.database?.revision], [undefined, 2]);
  assert.equal(planOf(await examine(machine, keepSnapshot('/moved.db'))).progress, undefined);
});
