import assert from 'node:assert/strict';
import { test } from 'node:test';
import { etcdserverpb } from '@quorate/api';
import { latin1FromBytes } from '@quorate/base';
import { checksumPathOf } from '@quorate/bbolt';
import { ConfChangeType } from '@quorate/raft';
import { markLogCut } from '../directory/cut-log.ts';
import { cutPower, filesIn, withFiles } from '../testing/disk-files.ts';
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
  pageSize,
  positionsOf,
  putUpTo,
  runMember,
  saveInstance,
  tearLog,
} from '../testing/member-files.ts';
import { salvageFiles } from './testing/salvage-files.ts';
import { deleteOf, revisions, Story } from './testing/story.ts';

const noLoss = 'No write that these files had is lost.';
const without = (all: string[], some: string[]) => all.filter((name) => !some.includes(name));
const loseMetaPages = ({ disk }: Deps) => disk.damage(layout.database, 0, new Uint8Array(2 * pageSize));

/** The database has the revisions up to 21 in one commit, and the log only the entries 22 and 23. */
const withPurgedLog = async (member: MemberFiles) => {
  await member.put(names(2, 21));
  await member.purgeLog();
  await member.put(names(22, 23));
};

test('a salvage of intact files loses nothing, and changes no input', async () => {
  const deps = await runMember(async (member) => {
    await putUpTo(5, 7)(member);
    await member.apply({ deleteRange: deleteOf('k03') });
  });
  await saveInstance(deps, { origin: 'restored', revision: 70 });
  cutPower(deps.disk);
  const before = await filesIn(deps.disk, '/data');
  const { keys, result, summary, doubts, lost } = await salvageFiles(deps);
  assert.deepEqual([keys, doubts, lost], [without(names(2, 7), ['k03']), [], []]);
  const losses = [noLoss];
  assert.deepEqual(summary, { kind: 'summary', keys: 5, revision: 8, end: 'complete', hasChecksums: true, losses });
  const { facts: _, layout: staged, ...rest } = result;
  const databaseBytes = (await deps.disk.readFile(staged.database)).length;
  const numbers = { lastRecordRevision: 7, highestRevision: 70 };
  const members = { memberId: 1n, areMembersUncertain: false };
  assert.deepEqual(rest, { losses, losesWrites: false, keys: 5, databaseBytes, ...numbers, ...members });
  assert.deepEqual(await filesIn(deps.disk, '/data'), before);
});

for (const isEtcd of [false, true]) {
  const kind = isEtcd ? 'without checksums' : 'with checksums';

  test(`${kind}, a lost page costs only its own records, and the report names their revisions`, async () => {
    const files = await filesIn((await runMember(withPurgedLog, { isEtcd })).disk);
    const pages = latin1FromBytes(files.get(layout.database) as Uint8Array).match(/[\s\S]{1024}/g) ?? [];
    const leaves = pages.map((page) => [...page.matchAll(/<(k\d\d)>/g)].map((match) => match[1] as string));
    assert.ok(leaves.filter(({ length }) => length > 0).length > 3);
    for (const [id, own] of leaves.entries()) {
      const isBranch = pages[id]?.[8] === '\x01';
      if (own.length === 0 && !isBranch) continue;
      const deps = newDeps(await withFiles(files));
      deps.disk.damage(layout.database, id * pageSize, new Uint8Array(pageSize));
      const { keys, doubts, lost, result } = await salvageFiles(deps);
      assert.deepEqual(keys, without(names(2, 23), own), `page ${id}`);
      if (isBranch) {
        assert.deepEqual([lost, result.losesWrites], isEtcd ? [['21-null'], true] : [[], false]);
        continue;
      }
      const [first = 0, last = 0] = [own[0], own.at(-1)].map((name) => Number(name?.slice(1)));
      // Without checksums, the revision before the page may have had further records.
      const from = Math.max(2, first - Number(isEtcd));
      assert.deepEqual(lost, [`${from}-${last === 21 ? null : last}`], `page ${id}`);
      assert.deepEqual(
        doubts,
        names(2, first - 1).map((name) => `${name} outdated`),
      );
    }
  });

  test(`${kind}, a whole log gives back a lost page, and a lost database`, async () => {
    const deps = await runMember(putUpTo(21, 23), { isEtcd });
    await losePages(deps, '<k10>');
    const partial = await salvageFiles(deps);
    assert.deepEqual([partial.keys, partial.text], [names(2, 23), noLoss]);
    await deps.disk.remove(layout.database);
    const { keys, text } = await salvageFiles(deps);
    assert.deepEqual(keys, names(2, 23));
    assert.match(text, isEtcd ? /^The state comes from the log alone[^\n]*$/ : /^No write/);
  });

  test(`${kind}, a log that reaches back before a lost page gives back its records`, async () => {
    const script = async (member: MemberFiles) => {
      await member.put(names(2, 5));
      await member.purgeLog();
      await putUpTo(21, 23)(member);
    };
    const deps = await runMember(script, { isEtcd });
    for (const value of ['<k03>', '<k15>']) await losePages(deps, value);
    const { keys, lost } = await salvageFiles(deps);
    assert.deepEqual([keys.slice(-18), lost.length, keys.includes('k03')], [names(6, 23), 1, false]);
  });

  test(`${kind}, a database without its meta pages keeps all its keys`, async () => {
    const deps = await runMember(withPurgedLog, { isEtcd });
    loseMetaPages(deps);
    const { keys, lost, summary } = await salvageFiles(deps);
    assert.deepEqual([keys, lost, summary.end, summary.hasChecksums], [names(2, 23), [], 'complete', !isEtcd]);
  });

  test(`${kind}, a lost page before a compaction makes no other key outdated, and brings back no deleted key`, async () => {
    const script = async (member: MemberFiles) => {
      await member.put(names(2, 21));
      await member.apply({ deleteRange: deleteOf('k03') });
      await member.apply({ compaction: etcdserverpb.CompactionRequest.create({ revision: 22 }) });
      await member.commit();
      await member.replay.store.whenCompacted();
      await member.put(['last']);
      await member.purgeLog();
    };
    const deps = await runMember(script, { isEtcd });
    assert.deepEqual((await salvageFiles(deps)).lost, []);
    await losePages(deps, '<k12>');
    const { keys, doubts, lost } = await salvageFiles(deps);
    assert.deepEqual([keys.includes('k03'), keys.includes('k12'), keys.at(-1), lost.length], [false, false, 'last', 1]);
    assert.ok(keys.length >= 16 && doubts.length <= 1, `${keys} ${doubts}`);
  });
}

