import assert from 'node:assert/strict';
import { buffer } from 'node:stream/consumers';
import { test } from 'node:test';
import { Deferred, latin1ToBytes, MemoryDisk, SeededRandom, silentLogger } from '@quorate/base';
import { ManualClock } from '@quorate/base/testing';
import { Database } from './database.ts';
import type { DatabaseOptions } from './database-options.ts';
import { diskWith, emptySlot, keysIn, pageSize, samplePages } from './testing/raw-pages.ts';

const clock = new ManualClock({ turns: 'automatic' });
const name = latin1ToBytes('b');
const open = (disk: MemoryDisk, options: DatabaseOptions = {}, path = '/db') =>
  Database.open({ disk, clock }, path, { pageSize, lockTimeoutMs: 0, ...options });

function begin(database: Database, key: string, valueBytes = 1) {
  const transaction = database.beginWrite();
  transaction.createBucketIfMissing(name).put(latin1ToBytes(key), new Uint8Array(valueBytes).fill(1));
  return transaction;
}

test('a crash at any step of the creation and of two commits leaves each finished commit', async () => {
  for (const mode of ['synced', 'torn', 'reordered'] as const) {
    for (let step = 0, done = 0; done < 3; step++) {
      let left = step;
      const disk = new MemoryDisk({ onOperation: (kind) => (kind !== 'read' && left-- === 0 ? 'crash' : undefined) });
      done = 0;
      await (async () => {
        const database = await open(disk);
        for (done = 1; done < 3; done++) await begin(database, `${done}`, 3000).commit();
      })().catch(() => undefined);
      left = -1;
      disk.crash(new SeededRandom(step), mode);
      const database = await open(disk, { mustExist: done > 0 });
      assert.ok(['', '', '1', '1 2'].slice(done, done + 2).includes(keysIn(database)), `${mode}, step ${step}`);
      assert.deepEqual((await database.check()).errors, []);
    }
  }
});

test('only a writer that may create a database initializes a file, and only one that never had content', async () => {
  for (const options of [{ readOnly: true }, { mustExist: true }]) {
    const disk = new MemoryDisk();
    await assert.rejects(open(disk, options), { code: 'disk/not-found' });
    await (await disk.open('/db', { create: true })).close();
    await assert.rejects(open(disk, options), { code: 'bbolt/invalid' });
    assert.equal((await open(disk)).sizeBytes, 3 * pageSize);
  }
  const disk = await diskWith(samplePages());
  disk.cut('/db', 10 * pageSize - 1);
  await assert.rejects(open(disk), { code: 'bbolt/invalid', message: /10 pages do not fit/ });
  for (const id of [0, 1]) disk.damage('/db', id * pageSize, emptySlot());
  disk.cut('/db', 3 * pageSize + 1);
  await assert.rejects(open(disk), { code: 'bbolt/invalid' });
  disk.cut('/db', 3 * pageSize);
  for (const position of [50, pageSize + 50]) {
    disk.rot('/db', position, 1);
    await assert.rejects(open(disk), { code: 'bbolt/invalid' });
    disk.rot('/db', position, 1);
  }
  assert.equal((await open(disk)).stats().txid, 1);
});

test('readers share a file, and a writer waits for them until its timeout, with one warning', async () => {
  const disk = await diskWith(samplePages());
  const readers = [await open(disk, { readOnly: true }), await open(disk, { readOnly: true })];
  assert.throws(() => readers[0]?.beginWrite(), { code: 'bbolt/read-only' });
  const [manual, events]: [ManualClock, string[]] = [new ManualClock(), []];
  await manual.advanceAsync(7000);
  const logger = { ...silentLogger, warn: () => events.push(`warning at ${manual.nowMs()}`) };
  const waiting = Database.open({ disk, clock: manual, logger }, '/db');
  Database.open({ disk, clock: manual }, '/db', { lockTimeoutMs: 100 }).catch(({ code }) =>
    events.push(`${code} at ${manual.nowMs()}`),
  );
  await manual.advanceAsync(2500);
  assert.deepEqual(events, ['bbolt/timeout at 7100', 'warning at 8950']);
  for (const reader of readers) await reader.close();
  await manual.advanceAsync(50);
  assert.equal((await waiting).isReadOnly, false);
});

test('a failed commit or spill stops all writes, and the last commit stays readable', async () => {
  for (const end of ['commit', 'spill'] as const) {
    for (const operation of ['write', 'datasync']) {
      const disk = new MemoryDisk();
      const database = await open(disk);
      await begin(database, 'a').commit();
      disk.onOperation = (kind) => (kind === operation ? 'fail' : undefined);
      const transaction = begin(database, 'b');
      await assert.rejects(transaction[end](), { code: 'bbolt/failed' });
      await assert.rejects(transaction.commit(), { code: 'bbolt/transaction-over' });
      assert.throws(() => database.beginWrite(), { code: 'bbolt/failed' });
      assert.equal(keysIn(database), 'a');
      await database.close();
    }
  }
});

