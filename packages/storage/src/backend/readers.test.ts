import assert from 'node:assert/strict';

import { test } from 'node:test';
import { crc32c, latin1FromBytes, latin1ToBytes, nextBelow, SeededRandom } from '@quorate/base';
import { ManualClock } from '@quorate/base/testing';
import { Database } from '@quorate/bbolt';
import { stateOf, watchedDeps } from '../testing/watched-disk.ts';
import type { Backend, BackendReader } from './backend.ts';
import { openBackend } from './bbolt-backend.ts';
import { BucketId, bucketNames } from './bucket-id.ts';
import { CommittedReader } from './committed-reader.ts';
import { createMemoryBackend, loadMemoryBackend } from './memory-backend.ts';
import { encodeRevisionKey, isRevisionKey, subMax } from './revision-key.ts';

const keys = ['a', 'aa', 'ab', 'b', 'ba', 'c', '\xff'];
const newDeps = () => watchedDeps(new ManualClock({ turns: 'automatic' }));
const options = { onFatal: assert.ifError, pageSize: 1024 };

/** Holds the same content as plain maps. The key of a revision is `main * 100 + sub * 10`, plus 1 for a tombstone. */
class Model {
  readonly random = new SeededRandom(1);
  readonly pairs = new Map<string, string>();
  readonly records = new Map<number, string>();

  private key(): string {
    return keys[nextBelow(this.random, keys.length)] as string;
  }

  change(backend: Backend, count: number): void {
    for (let i = 0; i < count; i++) {
      const [main = 0, sub = 0, kind = 0, dice] = [6, 2, 2, 8].map((bound) => nextBelow(this.random, bound));
      const [key, id, value] = [this.key(), main * 100 + sub * 10 + kind, `${this.random.nextUint32()}`];
      if (dice === 0) {
        backend.delete(BucketId.lease, latin1ToBytes(key));
        this.pairs.delete(key);
      } else if (dice === 1 || dice === 2) {
        backend.put(BucketId.lease, latin1ToBytes(key), latin1ToBytes(value));
        this.pairs.set(key, value);
      } else if (dice === 3 || dice === 4) {
        backend.deleteRevision(main, sub, kind === 1);
        this.records.delete(id);
      } else {
        backend.putRevision(main, sub, kind === 1, latin1ToBytes(value));
        this.records.set(id, value);
      }
    }
  }

  /** Compares reads with random bounds, limits and ends of the visit. */
  assertSame(reader: BackendReader): void {
    const textOf = (value: Uint8Array | undefined) => value && latin1FromBytes(value);
    for (let round = 0; round < 6; round++) {
      const [main = 0, sub = 0, toMain = 0, limit = 0, more = 0] = [6, 2, 8, 6, 9].map((bound) =>
        nextBelow(this.random, bound),
      );
      const [start, end] = [this.key(), round % 3 === 0 ? undefined : this.key()];
      const found: unknown[] = [];
      reader.range(
        BucketId.lease,
        latin1ToBytes(start),
        end === undefined ? end : latin1ToBytes(end),
        limit,
        (key, value) => found.push([textOf(key), textOf(value)]) <= more,
      );
      const pairs = [...this.pairs].filter(([key]) => key >= start && (end === undefined || key < end));
      assert.deepEqual(found.splice(0), pairs.sort().slice(0, Math.min(limit, more + 1)));
      reader[round % 2 === 0 ? 'rangeRevisions' : 'scanRevisions'](
        main,
        sub,
        toMain,
        (...[main, sub, tombstone, value]) =>
          found.push([main * 100 + sub * 10 + Number(tombstone), textOf(value)]) <= more,
      );
      const id = main * 100 + sub * 10;
      const records = [...this.records].filter(([each]) => each >= id && each < toMain * 100).sort(([a], [b]) => a - b);
      assert.deepEqual(found, records.slice(0, more + 1));
      const values = [
        reader.get(BucketId.lease, latin1ToBytes(start)),
        reader.getRevision(main, sub),
        reader.getRevision(main, sub, true),
      ];
      assert.deepEqual(values.map(textOf), [this.pairs.get(start), this.records.get(id), this.records.get(id + 1)]);
    }
  }
}

test('reads agree with plain maps before, during and after a commit, in a file and in memory', async () => {
  const deps = newDeps();
  for (const backend of [await openBackend(deps, '/db', options), createMemoryBackend(deps)]) {
    const model = new Model();
    for (let round = 0; round < 25; round++) {
      model.change(backend, 12);
      model.assertSame(backend);
      const committed = backend.commit();
      model.change(backend, 12);
      model.assertSame(backend);
      await committed;
      const view = await backend.openView();
      model.assertSame(view);
      view.close();
      if (round % 8 === 7) await backend.defragment();
    }
    backend.setConsistentIndex(7, 3);
    const chunks: Uint8Array[] = [];
    for await (const chunk of (await backend.snapshot()).chunks()) chunks.push(new Uint8Array(chunk));
    await deps.disk.put('/image', Buffer.concat(chunks));

    const loaded = await loadMemoryBackend(deps, deps.disk, '/image');
    model.assertSame(loaded);
    assert.deepEqual(
      [loaded.consistentIndex, loaded.consistentTerm, await loaded.hash()],
      [7, 3, await backend.hash()],
    );
    await backend.close();
    assert.deepEqual(deps.disk.openPaths, []);
  }
});

