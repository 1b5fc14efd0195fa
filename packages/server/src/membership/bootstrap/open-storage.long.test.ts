import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  type CrashMode,
  equalBytes,
  hasCode,
  MemoryDisk,
  readUint32LE,
  SeededRandom,
  utf8ToBytes,
} from '@quorate/base';
import { NodeClock } from '@quorate/base/node';
import { BucketId, openBackend } from '@quorate/storage';
import { type MemberConfig, makeConfig } from '../../config/config.ts';
import { parseArguments } from '../../config/parse.ts';
import { Member } from '../../member/member.ts';
import { put, until } from '../../testing/local-cluster.ts';
import { memberDeps } from '../../testing/member-deps.ts';
import { openMemberStorage } from './open-storage.ts';
import { FakePeers, listed } from './testing/peers.ts';

const clock = new NodeClock();
const database = '/data/member/snap/db';

function configOf(...flags: string[]): MemberConfig {
  return makeConfig(parseArguments(['--data-dir=/data', '--heartbeat-interval=10', '--election-timeout=50', ...flags]));
}

/** Starts a member once and stops it. */
async function startOnce(disk: MemoryDisk, config = configOf()): Promise<Member> {
  const member = await Member.open(memberDeps(disk), config);
  await member.start();
  await member.stop();
  return member;
}

/** Creates the log of a first start and crashes before the first entries are in it. */
async function interruptedBootstrap(mode: CrashMode = 'synced'): Promise<MemoryDisk> {
  const disk = new MemoryDisk();
  const member = await Member.open({ ...memberDeps(disk), onFatal() {} }, configOf());
  disk.crash(new SeededRandom(1), mode);
  // The member may fail because its files are gone. The stop only has to end its timers.
  await member.stop().catch(String);
  return disk;
}

/** Sets the consistent index of the database without starting a member. */
async function setDatabaseIndex(disk: MemoryDisk, index: number): Promise<void> {
  const backend = await openBackend({ disk, clock }, database, { onFatal: (error) => assert.fail(String(error)) });
  backend.setConsistentIndex(index, 2);
  await backend.close();
}

test('a first start that was interrupted before its entries were durable is repeated', async () => {
  for (const mode of ['process', 'synced', 'torn'] as const) {
    const disk = await interruptedBootstrap(mode);
    const member = await startOnce(disk);
    assert.equal(member.cluster.members.length, 1);
    const again = await startOnce(disk);
    assert.equal(again.memberId, member.memberId);
  }
});

test('an interrupted first start is not repeated with another identity', async () => {
  const disk = await interruptedBootstrap();
  const rejection = { code: 'member/unfinished-bootstrap' };
  await assert.rejects(Member.open(memberDeps(disk), configOf('--initial-cluster-token=other')), rejection);
  // The rejected start has left no file open and changed nothing.
  await startOnce(disk);
});

test('a database that is ahead of the log, or has no log, is rejected', async () => {
  const disk = new MemoryDisk();
  await startOnce(disk);
  await disk.removeAll('/data/member/wal');
  for (let attempt = 0; attempt < 2; attempt++) {
    await assert.rejects(Member.open(memberDeps(disk), configOf()), { code: 'member/database-mismatch' });
  }
  assert.equal(await disk.exists('/data/member/wal'), false);
  const other = new MemoryDisk();
  await startOnce(other);
  await setDatabaseIndex(other, 1000);
  await assert.rejects(Member.open(memberDeps(other), configOf()), { code: 'member/database-mismatch' });
});

test('a first start replaces the torn database of an earlier first start', async () => {
  const disk = new MemoryDisk();
  await disk.makeDirectory('/data/member/snap');
  await (await openBackend({ disk, clock }, database, { onFatal: assert.ifError })).close();
  const file = await disk.open(database, { write: true });
  await file.truncate(8192);
  await file.close();
  assert.equal((await startOnce(disk)).revision(), 1);
});

