import assert from 'node:assert/strict';
import { test } from 'node:test';
import { latin1ToBytes } from '@quorate/base';
import { Database } from '@quorate/bbolt';
import { ConfChangeType } from '@quorate/raft';
import { BucketId, layoutOf, MetaKey, revisionLimit, SnapshotStore } from '@quorate/storage';
import { inspectDirectory } from '../directory/inspect-directory.ts';
import { describeLog } from '../directory/log-overview.ts';
import { readContents } from '../directory/read-contents.ts';
import { putOf } from '../salvage/testing/story.ts';
import { atEachCrash, cutPower, pathsIn, withFiles } from '../testing/disk-files.ts';
import {
  confEntry,
  config,
  type Deps,
  layout,
  MemberFiles,
  memberOf,
  names,
  newDeps,
  newMember,
  putUpTo,
  requestEntry,
  runMember,
  savedSnapshot,
  segmentBytes,
  stateIn,
} from '../testing/member-files.ts';
import { raiseRevision } from './raise-revision.ts';
import { type CreateOptions, type RestoreOptions, restoreSnapshot } from './restore-snapshot.ts';

/** The snapshot has the keys k02 to k05, and the member 1. The member 5 was removed. */
async function snapshotFile(storageVersion = '3.6.0') {
  const source = await runMember(
    async (member) => {
      await member.put(names(2, 5));
      await member.add(confEntry(6, ConfChangeType.AddNode, memberOf(5n)));
      await member.add(confEntry(7, ConfChangeType.RemoveNode, memberOf(5n)));
      member.replay.store.backend.put(
        BucketId.meta,
        latin1ToBytes(MetaKey.storageVersion),
        latin1ToBytes(storageVersion),
      );
      await member.commit();
    },
    { isEtcd: true },
  );
  return [['/saved/file', await savedSnapshot(source)] as const];
}

const usual = { snapshotPath: '/saved/file', layout, bumpRevision: 0, walSegmentBytes: segmentBytes };
const restore = (deps: Deps, options: Partial<RestoreOptions & CreateOptions> = {}) =>
  restoreSnapshot(deps, { ...usual, member: newMember(5n, 6n), ...options });

test('a restore writes a directory with the keys of the snapshot, and only the new members', async () => {
  const files = await snapshotFile();
  for (const [own, bumpRevision, marksCompacted] of [
    [layout, 0, false],
    [layout, 100, false],
    [layoutOf('/data', '/log'), 100, true],
  ] as const) {
    const deps = newDeps(await withFiles(files));
    const events: string[] = [];
    const [onStart, onNewerData] = [() => events.push('start'), (text: string) => events.push(text)];
    await restore(deps, { layout: own, bumpRevision, marksCompacted, onStart, onNewerData });
    cutPower(deps.disk);
    assert.deepEqual([await inspectDirectory(deps, own), events], [{ kind: 'restored' }, ['start']]);
    const { ids, members, last, committedIndex, damage, database } = await readContents(deps, own);
    assert.deepEqual([ids, members, damage], [{ clusterId: 8n, memberId: 5n }, [5n, 6n].map(memberOf), undefined]);
    assert.deepEqual([last, committedIndex, database?.appliedTerm], [{ index: 2, term: 1 }, 2, 1]);
    assert.deepEqual([database?.compactRevision, database?.liveKeys], [marksCompacted ? 105 : undefined, 4]);
    assert.deepEqual(database?.descent, [{ fromRevision: 5, revision: 5 + bumpRevision }]);
    assert.equal(new Map(database?.buckets).get('members_removed'), 0);
    assert.deepEqual(await stateIn(deps), {
      keys: names(2, 5),
      revision: 5 + bumpRevision,
      index: 2,
      isAuthEnabled: false,
    });
    const { snapshots, confChanges, state } = await describeLog(deps, own.wal);
    assert.deepEqual([confChanges.length, state], [2, { term: 1, vote: 5n, commit: 2 }]);
    assert.deepEqual([snapshots[0]?.confState?.voters, snapshots[0]?.confState?.autoLeave], [[5n, 6n], false]);
    assert.deepEqual(await deps.disk.list('/data'), ['member']);
    assert.ok(await deps.disk.exists(`${own.snap}/0000000000000001-0000000000000002.snap`));
  }
});

test('a restore accepts new volumes as its directories', async () => {
  for (const own of [layoutOf('/data', '/log'), layoutOf('/data', '/data/log')]) {
    const volumes = ['/data/lost+found/file', `${own.wal}/lost+found/file`];
    const deps = newDeps(await withFiles([...(await snapshotFile()), ...volumes]));
    await restore(deps, { layout: own });
    assert.deepEqual(await inspectDirectory(deps, own), { kind: 'restored' });
    for (const path of volumes) assert.ok(await deps.disk.exists(path));
  }
});

test('a restore of newer data names the way back', async () => {
  const texts: string[] = [];
  await restore(newDeps(await withFiles(await snapshotFile('9.1.0'))), { onNewerData: (text) => texts.push(text) });
  assert.match(texts.join(), /^The data is from etcd 9\.1,/);
});

