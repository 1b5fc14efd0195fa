import assert from 'node:assert/strict';

import { mock, test } from 'node:test';
import {
  crc32c,
  Deferred,
  type Disk,
  hasCode,
  MemoryDisk,
  nextBelow,
  nextTurn,
  type Random,
  SeededRandom,
  SplitBytes,
} from '@quorate/base';
import { NodeClock } from '@quorate/base/node';
import { ManualClock } from '@quorate/base/testing';
import type { Backend, BackendReader } from './backend.ts';
import { type BackendOptions, openBackend } from './bbolt-backend.ts';
import { BucketId, bucketNames, type PlainBucketId } from './bucket-id.ts';
import { createMemoryBackend, loadMemoryBackend } from './memory-backend.ts';
import { encodeRevisionKey } from './revision-key.ts';

const clock = new NodeClock();
const rounds = Number(process.env.QUORATE_ROUNDS ?? 1);
const path = '/db';
const isFailed = (error: unknown) => hasCode(error, 'backend/failed');
const isClosed = (error: unknown) => hasCode(error, 'backend/closed');

function open(disk: Disk, options: Partial<BackendOptions> = {}): Promise<Backend> {
  return openBackend({ disk, clock }, path, { onFatal: () => {}, cacheBytesMax: 256 * 1024, ...options });
}

function bytes(text: string): Uint8Array {
  return new Uint8Array(Buffer.from(text));
}

function contentOf(reader: BackendReader): string[] {
  const found: string[] = [];
  reader.rangeRevisions(0, 0, Number.MAX_SAFE_INTEGER, (main, sub, tombstone, value) => {
    found.push(`${main}/${sub}${tombstone ? 't' : ''}=${Buffer.from(value).toString('hex')}`);
    assert.deepEqual(reader.getRevision(main, sub, tombstone), value);
    return true;
  });
  for (let id = 0; id < bucketNames.length; id++) {
    if (id === BucketId.key) continue;
    reader.range(id as PlainBucketId, bytes(''), undefined, Number.POSITIVE_INFINITY, (key, value) => {
      const name = Buffer.from(key).toString();
      if (name === 'consistent_index' || name === 'term') return true;
      found.push(`${bucketNames[id]}/${name}=${Buffer.from(value).toString('hex')}`);
      return true;
    });
  }
  return found;
}

/** Opens the database again, and returns what it contains. */
async function stored(disk: Disk): Promise<{ index: number; content: string[] }> {
  const backend = await open(disk);
  const found = { index: backend.consistentIndex, content: contentOf(backend) };
  await backend.close();
  return found;
}

/** Applies the same changes to a backend over bbolt and to one in memory, the reference model. */
class BackendAndModel {
  readonly random: Random;
  readonly disk: MemoryDisk;
  readonly model = createMemoryBackend({ clock });
  private readonly options: Partial<BackendOptions>;
  backend: Backend;
  private main = 1;
  private readonly live: { main: number; sub: number; tombstone: boolean }[] = [];

  constructor(random: Random, disk: MemoryDisk, backend: Backend, options: Partial<BackendOptions>) {
    this.random = random;
    this.disk = disk;
    this.backend = backend;
    this.options = options;
  }

  each(change: (backend: Backend) => void): void {
    change(this.backend);
    change(this.model);
  }

  write(): void {
    const { random } = this;
    const dice = nextBelow(random, 10);
    if (dice < 5) this.transaction();
    else if (dice < 7) this.deleteSome();
    else this.plain();
    this.each((backend) => backend.setConsistentIndex(this.main, 3));
  }

  private transaction(): void {
    this.main += 1;
    const changes = 1 + nextBelow(this.random, 3);
    // The last changes of a long transaction are packed.
    const first = nextBelow(this.random, 4) === 0 ? 1023 : 0;
    for (let sub = first; sub < first + changes; sub++) {
      const revision = { main: this.main, sub, tombstone: nextBelow(this.random, 5) === 0 };
      const value = bytes(`${revision.main}-${sub}`.padEnd(nextBelow(this.random, 300), '.'));
      this.live.push(revision);
      this.each((backend) => backend.putRevision(revision.main, sub, revision.tombstone, value));
    }
  }

