import assert from 'node:assert/strict';
import { test } from 'node:test';
import { latin1ToBytes, MemoryDisk, SeededRandom, silentLogger } from '@quorate/base';
import { ManualClock } from '@quorate/base/testing';
import { readChecksumRecords, readSavedIndex } from './checksum-records.ts';
import { Database } from './database.ts';
import type { DatabaseOptions } from './database-options.ts';
import { copyCommit, findCommits } from './intact-commits.ts';
import { diskWith, emptySlot, keysIn, leaf, pageSize, samplePages } from './testing/raw-pages.ts';

/** A file whose commits each add their mark as a key. */
class History {
  readonly warnings: string[] = [];
  readonly clock = new ManualClock({ turns: 'automatic' });
  readonly disk = new MemoryDisk();
  readonly logger = { ...silentLogger, warn: (message: string) => void this.warnings.push(message) };
  database!: Database;

  async open(options: DatabaseOptions = { checksums: true }, bytesMax = 1e6): Promise<boolean> {
    await this.database?.close();
    this.database = await Database.open(this, '/db', { pageSize, ...options });
    return this.database.saveChecksums('/db', { ageMs: 1000, bytesMax });
  }

  async commit(...indexes: number[]): Promise<number> {
    for (const index of indexes) {
      const transaction = this.database.beginWrite();
      transaction.createBucketIfMissing(latin1ToBytes('b')).put(latin1ToBytes(`${index}`), new Uint8Array(0));
      transaction.mark = { index, checksum: 7 };
      await transaction.commit();
    }
    return this.database.marks.oldest.index;
  }

  async found(): Promise<string[]> {
    await this.database.close();
    return (await findCommits(this, '/db')).map(({ meta, isIntact, isCurrent, isRecorded }) =>
      [meta.txid, isIntact && 'intact', isCurrent && 'current', isRecorded && 'recorded'].filter(Boolean).join(' '),
    );
  }

  async recordedTxids(): Promise<number[]> {
    return (await readChecksumRecords(this.disk, '/db')).map(({ meta }) => meta.txid);
  }
}

async function historyOf(...indexes: number[]): Promise<History> {
  const history = new History();
  history.clock.skip(5000);
  assert.equal(await history.open(), false);
  await history.commit(...indexes);
  return history;
}

test('a newer commit is kept after the age limit, unless the kept commits are held', async () => {
  const history = await historyOf(1);
  const oldest: number[] = [];
  for (const [index, afterMs] of [1000, 999, 1, 1000, 1000].entries()) {
    history.clock.skip(afterMs);
    history.database.holdKeptCommits(index === 3);
    oldest.push(await history.commit(index + 2));
  }
  assert.deepEqual(oldest, [0, 0, 1, 1, 3]);
  const { heldPages } = history.database.stats();
  assert.equal(await history.open(), true);
  assert.deepEqual([history.database.marks.oldest.index, history.database.stats().heldPages], [3, heldPages]);
  await history.open({ checksums: true }, 2 * pageSize);
  assert.equal(await history.commit(7), 3);
  await history.open({ checksums: true }, 2 * pageSize - 1);
  assert.equal(await history.commit(8), 5);
  await history.database.dropKeptCommits('/db');
  assert.deepEqual([history.database.marks.oldest.index, history.database.stats().heldPages], [8, 0]);
});

test('a commit inherits the last mark only if its program has asked for checksums', async () => {
  const history = await historyOf(5);
  for (const [options, index] of [
    [{ checksums: true }, 5],
    [{}, 0],
  ] as const) {
    await history.open(options);
    await history.database.beginWrite().commit();
    assert.equal(history.database.marks.last.index, index);
  }
});

test('each series of failed saves causes one warning, and the next save writes the whole file', async () => {
  const history = await historyOf(1);
  const { disk } = history;
  for (const round of [1, 2]) {
    disk.onOperation = (operation, path) => (operation === 'write' && path !== '/db' ? 'no-space' : undefined);
    await history.commit(10 * round, 10 * round + 1);
    assert.deepEqual(
      [history.warnings.length, history.database.saveChecksums('/db', { ageMs: 0, bytesMax: 0 })],
      [round, false],
    );
    disk.onOperation = undefined;
    await history.commit(10 * round + 2);
    assert.deepEqual(await history.recordedTxids(), [1, 3 * round + 1, 3 * round + 2]);
  }
  disk.crash(new SeededRandom(1), 'synced');
  assert.deepEqual(await history.recordedTxids(), [1, 7, 8]);
});

