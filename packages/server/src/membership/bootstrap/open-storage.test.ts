// Opens the files of a member without running it. The test writes the log and the database.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type LogFields, MemoryDisk, SeededRandom, silentLogger } from '@quorate/base';
import {
  ConfChangeType,
  createConfChange,
  createEntry,
  decodeConfChange,
  EntryType,
  encodeConfChange,
} from '@quorate/raft';
import { decodeMember, encodeMember } from '@quorate/state-machine';
import { DataDirectory, layoutOf, readInstanceRecord, writeFileDurably } from '@quorate/storage';
import { makeConfig } from '../../config/config.ts';
import { parseArguments } from '../../config/parse.ts';
import { memberDeps } from '../../testing/member-deps.ts';
import type { FirstStart } from './first-start-contract.ts';
import type { MemberStorage } from './member-storage.ts';
import { restoreFlippedBits } from './open-database.ts';
import { forceStorage, openMemberStorage } from './open-storage.ts';
import { FakePeers, listed } from './testing/peers.ts';

const layout = layoutOf('/data');
const [ownUrl, otherUrl] = ['http://localhost:2380', 'http://localhost:2381'];
const twoMembers = `--initial-cluster=default=${ownUrl},other=${otherUrl}`;
const members = [listed(1n, ownUrl), listed(2n, otherUrl)];
const joining: FirstStart = { memberId: 1n, clusterId: 9n, bootstrap: undefined, firstPeers: members.slice(1) };

const changeAt = (index: number, type: ConfChangeType, nodeId: bigint) => {
  const context = encodeMember(members[Number(nodeId) - 1] ?? assert.fail());
  return createEntry(2, index, EntryType.ConfChange, encodeConfChange(createConfChange({ type, nodeId, context })));
};
const additions = [changeAt(1, ConfChangeType.AddNode, 1n), changeAt(2, ConfChangeType.AddNode, 2n)];
const requestAt = (index: number) => createEntry(2, index, EntryType.Normal, new Uint8Array(0));

class Directory {
  readonly disk = new MemoryDisk();
  readonly peers = new FakePeers({});
  readonly warnings: string[] = [];
  readonly deps = {
    ...memberDeps(this.disk),
    peerClient: this.peers.client,
    logger: { ...silentLogger, warn: (text: string, _?: LogFields) => void this.warnings.push(text) },
  };

  /** Opens the files, lets `use` change them, and closes them. */
  async open(flags: string[] = [], use?: (storage: MemberStorage) => Promise<void>, given?: FirstStart) {
    const tuning = { walShape: { segmentBytes: 16 * 1024 } };
    const config = { ...makeConfig(parseArguments(['--data-dir=/data', ...flags])), tuning };
    const storage = await openMemberStorage(this.deps, config, given);
    await use?.(storage);
    for (const file of [storage.skipped?.reader, storage.wal, storage.backend, storage.directory]) await file?.close();
    return storage;
  }

  /** Creates member 1, whose log adds the members 1 and 2 and has two more entries. Three entries are committed. */
  static async used(appliedIndex = 2, third = requestAt(3), snapshotIndex = 0): Promise<Directory> {
    const directory = new Directory();
    const fill = async ({ wal, backend, cluster }: MemberStorage) => {
      wal.append({ term: 2, vote: 0n, commit: 3 }, [...additions, third, requestAt(4)]);
      if (snapshotIndex > 0)
        await wal.saveSnapshot({
          index: snapshotIndex,
          term: 2,
          confState: { voters: [1n, 2n], learners: [], votersOutgoing: [], learnersNext: [], autoLeave: false },
        });
      await wal.sync();
      for (const { data } of additions) cluster.apply(decodeConfChange(data));
      backend.setConsistentIndex(appliedIndex, 2);
    };
    await directory.open([], fill, joining);
    return directory;
  }

  takeWarnings(): string {
    return this.warnings.splice(0).join('\n');
  }
}

test('a first start with peers has an unverified log, and is repeated only with the same identity', async () => {
  assert.equal((await new Directory().open()).logStatus.kind, 'complete');
  const directory = new Directory();
  const first = await directory.open([twoMembers]);
  assert.deepEqual([first.found, directory.takeWarnings()], ['empty', '']);
  directory.disk.crash(new SeededRandom(1), 'synced');
  for (const flag of ['--initial-cluster-token=other', `--initial-cluster=default=${ownUrl}`, '--autopilot'])
    await assert.rejects(directory.open([twoMembers, flag]), { code: 'member/unfinished-bootstrap' });
  const again = await directory.open([twoMembers]);
  assert.deepEqual(
    [again.memberId, again.bootstrap, again.firstPeers],
    [first.memberId, first.bootstrap, first.firstPeers],
  );
  assert.deepEqual(
    [again.logStatus.kind, directory.takeWarnings()],
    ['unverified', 'the first start was interrupted; bootstrapping once more'],
  );
});