  private deleteSome(): void {
    const from = nextBelow(this.random, this.live.length + 1);
    const victims = this.live.splice(from, nextBelow(this.random, 20));
    for (const { main, sub, tombstone } of victims)
      this.each((backend) => backend.deleteRevision(main, sub, tombstone));
    const again = victims[0];
    if (again === undefined || nextBelow(this.random, 3) !== 0) return;
    this.each((backend) => backend.putRevision(again.main, again.sub, again.tombstone, bytes('again')));
  }

  private plain(): void {
    const buckets = [BucketId.lease, BucketId.meta, BucketId.auth];
    const bucket = buckets[nextBelow(this.random, 3)] as PlainBucketId;
    const key = `k${nextBelow(this.random, 40)}`;
    const value = bytes(String(nextBelow(this.random, 1e9)));
    if (nextBelow(this.random, 3) === 0) this.each((backend) => backend.delete(bucket, bytes(key)));
    else this.each((backend) => backend.put(bucket, bytes(key), value));
  }

  assertSame(): void {
    assert.deepEqual(contentOf(this.backend), contentOf(this.model));
    const from = nextBelow(this.random, this.main + 1);
    const some = (reader: BackendReader): number[] => {
      const seen: number[] = [];
      reader.rangeRevisions(from, 1, from + 20, (main, sub) => {
        seen.push(main, sub);
        return seen.length < 30;
      });
      reader.range(BucketId.lease, bytes('k1'), bytes('k3'), 5, (key) => {
        seen.push(...key);
        return true;
      });
      return seen;
    };
    assert.deepEqual(some(this.backend), some(this.model));
    this.assertSameSpans(from);
    for (let i = 0; i < 40; i++) {
      const key = bytes(`k${i}`);
      assert.equal(this.backend.get(BucketId.lease, key)?.join(), this.model.get(BucketId.lease, key)?.join());
    }
  }

  /** A scan of the committed records must show the same as the model, or refuse. */
  private assertSameSpans(fromMain: number): void {
    const [seen, expected]: [string[], string[]] = [[], []];
    const share = this.backend.scanCommitted?.(fromMain, 1, (main, sub, tombstone, source, start, end) => {
      return seen.push(`${main}/${sub}/${tombstone}=${Buffer.from(source.subarray(start, end))}`) < 100;
    });
    this.model.scanRevisions(fromMain, 1, Number.MAX_SAFE_INTEGER, (main, sub, tombstone, value) => {
      return expected.push(`${main}/${sub}/${tombstone}=${Buffer.from(value)}`) < 100;
    });
    assert.deepEqual(seen, share === undefined && this.backend.pendingBytes() > 0 ? [] : expected);
  }

  async reopen(): Promise<void> {
    await this.backend.close();
    this.backend = await open(this.disk, this.options);
    assert.equal(this.backend.consistentIndex, this.model.consistentIndex);
  }
}

const optionSets: Partial<BackendOptions>[] = [
  {},
  { batchLimit: 7, batchIntervalMs: 1 },
  { batchLimit: 50, pendingBytesMax: 4096, pageSize: 1024, shrinkSlackBytes: 4096 },
];

