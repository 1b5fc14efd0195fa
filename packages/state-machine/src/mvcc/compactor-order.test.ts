import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { etcdserverpb } from '@quorate/api';
import { latin1ToBytes, SeededRandom, silentLogger } from '@quorate/base';
import { ManualClock } from '@quorate/base/testing';
import { BucketId, createMemoryBackend, MetaKey } from '@quorate/storage';
import { openStore } from './restore.ts';
import type { StoreOptions } from './store.ts';
import { recordOverheadBytes } from './superseded-records.ts';

/** A record with a key of one byte and no value has this size. */
const recordBytes = recordOverheadBytes + 9;

/** Opens a store with the revisions 2 to 7 of one key. `compact` returns the calls that the backend receives. */
async function open(t: TestContext, options: StoreOptions = {}, valueBytes = 0) {
  const clock = new ManualClock();
  const backend = createMemoryBackend({ clock });
  const opening = openStore({ backend, clock, random: new SeededRandom(1), logger: silentLogger }, options);
  await clock.settleAsync();
  const store = await opening;
  const put = (key: string, bytes = 0) => {
    store.begin();
    store.putRequest(etcdserverpb.PutRequest.create({ key: latin1ToBytes(key), value: new Uint8Array(bytes) }));
    store.end();
  };
  for (let i = 0; i < 6; i++) put('a', valueBytes);
  const compact = async (onCall?: (name: string) => void) => {
    const { physical } = store.compact(7);
    const calls: string[] = [];
    const names = { commit: 'commit', deleteRevision: 'delete', whenBelow: 'throttle', put: 'finish' } as const;
    for (const [method, name] of Object.entries(names)) {
      t.mock.method(backend, method as keyof typeof names, async () => {
        calls.push(name);
        onCall?.(name);
      });
    }
    await Promise.all([physical, clock.advanceAsync(1000)]);
    return calls.join(' ');
  };
  return { clock, store, put, compact };
}

test('a compaction commits its start, waits for the backend between batches, and commits its end', async (t) => {
  const { compact } = await open(t, { compactionBatch: 2 });
  assert.equal(await compact(), 'commit delete delete throttle delete delete throttle delete finish commit');
});

for (const [closedAt, expected] of [
  ['start', ''],
  ['commit', 'commit'],
  ['throttle', 'commit delete delete throttle'],
]) {
  test(`a compaction changes nothing more after the store is closed at the step "${closedAt}"`, async (t) => {
    const { store, compact } = await open(t, { compactionBatch: 2 });
    if (closedAt === 'start') store.close();
    assert.equal(await compact((name) => name === closedAt && store.close()), expected);
    assert.deepEqual(store.compactionHashes.list(), []);
  });
}

test('a compaction fails if a commit between its batches fails', async (t) => {
  const { compact } = await open(t, { compactionBatch: 2, compactionCommitBytes: 1 });
  let commits = 0;
  const failSecondCommit = (name: string) => {
    if (name === 'commit' && ++commits === 2) throw new Error('no disk');
  };
  await assert.rejects(compact(failSecondCommit), /no disk/);
});

test('a quiet compaction commits when it has deleted a sixteenth of the limit for a commit', async (t) => {
  const { compact } = await open(t, { compactionBatch: 3, compactionCommitBytes: 16 * 3 * recordBytes });
  assert.equal(await compact(), 'commit delete delete delete throttle commit delete delete finish commit');
});

for (const [name, options, expected] of [
  ['pauses for 25 ms after each small commit', {}, [0, 0, 25, 25, 50]],
  ['keeps a longer configured pause', { compactionPauseMs: 40 }, [0, 0, 40, 40, 80]],
  ['keeps its usual pause if a batch fits into a small commit', { compactionBatch: 2 }, [0, 0, 10, 10, 20]],
] as const) {
  test(`beside writes, a compaction of long records ${name}`, async (t) => {
    const { clock, put, compact } = await open(t, options, 300_000);
    const timesMs: number[] = [];
    await compact((call) => (call === 'delete' ? timesMs.push(clock.nowMs()) : put('b')));
    assert.deepEqual(
      timesMs.map((ms) => ms - Math.min(...timesMs)),
      expected,
    );
  });
}