test('an interrupted join asks the cluster again, and continues without peers only if no member responds', async () => {
  const directory = new Directory();
  const respond = (list: typeof members, cluster = '3.7.0') =>
    directory.peers.responses.set(otherUrl, {
      members: { clusterId: 9n, members: list },
      version: { server: '3.7.1', cluster },
    });
  const open = () => directory.open([twoMembers, '--initial-cluster-state=existing']);
  await assert.rejects(open(), { code: 'bootstrap/no-cluster' });
  assert.equal(await directory.disk.exists(layout.root), false);
  respond(members);
  await open();
  assert.deepEqual((await open()).firstPeers, joining.firstPeers);
  respond([listed(3n, ownUrl), ...joining.firstPeers]);
  await assert.rejects(open(), { code: 'member/unfinished-bootstrap' });
  respond(members, '3.8.0');
  await assert.rejects(open(), { code: 'bootstrap/incompatible' });
  directory.peers.responses.clear();
  const { memberId, firstPeers } = await open();
  assert.deepEqual([memberId, firstPeers], [1n, []]);
});

test('a restart has the log and the members at the index of the database, and removes leftovers', async () => {
  const directory = await Directory.used(1);
  const leftover = `${layout.snap}/tmp123`;
  await writeFileDurably(directory.disk, leftover, new Uint8Array(1));
  const { cluster, confState, raftStorage, firstPeers, found, doubtfulEntries } = await directory.open();
  assert.deepEqual([cluster.members, confState.voters, firstPeers], [members.slice(0, 1), [1n], []]);
  assert.deepEqual([raftStorage.lastIndex(), raftStorage.initialState().hardState.commit, found], [4, 3, 'complete']);
  assert.deepEqual(
    [await directory.disk.exists(leftover), doubtfulEntries, directory.takeWarnings()],
    [false, undefined, ''],
  );
  assert.equal(directory.peers.requests.length, 0);
});

test('a forced start durably commits the log, removes the other member and begins a new instance', async () => {
  const directory = await Directory.used();
  const forced = await directory.open([twoMembers, '--force-new-cluster']);
  assert.match(directory.takeWarnings(), /^forcing a new cluster from a log that may lack/);
  directory.disk.crash(new SeededRandom(1), 'synced');
  for (const { raftStorage, logStatus, found } of [forced, await directory.open()]) {
    const { type, nodeId } = decodeConfChange(raftStorage.entries(5, 6, 1_000)[0]?.data ?? assert.fail());
    assert.deepEqual([type, nodeId, raftStorage.initialState().hardState.commit], [ConfChangeType.RemoveNode, 2n, 5]);
    assert.deepEqual([logStatus.kind, found], ['complete', 'forced']);
  }
  assert.equal((await readInstanceRecord(directory.disk, layout))?.instance.origin, 'forced');
});

test('a forced start without data begins an empty cluster with a warning, but not beside other members', async () => {
  const [alone, founder] = [new Directory(), new Directory()];
  await alone.open(['--force-new-cluster']);
  assert.match(alone.takeWarnings(), /finds no data/);
  await founder.open([twoMembers]);
  await assert.rejects(founder.open([twoMembers, '--force-new-cluster']), { code: 'config/start' });
});

test('a removed member does not start, and its error has the URLs of the cluster', async () => {
  const directory = await Directory.used(3, changeAt(3, ConfChangeType.RemoveNode, 1n));
  await assert.rejects(directory.open(), { code: 'member/removed', data: [otherUrl] });
});

test('a database must lie between the snapshot and the end of the log, and a failed start keeps no lock', async () => {
  for (const [name, appliedIndex, fits] of [
    ['before the snapshot', 2, false],
    ['at the snapshot', 3, true],
    ['at the end of the log', 4, true],
    ['after the end of the log', 5, false],
  ] as const) {
    const directory = await Directory.used(appliedIndex, requestAt(3), 3);
    for (let attempt = 0; attempt < 2; attempt++) {
      if (fits) assert.equal((await directory.open()).snapshot.index, 3, name);
      else await assert.rejects(directory.open(), { code: 'member/database-mismatch' }, name);
    }
  }
});

