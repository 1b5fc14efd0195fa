import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type DiskFile, MemoryDisk, SeededRandom, utf8FromBytes, utf8ToBytes } from '@quorate/base';
import { NodeClock } from '@quorate/base/node';
import { withoutParities } from '@quorate/harness';
import { Database } from './database.ts';
import type { DatabaseOptions } from './database-options.ts';
import { copyCommit, findCommits } from './intact-commits.ts';
import { appendRun } from './page-checksums.ts';

const pageSize = 1024;
const bucketName = utf8ToBytes('bucket');
const corrupt = { code: 'bbolt/corrupt' };
const keyOf = (i: number) => utf8ToBytes(`key-${String(i).padStart(4, '0')}`);

/** A file whose keys get the number of each commit as their values. */
class Store {
  readonly disk = new MemoryDisk();
  nowMs = 0;
  readonly deps = { disk: this.disk, clock: Object.assign(new NodeClock(), { nowMs: () => this.nowMs }) };

  async open(options: DatabaseOptions = {}, bytesMax = 1e6): Promise<Database> {
    const database = await Database.open(this.deps, '/db', { pageSize, checksums: true, cacheBytesMax: 0, ...options });
    if (options.checksums !== false) database.saveChecksums('/db', { ageMs: 1000, bytesMax });
    return database;
  }

  /** Leaves a closed file with these commits. */
  async fill(...rounds: number[]): Promise<this> {
    const database = await this.open();
    for (const round of rounds) await write(database, round);
    await database.close();
    return this;
  }

  async positionOf(text: string): Promise<number> {
    const position = Buffer.from(await this.disk.readFile('/db')).indexOf(text);
    assert.ok(position > 0, `the file has ${text}`);
    return position;
  }

  async flip(text: string): Promise<void> {
    this.disk.rot('/db', await this.positionOf(text), 1);
  }

  async overwrite(position: number, bytes: Uint8Array, path = '/db'): Promise<void> {
    const file = await this.disk.open(path, { write: true, create: true });
    await file.write([bytes], position);
    await file.close();
  }
}

async function write(database: Database, round: number, count = 100): Promise<void> {
  const transaction = database.beginWrite();
  const bucket = transaction.createBucketIfMissing(bucketName);
  for (let i = 0; i < count; i++)
    bucket.put(keyOf(i), utf8ToBytes(`value-${i}-${round}.`.padEnd(i === 7 ? 20_001 : 60, 'x')));
  transaction.mark = { index: round, checksum: round };
  await transaction.commit();
}

/** Returns the rounds that the values have. */
function roundsIn(database: Database, how: 'cached' | 'scan' | 'ahead' = 'cached'): number[] {
  const transaction = database.beginRead();
  try {
    const bucket = how === 'cached' ? transaction.bucket(bucketName) : transaction.scan(bucketName, how === 'ahead');
    const [cursor, rounds] = [bucket?.cursor(), new Set<number>()];
    for (let found = cursor?.first(); found; found = cursor?.next())
      rounds.add(Number(/-(\d+)\./.exec(utf8FromBytes(cursor?.value as Uint8Array))?.[1]));
    return [...rounds];
  } finally {
    transaction.close();
  }
}

async function readImage(database: Database): Promise<Buffer> {
  const image = database.image();
  const chunks: Uint8Array[] = [];
  try {
    for await (const chunk of image.chunks()) chunks.push(chunk);
  } finally {
    image.close();
  }
  return Buffer.concat(chunks);
}

test('each way to read a page finds two flipped bits, also at the end of a long value', async () => {
  for (const offset of [0, 20_000]) {
    const store = await new Store().fill(1);
    store.disk.rot('/db', (await store.positionOf('value-7-1')) + offset, 3);
    let reports = 0;
    const database = await store.open({ onDamage: () => reports++ });
    for (const how of ['cached', 'scan', 'ahead'] as const) assert.throws(() => roundsIn(database, how), corrupt);
    await assert.rejects(readImage(database), corrupt);
    await assert.rejects(database.compactTo('/copy'), corrupt);
    await assert.rejects(database.scrub(), corrupt);
    assert.equal(reports, 6);
    assert.match((await database.check()).errors.join(), /does not match its checksum/);
  }
});

