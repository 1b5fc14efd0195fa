import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import { test } from 'node:test';
import { etcdserverpb, membershippb } from '@quorate/api';
import { MemoryDisk, utf8ToBytes } from '@quorate/base';
import { createEntry, EntryType } from '@quorate/raft';
import { checkLogVersion } from '@quorate/recovery';
import { BucketId, openBackend, type PlainBucketId, Wal } from '@quorate/storage';
import { makeConfig } from '../../config/config.ts';
import { parseArguments } from '../../config/parse.ts';
import { Member } from '../../member/member.ts';
import { memberDeps } from '../../testing/member-deps.ts';

const [snap, wal] = ['/data/member/snap', '/data/member/wal'];
const flags = ['--data-dir=/data', '--heartbeat-interval=10', '--election-timeout=50'];

function open(disk: MemoryDisk, ...more: string[]): Promise<Member> {
  const tuning = { walShape: { segmentBytes: 64 * 1024 } };
  return Member.open(memberDeps(disk), { ...makeConfig(parseArguments([...flags, ...more])), tuning });
}

async function usedDisk(): Promise<MemoryDisk> {
  const disk = new MemoryDisk();
  const member = await open(disk);
  await member.start();
  await member.stop();
  return disk;
}

async function store(disk: MemoryDisk, bucket: PlainBucketId, key: string, value: string): Promise<void> {
  const backend = await openBackend(memberDeps(disk), `${snap}/db`, { onFatal: (error) => assert.fail(String(error)) });
  backend.put(bucket, utf8ToBytes(key), utf8ToBytes(value));
  await backend.close();
}

async function writeUnknown(disk: MemoryDisk, path: string, position = 0): Promise<void> {
  const file = await disk.open(path, { write: true, create: true });
  await file.write([utf8ToBytes('another format')], position);
  await file.close();
}

async function checksums(disk: MemoryDisk): Promise<Record<string, string>> {
  const all: Record<string, string> = {};
  for (const directory of [snap, wal])
    for (const name of await disk.list(directory))
      all[name] = createHash('sha1')
        .update(await disk.readFile(`${directory}/${name}`))
        .digest('hex');
  return all;
}

async function assertRejected(disk: MemoryDisk, message: RegExp): Promise<void> {
  const before = await checksums(disk);
  for (const more of [[], ['--force-new-cluster']]) {
    const opened = open(disk, ...more).then((member) => member.stop());
    await assert.rejects(opened, { code: 'member/version-too-high', message });
  }
  assert.deepEqual(await checksums(disk), before);
}

function versionEntry(index: number, ver: string, term = 1) {
  const clusterVersionSet = membershippb.ClusterVersionSetRequest.create({ ver });
  const { create, encode } = etcdserverpb.InternalRaftRequest;
  return createEntry(term, index, EntryType.Normal, encode(create({ clusterVersionSet })));
}

test('a member rejects a database with a newer cluster version or storage version, and names the version', async () => {
  for (const [bucket, key, version, message] of [
    [BucketId.cluster, 'clusterVersion', '3.8.0', /^invalid downgrade; .* 3\.8\.0\. The data is from etcd 3\.8,/],
    [BucketId.meta, 'storageVersion', '3.10.0', /from etcd 3\.10,/],
  ] as const) {
    const disk = await usedDisk();
    await store(disk, bucket, key, version);
    await assertRejected(disk, message);
  }
});

test('a member does not take the unknown files of a newer release for damage or for leftovers', async () => {
  const disk = await usedDisk();
  await store(disk, BucketId.meta, 'storageVersion', '3.8.0');
  for (const name of ['0000000000000002-0000000000000009.snap', 'tmp1', 'db.tmp.1'])
    await writeUnknown(disk, `${snap}/${name}`);
  await writeUnknown(disk, `${wal}/0000000000000000-0000000000000000.wal`);
  await assertRejected(disk, /from etcd 3\.8,/);
  await assert.rejects(open(disk, '--wal-dir=/other'), { code: 'member/version-too-high' });
});

test('a member rejects a newer version that only the log has, and does not cut off the torn end of the log', async () => {
  const disk = await usedDisk();
  const { wal: log } = await Wal.open(memberDeps(disk), { directory: wal, segmentBytes: 64 * 1024 });
  log.append(undefined, [versionEntry(log.lastIndex + 1, '3.8.0', log.hardState.term)]);
  await log.sync();
  const end = log.offset;
  await log.close();
  await writeUnknown(disk, `${wal}/0000000000000000-0000000000000000.wal`, end + 8);
  await assertRejected(disk, /from etcd 3\.8,/);
});

test('the check of the log ignores a version that a downgrade has replaced, and entries that it cannot decode', () => {
  const entries = [
    versionEntry(1, '3.8.0'),
    createEntry(1, 2, EntryType.Normal, Uint8Array.of(0xff)),
    versionEntry(3, '3.7.0'),
  ];
  checkLogVersion(entries, 1);
  assert.throws(() => checkLogVersion(entries, 0), { code: 'member/version-too-high' });
});
