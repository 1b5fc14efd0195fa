import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { etcdserverpb } from '@quorate/api';
import { type Clock, delay, finishSteps, latin1ToBytes, SeededRandom, silentLogger, type Timer } from '@quorate/base';
import { NodeClock } from '@quorate/base/node';
import { ManualClock } from '@quorate/base/testing';
import { BucketId, createMemoryBackend, MetaKey } from '@quorate/storage';
import { hashKeys } from './hash.ts';
import { PutCall } from './put-call.ts';
import { newDraft } from './response-draft.ts';
import { openStore } from './restore.ts';
import type { MvccStore } from './store.ts';
import { readTxn } from './txn.ts';

/**
 * Uses real turns of the event loop, but the time advances by one millisecond at each call, so that the number of
 * slices is predictable.
 */
class CountingClock implements Clock {
  private readonly real = new NodeClock();
  private now = 0;
  turns = 0;
  nowMs(): number {
    return ++this.now;
  }
  wallMs(): number {
    return 0;
  }
  setTimer(_delayMs: number, callback: () => void): Timer {
    return this.real.setTimer(0, callback);
  }
  defer(callback: () => void): void {
    this.turns += 1;
    this.real.defer(callback);
  }
}

function open(clock: Clock, pinMsMax: number, compactionCommitBytes = Number.POSITIVE_INFINITY): Promise<MvccStore> {
  const backend = createMemoryBackend({ clock });
  return openStore(
    { backend, clock, random: new SeededRandom(1), logger: silentLogger },
    { pinMsMax, compactionCommitBytes },
  );
}

/** Some tests write one key very often. */
const putCalls = new Map<string, PutCall>();

function put(store: MvccStore, key: string): void {
  const call = putCalls.getOrInsertComputed(key, () =>
    new PutCall().set(etcdserverpb.PutRequest.create({ key: latin1ToBytes(key) })),
  );
  store.begin();
  store.put(call);
  store.end();
}

const all = etcdserverpb.RangeRequest.create({ key: Uint8Array.of(0), rangeEnd: Uint8Array.of(0) });

/** Opens a store with 100 keys, and a reader of all keys. */
async function openReader(pinMsMax: number, limit = 0) {
  const store = await open(new NodeClock(), pinMsMax);
  for (let i = 0; i < 100; i++) put(store, `key ${i}`);
  const reader = store.openRange({ ...all, limit });
  assert.ok(typeof reader !== 'string');
  return { store, reader };
}

/** Compacts the revisions of a key with slow commits. Returns the largest number of uncommitted deletions. */
async function deletionsAhead(
  t: TestContext,
  key: string,
  revisions: number,
  commitBytes?: number,
  putsPerCommit = 0,
): Promise<number> {
  const clock = new CountingClock();
  const store = await open(clock, 1000, commitBytes);
  for (let i = 0; i < revisions; i++) put(store, key);
  const { backend } = store;
  const deleteRevision = backend.deleteRevision.bind(backend);
  let [deleted, committed, aheadMax] = [0, 0, 0];
  backend.deleteRevision = (...revision) => {
    aheadMax = Math.max(aheadMax, ++deleted - committed);
    deleteRevision(...revision);
  };
  t.mock.method(backend, 'commit', async () => {
    const included = deleted;
    for (let i = 0; i < 30; i++) await delay(clock, 1);
    for (let i = 0; i < putsPerCommit; i++) put(store, key);
    committed = included;
  });
  await store.compact(revisions).physical;
  assert.equal(deleted, revisions - 2);
  return aheadMax;
}

test('the deletions of a large compaction do not outrun a slow commit', async (t) => {
  assert.equal(await deletionsAhead(t, 'hot', 40_000), 32_000);
});

test('a commit deletes fewer records if they are long', async (t) => {
  assert.equal(await deletionsAhead(t, 'k'.repeat(1000), 10_000, 24_000_000), 4000);
});

test('a commit deletes more than twice as much as the writes supersede, up to the limit', async (t) => {
  assert.equal(await deletionsAhead(t, 'k'.repeat(1000), 20_000, 24_000_000, 2000), 12_000);
  assert.equal(await deletionsAhead(t, 'k'.repeat(1000), 10_000, 1_500_000, 2000), 4000);
});

