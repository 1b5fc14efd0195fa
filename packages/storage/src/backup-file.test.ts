import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import { test } from 'node:test';
import { copyFile, copySnapshot, verifySnapshotDigest } from './backup-file.ts';
import { WatchedDisk } from './testing/watched-disk.ts';

function sha256() {
  const hash = createHash('sha256');
  return { update: (bytes: Uint8Array) => void hash.update(bytes), finish: () => hash.digest() };
}

const database = Buffer.alloc(1024, 'database');
const withDigest = (bytes: Buffer) => Buffer.concat([bytes, createHash('sha256').update(bytes).digest()]);
const codeOf = ({ code }: { code: string }) => code;

async function depsWith(content: Uint8Array) {
  const disk = new WatchedDisk();
  await disk.put('/from', content);
  return { disk, sha256 };
}

test('a snapshot needs its right digest, unless the caller skips the check', async () => {
  const cases: [name: string, Buffer, verified: unknown, copied: unknown, databaseBytes: number][] = [
    ['the right digest', withDigest(database), true, undefined, 1024],
    ['an empty database with its digest', withDigest(Buffer.alloc(0)), true, undefined, 0],
    ['a wrong digest', Buffer.concat([database, Buffer.alloc(32)]), 'restore/checksum', 'restore/checksum', 1024],
    ['no digest', database, false, 'restore/no-checksum', 1024],
    ['a truncated file', database.subarray(0, 1000), 'restore/truncated', 'restore/no-checksum', 1000],
  ];
  for (const [name, content, verified, copied, databaseBytes] of cases) {
    const deps = await depsWith(content);
    assert.equal(await verifySnapshotDigest(deps, '/from').catch(codeOf), verified, name);
    assert.equal(await copySnapshot(deps, '/from', '/checked', {}).catch(codeOf), copied, name);
    await copySnapshot(deps, '/from', '/to', { skipsHashCheck: true });
    assert.ok(database.subarray(0, databaseBytes).equals(await deps.disk.readFile('/to')), name);
    assert.deepEqual(deps.disk.openPaths, [], name);
  }
});

test('a copy reports its progress by the megabyte, and fails if the snapshot becomes shorter', async () => {
  for (const size of [2 ** 21, 2 ** 21 + 512]) {
    const content = Buffer.alloc(size, 'eleven byte');
    const deps = await depsWith(withDigest(content));
    const progress: number[] = [];
    await copySnapshot(deps, '/from', '/to', { onProgress: (copied, total) => progress.push(total - copied) });
    assert.deepEqual(progress, size === 2 ** 21 ? [2 ** 20, 0] : [2 ** 20 + 512, 512, 0]);
    assert.ok(content.equals(await deps.disk.readFile('/to')));
    deps.disk.onOperation = (operation) => void (operation === 'create' && deps.disk.cut('/from', size - 1));
    await assert.rejects(copySnapshot(deps, '/from', '/other', {}), { code: 'restore/truncated' });
  }
});

test('the copy of a file replaces a longer one durably, and lacks the digest only if it is a database', async () => {
  const snapshot = withDigest(database);
  for (const [name, content, options, expected] of [
    ['a snapshot as a plain file', snapshot, undefined, snapshot],
    ['a snapshot as a database', snapshot, { isDatabase: true }, database],
    ['a database without a digest', database, { isDatabase: true }, database],
  ] as const) {
    const { disk } = await depsWith(content);
    await disk.put('/to', Buffer.alloc(5000));
    await copyFile(disk, '/from', '/to', options);
    assert.deepEqual(disk.openPaths, [], name);
    disk.losePower();
    assert.ok(expected.equals(await disk.readFile('/to')), name);
  }
});