test('a transaction rejects each change after its end, and keys and sequences beyond their bounds', async () => {
  const database = await open(new MemoryDisk());
  const transaction = database.beginWrite();
  const [bucket, longest, tooLong] = [transaction.createBucket(name), new Uint8Array(32_768), new Uint8Array(32_769)];
  bucket.put(longest, name);
  transaction.createBucket(longest);
  assert.throws(() => bucket.put(tooLong, name), { code: 'bbolt/key-too-large' });
  assert.throws(() => bucket.createBucket(tooLong), { code: 'bbolt/key-too-large' });
  assert.throws(() => bucket.createBucket(new Uint8Array(0)), { code: 'bbolt/key-required' });
  assert.throws(() => bucket.createBucket(longest), { code: 'bbolt/incompatible' });
  assert.throws(() => bucket.put(name, { length: 2 ** 31 - 1 } as Uint8Array), { code: 'bbolt/value-too-large' });
  for (const sequence of [-1, 0.5, 2 ** 53]) assert.throws(() => bucket.setSequence(sequence), RangeError);
  bucket.setSequence(0);
  assert.equal(bucket.nextSequence(), 1);
  transaction.deleteBucket(longest);
  assert.equal(transaction.bucket(longest), undefined);
  const committed = transaction.commit();
  transaction.rollback();
  assert.throws(() => database.beginWrite(), { code: 'bbolt/transaction-open' });
  await committed;
  const calls = [
    () => bucket.get(name),
    () => bucket.put(name, name),
    () => bucket.delete(name),
    () => bucket.bucket(name),
    () => bucket.nextSequence(),
  ];
  for (const call of calls) assert.throws(call, { code: 'bbolt/transaction-over' });
  await assert.rejects(transaction.spill(), { code: 'bbolt/transaction-over' });
});

test('a new sequence alone is committed, and a bucket that was only read is not written', async () => {
  const database = await open(await diskWith(samplePages()));
  const names = [name, latin1ToBytes('i')];
  const unchanged = database.beginWrite();
  for (const each of names) unchanged.bucket(each)?.get(name);
  await unchanged.commit();
  assert.equal(database.beginRead().meta.rootId, 2);
  const transaction = database.beginWrite();
  for (const each of names) transaction.bucket(each)?.setSequence(7);
  transaction.root().setSequence(8);
  await transaction.commit();
  const read = database.beginRead();
  assert.deepEqual([...names.map((each) => read.bucket(each)?.sequence), read.root().sequence], [7, 7, 8]);
  assert.deepEqual([keysIn(database), keysIn(database, 'i')], ['a b m n o t u', 'x y']);
});

test('close() and check() wait for a running commit, and close() refuses an open transaction', async () => {
  let gate: Deferred | undefined;
  const disk = new MemoryDisk({ settle: (operation) => (operation === 'datasync' ? gate?.promise : undefined) });
  const database = await open(disk);
  for (const call of ['check', 'close'] as const) {
    const transaction = begin(database, call, 3000);
    await assert.rejects(database.close(), { code: 'bbolt/transaction-open' });
    gate = new Deferred();
    const [committed, waiting] = [transaction.commit(), database[call]()];
    await clock.turnAsync();
    gate.resolve();
    await committed;
    assert.equal((await waiting)?.pairs, call === 'check' ? 1 : undefined);
  }
  await database.close();
  for (const call of ['beginRead', 'beginWrite'] as const)
    assert.throws(() => database[call](), { code: 'bbolt/closed' });
  assert.equal(keysIn(await open(disk)), 'check close');
});

test('the pages of a reader become free when it closes, and the file closes after the last reader', async () => {
  const disk = await diskWith(samplePages());
  const database = await open(disk);
  const reads = [database.beginRead(), database.beginRead()];
  await begin(database, 'c').commit();
  const closed = database.closeAfterReads();
  for (const read of reads) {
    await assert.rejects(open(disk), { code: 'bbolt/timeout' });
    assert.deepEqual([database.stats().pendingPages, database.inUseBytes], [3, 12 * pageSize]);
    read.close();
  }
  assert.deepEqual([database.stats().pendingPages, database.inUseBytes], [0, 9 * pageSize]);
  await closed;
  await (await open(disk)).closeAfterReads();
  await open(disk);
});