/** Compacts 900 records of 8 KB while a client writes. Returns the deletions of each commit that has any. */
async function commitsBesideWrites(t: TestContext, putsPerCommit: number, hurriesAt?: number): Promise<number[]> {
  const clock = new CountingClock();
  t.mock.method(clock, 'nowMs', () => 0);
  const store = await open(clock, 1000);
  const write = (count: number) => Array.from({ length: count }, () => put(store, 'k'.repeat(8000)));
  write(901);
  const deletions = t.mock.method(store.backend, 'deleteRevision').mock;
  const counts: number[] = [];
  t.mock.method(store.backend, 'commit', async () => {
    if (deletions.callCount() > 0) counts.push(deletions.callCount());
    deletions.resetCalls();
    write(putsPerCommit);
    if (counts.length === hurriesAt) store.compactor.hurry();
  });
  await store.compact(store.currentRevision).physical;
  return counts;
}

test('beside writes, long records are deleted in small commits until a caller waits or the history grows', async (t) => {
  assert.deepEqual(await commitsBesideWrites(t, 0), [900]);
  assert.equal((await commitsBesideWrites(t, 1)).length, 14);
  assert.equal((await commitsBesideWrites(t, 1, 2)).length, 3);
  assert.equal((await commitsBesideWrites(t, 60)).length, 4);
});

test('a key with very many revisions is compacted in slices', async () => {
  const clock = new CountingClock();
  const store = await open(clock, 1000);
  for (let i = 0; i < 200_000; i++) put(store, 'hot');
  clock.turns = 0;
  await store.compact(150_000).physical;
  // There are 149,998 revisions in blocks of 512, with 64 blocks between two checks of the clock and two checks per
  // slice.
  assert.ok(clock.turns >= 2, `${clock.turns} turns`);
  let kept = 0;
  store.backend.rangeRevisions(0, 0, Number.MAX_SAFE_INTEGER, () => ++kept > 0);
  assert.equal(kept, 50_002);
  assert.equal(store.keyValueAt('hot', 149_999), undefined);
  assert.notEqual(store.keyValueAt('hot', 150_000), undefined);
});

test('a compaction waits for a reader below it, and the reader sees its whole revision', async () => {
  const { store, reader } = await openReader(60_000);
  assert.equal(reader.step(10), false);
  for (let i = 0; i < 100; i++) put(store, `key ${i}`);
  const { physical } = store.compact(store.currentRevision);
  assert.equal(await reader.finish(), undefined);
  assert.equal(reader.result.kvs.length, 100);
  await physical;
  assert.equal(store.openRange({ ...all, revision: 101 }), 'ErrGRPCCompacted');
});

test('a slow reader fails, so that it cannot delay the compaction forever', async () => {
  const { store, reader } = await openReader(1);
  reader.step(10);
  put(store, 'key 50');
  await store.compact(store.currentRevision).physical;
  assert.equal(reader.step(10), true);
  assert.equal(reader.error, 'ResponseAborted');
});

/** Begins a compaction that a reader delays. The test sets the free part of the quota. */
async function compactBesideReader() {
  const clock = new ManualClock({ turns: 'automatic' });
  const store = await open(clock, Number.POSITIVE_INFINITY);
  for (let i = 0; i < 100; i++) put(store, `key ${i}`);
  const reader = store.openRange(all);
  assert.ok(typeof reader !== 'string');
  reader.step(10);
  put(store, 'key 50');
  const room = { bytes: 1000, freeBytes: () => room.bytes, isLacking: () => false };
  store.compactor.room = room;
  const { physical } = store.compact(store.currentRevision);
  await clock.advanceAsync(0);
  return { clock, store, reader, room, physical };
}

test('a reader fails when writes have taken half of the free quota during its delay, and not before', async () => {
  const { clock, reader, room, physical } = await compactBesideReader();
  room.bytes = 501;
  await clock.advanceAsync(5000);
  assert.deepEqual([reader.step(1), reader.error], [false, undefined]);
  room.bytes = 500;
  await clock.advanceAsync(300);
  await physical;
  assert.deepEqual([reader.step(1), reader.error], [true, 'ResponseAborted']);
});

test('writes wait from three quarters of the free quota on, until the compaction has ended', async () => {
  const { clock, store, room, physical } = await compactBesideReader();
  const { compactor } = store;
  room.bytes = 251;
  assert.equal(compactor.delaysWrites, false);
  room.bytes = 250;
  assert.deepEqual([compactor.delaysWrites, compactor.pendingBytes > 0], [true, true]);
  await clock.advanceAsync(5400);
  await physical;
  assert.deepEqual([compactor.delaysWrites, compactor.pendingBytes], [false, 0]);
});

test('a physical compaction does not wait for a later one', async () => {
  const { clock, store, reader, physical } = await compactBesideReader();
  const later = store.pins.add(store.currentRevision);
  put(store, 'key 50');
  store.compact(store.currentRevision);
  reader.close();
  await clock.advanceAsync(300);
  await physical;
  assert.equal(later.isBroken, false);
  store.close();
});