test('each way to read a page restores one flipped bit, also in its length, and writes the page again', async () => {
  const ways: ((database: Database) => unknown)[] = [
    ...(['cached', 'scan', 'ahead'] as const).map(
      (how) => (database: Database) => assert.deepEqual(roundsIn(database, how), [1]),
    ),
    readImage,
    (database) => database.compactTo('/copy'),
    (database) => database.scrub(),
  ];
  for (const read of ways) {
    for (const offset of [12, 100, 20_000]) {
      const store = await new Store().fill(1);
      const whole = await store.disk.readFile('/db');
      const position = await store.positionOf('value-7-1');
      store.disk.rot('/db', position - (position % pageSize) + offset, 1);
      const database = await store.open({ onDamage: () => assert.fail('the page counts as lost') });
      await read(database);
      await database.close();
      assert.ok(Buffer.from(whole).equals(await store.disk.readFile('/db')));
    }
  }
});

test('a commit removes a damaged leaf of several slots without reading it, and frees exactly its slots', async () => {
  const store = await new Store().fill(1);
  const position = await store.positionOf('value-7-1');
  await store.overwrite(position - (position % pageSize), new Uint8Array(pageSize));
  const database = await store.open();
  const [hole, other] = await database.findHoles(bucketName);
  assert.ok(hole !== undefined && other === undefined);
  const transaction = database.beginWrite();
  assert.equal(transaction.bucket(bucketName)?.dropHole(hole), true);
  await transaction.commit();
  assert.deepEqual([roundsIn(database), database.damagedPages, (await database.check()).errors], [[1], [], []]);
  await database.close();
  await store.disk.remove('/db.checksums');
  await (await store.open()).close();
});

test('an intact page that is old counts as damaged, with and without the checksum file', async () => {
  const store = await new Store().fill(1, 2);
  const old = await store.disk.readFile('/db');
  const database = await store.open({}, 0);
  for (const round of [3, 4]) await write(database, round);
  await database.close();
  const start = Math.floor((await store.positionOf('value-50-4')) / pageSize) * pageSize;
  assert.ok(start < old.length);
  await store.overwrite(start, old.subarray(start, start + pageSize));
  const reopened = await store.open();
  assert.throws(() => roundsIn(reopened), corrupt);
  await reopened.close();
  await store.disk.remove('/db.checksums');
  await assert.rejects(store.open(), corrupt);
});

test('checksums without parities restore a bit, and get the parities from the pages', async () => {
  // After a downgrade, only the later records have no parities.
  for (const firstRecord of [0, 1]) {
    const store = await new Store().fill(1);
    const whole = await store.disk.readFile('/db');
    const checksums = withoutParities(await store.disk.readFile('/db.checksums'), firstRecord);
    await store.disk.remove('/db.checksums');
    await store.overwrite(0, checksums, '/db.checksums');
    const readRounds = async (options?: DatabaseOptions) => {
      const database = await store.open(options);
      return Promise.resolve(database)
        .then(roundsIn)
        .finally(() => database.close());
    };
    const word = ((await store.positionOf('value-90-1')) + 16) & ~3;
    store.disk.rot('/db', word, 1);
    assert.deepEqual(await readRounds(), [1]);
    assert.ok(Buffer.from(whole).equals(await store.disk.readFile('/db')));

    const flipAmbiguousBit = () => store.disk.rot('/db', word + 3, 0x80);
    flipAmbiguousBit();
    await assert.rejects(readRounds(), corrupt);
    const pages = new Set<number>();
    assert.deepEqual(await readRounds({ onAmbiguousBit: (id) => pages.add(id) }), [1]);
    assert.deepEqual([...pages], [Math.floor(word / pageSize)]);

    const database = await store.open();
    roundsIn(database);
    await write(database, 1, 1);
    await database.close();
    flipAmbiguousBit();
    assert.deepEqual(await readRounds(), [1]);
  }
});

