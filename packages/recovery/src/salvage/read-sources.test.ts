import assert from 'node:assert/strict';
import { test } from 'node:test';
import { CleanupStack } from '@quorate/base';
import { databaseName, layoutOf } from '@quorate/storage';
import { TolerantDisk } from '../directory/tolerant-disk.ts';
import { filesIn, withFiles } from '../testing/disk-files.ts';
import {
  changeValue,
  type Deps,
  firstSegment,
  layout,
  losePages,
  type MemberFiles,
  names,
  newDeps,
  positionsOf,
  putUpTo,
  runMember,
  saveInstance,
} from '../testing/member-files.ts';
import { readSources, type SalvageInput } from './read-sources.ts';
import { salvageFiles } from './testing/salvage-files.ts';

const second = layoutOf('/second');
const directory = { kind: 'directory', layout: second } as const;
const snapshot = { kind: 'snapshot', path: second.database } as const;
type Script = (member: MemberFiles) => Promise<unknown>;

const saved =
  (...texts: string[]): Script =>
  async (member) => {
    await member.put(texts);
    await member.commit();
  };
const purged =
  (...texts: string[]): Script =>
  async (member) => {
    await member.put(texts);
    await member.purgeLog();
  };

/** Gives the record of a key an impossible first byte. */
async function changeRecord(deps: Deps, key: string): Promise<void> {
  for (const position of await positionsOf(deps, layout.database, `\n\x03${key}`))
    deps.disk.damage(layout.database, position, Uint8Array.of(0xff));
}

async function twoMembers(own: Script, other: Script, isEtcd = false): Promise<Deps> {
  return runMember(other, { layout: second, isEtcd }, await runMember(own, { isEtcd }));
}

/** Describes what a salvage would use, or why it refuses the input. */
async function proofOf(deps: Deps, input: SalvageInput): Promise<string> {
  const opened = new CleanupStack();
  try {
    const inputs = [{ kind: 'directory', layout } as const, input];
    const { logs, notes, conflicts } = await readSources(
      { ...deps, disk: new TolerantDisk(deps.disk) },
      inputs,
      opened,
    );
    const limit = /only the revisions (up to \d+)/.exec(notes.join())?.[1];
    return [limit ?? 'all', `${logs.length} logs`, ...conflicts].join(', ');
  } catch (error) {
    return (error as Error).message.replace(/^Nothing proves that .* has the history of \/data: they have /, '');
  } finally {
    await opened.close();
  }
}

test('another directory is used only if equal requests or records prove its history', async () => {
  const common = names(2, 9);
  const rows: readonly (readonly [Script, Script, SalvageInput, string, boolean?])[] = [
    [putUpTo(5), putUpTo(9), directory, 'all, 2 logs'],
    [putUpTo(9), putUpTo(5, 5), snapshot, 'all, 1 logs'],
    [purged(...common), purged(...common, 'more'), directory, 'all, 2 logs'],
    [putUpTo(5), (member) => member.put(['k02', 'other']), directory, 'different entries at the same index.'],
    [putUpTo(5), saved('k02', 'other'), snapshot, 'different entries at the same index.'],
    [purged('k02', 'other'), putUpTo(5), directory, 'different entries at the same index.'],
    [purged(...common), purged('k02', 'k03=x', ...names(4, 9)), directory, 'different keys at revision 3.'],
    [purged(...common), purged('k02', 'k03=x', ...names(4, 9)), directory, 'all, 2 logs, 3', true],
    [purged(...common), purged('k02=x', 'k03=x', ...names(4, 9)), directory, 'different keys at revision 2.', true],
    [purged(...common), purged(...names(2, 8), 'k09=x'), directory, 'different keys at revision 9.', true],
    [putUpTo(9), saved(...names(2, 5)), snapshot, 'all, 1 logs', true],
    [putUpTo(4), saved(...names(2, 5)), snapshot, 'no readable request or record in common.', true],
    [putUpTo(4), saved(), directory, 'no readable request or record in common.'],
  ];
  for (const [i, [own, other, input, expected, isEtcd]] of rows.entries())
    assert.equal(await proofOf(await twoMembers(own, other, isEtcd), input), expected, `row ${i}`);
});

test('another instance id refuses a directory, but a missing one does not', async () => {
  const deps = await twoMembers(putUpTo(5), putUpTo(5));
  await saveInstance(deps, { origin: 'founded', id: 'a'.repeat(16) });
  assert.equal(await proofOf(deps, directory), 'all, 2 logs');
  await saveInstance(deps, { origin: 'founded', id: 'b'.repeat(16) }, {}, second);
  assert.equal(await proofOf(deps, directory), 'different instance ids.');
});