test('a commit replaces the records of commits that the database has lost', async () => {
  const history = await historyOf(1);
  const old = await history.disk.readFile('/db');
  await history.commit(2, 3, 4);
  history.disk.damage('/db', 0, old);
  await history.open();
  await history.commit(9);
  assert.deepEqual([await history.recordedTxids(), await readSavedIndex(history.disk, '/db')], [[1, 2, 3], 9]);
});

test('the saved index comes from any intact record, also after a damaged one', async () => {
  const history = await historyOf(1, 5, 3);
  const { disk } = history;
  const ends = (await readChecksumRecords(disk, '/db')).map(({ end }) => end);
  disk.rot('/db.checksums', (ends[1] as number) - 1, 1);
  assert.deepEqual([await history.recordedTxids(), await readSavedIndex(disk, '/db')], [[1], 5]);
  disk.cut('/db.checksums', ends[2] as number);
  assert.equal(await readSavedIndex(disk, '/db'), 5);
  disk.cut('/db.checksums', (ends[2] as number) - 1);
  assert.deepEqual([await readSavedIndex(disk, '/db'), await readSavedIndex(disk, '/missing')], [0, 0]);
  disk.stop();
  await assert.rejects(readSavedIndex(disk, '/db'), { code: 'io/stopped' });
});

test('the search for commits tells which ones are intact, current and recorded', async () => {
  const history = await historyOf(1, 2, 3);
  const { disk } = history;
  const { rootId } = history.database.beginRead().meta;
  // The last commit has reused the page of the first one, and the empty database is kept.
  assert.deepEqual(await history.found(), [
    '4 intact current recorded',
    '3 intact recorded',
    '2 recorded',
    '1 intact recorded',
  ]);
  await disk.rename('/db.checksums', '/aside');
  assert.deepEqual(await history.found(), ['4 intact current']);
  disk.rot('/db', rootId * pageSize + 900, 3);
  assert.deepEqual(await history.found(), ['4 current', '3 intact']);
  await disk.rename('/aside', '/db.checksums');
  disk.cut('/db', 4 * pageSize);
  assert.deepEqual(await history.found(), ['4 recorded', '3 recorded', '2 recorded', '1 intact recorded']);
  for (const id of [0, 1]) disk.damage('/db', id * pageSize, emptySlot());
  assert.equal((await history.found()).at(-1), '1 intact recorded');
});

test('without a stamp, the older meta page is no candidate', async () => {
  const deps = { disk: await diskWith(samplePages()), clock: new ManualClock() };
  deps.disk.damage('/db', 3 * pageSize, leaf(3, 'b', 'a'));
  assert.deepEqual(
    (await findCommits(deps, '/db')).map(({ meta, isIntact }) => [meta.txid, isIntact]),
    [[2, false]],
  );
  await Database.open(deps, '/db', { lockTimeoutMs: 0 });
  await assert.rejects(findCommits(deps, '/db'), { code: 'bbolt/timeout' });
});

test('the copy of a commit is durable and has its whole length, although the file has lost free pages', async () => {
  const deps = { disk: await diskWith(samplePages()), clock: new ManualClock() };
  deps.disk.cut('/db', 9 * pageSize);
  const [{ meta, isIntact, isCurrent } = assert.fail()] = await findCommits(deps, '/db');
  assert.deepEqual([isIntact, isCurrent], [true, false]);
  await copyCommit(deps, '/db', meta, '/copy');
  await assert.rejects(copyCommit(deps, '/db', meta, '/copy'), { code: 'disk/exists' });
  await deps.disk.syncDirectory('/');
  deps.disk.crash(new SeededRandom(1), 'synced');
  assert.equal(keysIn(await Database.open(deps, '/copy')), 'a b m n o t u');
});