test('the end is uncertain after a torn log, and lost if the files show later entries', async () => {
  const endOf = async (damage: (deps: Deps) => Promise<unknown>) => {
    const deps = await runMember(putUpTo(5, 9));
    await damage(deps);
    const { summary, doubts, keys } = await salvageFiles(deps);
    return [summary.end, summary.revision, keys.at(-1), ...doubts].join(' ');
  };
  const withoutDatabase = (deps: Deps) => tearLog(deps, 'k05').then(() => deps.disk.remove(layout.database));
  assert.equal(await endOf((deps) => tearLog(deps, 'k09')), 'uncertain 8 k08');
  assert.equal(await endOf(({ disk }) => markLogCut(disk, layout.wal)), 'uncertain 9 k09');
  assert.equal(await endOf((deps) => changeValue(deps, 'k03', firstSegment)), 'complete 9 k09');
  assert.equal(await endOf((deps) => changeValue(deps, 'k08', firstSegment)), 'lost 7 k07 k09 lost-write');
  assert.equal(await endOf((deps) => tearLog(deps, 'k05')), 'lost 5 k05');
  assert.equal(await endOf(withoutDatabase), 'lost 4 k04');
  assert.equal(await endOf(({ disk }) => disk.removeAll(layout.wal)), 'lost 5 k05');
});

test('a salvage restores a flipped bit, and doubts all values if only the stamp shows a change', async () => {
  const deps = await runMember(withPurgedLog);
  const [position = 0] = await positionsOf(deps, layout.database, '<k10>');
  deps.disk.rot(layout.database, position + 2, 1);
  const restored = await salvageFiles(deps);
  assert.deepEqual([restored.keys, restored.result.losesWrites], [names(2, 23), false]);
  assert.match(restored.text, RegExp(`^The checksums have restored .*: ${Math.floor(position / pageSize)}\\.`));
  await deps.disk.remove(checksumPathOf(layout.database));
  await deps.disk.syncDirectory(layout.snap);
  const { doubts, summary } = await salvageFiles(deps);
  assert.deepEqual([doubts, summary.hasChecksums], [names(2, 21).map((name) => `${name} unchecked`), false]);
  deps.disk.rot(layout.database, position + 2, 1);
  assert.equal((await salvageFiles(deps)).text, noLoss);
});