for (const [index, options] of optionSets.entries()) {
  test(`the backend behaves as the backend in memory does, options ${index}`, async () => {
    for (let round = 0; round < rounds; round++) {
      const seed = 100 * round + index;
      try {
        const disk = new MemoryDisk({ settle: () => nextTurn(clock) });
        const both = new BackendAndModel(new SeededRandom(seed), disk, await open(disk, options), options);
        const passes: Promise<unknown>[] = [];
        for (let step = 0; step < 150; step++) {
          for (let i = nextBelow(both.random, 40); i >= 0; i--) both.write();
          if (step % 5 === 0) both.assertSame();
          const dice = nextBelow(both.random, 30);
          if (dice < 4) await both.backend.commit();
          else if (dice < 12) await nextTurn(clock);
          else if (dice === 12) await both.reopen();
          else if (dice === 13) assert.equal(await both.backend.hash(), await both.model.hash());
          else if (dice === 14) await defragmentMeanwhile(both);
          else if (dice < 18) passes.push(both.backend.shrink());
          await both.backend.whenBelow();
        }
        await Promise.all(passes);
        both.assertSame();
        await both.reopen();
        both.assertSame();
        await assertSameImage(both);
        await both.backend.close();
      } catch (error) {
        throw new Error(`seed ${seed}: ${error instanceof Error ? error.stack : error}`, { cause: error });
      }
    }
  });
}

/** Writes a snapshot to a file of this disk, and closes the snapshot. */
async function saveImage(snapshot: Awaited<ReturnType<Backend['snapshot']>>, disk: Disk, name: string): Promise<void> {
  const file = await disk.open(name, { write: true, create: true });
  let length = 0;
  for await (const chunk of snapshot.chunks()) {
    await file.write([chunk], length);
    length += chunk.length;
  }
  snapshot.close();
  await file.close();
  assert.equal(length, snapshot.sizeBytes);
}

/**
 * Checks that the model's image opens as a database file, and that a model loaded from this file has the same content.
 */
async function assertSameImage(both: BackendAndModel): Promise<void> {
  const disk = new MemoryDisk();
  await saveImage(await both.model.snapshot(), disk, path);
  assert.deepEqual((await stored(disk)).content, contentOf(both.model));
  const loaded = await loadMemoryBackend({ clock }, disk, path);
  assert.deepEqual(contentOf(loaded), contentOf(both.model));
  assert.equal(loaded.consistentIndex, both.model.consistentIndex);
}

async function defragmentMeanwhile(both: BackendAndModel): Promise<void> {
  const done = both.backend.defragment();
  for (let i = 0; i < 3; i++) {
    both.write();
    await nextTurn(clock);
    both.assertSame();
  }
  await done;
  both.assertSame();
}

test('opening and scanning a large file report their progress, and opening reads the file about once', async (t) => {
  const disk = new MemoryDisk();
  const written = await open(disk, { pageSize: 1024, batchLimit: 500 });
  for (let main = 1; main <= 10_000; main++) {
    written.putRevision(main, 0, false, new Uint8Array(400));
    if (main % 500 === 0) await written.commit();
  }
  await written.close();
  const file = await disk.open(path);
  const read = t.mock.method(Object.getPrototypeOf(file) as typeof file, 'read');
  const opened: number[] = [];
  const backend = await open(disk, { onProgress: (share) => opened.push(share) });
  const readBytes = read.mock.calls.reduce((sum, call) => sum + call.arguments[0].length, 0);
  assert.ok(readBytes < 1.5 * file.size(), `${readBytes} of ${file.size()} bytes were read`);
  assert.ok(Math.max(...opened) > 0.7 && Math.max(...opened) < 1);
  for (const main of [1, 2500, 5000, 9000, 10_001]) {
    const share = backend.scanCommitted?.(main, 0, () => false) as number;
    assert.ok(Math.abs(share - main / 10_000) < 0.2, `the share before revision ${main} is ${share}`);
  }
  await backend.close();
});

