import assert from 'node:assert/strict';
import { test } from 'node:test';
import { etcdserverpb, membershippb } from '@quorate/api';
import { latin1ToBytes } from '@quorate/base';
import { checksumPathOf } from '@quorate/bbolt';
import { BucketId, databaseName, layoutOf, MetaKey } from '@quorate/storage';
import { listHealings } from '../directory/file-names.ts';
import { readContents } from '../directory/read-contents.ts';
import { atEachCrash, cutPower, filesIn, pathsIn, withFiles } from '../testing/disk-files.ts';
import {
  changeValue,
  config,
  type Deps,
  firstSegment,
  layout,
  losePages,
  type MemberFiles,
  names,
  newDeps,
  putUpTo,
  runMember,
  stateIn,
  tearLog,
} from '../testing/member-files.ts';
import { healDirectory } from './heal-directory.ts';
import { loadKeys } from './load-keys.ts';
import type { DamagedPlace } from './plan-healing.ts';
import { tryHealing } from './prepare-healing.ts';

const heal = (deps: Deps, place: DamagedPlace = 'database') => healDirectory(deps, config, layout, place);
const trial = (deps: Deps, place: DamagedPlace = 'database') =>
  tryHealing(deps, config, { layout, place, makesRoom: false }, layoutOf('/data/trial'));

async function assertUsable(deps: Deps, lastIndex: number): Promise<void> {
  const contents = await loadKeys(deps, config, layout, await readContents(deps, layout));
  const revision = (contents.newest ?? contents.database)?.revision;
  assert.deepEqual([contents.damage, contents.last, revision], [undefined, { index: lastIndex, term: 2 }, lastIndex]);
}

/** The newest of two checkpoints has lost its last page. */
async function withLostPage(): Promise<Deps> {
  const deps = await runMember(putUpTo(9, 17, 19));
  await losePages(deps, '<k17>');
  return deps;
}

test('a healing replays the committed entries on an older checkpoint, and keeps the damaged file', async () => {
  const deps = await runMember(async (member) => {
    await putUpTo(9, 17, 19)(member);
    await member.put(['k20'], false);
  });
  await losePages(deps, '<k17>');
  const before = await filesIn(deps.disk);
  const tried = await trial(deps);
  assert.deepEqual([await filesIn(deps.disk), deps.lines], [before, []]);
  assert.equal(await heal(deps), undefined);
  cutPower(deps.disk);
  assert.deepEqual(await stateIn(deps), { keys: names(2, 19), revision: 19, index: 19, isAuthEnabled: false });
  const contents = await readContents(deps, layout);
  const space = { databaseBytes: (await deps.disk.readFile(layout.database)).length, logBytes: 0 };
  assert.deepEqual(tried, { contents, space });
  const after = await filesIn(deps.disk, layout.member);
  const broken = `${layout.database}.1000.broken`;
  assert.deepEqual(
    [...after.keys()].filter((path) => !before.has(path)),
    [broken, checksumPathOf(broken)],
  );
  assert.deepEqual(after.get(broken), before.get(layout.database));
  assert.notDeepEqual(after.get(checksumPathOf(layout.database)), before.get(checksumPathOf(layout.database)));
  assert.match(deps.lines.join(), /^healed the database: replayed .*"from-index":9,"to-index":19,[^,]*$/);
});