test('a missing or empty database is rebuilt only from a log that has all entries', async () => {
  for (const isMissing of [true, false]) {
    for (const snapshotIndex of [0, 3]) {
      const directory = await Directory.used(3, requestAt(3), snapshotIndex);
      await directory.disk.remove(layout.database);
      if (!isMissing) await writeFileDurably(directory.disk, layout.database, new Uint8Array(0));
      if (snapshotIndex > 0)
        await assert.rejects(directory.open(), { code: isMissing ? 'member/no-database' : 'member/database-mismatch' });
      else
        assert.deepEqual(
          [(await directory.open()).cluster.members, /rebuilding/.test(directory.takeWarnings())],
          [[], isMissing],
        );
    }
  }
});

test('a received database is installed only in place of one that is older than its snapshot', async () => {
  const received = await (await Directory.used(3)).disk.readFile(layout.database);
  for (const [name, appliedIndex, expected] of [
    ['no database', undefined, 3],
    ['an older database', 2, 3],
    ['a newer database', 4, 4],
  ] as const) {
    const directory = await Directory.used(appliedIndex, requestAt(3), 3);
    if (appliedIndex === undefined) await directory.disk.remove(layout.database);
    await writeFileDurably(directory.disk, `${layout.snap}/0000000000000003.snap.db`, received);
    assert.equal((await directory.open()).backend.consistentIndex, expected, name);
    assert.equal((await directory.open()).backend.consistentIndex, expected, name);
  }
});

test('a first start replaces only the torn database of an earlier first start', async () => {
  for (const isTorn of [true, false]) {
    const directory = new Directory();
    await directory.open();
    await directory.disk.removeAll(layout.wal);
    if (isTorn)
      await writeFileDurably(
        directory.disk,
        layout.database,
        (await directory.disk.readFile(layout.database)).subarray(0, 8192),
      );
    assert.deepEqual(
      [(await directory.open()).found, /torn database/.test(directory.takeWarnings())],
      ['empty', isTorn],
    );
  }
  const directory = await Directory.used();
  await directory.disk.removeAll(layout.wal);
  await assert.rejects(directory.open(), { code: 'member/database-mismatch' });
});

test('a missing, an intact and an unreadable database have no bits to restore', async () => {
  const directory = await Directory.used();
  await writeFileDurably(directory.disk, '/data/other', new Uint8Array(20_000).fill(7));
  for (const path of ['/data/missing', layout.database, '/data/other'])
    assert.equal(await restoreFlippedBits(directory.deps, path), false);
  await directory.open();
});

test('a recovery forces the files of a stopped member, gives it new URLs, and closes the files', async () => {
  const directory = await Directory.used();
  const locked = await DataDirectory.open(directory.deps, layout);
  await forceStorage(directory.deps, makeConfig(parseArguments(['--data-dir=/data'])), locked, [otherUrl]);
  await locked.close();
  const changes = (await directory.open()).raftStorage.entries(5, 7, 1_000).map(({ data }) => decodeConfChange(data));
  assert.deepEqual(
    changes.map(({ type }) => type),
    [ConfChangeType.RemoveNode, ConfChangeType.UpdateNode],
  );
  assert.deepEqual(decodeMember(changes[1]?.context ?? assert.fail()).peerUrls, [otherUrl]);
});

test('a member with little memory keeps only the end of a long log, and still finds its members in the rest', async () => {
  const directory = await Directory.used();
  // The entry is a put with a field of 2 MiB.
  const data = new Uint8Array(5 + 2 ** 21);
  data.set([0x22, 0x80, 0x80, 0x80, 0x01]);
  await directory.open([], async ({ wal, backend }) => {
    wal.append(
      { term: 2, vote: 0n, commit: 9 },
      [5, 6, 7, 8, 9].map((index) => createEntry(2, index, EntryType.Normal, data)),
    );
    await wal.sync();
    backend.setConsistentIndex(9, 2);
  });
  const { raftStorage, skipped, snapshot, cluster, confState } = await directory.open(['--memory-limit=128MiB']);
  assert.ok(snapshot.index > 4);
  assert.deepEqual(
    [raftStorage.firstIndex(), raftStorage.lastIndex(), skipped?.snapshotIndex],
    [snapshot.index + 1, 9, 0],
  );
  assert.deepEqual([cluster.members, confState.voters], [members, [1n, 2n]]);
});