test('split values are stored whole and with right checksums, whether or not a read joins them', async () => {
  const disk = new MemoryDisk();
  const backend = await open(disk, { checksums: true });
  const values: Uint8Array[] = [];
  const splits: SplitBytes[] = [];
  // The value of a leaf with one record begins at byte 49.
  for (const headBytes of [1, 40, 4096 - 49, 9000]) {
    for (const size of [10_000, 17_000, 40_960 - 50, 40_960 - 49, 40_960 - 48]) {
      for (const isRead of [false, true]) {
        const value = Uint8Array.from({ length: size }, (_, i) => (i + values.length) % 251);
        const split = new SplitBytes(value.slice(0, headBytes), value.slice(headBytes));
        backend.putRevision(values.push(value), 0, false, split);
        if (isRead) assert.deepEqual(backend.getRevision(values.length, 0), value);
        else if (size > 40_000) splits.push(split);
      }
    }
  }
  await backend.close();
  assert.ok(
    splits.every(({ head }) => head.length > 0),
    'the commit has copied a long value',
  );
  const fail = (cause: unknown) => assert.fail(String(cause));
  const reopened = await open(disk, { checksums: true, onDamage: fail, onMended: fail });
  for (const [i, value] of values.entries()) assert.deepEqual(reopened.getRevision(i + 1, 0), value);
  await reopened.close();
});

test('a scan of committed records agrees with a range, for values of any size', async () => {
  const random = new SeededRandom(7);
  const disk = new MemoryDisk();
  const written = await open(disk);
  // Some values need several pages, and some are larger than the buffer that the scan reads ahead.
  const sizes = [10, 10, 300, 300, 300, 3000, 9000, 40_000];
  for (let main = 1; main <= 400; main++) {
    const size = main % 150 === 0 ? 200_000 : (sizes[nextBelow(random, sizes.length)] as number);
    written.putRevision(main, 0, false, new Uint8Array(size).fill(main));
    if (main % 3 === 0) written.deleteRevision(1 + nextBelow(random, main), 0, false);
    if (main % 40 === 0) await written.commit();
  }
  await written.close();
  const backend = await open(disk);
  const [seen, expected]: [number[][], number[][]] = [[], []];
  for (let from = 0, share = 0; share !== 1;) {
    const limit = seen.length + 1 + nextBelow(random, 30);
    share = backend.scanCommitted?.(from, 0, (main, _sub, _tombstone, source, start, end) => {
      from = main;
      return seen.length < limit && seen.push([main, crc32c(0, source, start, end)]) > 0;
    }) as number;
  }
  backend.rangeRevisions(0, 0, 401, (main, _sub, _tombstone, value) => expected.push([main, crc32c(0, value)]) > 0);
  assert.deepEqual(seen, expected);
  await backend.close();
});

test('a scan of committed records rejects a key that is not a revision, and a damaged leaf', async () => {
  const disk = new MemoryDisk();
  const written = await open(disk);
  for (let main = 1; main <= 200; main++) written.putRevision(main, 0, false, new Uint8Array(100));
  await written.close();
  const intact = Buffer.from(await disk.readFile(path));
  const key = intact.indexOf(encodeRevisionKey(150, 0, false));
  const page = key - (key % 4096);
  const damages = [
    ['the separator of a key', key + 8, 'backend'],
    ['the highest byte of the main revision', key, 'backend'],
    ['the highest byte of the sub revision', key + 9, 'backend'],
    ['the id of the page', page, 'bbolt'],
    ['the size of the first value of the page', page + 30, 'bbolt'],
  ] as const;
  for (const [name, position, layer] of damages) {
    const file = await disk.open(path, { write: true });
    await file.write([Uint8Array.from(intact).fill(0xff, position, position + 1)], 0);
    await file.close();
    const backend = await open(disk);
    assert.throws(() => backend.scanCommitted?.(0, 0, () => true), { code: `${layer}/corrupt` }, name);
    await backend.close();
  }
});