test('the hash covers all names, keys and values except three meta keys, however its work is divided', async () => {
  const deps = newDeps();
  const backend = createMemoryBackend(deps);
  const texts: Record<string, string> = { key: '', lease: 'termt', meta: 'confStatet' };
  for (const key of ['consistent_index', 'term', 'storageVersion', 'confState'])
    backend.put(BucketId.meta, latin1ToBytes(key), latin1ToBytes('t'));
  backend.put(BucketId.lease, latin1ToBytes('term'), latin1ToBytes('t'));
  for (let i = 10; i < 60; i++) {
    backend.putRevision(7, i, i % 3 === 0, latin1ToBytes('v'));
    texts.key += `${latin1FromBytes(encodeRevisionKey(7, i, i % 3 === 0))}v`;
    backend.put(BucketId.lease, latin1ToBytes(`u${i}`), latin1ToBytes('v'));
    texts.lease += `u${i}v`;
  }
  const expected = crc32c(0, latin1ToBytes(bucketNames.map((name) => name + (texts[name] ?? '')).join('')));
  assert.equal(await backend.hash(), expected);
  deps.clock.stepMs = 1;
  const hash = backend.hash();
  const state = stateOf(hash);
  await deps.clock.turnAsync();
  assert.deepEqual([state(), await hash], ['pending', expected]);
});

test('the hash of a long bucket lets the event loop run, whether the bucket has revisions or plain keys', async () => {
  const value = latin1ToBytes('v');
  for (const hasRevisions of [true, false]) {
    const deps = newDeps();
    const backend = createMemoryBackend(deps);
    for (let i = 0; i < 100; i++) {
      if (hasRevisions) backend.putRevision(7, i, false, value);
      else backend.put(BucketId.lease, Uint8Array.of(i), value);
    }
    deps.clock.stepMs = 1;
    const hash = backend.hash();
    const state = stateOf(hash);
    await deps.clock.turnAsync();
    assert.equal(state(), 'pending');
    await hash;
  }
});

test('a backend in memory counts its records, waits for a held batch, and rejects calls after close()', async () => {
  const { clock } = newDeps();
  const backend = createMemoryBackend({ clock });
  for (let main = 1; main <= 3000; main++) backend.putRevision(main, 0, false, new Uint8Array(8));
  for (let main = 1; main <= 2990; main++) backend.deleteRevision(main, 0, false);
  backend.deleteRevision(2990, 0, false);
  for (const main of [2990, 3000]) backend.putRevision(main, 0, false, new Uint8Array(18));
  assert.deepEqual([backend.sizeInUse(), await backend.shrink()], [460, { bytesBefore: 460, bytesAfter: 460 }]);
  backend.holdBatch();
  const states = [backend.hash(), backend.openView(), backend.snapshot()].map(stateOf);
  await clock.settleAsync();
  assert.deepEqual(
    states.map((state) => state()),
    ['pending', 'pending', 'pending'],
  );
  backend.releaseBatch();
  await clock.settleAsync();
  assert.deepEqual(
    states.map((state) => state()),
    ['resolved', 'resolved', 'resolved'],
  );
  await backend.close();
  await assert.rejects(backend.commit(), { code: 'backend/closed' });
});

test('a batch that exceeds the pending bytes is written in parts, with all its packed values', async () => {
  const backend = await openBackend(newDeps(), '/db', { ...options, pendingBytesMax: 100_000 });
  const valueFor = (sub: number) => `${sub}`.padEnd(1020 + (sub % 6), '.');
  const assertSubs = (first: number, step: number) => {
    let next = first;
    backend.rangeRevisions(0, 0, 9, (_, sub, __, value) => {
      assert.deepEqual([sub, latin1FromBytes(value)], [next, valueFor(next)]);
      next += step;
      return true;
    });
    assert.equal(next, 1400);
  };
  for (let sub = 1000; sub < 1400; sub++) backend.putRevision(2, sub, false, latin1ToBytes(valueFor(sub)));
  assertSubs(1000, 1);
  await backend.commit();
  for (let sub = 1001; sub < 1400; sub += 2) backend.deleteRevision(2, sub, false);
  await backend.commit();
  assertSubs(1000, 2);
});

