import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type Findings, RecoveryFile } from '@quorate/recovery';
import { copyFile, layoutOf } from '@quorate/storage';
import { noPeerClient } from '../replica/peer-network.ts';
import { clusterFlag, copyTree, databasePath, Machine } from '../testing/machine.ts';
import type { MemberRecoveryOptions } from './member-recovery.ts';
import {
  examine,
  keepDirectory,
  keepSnapshot,
  recoveryOf,
  saveSnapshot,
  singleMember,
  treeOf,
  withoutMajority,
} from './testing/examine.ts';

const [ownUrl, otherUrl] = ['http://localhost:2380', 'http://localhost:2381'];
const urlsOf = ({ others }: Findings) => others.map(({ url }) => url);
const chosenOf = ({ choice }: Findings) =>
  (choice !== undefined && 'copy' in choice ? choice.copy : undefined) ?? assert.fail();

test('a recovery asks the members that the operator, the flags, the files and an earlier recovery name', async () => {
  const flagged = await examine(new Machine(clusterFlag), { keep: { kind: 'cluster', text: '', url: 'http://a:1' } });
  assert.deepEqual([urlsOf(flagged), flagged.ownUrls], [['http://a:1', otherUrl], [ownUrl]]);
  assert.deepEqual(Object.fromEntries(flagged.names), { [ownUrl]: 'm1', [otherUrl]: 'm2' });

  const machine = new Machine();
  await copyTree((await withoutMajority()).disk, machine.disk, '/data', '/copy');
  assert.deepEqual(urlsOf(await examine(machine)), []);
  assert.deepEqual(urlsOf(await examine(machine, keepDirectory('/copy'))), [otherUrl]);
  assert.deepEqual(urlsOf(await examine(machine, { compared: [{ path: '/copy' }] })), [otherUrl]);

  const join = { clusterId: 7n, peerUrls: ['http://b:1'] };
  await machine.disk.makeDirectory('/data/member');
  for (const record of [
    { kind: 'joining', ...join },
    { kind: 'working', work: { kind: 'rejoin', join }, timeMs: 1, isSetAside: true },
  ] as const) {
    await new RecoveryFile(machine.disk, layoutOf('/data')).save(record);
    assert.deepEqual(urlsOf(await examine(machine)), join.peerUrls);
  }
});

test('the own URL counts only if a member responds there, and not if a proxy accepts connections', async () => {
  const kindsWith = async (responses: Partial<typeof noPeerClient>) => {
    const deps = { peerClient: { ...noPeerClient, ...responses }, probe: async () => 'accepted' as const };
    return (await examine(new Machine(), {}, deps)).others.map(({ kind }) => kind);
  };
  assert.deepEqual(await kindsWith({}), []);
  assert.deepEqual(await kindsWith({ autopilot: async () => '{"kind":"empty","id":"1"}' }), ['waiting']);
  assert.deepEqual(await kindsWith({ members: async () => ({ clusterId: 7n, members: [] }) }), ['running']);
});

test('each option of a salvage asks for one, and only --replace replaces usable files', async () => {
  const cases: [MemberRecoveryOptions, wantsSalvage: boolean, replaces: boolean][] = [
    [{}, false, false],
    [{ salvages: false, combined: [], replaces: false }, false, false],
    [{ replaces: true }, false, true],
    [{ salvages: true }, true, false],
    [{ combined: [{ path: '/other' }] }, true, false],
  ];
  for (const [options, ...expected] of cases) {
    const { wantsSalvage, replaces, salvage } = await examine(new Machine(), options);
    assert.deepEqual([wantsSalvage, replaces, salvage], [...expected, undefined], JSON.stringify(options));
  }
});

test('a recovery has the lock of the directory until it closes, and reads the files only once', async () => {
  const machine = await singleMember();
  const recovery = recoveryOf(machine);
  const { own } = await recovery.examine();
  await assert.rejects(examine(machine), { code: 'datadir/locked' });
  assert.equal((await recovery.examine()).own, own);
  await recovery.close();
  const { state, contents, healable } = (await examine(machine)).own;
  assert.deepEqual([state.kind, contents.database?.revision, healable], ['complete', 2, undefined]);
});

test('a path to the own files means these files, unless it comes with another log', async () => {
  const machine = await singleMember();
  for (const path of ['/link', '/copy']) await copyTree(machine.disk, machine.disk, '/data', path);
  const isSameFile = async (path: string, other: string) => path.replace(/^\/link/, '/data') === other;
  const compared = [
    { path: '/link' },
    { path: '/link', walPath: '/link/member/wal' },
    { path: '/link', walPath: '/copy/member/wal' },
    { path: '/copy', walPath: '/link/member/wal' },
  ];
  const findings = await examine(machine, { compared }, { isSameFile });
  assert.deepEqual(
    findings.compared.map((copy) => (copy === findings.own ? 'own' : `${copy.layout.database} ${copy.layout.wal}`)),
    ['own', 'own', `${databasePath} /copy/member/wal`, '/copy/member/snap/db /data/member/wal'],
  );
  const linked = await examine(machine, keepSnapshot('/link/member/snap/db'), { isSameFile });
  assert.equal(chosenOf(linked).layout.database, databasePath);
});

