import assert from 'node:assert/strict';
import { test } from 'node:test';
import { etcdserverpb } from '@quorate/api';
import { emptyBytes, latin1ToBytes, Slice, silentLogger } from '@quorate/base';
import { NodeClock } from '@quorate/base/node';
import { bytesOf } from '../mvcc/index.ts';
import { compare, deleteOp, putOp, TestMachine } from './testing/test-machine.ts';

const clock = new NodeClock();
const { AlarmAction, AlarmType, CompareTarget, DeleteRangeRequest, InternalRaftRequest, PutRequest, TxnRequest } =
  etcdserverpb;
type Request = Partial<etcdserverpb.InternalRaftRequest>;

const key = latin1ToBytes('k');
const guardedPut = TxnRequest.create({
  compare: [compare('new', { target: CompareTarget.MOD, modRevision: 0 })],
  success: [putOp('new')],
});

const writesWithPrevious: Record<string, Request> = {
  put: { put: PutRequest.create({ key, prevKv: true }) },
  delete: { deleteRange: DeleteRangeRequest.create({ key, prevKv: true }) },
  txn: { txn: TxnRequest.create({ success: [putOp('k', '', { prevKv: true })] }) },
};
for (const [kind, request] of Object.entries(writesWithPrevious)) {
  test(`a ${kind} whose response is too large is applied, returns an error, and leaves no pin`, async (t) => {
    const machine = await TestMachine.open(clock, { applier: { responseBytesMax: 100 } });
    machine.put('k', 'v'.repeat(40_000));
    const { mock } = t.mock.method(machine.store.pins, 'add');
    assert.deepEqual(machine.propose(request), { kind: 'error', symbol: 'AppliedResponseTooLarge', revision: 3 });
    machine.store.pins.breakAll();
    assert.deepEqual(
      mock.calls.map(({ result }) => result?.isBroken),
      [false],
    );
  });

  test(`a ${kind} reads the previous value once, and only if a client of this member waits`, async (t) => {
    for (const isAwaited of [true, false]) {
      const machine = await TestMachine.open(clock, { applier: { isAwaited: () => isAwaited } });
      machine.put('k', 'v');
      const { mock } = t.mock.method(machine.backend, 'getRevision');
      assert.deepEqual([machine.propose(request).kind, mock.callCount()], [kind, Number(isAwaited)]);
    }
  });
}

test('a delete returns no previous values unless the request asks for them', async () => {
  const machine = await TestMachine.open(clock);
  machine.put('k', 'v');
  const result = machine.propose({ deleteRange: DeleteRangeRequest.create({ key }) });
  assert.ok(result.kind === 'delete');
  assert.deepEqual([result.deleted, bytesOf(result.prevKvs).length], [1, 0]);
});

test('the result of a transaction tells whether it has changed a key', async () => {
  const machine = await TestMachine.open(clock);
  const remove = TxnRequest.create({ success: [deleteOp('new')] });
  const results = [guardedPut, guardedPut, remove, remove].map((txn) => machine.propose({ txn }));
  assert.deepEqual(
    results.map((result) => result.kind === 'txn' && result.hasWritten),
    [true, false, true, false],
  );
});

test('a plain put and a guarded put that succeeds do not need the generated codec', async (t) => {
  const machine = await TestMachine.open(clock);
  const { mock } = t.mock.method(InternalRaftRequest, 'decode');
  machine.put('k', 'v');
  machine.txn(guardedPut);
  assert.equal(mock.callCount(), 0);
  machine.txn(guardedPut);
  assert.equal(mock.callCount(), 1);
});

test('a grant that exceeds the quota succeeds, and requests the alarm', async () => {
  const machine = await TestMachine.open(clock, { quotaBytes: 1000, size: () => 1000 - 64 });
  assert.deepEqual([typeof machine.grant(1n), machine.lessor.has(1n), machine.overQuota], ['object', true, 1]);
});