test('a database that is missing, empty or older than the snapshot is rejected', async () => {
  const disk = new MemoryDisk();
  const config = configOf('--snapshot-count=1');
  await startOnce(disk, config);
  await startOnce(disk, config);
  await setDatabaseIndex(disk, 1);
  // Operators search for etcd's words.
  const words = /^failed to find database snapshot file \(snap: snapshot file doesn't exist\): database file/;
  await assert.rejects(openMemberStorage(memberDeps(disk), config), {
    code: 'member/database-mismatch',
    message: words,
  });
  await disk.remove(database);
  await assert.rejects(openMemberStorage(memberDeps(disk), config), { code: 'member/no-database', message: words });
  await (await disk.open(database, { write: true, create: true })).close();
  await assert.rejects(openMemberStorage(memberDeps(disk), config), {
    code: 'member/database-mismatch',
    message: words,
  });
});

/** Writes a copy of the database to the path of a received snapshot that is not installed yet. @returns its path. */
async function receiveDatabase(disk: MemoryDisk): Promise<string> {
  const names = await disk.list('/data/member/snap');
  const newest = names
    .filter((name) => name.endsWith('.snap'))
    .sort()
    .at(-1) as string;
  const path = `/data/member/snap/${newest.slice(17, 33)}.snap.db`;
  const file = await disk.open(path, { write: true, create: true });
  await file.write([await disk.readFile(database)], 0);
  await file.close();
  return path;
}

test('after a crash the next start installs a received database', async () => {
  for (const hasDatabase of [true, false]) {
    const disk = new MemoryDisk();
    const config = configOf('--snapshot-count=1');
    await startOnce(disk, config);
    await startOnce(disk, config);
    const received = await receiveDatabase(disk);
    if (hasDatabase) await setDatabaseIndex(disk, 1);
    else await disk.remove(database);
    const member = await startOnce(disk, config);
    assert.equal(member.cluster.members.length, 1);
    assert.equal(await disk.exists(received), false);
    assert.equal(await disk.exists(database), true);
  }
});

test('a member that was removed, or is older than the cluster version, does not start', async () => {
  const buckets = [
    ['member/removed', BucketId.membersRemoved, (id: bigint) => id.toString(16), 'removed'],
    ['member/version-too-high', BucketId.cluster, () => 'clusterVersion', '3.8.0'],
  ] as const;
  for (const [code, bucket, key, value] of buckets) {
    const disk = new MemoryDisk();
    const member = await Member.open(memberDeps(disk), configOf());
    await member.start();
    // From this version on the database contains the membership.
    await until(() => member.storageVersion() === '3.7.0');
    await member.stop();
    const backend = await openBackend({ disk, clock }, database, { onFatal: (error) => assert.fail(String(error)) });
    backend.put(bucket, utf8ToBytes(key(member.memberId)), utf8ToBytes(value));
    await backend.close();
    await assert.rejects(Member.open(memberDeps(disk), configOf()), { code });
  }
});

test('a joining member starts with its ids only, and joins again if its first attempt failed', async () => {
  const url = 'http://localhost:2380';
  const other = 'http://localhost:2381';
  const members = [listed(5n, other, { name: 'x' }), listed(6n, url)];
  const version = { server: '3.7.1', cluster: '3.7.0' };
  const peers = new FakePeers({ [other]: { members: { clusterId: 9n, members }, version } });
  const config = configOf('--initial-cluster-state=existing', `--initial-cluster=default=${url},x=${other}`);
  const disk = new MemoryDisk();
  const open = () => openMemberStorage({ ...memberDeps(disk), peerClient: peers.client }, config);
  for (const isReachable of [true, true, false]) {
    if (!isReachable) peers.responses.clear();
    const storage = await open();
    assert.deepEqual([storage.memberId, storage.clusterId, storage.bootstrap], [6n, 9n, undefined]);
    assert.deepEqual(storage.firstPeers, isReachable ? [members[0]] : []);
    assert.deepEqual([storage.confState.voters, storage.raftStorage.lastIndex()], [[], 0]);
    for (const file of [storage.wal, storage.backend, storage.directory]) await file.close();
  }
});

test('a first start does not delete the files in a mistyped directory of the log', async () => {
  const disk = new MemoryDisk();
  await disk.makeDirectory('/home/photos');
  await assert.rejects(startOnce(disk, configOf('--wal-dir=/home')), /\/home contains photos/);
  assert.deepEqual(await disk.list('/home'), ['photos']);
});

test('a log whose damage hides applied entries is rejected before its end is cut off', async () => {
  const disk = new MemoryDisk();
  await startOnce(disk);
  const path = '/data/member/wal/0000000000000000-0000000000000000.wal';
  const file = await disk.open(path, { write: true });
  await file.truncate(4096);
  const whole = await disk.readFile(path);
  let frame = 0;
  for (let i = 0; i < 4; i++) frame += 8 + 8 * Math.ceil(readUint32LE(whole, frame) / 8);
  // The first length looks like the end of the log, and the second like a torn record.
  for (const length of [new Uint8Array(8), Uint8Array.of(0, 0, 0, 1)]) {
    await file.write([length], frame);
    const damaged = await disk.readFile(path);
    await assert.rejects(openMemberStorage(memberDeps(disk), configOf()), {
      code: /^(wal\/corrupt|member\/database-mismatch)$/,
    });
    assert.ok(equalBytes(await disk.readFile(path), damaged));
  }
  await file.write([whole], 0);
  await file.close();
  await startOnce(disk);
});

test('a member changes no file of the directory that has replaced its own, and its own one starts again', async () => {
  // The first run begins a segment after the replacement, and the second one saves a snapshot.
  for (const [segmentBytes, snapshotCount] of [
    [4096, 1000],
    [1_000_000, 1],
  ] as const) {
    const disk = new MemoryDisk();
    await startOnce(disk);
    await disk.rename('/data', '/other');
    const listOther = (root: string) => Promise.all(['wal', 'snap'].map((name) => disk.list(`${root}/member/${name}`)));
    const before = await listOther('/other');
    const errors: unknown[] = [];
    const deps = { ...memberDeps(disk), onFatal: (error: unknown) => errors.push(error) };
    const config = configOf(`--snapshot-count=${snapshotCount}`);
    const member = await Member.open(deps, { ...config, tuning: { walShape: { segmentBytes } } });
    await member.start();
    await disk.rename('/data', '/own');
    await disk.rename('/other', '/data');
    while (errors.length === 0) await put(member, 'key', 'x'.repeat(1000)).catch(() => {});
    await member.stop();
    assert.ok(hasCode(errors[0], 'member/directory-lost'), String(errors[0]));
    assert.deepEqual(await listOther('/data'), before);
    await disk.removeAll('/data');
    await disk.rename('/own', '/data');
    await startOnce(disk);
  }
});

test('a member with little memory starts from the end of a long log, with its keys and its members', async () => {
  const disk = new MemoryDisk();
  const first = await Member.open(memberDeps(disk), configOf());
  await first.start();
  for (let i = 0; i < 20; i++) await put(first, `k${i}`, 'v'.repeat(1_000_000));
  await first.stop();
  const small = configOf('--memory-limit=128MiB');
  const second = await Member.open(memberDeps(disk), small);
  await second.start();
  await put(second, 'last', 'v');
  assert.equal(second.store.keyCount, 21);
  assert.deepEqual(second.cluster.members, first.cluster.members);
  await second.stop();
  const { raftStorage, wal, backend, directory } = await openMemberStorage(memberDeps(disk), small);
  assert.ok(raftStorage.lastIndex() - raftStorage.firstIndex() < 16, `the log begins at ${raftStorage.firstIndex()}`);
  for (const file of [wal, backend, directory]) await file.close();
});