test('a salvage switches authentication on if it may have been on, and only then', async () => {
  const authOf = async (
    script: (member: MemberFiles) => Promise<unknown>,
    damage: (deps: Deps) => Promise<unknown>,
  ) => {
    const deps = await runMember(script);
    await damage(deps);
    const { isAuthEnabled, summary, text } = await salvageFiles(deps);
    assert.equal(/root gets a new password/.test(text), summary.rootPassword !== undefined);
    return [isAuthEnabled && 'on', /so it is on now/.test(text) && 'switched', summary.rootPassword?.length]
      .filter(Boolean)
      .join(' ');
  };
  const enabledAfter = (disables: boolean) => async (member: MemberFiles) => {
    await putUpTo(3, 4)(member);
    await member.enableAuth();
    if (disables) await member.apply({ authDisable: etcdserverpb.AuthDisableRequest.create({}) });
  };
  const loseEntry = (deps: Deps) => changeValue(deps, 'k04', firstSegment);
  const loseFlag = (deps: Deps) => losePages(deps, 'authRevision');
  assert.equal(await authOf(enabledAfter(false), async () => {}), 'on');
  assert.equal(await authOf(enabledAfter(false), loseEntry), 'on switched 32');
  assert.equal(await authOf(enabledAfter(true), loseEntry), '');
  assert.equal(await authOf(putUpTo(3, 5), loseEntry), '');
  assert.equal(await authOf(withPurgedLog, loseFlag), 'on switched 32');
  const withOpenWrite = async (member: MemberFiles) => {
    await member.put(['k02']);
    await member.purgeLog();
    await putUpTo(9, 9)(member);
  };
  assert.equal(await authOf(withOpenWrite, loseFlag), '');
  const withRoot = async (member: MemberFiles) => {
    await enabledAfter(true)(member);
    await member.purgeLog();
  };
  const loseChecksums = async (deps: Deps) => {
    await deps.disk.remove(checksumPathOf(layout.database));
    await changeValue(deps, 'k02', layout.database);
  };
  assert.equal(await authOf(withRoot, async () => {}), '');
  assert.equal(await authOf(withRoot, loseChecksums), 'on switched');
});

test('a salvage from a log of etcd alone switches authentication on if the database had it before that log', async () => {
  for (const isOn of [false, true]) {
    const script = async (member: MemberFiles) => {
      await member.put(names(2, 21).map((name) => `${name}=old`));
      if (isOn) await member.enableAuth();
      await member.commit();
    };
    const old = await runMember(script, { isEtcd: true });
    const deps = await runMember(putUpTo(30), { isEtcd: true });
    await withFiles([[layout.database, await old.disk.readFile(layout.database)]], deps.disk);
    await losePages(deps, '<old>');
    const { keys, isAuthEnabled, text } = await salvageFiles(deps);
    assert.deepEqual([keys, isAuthEnabled], [names(2, 30), isOn], text);
  }
});

test('a database without its meta pages and its root keeps its records, and gets authentication', async () => {
  const deps = await runMember(withPurgedLog, { isEtcd: true });
  loseMetaPages(deps);
  await losePages(deps, 'consistent_index');
  const { keys, doubts, summary, isAuthEnabled } = await salvageFiles(deps);
  assert.deepEqual([keys, summary.end, isAuthEnabled], [names(2, 21), 'lost', true]);
  assert.deepEqual(doubts, [...names(2, 21).map((name) => `${name} outdated`), 'k22 lost-write', 'k23 lost-write']);
});

test('a report misses no key of a large database', async () => {
  const story = await Story.begin();
  for (let i = 0; i < 1002; i++) story.put(`${i}`, 'value');
  const lost = story.put('lost', 'value');
  story.put('last', 'value');
  story.purgeLog();
  const { counts, doubts } = await story.salvage({ lost: [revisions(lost)] });
  assert.deepEqual([counts.live, counts.outdated, Object.keys(doubts).length], [1003, 1002, 1002]);
});

test('a salvage removes the alarms, and reports a CORRUPT alarm and unapplied changes of members', async () => {
  const { AlarmAction, AlarmRequest, AlarmType } = etcdserverpb;
  const deps = await runMember(async (member) => {
    await member.put(['k02']);
    for (const alarm of [AlarmType.NOSPACE, AlarmType.CORRUPT])
      await member.apply({ alarm: AlarmRequest.create({ action: AlarmAction.ACTIVATE, memberId: 1n, alarm }) });
    await member.commit();
    await member.put(['lost']);
    for (const revision of [500, 1e12])
      await member.apply({ compaction: etcdserverpb.CompactionRequest.create({ revision }) });
    await member.add(confEntry(member.nextIndex, ConfChangeType.AddNode, memberOf(2n)));
  });
  await changeValue(deps, 'lost', firstSegment);
  const { result, text } = await salvageFiles(deps);
  assert.deepEqual([result.areMembersUncertain, result.highestRevision], [true, 500]);
  assert.match(text, /removes a CORRUPT alarm/);
  await withFiles([[layout.database, await deps.disk.readFile(result.layout.database)]], deps.disk);
  await deps.disk.removeAll(layout.wal);
  assert.doesNotMatch((await salvageFiles(deps)).text, /CORRUPT/);
});

test('a failure of the disk ends a salvage, instead of making it try a worse route', async () => {
  const deps = await runMember(putUpTo(5, 7));
  let failures = 0;
  deps.disk.onOperation = (operation, path) =>
    operation === 'create' && path.endsWith('.jsonl') && failures++ === 0 ? 'no-space' : undefined;
  await assert.rejects(salvageFiles(deps), { code: 'disk/no-space' });
});