test('a commit reports the time of the disk apart from its other work', async () => {
  const manual = new ManualClock({ turns: 'automatic' });
  const disk = new MemoryDisk({
    settle: (kind) => Promise.resolve().then(() => manual.skip(kind === 'write' ? 1 : 10)),
  });
  const database = await Database.open({ disk, clock: manual }, '/db');
  await begin(database, 'a').commit();
  assert.deepEqual(database.commitTimes, { rebalanceMs: 0, spillMs: 0, writeMs: 22 });
});

test('the borrowed chunks of an image have the same bytes, and share one buffer', async () => {
  const database = await open(new MemoryDisk());
  const transaction = begin(database, 'a');
  transaction.bucket(name)?.put(
    latin1ToBytes('long'),
    new Uint8Array(7_000_000).map((_, i) => i % 251),
  );
  await transaction.commit();
  const image = database.image();
  const [copies, buffers] = [[] as Uint8Array[], new Set<ArrayBufferLike>()];
  for await (const chunk of image.borrowedChunks()) {
    // The first chunk has the meta pages, which are not read from the file.
    if (copies.push(new Uint8Array(chunk)) > 1) buffers.add(chunk.buffer);
  }
  assert.deepEqual([copies.length, buffers.size], [5, 1]);
  assert.ok(Buffer.concat(copies).equals(await buffer(image.chunks())));
});

test('an image has its commit in chunks of any size, until it is closed or the file is cut', async () => {
  const disk = await diskWith(samplePages());
  const database = await open(disk);
  const [expected, image] = [Buffer.from(await disk.readFile('/db')), database.image()];
  for (const chunkBytes of [512, 3000, undefined]) assert.ok(expected.equals(await buffer(image.chunks(chunkBytes))));
  disk.cut('/db', 9 * pageSize);
  await assert.rejects(buffer(image.chunks()), { code: 'bbolt/corrupt' });
  const chunks = image.chunks(pageSize);
  await chunks.next();
  const reading = chunks.next();
  image.close();
  await assert.rejects(reading, { code: 'bbolt/transaction-over' });
  assert.equal(database.stats().openReads, 0);
});

test('an image has zeros in place of free pages, and opens with all its content', async () => {
  for (const options of [{}, { checksums: true }, { storeFreelist: true }, { checksums: true, storeFreelist: true }]) {
    const disk = new MemoryDisk();
    const database = await open(disk, options);
    const secret = latin1ToBytes('secret'.repeat(2000));
    const first = begin(database, 'kept', 5000);
    first.createBucketIfMissing(name).put(latin1ToBytes('removed'), secret);
    await first.commit();
    const second = database.beginWrite();
    second.createBucketIfMissing(name).delete(latin1ToBytes('removed'));
    await second.commit();
    const image = await buffer(database.image().chunks());
    assert.deepEqual(
      [Buffer.from(await disk.readFile('/db')).includes('secret'), image.includes('secret')],
      [true, false],
      JSON.stringify(options),
    );
    await (await disk.open('/copy', { write: true, create: true })).write([image], 0);
    const copy = await open(disk, options, '/copy');
    assert.deepEqual([keysIn(copy), (await copy.check()).errors], ['kept', []], JSON.stringify(options));
  }
});

test('a compact copy that fails or that the disk changes is removed, and an existing file stays', async () => {
  const disk = await diskWith(samplePages());
  const database = await open(disk);
  await assert.rejects(database.compactTo('/db'), { code: 'disk/exists' });
  disk.onOperation = (operation) => (operation === 'sync' ? 'fail' : undefined);
  await assert.rejects(database.compactTo('/copy'), { code: 'io/EIO' });
  for (const position of [100, 2 * pageSize, 9 * pageSize - 1]) {
    disk.onOperation = (operation) => void (operation === 'sync' && disk.rot('/copy', position, 1));
    await assert.rejects(database.compactTo('/copy'), { code: 'bbolt/corrupt' });
  }
  assert.deepEqual([await disk.list('/'), database.stats().openReads], [['db'], 0]);
});

test('a replaced file loses its meta pages for good, but only if it provably has no name left', async () => {
  for (const isUnlinked of [true, false, undefined]) {
    const disk = new MemoryDisk();
    const openFile = disk.open.bind(disk);
    if (isUnlinked !== undefined)
      disk.open = async (...args) => Object.assign(await openFile(...args), { isUnlinked: () => isUnlinked });
    const database = await open(disk);
    await begin(database, '1').commit();
    await database.markReplaced();
    await begin(database, '2').commit();
    assert.equal(keysIn(database), '1 2');
    await database.close();
    if (isUnlinked) await assert.rejects(open(disk), { code: 'bbolt/invalid' });
    else assert.equal(keysIn(await open(disk)), '1 2');
  }
});