test('a checkpoint entry stores the remaining TTL of each lease that exists', async () => {
  const machine = await TestMachine.open(clock);
  machine.grant(2n);
  const checkpoints = [1n, 2n].map((id) => ({ id, remainingTtl: 7 }));
  assert.deepEqual(machine.propose({ leaseCheckpoint: { checkpoints } }), { kind: 'done', revision: 1 });
  assert.equal(machine.lessor.get(2n)?.remainingTtlSeconds, 7);
});

test('a range request in the log has no effect', async () => {
  const machine = await TestMachine.open(clock);
  assert.deepEqual(machine.propose({ range: etcdserverpb.RangeRequest.create({ key }) }), {
    kind: 'done',
    revision: 1,
  });
});

test('an empty entry has no result, and does not count as a write with valid text', async () => {
  const machine = await TestMachine.open(clock);
  const { applier, backend } = machine;
  assert.equal(applier.hadValidText, false);
  machine.put('k', 'v');
  assert.equal(applier.apply({ index: 2, term: 1, data: emptyBytes }), undefined);
  assert.deepEqual([applier.hadValidText, backend.consistentIndex], [false, 2]);
});

test('a replayed entry does not write the consistent index again', async (t) => {
  const { applier, backend } = await TestMachine.open(clock);
  backend.setConsistentIndex(2, 1);
  const { mock } = t.mock.method(backend, 'setConsistentIndex');
  for (const index of [1, 2, 3]) applier.advance(index, 1);
  assert.deepEqual(
    mock.calls.map((call) => call.arguments[0]),
    [3],
  );
});

test('the applier logs each alarm that is raised or disarmed, with its type and member', async (t) => {
  const machine = await TestMachine.open(clock);
  const { mock } = t.mock.method(silentLogger, 'warn');
  const { CORRUPT, NONE, NOSPACE } = AlarmType;
  for (const type of [NONE, NOSPACE, CORRUPT]) machine.alarm(AlarmAction.ACTIVATE, 0xabn, type);
  for (const member of [1n, 0xabn]) machine.alarm(AlarmAction.DEACTIVATE, member, NOSPACE);
  assert.deepEqual(
    mock.calls.map((call) => call.arguments),
    [
      ['alarm raised', { alarm: 'NOSPACE', 'member-id': 'ab' }],
      ['alarm raised', { alarm: 'CORRUPT', 'member-id': 'ab' }],
      ['alarm disarmed', { alarm: 'NOSPACE', 'member-id': 'ab' }],
    ],
  );
});

const longEntries: Record<string, Request> = {
  delete: { deleteRange: DeleteRangeRequest.create({ key, rangeEnd: latin1ToBytes('l') }) },
  transaction: { txn: TxnRequest.create({ success: [deleteOp('k', 'l')] }) },
  revocation: { leaseRevoke: { id: 1n } },
};
for (const [name, request] of Object.entries(longEntries)) {
  test(`a ${name} in several slices reaches readers, watchers and the database only at its end`, async (t) => {
    const machine = await TestMachine.open(clock);
    const { applier, backend, store } = machine;
    const held = t.mock.method(backend, 'holdBatch').mock;
    const released = t.mock.method(backend, 'releaseBatch').mock;
    machine.grant(1n);
    machine.txn({ success: Array.from({ length: 200 }, (_, i) => putOp(`k${i}`, 'v', { lease: 1n })) }, 200);
    const notified: number[] = [];
    store.setObserver({
      changed: () => assert.fail('a long entry has no events'),
      compacted() {},
      *changedWithoutEvents(revision) {
        yield;
        notified.push(revision);
      },
    });
    const entry = { index: 3, term: 1, data: InternalRaftRequest.encode(InternalRaftRequest.create(request)) };
    const state = () => [store.get(latin1ToBytes('k0')) !== undefined, backend.consistentIndex, notified];
    assert.equal(applier.apply(entry, new Slice(clock, -1)), 'unfinished');
    assert.deepEqual([state(), held.callCount(), released.callCount()], [[true, 2, []], 1, 0]);
    assert.equal(applier.apply(entry)?.result.revision, 3);
    assert.deepEqual([state(), store.isSuspended, released.callCount()], [[false, 3, [3]], false, 1]);
  });
}
