import assert from 'node:assert/strict';
import { test } from 'node:test';
import { nextBelow, SeededRandom } from '@quorate/base';
import { NodeClock } from '@quorate/base/node';
import { deleteOp, putOp, TestMachine } from '../apply/testing/test-machine.ts';
import { hashKeys } from './hash.ts';

/** etcd 3.4.23 returned these hashes: [revision, compacted revision, hash]. */
const observed: readonly [number, number, number][] = [
  [2, -1, 2_587_454_935],
  [3, -1, 1_827_592_406],
  [4, -1, 2_069_675_932],
  [5, -1, 1_125_682_900],
  [6, -1, 1_755_817_298],
  [7, -1, 1_168_362_456],
  [8, -1, 714_127_153],
  [9, -1, 2_375_474_114],
  [10, -1, 3_093_795_629],
  [9, 8, 2_236_214_146],
  [10, 8, 3_623_023_534],
];

async function compact(machine: TestMachine, revision: number): Promise<void> {
  machine.compact(revision);
  await machine.store.whenCompacted();
}

test('the hashes are equal to those of etcd', async () => {
  const machine = await TestMachine.open(new NodeClock());
  machine.put('a', '1');
  machine.put('b', '2');
  machine.put('a', '3');
  machine.delete('b');
  machine.put('b', '4');
  machine.txn({ success: [putOp('c', 'x'), putOp('d', 'y'), deleteOp('a')] });
  machine.put('a', '5');
  machine.put('b', '');
  machine.put('a', '6');
  for (const [revision, compacted, hash] of observed) {
    if (compacted > machine.store.compactRevision) await compact(machine, compacted);
    const expected = { hash, compactRevision: compacted, hashRevision: revision, currentRevision: 10 };
    assert.deepEqual(await hashKeys(machine.store, revision), expected, `revision ${revision}, compacted ${compacted}`);
  }
  assert.equal(await hashKeys(machine.store, 7), 'ErrGRPCCompacted');
  assert.equal(await hashKeys(machine.store, 11), 'ErrGRPCFutureRev');
  assert.ok(typeof (await hashKeys(machine.store, 8)) !== 'string');
});

test('the hash of one put of foo=bar is equal to that of etcd', async () => {
  const machine = await TestMachine.open(new NodeClock());
  machine.put('foo', 'bar');
  const result = await hashKeys(machine.store, 0);
  assert.ok(typeof result !== 'string');
  assert.equal(result.hash, 3_305_255_506);
});

test('a compaction stores the hash of its revision together with the previous compacted revision', async () => {
  const clock = new NodeClock();
  const machine = await TestMachine.open(clock);
  const { store } = machine;
  const put = () => machine.put(`key ${store.currentRevision % 3}`, 'value');
  for (let i = 0; i < 10; i++) put();
  const before = await hashKeys(store, 5);
  await compact(machine, 5);
  assert.deepEqual(await hashKeys(store, 5), before);
  assert.equal(typeof before === 'object' && before.compactRevision, -1);
  const between = await hashKeys(store, 8);
  await compact(machine, 8);
  assert.deepEqual(await hashKeys(store, 8), between);
  // The hash of an older compaction is still there, although its revision can no longer be read.
  assert.deepEqual(await hashKeys(store, 5), before);
  assert.equal(await hashKeys(store, 6), 'ErrGRPCCompacted');
  put();
  assert.deepEqual(await hashKeys(store, 8), { ...(between as object), currentRevision: store.currentRevision });
  const again = await TestMachine.open(clock, { backend: machine.backend });
  const restarted = await hashKeys(again.store, 8);
  assert.equal(typeof restarted === 'object' && restarted.compactRevision, 8, 'lost on restart');
});

test('a compaction that follows one that has not started stores no hash', async () => {
  const machine = await TestMachine.open(new NodeClock());
  const { store } = machine;
  for (let i = 0; i < 10; i++) machine.put('key', 'value');
  const before = await hashKeys(store, 5);
  machine.compact(5);
  await compact(machine, 7);
  assert.deepEqual(await hashKeys(store, 5), before);
  const second = await hashKeys(store, 7);
  assert.equal(typeof second === 'object' && second.compactRevision, 7);
});