test('a view and a snapshot do not change with later commits', async () => {
  const disk = new MemoryDisk();
  const backend = await open(disk);
  for (let main = 2; main < 500; main++) backend.putRevision(main, 0, false, bytes(`value ${main}`));
  backend.setConsistentIndex(498, 2);
  const view = await backend.openView();
  const snapshot = await backend.snapshot();
  const before = contentOf(view);
  assert.equal(before.length, 498);
  for (let main = 2; main < 400; main++) backend.deleteRevision(main, 0, false);
  for (let main = 500; main < 900; main++) backend.putRevision(main, 0, false, bytes(`value ${main}`));
  await backend.commit();
  for (let main = 900; main < 950; main++) backend.putRevision(main, 0, false, bytes(`value ${main}`));
  await backend.commit();
  await backend.defragment();
  assert.deepEqual(contentOf(view), before);
  assert.equal(view.consistentIndex, 498);
  view.close();

  await saveImage(snapshot, disk, '/copy');
  const copy = await openBackend({ disk, clock }, '/copy', { onFatal: () => {} });
  assert.deepEqual(contentOf(copy), before);
  assert.equal(copy.consistentIndex, 498);
  assert.equal(copy.consistentTerm, 2);
  await copy.close();
  await backend.close();
});

test('a commit stores the consistent index that was set when its batch was closed', async () => {
  const disk = new MemoryDisk({ settle: () => nextTurn(clock) });
  const backend = await open(disk);
  backend.putRevision(2, 0, false, bytes('a'));
  backend.setConsistentIndex(10, 1);
  const committed = backend.commit();
  backend.putRevision(3, 0, false, bytes('b'));
  backend.setConsistentIndex(11, 1);
  await committed;
  // The machine loses later entries, so the stored index must not include them.
  disk.stop();
  disk.crash(new SeededRandom(1), 'synced');
  assert.deepEqual(await stored(disk), { index: 10, content: ['2/0=61'] });
});

test('a commit waits for the batch that is already being written', async () => {
  const disk = new MemoryDisk({ settle: () => nextTurn(clock) });
  const backend = await open(disk, { batchLimit: 2 });
  backend.putRevision(2, 0, false, bytes('a'));
  backend.putRevision(2, 1, false, bytes('b'));
  const syncs = disk.operations('datasync');
  while (disk.operations('datasync') === syncs) await nextTurn(clock);
  await backend.commit();
  disk.stop();
  disk.crash(new SeededRandom(1), 'synced');
  assert.deepEqual((await stored(disk)).content, ['2/0=61', '2/1=62']);
});

test('opening a database makes durable what a killed process wrote without a sync', async () => {
  const disk = new MemoryDisk();
  const backend = await open(disk);
  let syncs = 0;
  disk.onOperation = (operation) => (operation === 'datasync' && ++syncs === 2 ? 'crash' : undefined);
  backend.putRevision(2, 0, false, bytes('a'));
  backend.setConsistentIndex(10, 1);
  await assert.rejects(backend.commit());
  disk.onOperation = undefined;
  disk.crash(new SeededRandom(1), 'process');
  const second = await open(disk);
  assert.equal(second.consistentIndex, 10);
  disk.stop();
  disk.crash(new SeededRandom(1), 'synced');
  assert.deepEqual(await stored(disk), { index: 10, content: ['2/0=61'] });
});

test('a failed commit makes the backend unusable and calls onFatal once', async () => {
  const disk = new MemoryDisk();
  let fatalErrors = 0;
  const backend = await open(disk, { onFatal: () => fatalErrors++ });
  backend.putRevision(2, 0, false, bytes('kept'));
  await backend.commit();
  disk.onOperation = (operation) => (operation === 'datasync' ? 'fail' : undefined);
  backend.putRevision(3, 0, false, bytes('lost'));
  await assert.rejects(backend.commit(), isFailed);
  await assert.rejects(backend.commit(), isFailed);
  await assert.rejects(backend.snapshot(), isFailed);
  assert.throws(() => backend.putRevision(4, 0, false, bytes('')), isFailed);
  assert.equal(fatalErrors, 1);
  await backend.close();
  assert.throws(() => backend.getRevision(2, 0), isClosed);
});

/** Opens a backend whose timer fires only when the test advances the clock. */
async function openWithManualClock(options: Partial<BackendOptions>) {
  const time = new ManualClock({ turns: 'automatic' });
  const backend = await openBackend({ disk: new MemoryDisk(), clock: time }, path, {
    onFatal: assert.ifError,
    ...options,
  });
  return { backend, time };
}