test('a saved snapshot is checked against its digest, and a copied database has none', async () => {
  const machine = await singleMember();
  await saveSnapshot(machine, '/saved.db');
  await copyFile(machine.disk, databasePath, '/copied.db');
  await machine.disk.removeAll('/data');
  const factsOf = async (path: string) => {
    const findings = await examine(machine, keepSnapshot(path));
    const { layout, contents, sizes } = chosenOf(findings);
    assert.deepEqual([layout.database, sizes.databaseBytes], [path, (await machine.disk.readFile(path)).length]);
    return [findings.choice?.kind === 'snapshot' && findings.choice.lacksChecksum, contents.damage?.place];
  };
  assert.deepEqual(await factsOf('/saved.db'), [false, undefined]);
  assert.deepEqual(await factsOf('/copied.db'), [true, undefined]);
  const saved = await machine.disk.readFile('/saved.db');
  await machine.write('/cut.db', saved.subarray(0, -7));
  assert.equal((await factsOf('/cut.db'))[1], 'database');
  machine.disk.rot('/saved.db', saved.length - 1, 1);
  assert.equal((await factsOf('/saved.db'))[1], 'database');
  await assert.rejects(factsOf('/missing.db'), { code: 'disk/not-found' });
});

test('a saved snapshot in the place of a newer database counts as damage that the operator must decide', async () => {
  const machine = await singleMember();
  await saveSnapshot(machine, '/saved.db');
  await machine.run((client) => client.delete('key'));
  await machine.write(databasePath, await machine.disk.readFile('/saved.db'));
  const { own } = await examine(machine);
  assert.match(String(own.placedSnapshot), /saved snapshot of revision 2/);
  assert.equal((own.healable ?? own.contents.damage)?.place, 'database');
});

test('a dry run tries a healing and a salvage in a scratch directory, and changes no file', async () => {
  const machine = await singleMember();
  await machine.flip(databasePath, 'value');
  await machine.disk.makeDirectory('/scratch');
  const before = await treeOf(machine.disk);
  for (const [name, options] of [
    ['a healing', {}],
    ['a salvage', { salvages: true }],
    ['a salvage into another directory', { outputPath: '/output' }],
  ] as const) {
    const recovery = recoveryOf(machine, { ...options, isDryRun: true }, { makeScratch: async () => '/scratch' });
    const { own, salvage } = await recovery.examine();
    const isSalvage = Object.keys(options).length > 0;
    assert.deepEqual(
      [own.healable?.place, typeof salvage],
      isSalvage ? [undefined, 'object'] : ['database', 'undefined'],
      name,
    );
    const outside = (await treeOf(machine.disk)).filter((path) => !path.startsWith('/scratch/'));
    await recovery.close();
    assert.deepEqual([outside, await treeOf(machine.disk)], [before, before], name);
  }
});

test('without room to try a healing, only a choice of the operator lets the recovery continue', async () => {
  const machine = await singleMember();
  await machine.flip(databasePath, 'value');
  machine.disk.onOperation = (operation, path) =>
    operation === 'write' && path.includes('salvage.tmp') ? 'no-space' : undefined;
  await assert.rejects(examine(machine), { code: 'disk/no-space', message: /no room to try a healing/ });
  for (const options of [{ replaces: true }, { keep: { kind: 'cluster', text: '', url: otherUrl } } as const]) {
    const { healable, contents } = (await examine(machine, options)).own;
    assert.deepEqual([healable, contents.damage?.place], [undefined, 'database']);
  }
});

test('only a single member restores a flipped bit that its log cannot heal, because others have a copy', async () => {
  // The log of a restored member lacks the earlier entries.
  const alone = await singleMember();
  await alone.recover(keepSnapshot(databasePath));
  await alone.read();
  const [grown, zeroed] = [await alone.clone(), await alone.clone()];
  await grown.run((client) => client.addVoter());
  for (const machine of [alone, grown]) await machine.flip(databasePath, 'value');
  await zeroed.zero(databasePath, 'value');
  const found = [];
  for (const machine of [alone, grown, zeroed])
    found.push((await examine(machine, { replaces: true })).own.healable?.hasFlippedBits);
  assert.deepEqual(found, [true, undefined, undefined]);
});