test('a compaction that arrives during another one stores the hash of a member that has finished the other', async (t) => {
  for (const value of ['short', 'long'.repeat(2000)]) {
    const [fast, slow] = [await TestMachine.open(new NodeClock()), await TestMachine.open(new NodeClock())];
    for (const machine of [fast, slow])
      for (let i = 1; i <= 40; i++)
        machine.txn({ success: [i % 10 === 0 ? deleteOp('a') : putOp('ab'[i % 2] ?? '', value)] });
    for (const revision of [11, 21]) await compact(fast, revision);
    // The second request arrives while the first compaction deletes its records.
    const remove = slow.backend.deleteRevision.bind(slow.backend);
    t.mock.method(slow.backend, 'deleteRevision', (...args: Parameters<typeof remove>) => {
      if (slow.store.compactRevision === 11) slow.store.compact(21);
      remove(...args);
    });
    await compact(slow, 11);
    await slow.store.whenCompacted();
    assert.equal(slow.store.compactionHashes.find(21)?.compactRevision, 11);
    assert.deepEqual(await hashKeys(slow.store, 21), await hashKeys(fast.store, 21));
  }
});

test('when a delete at the revision leaves no keys, members with and without the compaction report both hashes', async () => {
  const machine = await TestMachine.open(new NodeClock());
  const { store } = machine;
  machine.put('a', '1');
  machine.put('b', '2');
  await compact(machine, 3);
  machine.txn({ success: [deleteOp('a'), deleteOp('b')] });
  const before = await hashKeys(store, 0);
  await compact(machine, store.currentRevision);
  const after = await hashKeys(store, store.currentRevision);
  assert.ok(typeof before === 'object' && typeof after === 'object');
  assert.notEqual(before.hash, after.hash);
  assert.deepEqual(before, { ...after, hash: after.otherHash, otherHash: after.hash });
});

test('the store keeps the ten newest hashes', async () => {
  const machine = await TestMachine.open(new NodeClock());
  const { store } = machine;
  for (let i = 0; i < 30; i++) machine.put('key', 'value');
  for (let revision = 2; revision <= 13; revision++) await compact(machine, revision);
  assert.equal(await hashKeys(store, 3), 'ErrGRPCCompacted');
  for (let revision = 4; revision <= 13; revision++) {
    const { compactRevision } = (await hashKeys(store, revision)) as { compactRevision: number };
    assert.equal(compactRevision, revision - 1);
  }
});

test('the hash of a compaction with digests equals the hash of all records, and needs no old record', async (t) => {
  const seed = Number(process.env.QUORATE_SEED ?? 1);
  const random = new SeededRandom(seed);
  const machine = await TestMachine.open(new NodeClock());
  const { store } = machine;
  const value = () => String(store.currentRevision).repeat(1000 + nextBelow(random, 500));
  const scans = t.mock.method(store.backend, 'scanRevisions');
  let shortScans = 0;
  for (let round = 0; round < 60; round++) {
    const key = (name: string) => `${name}${nextBelow(random, round < 40 ? 3 : 300)}`;
    for (let writes = 3 + nextBelow(random, 100); writes > 0; writes--) {
      const success = ['a', 'b'].map((name) =>
        nextBelow(random, 3) ? putOp(key(name), value()) : deleteOp(key(name)),
      );
      machine.txn({ success });
    }
    const previous = store.compactRevision;
    const revision = Math.max(store.currentRevision - nextBelow(random, 3), previous + 1);
    const whole = await hashKeys(store, revision);
    scans.mock.resetCalls();
    await compact(machine, revision);
    if (scans.mock.calls[0]?.arguments[0] === previous) shortScans++;
    assert.ok(typeof whole === 'object');
    assert.equal(store.compactionHashes.find(revision)?.hash, whole.otherHash ?? whole.hash, `seed ${seed}`);
  }
  assert.ok(shortScans > 50, `${shortScans} short scans with seed ${seed}`);
});