test('the backend commits a batch after the interval, and not before', async () => {
  const { backend, time } = await openWithManualClock({ batchIntervalMs: 5 });
  for (const main of [2, 3]) {
    backend.putRevision(main, 0, false, bytes('x'));
    await time.advanceAsync(4);
    assert.notEqual(backend.pendingBytes(), 0);
    await time.advanceAsync(1);
    assert.equal(backend.pendingBytes(), 0);
  }
  await backend.close();
});

test('the backend commits a batch at the limit of operations, and not before', async () => {
  const { backend, time } = await openWithManualClock({ batchLimit: 100 });
  for (const main of [2, 3]) {
    for (let sub = 0; sub < 99; sub++) backend.putRevision(main, sub, false, bytes('x'));
    await time.settleAsync();
    assert.notEqual(backend.pendingBytes(), 0);
    backend.putRevision(main, 99, false, bytes('x'));
    await time.settleAsync();
    assert.equal(backend.pendingBytes(), 0);
  }
  await backend.close();
});

test('whenBelow makes a writer wait while too many bytes are pending', async () => {
  const disk = new MemoryDisk({ settle: () => nextTurn(clock) });
  const backend = await open(disk, { pendingBytesMax: 1000, batchIntervalMs: 1e6 });
  assert.equal(backend.whenBelow(), undefined);
  backend.put(BucketId.lease, bytes('k'), new Uint8Array(2000));
  const wait = backend.whenBelow();
  assert.notEqual(wait, undefined);
  await wait;
  assert.ok(backend.pendingBytes() <= 1000);
  assert.equal(backend.whenBelow(), undefined);
  await backend.close();
});

test('an abandoned batch does not become durable, neither by a waiting commit nor by close', async () => {
  const disk = new MemoryDisk();
  const backend = await open(disk, { batchIntervalMs: 1 });
  backend.putRevision(2, 0, false, bytes('whole'));
  backend.setConsistentIndex(5, 1);
  await backend.commit();
  // This is a part of an entry: its index is not set yet.
  backend.putRevision(3, 0, false, bytes('half'));
  backend.abandon();
  await assert.rejects(backend.commit());
  assert.throws(() => backend.putRevision(3, 1, false, bytes('more')));
  await backend.close();
  assert.deepEqual(await stored(disk), { index: 5, content: [`2/0=${Buffer.from('whole').toString('hex')}`] });
});

test('two concurrent defragmentations lose no commit', async () => {
  const disk = new MemoryDisk({ settle: () => nextTurn(clock) });
  const backend = await open(disk, { batchLimit: 1 });
  const both = [backend.defragment(), backend.defragment()];
  let isDone = false;
  void Promise.all(both).then(() => {
    isDone = true;
  });
  const written: string[] = [];
  for (let main = 2; !isDone; main++) {
    backend.putRevision(main, 0, false, bytes(`value ${main}`));
    backend.setConsistentIndex(main, 1);
    written.push(`${main}/0=${Buffer.from(`value ${main}`).toString('hex')}`);
    await nextTurn(clock);
  }
  await Promise.all(both);
  assert.deepEqual(contentOf(backend), written);
  await backend.close();
  assert.deepEqual((await stored(disk)).content, written);
});

test('a retired database does not take its file name back', async () => {
  const disk = new MemoryDisk({ settle: () => nextTurn(clock) });
  const backend = await open(disk);
  const other = await openBackend({ disk, clock }, '/other', { onFatal: () => {} });
  other.putRevision(7, 0, false, bytes('new'));
  await other.close();
  let isDone = false;
  const first = backend.defragment().then(() => {
    isDone = true;
  });
  while (!(await disk.exists('/db.tmp.defragment'))) await nextTurn(clock);
  await backend.retire();
  await first;
  assert.ok(isDone);
  await disk.rename('/other', path);
  await assert.rejects(backend.defragment(), isClosed);
  backend.abandon();
  await backend.close();
  assert.deepEqual((await stored(disk)).content, ['7/0=6e6577']);
});