test('a compaction does not fail a read-only transaction that has begun', async () => {
  const { TxnRequest, RequestOp } = etcdserverpb;
  for (const revision of [0, 1000]) {
    const store = await open(new CountingClock(), 60_000);
    for (let i = 0; i < 2000; i++) put(store, `key ${i % 900}`);
    const success = [all, { ...all, revision }].map((requestRange) => RequestOp.create({ requestRange }));
    const draft = newDraft();
    const steps = readTxn(store, TxnRequest.create({ success }), draft);
    assert.equal(steps.next().done, false);
    put(store, 'key 1');
    const { physical } = store.compact(revision === 0 ? store.currentRevision : 1999);
    assert.equal(await store.compactor.whenDeletedOrBlocked(), false);
    assert.equal(typeof finishSteps(steps), 'object');
    draft.pin.release();
    await physical;
  }
});

test('a closed reader does not delay the compaction', async () => {
  const { store, reader } = await openReader(60_000);
  reader.step(10);
  reader.close();
  put(store, 'key 50');
  await store.compact(store.currentRevision).physical;
});

test('a restart resumes a compaction that the end of the process interrupted', async () => {
  const clock = new NodeClock();
  const backend = createMemoryBackend({ clock });
  const deps = { backend, clock, random: new SeededRandom(1), logger: silentLogger };
  const store = await openStore(deps);
  for (let i = 0; i < 5000; i++) put(store, `key ${i % 7}`);
  void store.compact(4000);
  store.close();
  assert.equal(backend.get(BucketId.meta, latin1ToBytes(MetaKey.finishedCompactRevision)), undefined);
  const again = await openStore(deps);
  assert.equal(again.compactRevision, 4000);
  assert.equal(again.compact(4000).error, 'ErrGRPCCompacted');
  await again.whenCompacted();
  assert.equal(backend.get(BucketId.meta, latin1ToBytes(MetaKey.finishedCompactRevision))?.length, 17);
  let kept = 0;
  backend.rangeRevisions(0, 0, Number.MAX_SAFE_INTEGER, () => ++kept > 0);
  assert.equal(kept, 7 + 1001);
});

test('a range read in parts is equal to the whole range', async () => {
  for (const limit of [0, 30, 100, 200]) {
    const { reader } = await openReader(1000, limit);
    let pieces = 0;
    let received = 0;
    while (!reader.isDone) {
      reader.step(7);
      received += reader.drainKeyValues().length;
      pieces += 1;
    }
    assert.ok(pieces > 3);
    assert.equal(received, limit === 0 ? 100 : Math.min(limit, 100));
    assert.deepEqual([reader.result.count, reader.result.more], [100, limit === 30]);
  }
});

test('a compaction logs its hash, so that an operator can compare members', async (t) => {
  const store = await open(new NodeClock(), 1000);
  const info = t.mock.method(store.logger, 'info');
  for (const key of ['a', 'b', 'a']) put(store, key);
  const expected = await hashKeys(store, 4);
  assert.ok(typeof expected !== 'string');
  store.compact(4);
  await store.whenCompacted();
  assert.equal(info.mock.calls.at(-1)?.arguments[1]?.hash, expected.hash);
});

test('a caller that waits for the deletions learns that they have ended', async () => {
  const store = await open(new NodeClock(), 1000);
  for (const key of ['a', 'a']) put(store, key);
  store.compact(3);
  assert.equal(await store.compactor.whenDeletedOrBlocked(), true);
});

test('a later compaction does not slow down one for which a caller waits', async (t) => {
  const store = await open(new NodeClock(), 1000);
  for (const key of ['a', 'a', 'a']) put(store, key);
  const wait = t.mock.method(
    store.compactor.pins,
    'waitBelow',
    async (_: number, { urgency }: { urgency(): string }) => {
      assert.equal(urgency(), 'caller');
      return 0;
    },
  );
  store.compact(3);
  store.compactor.hurry();
  await store.compact(4).physical;
  assert.equal(wait.mock.callCount(), 1);
});

test('a read-only transaction fails if a compaction breaks off its range at an earlier revision', async () => {
  const store = await open(new NodeClock(), 1);
  for (let i = 0; i < 3000; i++) put(store, `key ${i}`);
  const requestRange = { ...all, revision: store.currentRevision - 1 };
  const success = [etcdserverpb.RequestOp.create({ requestRange })];
  const steps = readTxn(store, etcdserverpb.TxnRequest.create({ success }));
  assert.equal(steps.next().done, false);
  await store.compact(store.currentRevision).physical;
  assert.equal(finishSteps(steps), 'ResponseAborted');
});