test('compactions that are requested together delete up to the highest revision, and hash only the first', async (t) => {
  const { store, compact } = await open(t);
  store.compact(3);
  assert.equal(await compact(), 'commit delete delete delete delete delete finish commit');
  assert.deepEqual(
    store.compactionHashes.list().map(({ hashRevision }) => hashRevision),
    [3],
  );
});

test('the pending size leaves out what earlier compactions have deleted', async (t) => {
  const { clock, store, put } = await open(t);
  store.compact(7);
  await clock.settleAsync();
  for (const revision of [8, 9]) {
    put('a');
    store.compact(revision);
    assert.equal(store.compactor.pendingBytes, recordBytes);
    await clock.settleAsync();
  }
});

test('a compaction logs how long it has taken', async (t) => {
  const { clock, store, compact } = await open(t, { compactionBatch: 2 });
  const { mock } = t.mock.method(store.logger, 'info');
  await clock.advanceAsync(1000);
  await compact();
  assert.equal(mock.calls.at(-1)?.arguments[1]?.took, '20.0ms');
});

test('a compaction warns only if it has broken off a reader', async (t) => {
  const { clock, store } = await open(t, { pinMsMax: 1 });
  const { mock } = t.mock.method(store.logger, 'warn');
  store.pins.add(3);
  for (const revision of [3, 4]) {
    store.compact(revision);
    await clock.advanceAsync(50);
  }
  assert.deepEqual(
    mock.calls.map((call) => call.arguments[1]),
    [{ 'compact-revision': 4, readers: 1 }],
  );
});

test('a caller that waits for the deletions hurries a reader, and learns after 2.5 s that it blocks them', async (t) => {
  const { clock, store } = await open(t);
  await clock.advanceAsync(1000);
  const urgencies = new Set<string>();
  store.pins.add(2, { onInWay: (urgency) => urgencies.add(urgency) });
  store.compact(7);
  const result = store.compactor.whenDeletedOrBlocked().then((isDeleted) => [isDeleted, clock.nowMs()]);
  await clock.advanceAsync(3000);
  assert.deepEqual([await result, [...urgencies]], [[false, 3500], ['caller']]);
});

test('a caller does not wait for the deletions of a compaction that has failed', async (t) => {
  const { clock, store } = await open(t);
  t.mock.method(store.backend, 'commit', () => Promise.reject(new Error('no disk')));
  store.compact(7);
  const result = store.compactor.whenDeletedOrBlocked();
  await clock.settleAsync();
  assert.equal(await Promise.race([result, 'waiting']), true);
});

test('the compaction of the index continues in a later turn when its slice is over', async (t) => {
  const { clock, store, put } = await open(t);
  for (let i = 0; i < 600; i++) put(`key ${i}`);
  const { mock } = t.mock.method(store.index, 'compactIds');
  clock.stepMs = 100;
  store.compact(7);
  while (mock.callCount() === 0) await clock.turnAsync();
  assert.equal(mock.callCount(), 1);
  await clock.settleAsync();
  assert.equal(mock.callCount(), 3);
});

test('a compaction stores its finished revision in the format of etcd', async (t) => {
  const { clock, store } = await open(t);
  store.compact(7);
  await clock.settleAsync();
  const stored = store.backend.get(BucketId.meta, latin1ToBytes(MetaKey.finishedCompactRevision));
  assert.equal(stored?.toHex(), '00000000000000075f0000000000000000');
});

test('a compaction that computes no hash scans no records of a backend without protection', async (t) => {
  const { clock, store } = await open(t);
  const { mock } = t.mock.method(store.backend, 'scanRevisions');
  await Promise.all([store.compactor.schedule(7), clock.settleAsync()]);
  assert.equal(mock.callCount(), 0);
});