test('a part of an entry is not committed, neither by a waiting call nor by close', async () => {
  for (const isWhole of [true, false]) {
    const disk = new MemoryDisk({ settle: () => nextTurn(clock) });
    const backend = await open(disk, { batchLimit: 2, batchIntervalMs: 1 });
    backend.putRevision(2, 0, false, bytes('a'));
    backend.setConsistentIndex(10, 1);
    await backend.commit();
    backend.putRevision(3, 0, false, bytes('b'));
    backend.holdBatch();
    const snapshot = backend.snapshot();
    const view = backend.openView();
    const onCommit = mock.fn();
    const waiting = backend.commit().then(onCommit, () => {});
    for (let sub = 1; sub < 10; sub++) {
      backend.putRevision(3, sub, false, bytes('b'));
      await nextTurn(clock);
    }
    assert.equal(onCommit.mock.callCount(), 0);
    if (isWhole) {
      backend.setConsistentIndex(11, 1);
      backend.releaseBatch();
      (await snapshot).close();
      const { consistentIndex } = await view;
      assert.equal(consistentIndex, 11);
      (await view).close();
    } else {
      await Promise.all([assert.rejects(snapshot, isFailed), assert.rejects(view, isFailed), backend.close()]);
    }
    await waiting;
    await backend.close();
    const { index, content } = await stored(disk);
    assert.deepEqual([index, content.length], isWhole ? [11, 11] : [10, 1]);
  }
});

test('close releases the file although a batch was between two slices when the backend was abandoned', async () => {
  const disk = new MemoryDisk();
  // Every slice is over at its first check.
  const slowClock = Object.assign(new NodeClock(), { nowMs: () => performance.now() * 1e6 });
  const backend = await openBackend({ disk, clock: slowClock }, path, { onFatal: () => {} });
  for (let main = 2; main < 200; main++) backend.putRevision(main, 0, false, bytes('value'));
  const committed = backend.commit();
  backend.abandon();
  await backend.close();
  await committed;
  await (await open(disk, { lockTimeoutMs: 1 })).close();
});

test('close releases the file after a batch has met a damaged page', async () => {
  const disk = new MemoryDisk();
  const first = await open(disk);
  for (let main = 2; main < 200; main++) first.putRevision(main, 0, false, bytes('needle'.repeat(50)));
  await first.close();
  const backend = await open(disk);
  const file = await disk.open(path, { write: true });
  const at = Buffer.from(await disk.readFile(path)).lastIndexOf('needle');
  await file.write([new Uint8Array(4096).fill(0xff)], at - (at % 4096));
  for (let main = 2; main < 200; main++) backend.deleteRevision(main, 0, false);
  await assert.rejects(backend.commit(), isFailed);
  await backend.close();
  assert.equal(await file.tryLock('exclusive'), true);
});

test('a backend that follows the log commits only after the log is durable, and never after the log has failed', async () => {
  for (const [log, index] of [
    ['durable', 7],
    ['hanging', 0],
    ['failed', 0],
  ] as const) {
    const disk = new MemoryDisk();
    const backend = await open(disk);
    const [asked, durable] = [new Deferred(), new Deferred()];
    backend.followLog(() => {
      asked.resolve();
      return durable.promise;
    });
    backend.putRevision(2, 0, false, bytes('value'));
    backend.setConsistentIndex(7, 1);
    const committed = backend.commit();
    await Promise.race([asked.promise, committed]);
    // An operation of this disk needs no real time, so a commit that did not wait would end within these turns.
    for (let i = 0; i < 20; i++) await nextTurn(clock);
    if (log === 'durable') {
      durable.resolve();
      await committed;
    } else if (log === 'failed') {
      durable.reject(new Error('the log has failed'));
      await assert.rejects(committed, isFailed);
    }
    disk.crash(new SeededRandom(1), 'process');
    assert.equal((await stored(disk)).index, index, log);
  }
});