test('the checksum file tells a lost commit from an interrupted one', async () => {
  const marksOf = async (store: Store) => {
    const database = await store.open();
    await database.close();
    const { last, newestCompleted, newestSaved } = database.marks;
    return [last.index, newestCompleted.index, newestSaved.index];
  };
  const store = await new Store().fill(1);
  const first = await store.disk.readFile('/db');
  const database = await store.open();
  await write(database, 2);
  // The member does not stop, so nothing but the commit itself can confirm it.
  store.disk.crash(new SeededRandom(1), 'process');
  const second = await store.disk.readFile('/db');
  await store.overwrite(0, first);
  assert.deepEqual(await marksOf(store), [1, 2, 2]);

  await store.overwrite(0, second);
  const interrupted = await store.open();
  let syncs = 0;
  store.disk.onOperation = (kind, path) =>
    kind === 'datasync' && path === '/db' && ++syncs === 2 ? 'crash' : undefined;
  await assert.rejects(write(interrupted, 3));
  store.disk.onOperation = undefined;
  store.disk.crash(new SeededRandom(1), 'synced');
  assert.deepEqual(await marksOf(store), [2, 2, 3]);
  await store.overwrite(0, first);
  assert.deepEqual(await marksOf(store), [1, 2, 3]);
});

test('the stamp alone finds a flipped bit in an image', async () => {
  const image = await readImage(await (await new Store().fill(1)).open());
  const copy = new Store();
  await copy.overwrite(0, image);
  await (await Database.open(copy.deps, '/db', { readOnly: true })).close();
  await copy.flip('value-3-1');
  await assert.rejects(Database.open(copy.deps, '/db', { readOnly: true }), /do not match its checksum/);
});

test('an opening with the checksum file reads no page', async () => {
  const store = await new Store().fill(1, 2);
  const readsOfOpening = async () => {
    const before = store.disk.operations('read');
    await (await store.open()).close();
    return store.disk.operations('read') - before;
  };
  const withFile = await readsOfOpening();
  await store.disk.remove('/db.checksums');
  assert.ok(withFile <= 3 && (await readsOfOpening()) > withFile, `${withFile} reads`);
});

test('damage to the checksum file or to the stamp costs no data, and the next commit mends it', async () => {
  const size = (await (await new Store().fill(1, 2)).disk.readFile('/db.checksums')).findLastIndex(Boolean);
  const places = [
    ...Array.from({ length: size / 50 }, (_, i) => ['/db.checksums', 50 * i] as const),
    ['/db', pageSize + 85] as const,
  ];
  for (const [path, position] of places) {
    const store = await new Store().fill(1, 2);
    store.disk.rot(path, position, 4);
    const database = await store.open();
    assert.deepEqual(roundsIn(database), [2]);
    await write(database, 3);
    await database.close();
    const [newest] = await findCommits(store.deps, '/db');
    assert.deepEqual([newest?.isCurrent, newest?.isRecorded, newest?.isIntact], [true, true, true]);
  }
});

test('a commit succeeds although its checksums cannot be saved', async () => {
  const store = await new Store().fill(1);
  const database = await store.open();
  store.disk.onOperation = (operation, path) =>
    operation === 'write' && path.endsWith('.checksums') ? 'no-space' : undefined;
  await write(database, 2);
  await database.close();
  assert.deepEqual(roundsIn(await store.open()), [2]);
});

test('the commits of a program without checksums are no damage, but keys out of order are', async () => {
  const store = await new Store().fill(1);
  const foreign = await store.open({ checksums: false });
  for (const round of [2, 3, 4]) await write(foreign, round);
  await foreign.close();
  const database = await store.open();
  assert.deepEqual(roundsIn(database), [4]);
  await database.close();
  store.disk.rot('/db', (await store.positionOf('key-0050value-50-4')) + 5, 1);
  await assert.rejects(store.open(), corrupt);
});

test('the pages of an older commit stay, also over a restart, and a copy opens at that commit', async () => {
  const store = await new Store().fill(1);
  const first = await store.open();
  store.nowMs += 1000;
  for (const round of [2, 3]) await write(first, round);
  await first.close();
  await store.fill(4, 5, 6, 7);
  for (const round of [6, 7]) await store.flip(`value-50-${round}`);
  const intact = (await findCommits(store.deps, '/db')).filter(({ isIntact, meta }) => isIntact && meta.txid > 1);
  assert.deepEqual(
    intact.map(({ meta }) => meta.stamp?.mark.index),
    [1],
  );
  await copyCommit(store.deps, '/db', intact[0]?.meta ?? assert.fail(), '/copy');
  assert.deepEqual(roundsIn(await Database.open(store.deps, '/copy')), [1]);
});