test('a healing rebuilds a lost database with its users and members from a whole log', async () => {
  const deps = await runMember(async (member) => {
    await member.apply({ clusterVersionSet: membershippb.ClusterVersionSetRequest.create({ ver: '3.7.0' }) });
    await member.put(['a']);
    await member.enableAuth();
    await member.put(['b']);
    await member.commit();
  });
  await deps.disk.remove(layout.database);
  assert.equal(await heal(deps), undefined);
  assert.deepEqual(await stateIn(deps), { keys: ['a', 'b'], revision: 3, index: 7, isAuthEnabled: true });
  assert.equal((await readContents(deps, layout)).database?.members[0]?.name, 'm1');
  assert.match(deps.lines.join(), /rebuilt it from the log {"from-index":0,"to-index":7/);
});

test('a healing rebuilds no database from an entry that an old etcd may have applied differently', async () => {
  const deps = await runMember((member) => member.enableAuth());
  await deps.disk.remove(layout.database);
  await assert.rejects(heal(deps), /an old etcd may have applied entry 2 differently/);
});

test('a log of etcd rebuilds a database only if it leads to its first and its last record', async () => {
  const outcomeOf = async (damage: (deps: Deps) => Promise<unknown>, first = async (_: MemberFiles) => {}) => {
    const deps = await runMember(
      async (member) => {
        await first(member);
        await putUpTo(17, 18)(member);
      },
      { isEtcd: true },
    );
    await losePages(deps, '<k09>');
    await damage(deps);
    const before = await pathsIn(deps.disk);
    const reason = await heal(deps).catch((error: Error) => error.message);
    if (reason !== undefined) assert.deepEqual(await pathsIn(deps.disk), before);
    return reason ?? (await stateIn(deps)).revision;
  };
  const changed = (value: string) => (deps: Deps) => changeValue(deps, value, layout.database);
  assert.equal(await outcomeOf(async () => {}), 18);
  assert.equal(await outcomeOf(changed('k17')), 'the log does not lead to the last record of the database');
  assert.equal(await outcomeOf(changed('k02')), 'the database has keys or users from before the log');
  assert.equal(await outcomeOf((deps) => losePages(deps, '<k02>')), 'nothing proves that the log began without keys');
  assert.match(`${await outcomeOf(({ disk }) => disk.remove(layout.database))}`, /^nothing proves that the log began/);
});

test('a healing drops the damaged part of a log that the database has, and marks a torn end', async () => {
  for (const isTorn of [false, true]) {
    const deps = await runMember(putUpTo(5, 9, 12));
    await changeValue(deps, 'k04', firstSegment);
    if (isTorn) await tearLog(deps, 'k12');
    const tried = await trial(deps, 'log');
    assert.equal(await heal(deps, 'log'), undefined);
    cutPower(deps.disk);
    const last = isTorn ? 11 : 12;
    await assertUsable(deps, last);
    for (const contents of [await readContents(deps, layout), 'contents' in tried ? tried.contents : assert.fail()])
      assert.deepEqual([contents.isLogCut, contents.last?.index, contents.committedIndex], [isTorn, last, last]);
    assert.deepEqual([await listHealings(deps.disk, layout), deps.lines.length], [[1000], isTorn ? 2 : 1]);
    assert.match(deps.lines.at(-1) ?? '', /^healed the log.*"first-index":10,/);
    assert.ok((await deps.disk.list(layout.snap)).includes('0000000000000002-0000000000000009.snap'));
  }
});

test('a healing mends the log together with the database', async () => {
  const deps = await withLostPage();
  await changeValue(deps, 'k04', firstSegment);
  assert.equal(await heal(deps), undefined);
  await assertUsable(deps, 19);
});

test('a healing that would lose an entry changes nothing, and its trial gives the same reason', async () => {
  const other = await runMember((member) => member.put(names(2, 19).map((name) => `${name}=other`)));
  const otherLog = await other.disk.readFile(firstSegment);
  const rows: readonly (readonly [name: string, DamagedPlace, (deps: Deps) => Promise<unknown>, RegExp])[] = [
    [
      'a damaged entry after the newest checkpoint',
      'log',
      (deps) => changeValue(deps, 'k18', firstSegment),
      /^the log lacks entries after 17/,
    ],
    [
      'a log that ends before the newest checkpoint',
      'log',
      (deps) => tearLog(deps, 'k17'),
      /^the end of the log is lost/,
    ],
    [
      'the log of another history',
      'database',
      ({ disk }) => withFiles([[firstSegment, otherLog]], disk),
      /was not written from this log/,
    ],
    [
      'damage in both checkpoints and in the log',
      'database',
      (deps) => losePages(deps, '<k02>').then(() => changeValue(deps, 'k04', firstSegment)),
      /^the log lacks entries after 0$/,
    ],
    [
      'a damaged entry after the only intact checkpoint',
      'database',
      (deps) => losePages(deps, '<k17>').then(() => changeValue(deps, 'k10', firstSegment)),
      /^the log lacks entries after 9$/,
    ],
  ];
  for (const [name, place, damage, expected] of rows) {
    const deps = await runMember(putUpTo(9, 17, 19));
    await damage(deps);
    const before = await filesIn(deps.disk);
    const reason = await heal(deps, place).catch((error: Error) => error.message);
    assert.match(reason ?? '', expected, name);
    const tried = await trial(deps, place);
    assert.deepEqual(['reason' in tried && tried.reason, await filesIn(deps.disk)], [reason, before], name);
  }
});

test('a damaged database makes way for the one that the leader has sent', async () => {
  const received = `${layout.snap}/${databaseName(9)}`;
  const deps = await runMember(async (member) => {
    await member.put(names(2, 9));
    await member.purgeLog();
    await member.put(['k10']);
  });
  await withFiles([[received, await deps.disk.readFile(layout.database)]], deps.disk);
  await losePages(deps, '<k02>');
  const tried = await trial(deps);
  assert.deepEqual('contents' in tried && [tried.contents.database?.revision, tried.contents.last?.index], [9, 10]);
  assert.equal(await heal(deps), undefined);
  cutPower(deps.disk);
  assert.deepEqual([await deps.disk.exists(layout.database), await deps.disk.exists(received)], [false, true]);
});

test('a trial does not promise to install the database from the leader beside a damaged log', async () => {
  const deps = await runMember(async (member) => {
    await member.put(names(2, 9));
    await member.purgeLog();
    await member.put(names(10, 12));
  });
  await withFiles([[`${layout.snap}/${databaseName(9)}`, await deps.disk.readFile(layout.database)]], deps.disk);
  const [segment = ''] = deps.disk.inspect(layout.wal, '.wal').keys();
  await changeValue(deps, 'k10', segment);
  assert.deepEqual(await trial(deps), { reason: 'the log is damaged too' });
});

test('the load of the keys reports an invalid record as damage, but leaves an invalid entry to the start', async () => {
  const deps = await runMember(async (member) => {
    await putUpTo(3, 4)(member);
    await member.apply({ clusterVersionSet: membershippb.ClusterVersionSetRequest.create({ ver: '9.0.0' }) }, false);
  });
  const contents = await readContents(await runMember(putUpTo(3, 5)), layout);
  assert.equal(await loadKeys(deps, config, layout, contents), contents);
  const invalid = await runMember((member) => {
    member.replay.store.backend.putRevision(2, 0, false, Uint8Array.of(0xff));
    return member.commit();
  });
  const { damage } = await loadKeys(invalid, config, layout, contents);
  assert.deepEqual([contents.damage, damage?.kind, damage?.place], [undefined, 'unusable', 'database']);
});

test('a healing can be repeated after a power cut at any sync of a directory', async () => {
  const files = await filesIn((await withLostPage()).disk);
  await atEachCrash(
    files,
    ['sync-directory'],
    (disk) => heal(newDeps(disk)),
    async (disk, hasEnded) => {
      const deps = newDeps(disk);
      if (!hasEnded) assert.equal(await heal(deps), undefined);
      await assertUsable(deps, 19);
      const [broken = ''] = disk.inspect(layout.snap, '.broken').keys();
      assert.deepEqual(await disk.readFile(broken), files.get(layout.database));
    },
  );
});

test('a member keeps the files of three healings, and deletes older ones for room, but not in a trial', async () => {
  const earlier = [1, 2, 5000].map((timeMs) => `${layout.database}.${timeMs}.broken`);
  const deps = await withLostPage();
  await withFiles(earlier, deps.disk);
  const full = newDeps(await withFiles(await filesIn(deps.disk)));
  await heal(deps);
  assert.deepEqual(await listHealings(deps.disk, layout), [2, 5000, 5001]);
  full.disk.onOperation = (operation) =>
    operation === 'write' && full.disk.inspect(layout.snap, '.broken').has(earlier[2] ?? '') ? 'no-space' : undefined;
  await assert.rejects(trial(full), /no space/);
  assert.deepEqual(await listHealings(full.disk, layout), [1, 2, 5000]);
  assert.equal(await heal(full), undefined);
  assert.deepEqual(await listHealings(full.disk, layout), [1000]);
});

test('the newest keys include the entries after the checkpoint, apart from those that are committed', async () => {
  const load = async (deps: Deps) => loadKeys(deps, config, layout, await readContents(deps, layout));
  const whole = await load(await runMember(putUpTo(6, 6)));
  const behind = await runMember(async (member) => {
    await putUpTo(4, 6)(member);
    await member.put(['k02=again'], false);
  });
  const before = await filesIn(behind.disk);
  const committed = { revision: 6, compactRevision: 0, hashOfRecords: whole.database?.hashOfRecords };
  assert.deepEqual([whole.newest, (await load(behind)).newest], [undefined, { count: 5, revision: 7, committed }]);
  assert.deepEqual(await filesIn(behind.disk), before);
});

/** Begins a compaction, and ends the replay before the compaction has deleted anything. */
async function interruptCompaction(member: MemberFiles): Promise<void> {
  await member.put(['a=1', 'a=2', 'a=3']);
  await member.apply({ compaction: etcdserverpb.CompactionRequest.create({ revision: 4 }) });
  await member.replay.close();
  await member.commit();
}

test('the end of a replay leaves a running compaction to the next start', async () => {
  await runMember(async (member) => {
    await interruptCompaction(member);
    const has = (name: string) => member.replay.store.backend.get(BucketId.meta, latin1ToBytes(name)) !== undefined;
    assert.deepEqual([has(MetaKey.scheduledCompactRevision), has(MetaKey.finishedCompactRevision)], [true, false]);
  });
});

test('the keys are loaded without a change of the files, although a compaction resumes meanwhile', async () => {
  const deps = await runMember(async (member) => {
    await interruptCompaction(member);
    await member.put(['b']);
  });
  const [before, contents] = [await filesIn(deps.disk), await readContents(deps, layout)];
  // A real disk takes some turns of the event loop, in which the compaction reaches its commit.
  const list = deps.disk.list.bind(deps.disk);
  deps.disk.list = (path) => deps.clock.settleAsync().then(() => list(path));
  const { newest } = await loadKeys(deps, config, layout, contents);
  assert.deepEqual(newest, { count: 2, revision: 5, committed: { revision: 5, compactRevision: 4 } });
  assert.deepEqual(await filesIn(deps.disk), before);
});