/** Returns a reader of a file that another program has written. */
async function readerOf(buckets: Record<string, [Uint8Array, Uint8Array][]>, checksums = false) {
  const database = await Database.open(newDeps(), '/db', { checksums, pageSize: 1024, cacheBytesMax: 0 });
  const transaction = database.beginWrite();
  for (const [name, pairs] of Object.entries(buckets)) {
    const bucket = transaction.createBucket(latin1ToBytes(name));
    for (const [key, value] of pairs) bucket.put(key, value);
  }
  await transaction.commit();
  return new CommittedReader(database.beginRead());
}

const record = (main: number, sub = 0, bytes = 1): [Uint8Array, Uint8Array] => [
  encodeRevisionKey(main, sub, false),
  new Uint8Array(bytes).fill(main + sub),
];

test('a file without buckets counts as empty, and a meta number must be a safe 64-bit integer', async () => {
  const reader = await readerOf({});
  reader.range(BucketId.lease, new Uint8Array(0), undefined, 9, () => assert.fail());
  reader.rangeRevisions(0, 0, 9, () => assert.fail());
  reader.checkRevision(1, 0);
  assert.deepEqual(
    [reader.getRevision(1, 0), reader.locateRevision(1, 0), await reader.prefetch([[1, 0]])],
    [undefined, undefined, undefined],
  );
  assert.deepEqual([reader.consistentIndex, reader.scanSpans(0, 0, () => assert.fail())], [0, 1]);
  for (const value of [new Uint8Array(7), new Uint8Array(9), new Uint8Array(8).fill(0xff)]) {
    const damaged = await readerOf({ meta: [[latin1ToBytes('term'), value]] });
    assert.throws(() => damaged.consistentTerm, { code: 'backend/corrupt' });
  }
});

test('both walks accept a revision up to its bounds, and no other key', async () => {
  const changed = (at: number, byte: number) => encodeRevisionKey(1, 0, true).with(at, byte);
  const valid = [
    [0, 0],
    [2 ** 32 + 5, subMax],
    [Number.MAX_SAFE_INTEGER, 0],
  ] as const;
  const reader = await readerOf({ key: valid.map(([main, sub]) => record(main, sub)) });
  const found: number[][] = [];
  reader.scanSpans(0, 0, (main, sub) => found.push([main, sub]) > 0);
  reader.rangeRevisions(0, 0, Number.POSITIVE_INFINITY, (main, sub) => found.push([main, sub]) > 0);
  assert.deepEqual(found, [...valid, ...valid]);
  const invalid = [
    changed(1, 0x20),
    changed(10, 0x20),
    changed(13, 0x20),
    changed(8, 0x60),
    changed(17, 0x75),
    changed(0, 0).subarray(0, 16),
  ];
  for (const key of invalid) {
    assert.equal(isRevisionKey(key, 0, key.length), false);
    const damaged = await readerOf({ key: [[key, key]] });
    assert.throws(() => damaged.scanSpans(0, 0, () => true), /not a revision/);
    assert.throws(() => damaged.rangeRevisions(0, 0, 9, () => true), /not a revision/);
  }
});

test('a revision at the limit is unsafe only in a file without a stamp, and if a second key confirms it', async () => {
  const high = 9e15;
  const compacted: [Uint8Array, Uint8Array][] = [[latin1ToBytes('finishedCompactRev'), record(high)[0]]];
  const cases: [string, Parameters<typeof readerOf>, bigint | undefined][] = [
    ['a second key confirms it', [{ key: [record(high - 1), record(high)] }], BigInt(high)],
    ['a file with a stamp', [{ key: [record(high - 1), record(high)] }, true], undefined],
    ['no key confirms it', [{ key: [record(5), record(high)] }], undefined],
    ['the compacted revision confirms it', [{ key: [record(high)], meta: compacted }], BigInt(high)],
  ];
  for (const [name, content, expected] of cases)
    assert.equal((await readerOf(...content)).unsafeRevision(), expected, name);
});

test('each located record is the requested one, and a prefetch returns the record after its branch', async () => {
  const long = [
    [2, 0],
    [2, 1],
    [3, 1],
    [2, 0],
  ] as const;
  const short = Array.from({ length: 60 }, (_, i) => record(10 + i, 7, 800));
  const reader = await readerOf({ key: [...long.map(([main, sub]) => record(main, sub, 70_000)), ...short] });
  for (const [main, sub] of [...long, [10, 7], [10, 7]] as const) {
    assert.deepEqual([...(reader.locateRevision(main, sub)?.subarray(798, 800) ?? [])], [main + sub, main + sub]);
    reader.checkRevision(50, 7);
  }
  // A branch is filled to a half, so it has 15 children.
  assert.deepEqual([await reader.prefetch([[2, 0]], true), reader.isCold], [[22, 7], false]);
});