test('a restore that is refused or fails leaves the disk as it was', async () => {
  const files = await snapshotFile();
  const separate = { layout: layoutOf('/data', '/log') };
  const rows: readonly (readonly [name: string, string[], (deps: Deps) => Parameters<typeof restore>[1], RegExp])[] = [
    [
      'a data directory with files',
      ['/data/file', '/data/restore.tmp/file'],
      () => ({ onStart: () => assert.fail() }),
      /data-dir "\/data" not empty/,
    ],
    ['a log directory with files', ['/log/file'], () => separate, /wal-dir "\/log" exists/],
    [
      'a failed rename beside lost+found',
      ['/data/lost+found/file', '/log/lost+found/file'],
      ({ disk }) => {
        disk.onOperation = (operation, path) => (operation === 'rename' && /member$/.test(path) ? 'fail' : undefined);
        return separate;
      },
      /injected failure/,
    ],
    [
      'a bump that is too high',
      [],
      () => ({ bumpRevision: revisionLimit - 5 }),
      /revision 5 with the bump is too high/,
    ],
    [
      'a new file that is no database',
      [],
      ({ disk }) => ({ createDatabase: async (path) => void (await withFiles([path], disk)) }),
      /failed to open/,
    ],
    [
      'a new database without buckets',
      [],
      (deps) => ({ createDatabase: async (path) => (await Database.open(deps, path)).close() }),
      /no bucket "key"/,
    ],
    [
      'a failed rename into new directories',
      [],
      ({ disk }) => {
        disk.onOperation = (operation, path) => (operation === 'rename' && /member$/.test(path) ? 'fail' : undefined);
        return separate;
      },
      /injected failure/,
    ],
  ];
  for (const [name, existing, arrange, message] of rows) {
    const deps = newDeps(await withFiles([...files, ...existing]));
    const before = [await pathsIn(deps.disk), await deps.disk.list('/')];
    await assert.rejects(restore(deps, arrange(deps)), message, name);
    assert.deepEqual([await pathsIn(deps.disk), await deps.disk.list('/')], before, name);
  }
  const deps = newDeps(await withFiles(files));
  await deps.disk.makeDirectory('/data');
  await assert.rejects(restore(deps, { snapshotPath: '/none' }), { code: 'disk/not-found' });
  assert.deepEqual(await deps.disk.list('/data'), []);
  await restore(deps, { bumpRevision: revisionLimit - 6 });
});

test('a restore gives way to a server that starts meanwhile, and a second restore gives way to the first', async () => {
  const files = await snapshotFile();
  const deps = newDeps(await withFiles(files));
  const createDatabase = async (path: string) => {
    await assert.rejects(restore(deps), /another restore into \/data is running/);
    await withFiles([[path, files[0]?.[1].slice(0, -32) as Uint8Array], layout.database], deps.disk);
  };
  await assert.rejects(restore(deps, { createDatabase }), /a server has started in \/data during the restore/);
  assert.deepEqual(await pathsIn(deps.disk, '/data'), [layout.database]);
});

test('after a power cut, a restore is complete or can be repeated', async () => {
  await atEachCrash(
    await snapshotFile(),
    ['sync-directory'],
    (disk) => restore(newDeps(disk)),
    async (disk, hasEnded) => {
      const deps = newDeps(disk);
      const { kind } = await inspectDirectory(deps, layout);
      assert.ok(kind === 'restored' || (!hasEnded && (kind === 'empty' || kind === 'incomplete')), kind);
      if (kind !== 'restored') await restore(deps);
      const { damage, database } = await readContents(deps, layout);
      assert.deepEqual([damage, database?.liveKeys], [undefined, 4]);
    },
  );
});

test('a raised revision follows all entries, and the log then begins after a snapshot that has it', async () => {
  for (const [wanted, compactRevision] of [
    [100, 100],
    [100, undefined],
    [5, undefined],
  ] as const) {
    const deps = newDeps();
    const member = await MemberFiles.begin(deps);
    await putUpTo(3, 3)(member);
    const later = [4, 5].map((index) => requestEntry(index, { put: putOf(`k0${index}`, `<k0${index}>`) }));
    for (const entry of later) await member.add(entry, false);
    const raftStorage = { lastIndex: () => 5, entries: (from: number) => later.slice(from - 4, from - 3) };
    const snapshots = new SnapshotStore(deps, layout.snap);
    const files = {
      directory: { layout },
      backend: member.replay.store.backend,
      wal: member.wal,
      snapshots,
      raftStorage,
    };
    const from = { instance: 'a1', fromRevision: 4 };
    await raiseRevision(deps, config, files, { revision: wanted, from, marksCompacted: compactRevision !== undefined });
    await member.kill();
    cutPower(deps.disk);
    assert.deepEqual(await stateIn(deps), { keys: names(2, 5), revision: wanted, index: 7, isAuthEnabled: false });
    const { damage, hasWholeLog, database } = await readContents(deps, layout);
    assert.deepEqual([damage, hasWholeLog, database?.compactRevision], [undefined, false, compactRevision]);
    assert.deepEqual(database?.descent, [{ ...from, revision: wanted }]);
    const log = await describeLog(deps, layout.wal);
    assert.deepEqual([log.entries, log.state.commit], [{ first: 7, last: 7, lastTerm: 2 }, 7]);
    assert.deepEqual([log.snapshots[0]?.index, log.snapshots[0]?.confState?.voters], [7, [1n]]);
    assert.deepEqual((await describeLog(deps, `${layout.wal}/aside-1000`)).entries, { first: 1, last: 6, lastTerm: 2 });
    assert.ok(await deps.disk.exists(`${layout.snap}/0000000000000002-0000000000000007.snap`));
  }
});