test('kept commits move on with the time, count as free space, and give way at their limit', async () => {
  const store = new Store();
  const database = await store.open();
  for (let round = 1; round <= 10; round++) {
    await write(database, round);
    store.nowMs += 500;
  }
  const [{ inUseBytes, heldPages }, { errors, reachablePages }] = [database.stats(), await database.check()];
  assert.deepEqual(
    [database.marks.oldest.index, inUseBytes / pageSize, heldPages > 50, errors],
    [6, reachablePages + 2, true, []],
  );
  await database.close();
  const limited = await store.open({}, 10 * pageSize);
  const transaction = limited.beginWrite();
  assert.ok(limited.stats().heldPages <= 10);
  transaction.rollback();
});

test('slots extend the last run only if they follow it directly', () => {
  for (const [name, id, expected] of [
    ['directly after the last run', 13, [2, 1, 10, 5]],
    ['after a gap', 14, [2, 1, 10, 3, 14, 2]],
    ['directly before the last run', 8, [2, 1, 10, 3, 8, 2]],
    ['directly after an earlier run', 3, [2, 1, 10, 3, 3, 2]],
  ] as const) {
    const runs = [2, 1, 10, 3];
    appendRun(runs, id, 2);
    assert.deepEqual(runs, expected, name);
  }
});

test('the checksum file does not grow for ever', async () => {
  const store = new Store();
  const database = await store.open({}, 0);
  const sizes: number[] = [];
  const value = utf8ToBytes('value-0-9.'.padEnd(2 ** 21, 'x'));
  for (let round = 0; round < 150; round++) {
    const transaction = database.beginWrite();
    transaction.createBucketIfMissing(bucketName).put(keyOf(0), value);
    await transaction.commit();
    sizes.push((await store.disk.readFile('/db.checksums')).length);
  }
  assert.ok(Math.max(...sizes) < 1.1 * 2 ** 20 && (sizes.at(-1) as number) < Math.max(...sizes), sizes.join());
  await database.close();
  assert.deepEqual(roundsIn(await store.open()), [9]);
});

test('a scrub writes a page again that only the device has lost', async () => {
  const store = await new Store().fill(1);
  const position = await store.positionOf('value-50-1');
  const open = store.disk.open.bind(store.disk);
  let isRotten = true;
  store.disk.open = async (path, options): Promise<DiskFile> => {
    const file = await open(path, options);
    const write = file.write.bind(file);
    file.write = (chunks, at) => {
      isRotten &&= at !== position - (position % pageSize);
      return write(chunks, at);
    };
    file.readUncached = async (target, at) => {
      const count = await file.read(target, at);
      if (isRotten && position >= at && position < at + count) target[position - at] = 0;
      return count;
    };
    return file;
  };
  const database = await store.open();
  assert.deepEqual((await database.scrub()).rewrittenIds, [Math.floor(position / pageSize)]);
  assert.deepEqual((await database.scrub()).rewrittenIds, []);
});

test('an image takes a damaged page from the cache, and writes it again', async () => {
  const store = await new Store().fill(1);
  const database = await store.open({ cacheBytesMax: 1e6 });
  const whole = await readImage(database);
  roundsIn(database);
  await store.flip('value-50-1');
  store.disk.rot('/db', (await store.positionOf('value-7-1')) + 10_000, 1);
  assert.deepEqual(await readImage(database), whole);
  assert.deepEqual((await database.check()).errors, []);
});

test('a power failure after a kill finds the pages of the last durable commit', async () => {
  for (let seed = 1; seed <= 20; seed++) {
    const store = new Store();
    const random = new SeededRandom(seed);
    const stopAt = (kind: string, count: number) => {
      let left = count;
      store.disk.onOperation = (operation) => (operation === kind && --left === 0 ? 'crash' : undefined);
    };
    const killed = await store.open({ checksums: false });
    await write(killed, 1);
    // The kill comes between the write of the meta page and its sync.
    stopAt('datasync', 2);
    await assert.rejects(write(killed, 2));
    store.disk.crash(random, 'process');
    store.disk.onOperation = undefined;
    const restarted = await store.open({ checksums: false });
    // This commit reuses the pages of the first one.
    stopAt('datasync', 1);
    await assert.rejects(write(restarted, 3));
    store.disk.crash(random, 'torn');
    store.disk.onOperation = undefined;
    assert.deepEqual(roundsIn(await store.open({ checksums: false })), [2], `seed ${seed}`);
  }
});
