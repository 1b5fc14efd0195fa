import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Deferred, type DiskFile, MemoryDisk } from '@quorate/base';
import { ManualClock } from '@quorate/base/testing';
import { PageBuffers } from './page-buffers.ts';
import { writePages } from './write-pages.ts';

const pageSize = 512;
const scattered = Array.from({ length: 1000 }, (_, i) => ({ id: 2 * i, bytes: new Uint8Array(pageSize).fill(i) }));

/** Writes the pages to a disk that completes its writes once in each turn of the event loop. */
async function writeInTurns(failingId?: number) {
  const [disk, clock] = [new MemoryDisk(), new ManualClock()];
  const file = await disk.open('/db', { write: true, create: true });
  const running: (() => void)[] = [];
  const write: DiskFile['write'] = async (chunks, position) => {
    if (position / pageSize === failingId) throw new Error('failed');
    await new Promise<void>((resolve) => running.push(resolve));
    await file.write(chunks, position);
  };
  const datasync = async () => assert.equal(running.length, 0);
  let outcome: string | undefined;
  writePages(clock, { write, datasync } as DiskFile, pageSize, scattered).then(
    () => (outcome = 'written'),
    (error) => (outcome = `${error.message} with ${running.length} running`),
  );
  const writesByTurn: number[] = [];
  for (await clock.turnAsync(); outcome === undefined; await clock.turnAsync()) {
    writesByTurn.push(running.length);
    for (const complete of running.splice(0)) complete();
  }
  return { outcome, writesByTurn, bytes: await disk.readFile('/db') };
}

test('scattered pages need few turns of the event loop, and the first write runs alone', async () => {
  const { outcome, writesByTurn, bytes } = await writeInTurns();
  assert.deepEqual([outcome, writesByTurn[0]], ['written', 1]);
  assert.ok(writesByTurn.length < 100, `${writesByTurn.length} turns`);
  for (const page of scattered) assert.equal(bytes[page.id * pageSize], page.bytes[0]);
});

test('a failed write is reported only when the other writes have ended', async () => {
  assert.equal((await writeInTurns(200)).outcome, 'failed with 0 running');
});

/** Writes four pages of 4 MiB. The first sync ends with `firstSync`, and all other calls end at once. */
function writeLargeCommit(firstSync: Promise<void>) {
  const calls: string[] = [];
  const write: DiskFile['write'] = async () => void calls.push('write');
  const datasync = async () => (calls.push('sync') === 2 ? firstSync : undefined);
  const bytes = new Uint8Array(4 * 1024 * 1024);
  const pages = [0, 1, 2, 3].map((i) => ({ id: (i * bytes.length) / pageSize, bytes }));
  const clock = new ManualClock();
  return { calls, clock, written: writePages(clock, { write, datasync } as DiskFile, pageSize, pages) };
}

test('a large commit syncs while it writes, and after its last write', async () => {
  const { calls, written } = writeLargeCommit(Promise.resolve());
  await written;
  assert.match(calls.join(' '), /^write sync .* sync .*write sync$/);
});

test('a slow sync delays no write of a large commit, and its failure fails the commit', async () => {
  const firstSync = new Deferred();
  const { calls, clock, written } = writeLargeCommit(firstSync.promise);
  await clock.turnAsync();
  assert.equal(calls.join(' '), 'write sync write write write sync');
  firstSync.reject(new Error('lost'));
  await assert.rejects(written, /lost/);
});

test('the pages of a commit do not overlap, and the next commit uses their memory again', () => {
  const buffers = new PageBuffers();
  const commit = () => {
    const pages = Array.from({ length: 200 }, (_, i) => buffers.take(4096).fill(i));
    for (const [i, page] of pages.entries()) assert.deepEqual([page[0], page.at(-1)], [i, i]);
    buffers.release();
    return pages.map(({ buffer }) => buffer);
  };
  const first = new Set(commit());
  assert.ok(commit().every((buffer) => first.has(buffer)));
});