test('a database that contradicts its own log is refused', async () => {
  const deps = await twoMembers(putUpTo(5), saved('k02', 'other'));
  await withFiles([[layout.database, await deps.disk.readFile(second.database)]], deps.disk);
  assert.match(await proofOf(deps, directory), /^\/data\/member\/snap\/db was not written from the log in/);
});

test('a copy fills a hole although the last records of the first directory are lost', async () => {
  const deps = await twoMembers(purged(...names(2, 21)), purged(...names(2, 20), 'k21=x', 'later'), true);
  await losePages(deps, '<k21>');
  await losePages(deps, '<k05>');
  const own = await salvageFiles(deps);
  await losePages(deps, '<k14>', second.database);
  const { keys } = await salvageFiles(deps, directory);
  assert.ok(!own.keys.includes('k05') && keys.includes('k05') && keys.includes('k14'));
});

test('a copy gives no record after the last one that both have, if they may have forked there', async () => {
  const deps = await twoMembers(
    purged(...names(2, 30)),
    purged(...names(2, 15), ...names(16, 19).map((name) => `${name}=x`)),
    true,
  );
  for (const value of ['k05', ...names(16, 19)]) await changeRecord(deps, value);
  const { keys, text } = await salvageFiles(deps, directory);
  assert.match(text, /Of \/second, only the revisions up to 15 are proven/);
  assert.deepEqual(keys, [...names(2, 15), ...names(20, 30)]);
});

test('two damaged directories of one history fill the holes of each other', async () => {
  const script: Script = async (member) => {
    await purged(...names(2, 21))(member);
    await member.put(names(22, 25));
  };
  const deps = await twoMembers(script, script);
  for (const [own, value, entry] of [
    [layout, '<k05>', 'k23'],
    [second, '<k15>', 'k25'],
  ] as const) {
    await losePages(deps, value, own.database);
    await changeValue(
      deps,
      entry,
      `${own.wal}/${(await deps.disk.list(own.wal)).find((name) => name.endsWith('.wal'))}`,
    );
  }
  const { keys, doubts, lost, summary } = await salvageFiles(deps, directory);
  assert.deepEqual([keys, doubts, lost, summary.end], [names(2, 25), [], [], 'complete']);
});

test('the databases that a healing or the leader has left fill holes, and one of another history is ignored', async () => {
  const base = await twoMembers(purged(...names(2, 21)), purged('other'));
  const [own, foreign] = [await base.disk.readFile(layout.database), await base.disk.readFile(second.database)];
  for (const name of ['db.5.broken', databaseName(21)]) {
    const deps = newDeps(await withFiles(await filesIn(base.disk, '/data')));
    await withFiles(
      [
        [`${layout.snap}/${name}`, own],
        [`${layout.snap}/db.6.broken`, foreign],
      ],
      deps.disk,
    );
    await losePages(deps, '<k10>');
    assert.deepEqual((await salvageFiles(deps)).keys, names(2, 21));
  }
});

test('no entry is applied on top of a backup, and a snapshot with a wrong digest is unchecked', async () => {
  const deps = await twoMembers(putUpTo(7), saved(...names(2, 5)), true);
  await changeValue(deps, 'k02', firstSegment);
  await deps.disk.remove(layout.database);
  await deps.disk.syncDirectory(layout.snap);
  const fromLog = await runMember(putUpTo(7), { isEtcd: true, layout: layoutOf('/third') }, deps);
  assert.match(await proofOf(fromLog, snapshot), /^no readable request/);
  await withFiles([[firstSegment, await deps.disk.readFile(firstSegment.replace('/data', '/third'))]], deps.disk);
  await changeValue(deps, 'k06', firstSegment);
  const backup = await salvageFiles(deps, { kind: 'backup', path: second.database, name: 'backup' });
  assert.deepEqual([backup.keys, backup.doubts, backup.summary.end], [names(2, 5), ['k07 lost-write'], 'lost']);
  const opened = new CleanupStack();
  for (const hasWrongDigest of [false, true]) {
    const reading = { ...deps, disk: new TolerantDisk(deps.disk) };
    const { sources } = await readSources(reading, [{ ...snapshot, hasWrongDigest }], opened);
    assert.equal(sources[0]?.isSuspect, hasWrongDigest);
  }
  await opened.close();
});
