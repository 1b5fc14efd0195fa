import assert from 'node:assert/strict';
import { test } from 'node:test';
import { CodedError, crc32c, utf8ToBytes } from '@quorate/base';
import { ManualClock } from '@quorate/base/testing';
import { readSavedIndex } from '@quorate/bbolt';
import { watchedDeps } from '../testing/watched-disk.ts';
import { openBackend } from './bbolt-backend.ts';
import { BucketId } from './bucket-id.ts';
import { damagedPageIn } from './file-protection.ts';

const keep = { ageMs: 1000, bytesMax: 1e6 };
const revisions = [
  [2, 0],
  [3, 0],
  [3, 1],
  [3, 2],
  [4, 0],
  [5, 0],
] as const;
const valueFor = (name: string) => utf8ToBytes(`<${name}>`.padEnd(800, '.'));

/** Opens a backend in which each revision has a leaf of its own. */
async function newBackend() {
  const deps = watchedDeps(new ManualClock({ turns: 'automatic' }));
  const fatal: unknown[] = [];
  const options = { checksums: true, pageSize: 1024, cacheBytesMax: 0, onFatal: (error: unknown) => fatal.push(error) };
  const open = async () => {
    const backend = await openBackend(deps, '/db', options);
    const protection = backend.protection ?? assert.fail();
    protection.start(keep);
    return { backend, protection };
  };
  const damage = async (name: string) =>
    deps.disk.rot('/db', Buffer.from(await deps.disk.readFile('/db')).indexOf(`<${name}>`), 3);
  const opened = await open();
  for (const [main, sub] of revisions) opened.backend.putRevision(main, sub, false, valueFor(`${main}/${sub}`));
  opened.backend.put(BucketId.lease, utf8ToBytes('lease'), valueFor('lease'));
  opened.backend.setConsistentIndex(5, 2, valueFor('request'));
  await opened.backend.commit();
  return { ...deps, ...opened, fatal, open, damage };
}

test('a commit is marked with its last request that has data, also after a defragmentation', async () => {
  const { backend, protection, disk, clock } = await newBackend();
  backend.setConsistentIndex(6, 2, new Uint8Array(0));
  backend.setConsistentIndex(7, 2);
  await backend.commit();
  const mark = { index: 5, checksum: crc32c(0, valueFor('request')) };
  assert.deepEqual([protection.mark, protection.keptIndex], [mark, 0]);
  await disk.remove('/db.checksums');
  await backend.defragment();
  await clock.settleAsync();
  assert.deepEqual([protection.mark, protection.keptIndex, await readSavedIndex(disk, '/db')], [mark, 5, 5]);
});

test('held commits stay, and a file that has lost commits shows their indexes', async () => {
  const { backend, protection, disk, clock, open } = await newBackend();
  const old = await disk.readFile('/db');
  const kept: number[] = [];
  for (const index of [6, 7, 8, 9]) {
    protection.holdKeptCommits(index < 8);
    clock.skip(1000);
    backend.setConsistentIndex(index, 2, valueFor('request'));
    await backend.commit();
    kept.push(protection.keptIndex);
  }
  assert.deepEqual(kept, [0, 0, 0, 7]);
  await backend.close();
  await disk.put('/db', old);
  const { mark, durableIndex, checkpointIndex } = (await open()).protection;
  assert.deepEqual([mark.index, durableIndex, checkpointIndex], [5, 9, 9]);
});

test('a hole has exactly the revisions of its page, and its drop is durable', async () => {
  const { backend: first, damage, disk, open } = await newBackend();
  await first.close();
  const { backend, protection } = await open();
  for (const name of ['2/0', '3/1', '5/0']) await damage(name);
  assert.throws(() => backend.checkRevision?.(3, 1), { code: 'bbolt/corrupt' });
  backend.checkRevision?.(3, 2);
  const holes = await protection.findHoles();
  assert.deepEqual(
    holes.map((hole) => [hole.firstMain, hole.lastMain, revisions.filter(([main, sub]) => hole.has(main, sub))]),
    [
      [2, 2, [[2, 0]]],
      [3, 3, [[3, 1]]],
      [5, Number.POSITIVE_INFINITY, [[5, 0]]],
    ],
  );
  assert.equal(protection.damagedPages.length, 3);
  backend.putRevision(6, 0, false, valueFor('6/0'));
  for (const hole of holes) assert.deepEqual([await hole.drop(), await hole.drop()], [true, false]);
  assert.deepEqual([protection.damagedPages, backend.getRevision(3, 1), backend.pendingBytes()], [[], undefined, 0]);
  disk.losePower();
  const found: string[] = [];
  (await open()).backend.scanRevisions(0, 0, 9, (main, sub) => found.push(`${main}/${sub}`) > 0);
  assert.deepEqual(found, ['3/0', '3/2', '4/0', '6/0']);
});

test('a failed drop stops the backend', async () => {
  const { protection, damage, disk, fatal } = await newBackend();
  await damage('4/0');
  const [hole = assert.fail()] = await protection.findHoles();
  disk.fail('datasync', '/db');
  await assert.rejects(hole.drop(), { code: 'backend/failed' });
  assert.equal(fatal.length, 1);
});

test('the opening finds damage in a plain bucket, and leaves the revisions to their reader', async () => {
  const { backend, damage, open, disk } = await newBackend();
  await backend.close();
  await damage('4/0');
  await (await open()).backend.close();
  await damage('lease');
  await assert.rejects(open(), { code: 'bbolt/corrupt' });
  assert.deepEqual(disk.openPaths, []);
});

test('a damaged page is found among the causes of an error', () => {
  const page = new CodedError('bbolt/corrupt', 'page 5');
  assert.equal(damagedPageIn(new Error('outer', { cause: new Error('inner', { cause: page }) })), page);
  assert.equal(damagedPageIn(new Error('outer', { cause: 'text' })), undefined);
});
