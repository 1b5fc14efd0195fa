import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type ConfChange, type RawNode, StateType } from '@quorate/raft';
import { Proposer } from './proposer.ts';
import { RequestIds } from './request-ids.ts';
import { proposerDeps } from './testing/proposer-deps.ts';

/** A raft node that accepts all proposals, or none. */
class FakeNode {
  isDropping = false;
  readonly entries: Uint8Array[] = [];
  readonly changes: ConfChange[] = [];
  state: StateType = StateType.Leader;
  term = 2;
  basicStatus() {
    return { softState: { state: this.state }, hardState: { term: this.term } };
  }
  proposeBatch(entries: Uint8Array[]): Error | undefined {
    if (!this.isDropping) this.entries.push(...entries);
    return this.isDropping ? new Error('dropped') : undefined;
  }
  proposeConfChange(change: ConfChange): Error | undefined {
    if (!this.isDropping) this.changes.push(change);
    return this.isDropping ? new Error('dropped') : undefined;
  }
  get asNode(): RawNode {
    return this as unknown as RawNode;
  }
}

function make() {
  const ids = new RequestIds(1n, 0);
  const limits = { requestTimeoutMs: 100, requestBytesMax: 1000, waitingCallsMax: 3, queuedBytesMax: 1500 };
  const proposer = new Proposer<string, string, never>({ ...proposerDeps(), ids }, limits);
  const log: string[] = [];
  const call = (name: string) => ({
    applied: (result: string) => void log.push(`${name}: ${result}`),
    failed: (failure: string) => void log.push(`${name}: ${failure}`),
  });
  return { ids, proposer, log, call, node: new FakeNode() };
}

const timeout = () => 'timeout' as const;

test('a proposal that finds no leader in time fails and is never proposed', () => {
  const { proposer, log, call, node } = make();
  proposer.add(4, new Uint8Array(3), call('early'), 0);
  proposer.add(4, new Uint8Array(3), call('late'), 50);
  proposer.expire(100, timeout);
  assert.deepEqual(log, ['early: notProposed']);
  proposer.proposeAll(node.asNode);
  assert.equal(node.entries.length, 1);
  proposer.expire(150, timeout);
  assert.deepEqual(log.slice(1), ['late: timeout']);
});

test('a proposal that raft rejects fails', () => {
  const { proposer, log, call, node } = make();
  node.isDropping = true;
  proposer.add(4, new Uint8Array(3), call('put'), 0);
  proposer.addConfChange({ type: 1, nodeId: 2n, context: new Uint8Array(0) }, call('change'));
  proposer.proposeAll(node.asNode);
  assert.deepEqual(log, ['put: dropped', 'change: dropped']);
  assert.deepEqual([proposer.pending, proposer.isEmpty], [0, true]);
});

test("a leader's own proposal reaches raft only while the member leads in the same term", () => {
  for (const [state, term, isProposed] of [
    [StateType.Leader, 2, true],
    [StateType.Leader, 3, false],
    [StateType.Follower, 2, false],
  ] as const) {
    const { proposer, log, call, node } = make();
    Object.assign(node, { state, term });
    proposer.add(9, new Uint8Array(3), call('revoke'), 0, undefined, 2);
    proposer.add(4, new Uint8Array(3), call('put'), 0);
    proposer.addConfChange({ type: 1, nodeId: 2n, context: new Uint8Array(0) }, call('remove'), 2);
    assert.equal(proposer.isEmpty, false);
    proposer.proposeAll(node.asNode);
    assert.deepEqual([node.entries.length, node.changes.length], isProposed ? [2, 1] : [1, 0]);
    assert.deepEqual(log, isProposed ? [] : ['revoke: dropped', 'remove: dropped']);
    assert.deepEqual([proposer.pending, proposer.isEmpty], [isProposed ? 2 : 1, true]);
  }
});

test("a leader's own proposal that has timed out is not proposed", () => {
  const { proposer, log, call, node } = make();
  proposer.add(9, new Uint8Array(3), call('revoke'), 0, undefined, 2);
  proposer.expire(100, timeout);
  proposer.proposeAll(node.asNode);
  assert.equal(node.entries.length, 0);
  assert.equal(log.length, 1);
});

test('a membership change has no timeout and gets its result by its id; a cancelled one is not proposed', () => {
  const { ids, proposer, log, call, node } = make();
  proposer.addConfChange({ type: 1, nodeId: 2n, context: new Uint8Array(0) }, call('kept'));
  const cancel = proposer.addConfChange({ type: 1, nodeId: 3n, context: new Uint8Array(0) }, call('cancelled'));
  cancel?.();
  proposer.expire(1_000_000, timeout);
  proposer.proposeAll(node.asNode);
  assert.deepEqual(
    node.changes.map((change) => change.nodeId),
    [2n],
  );
  const { id } = node.changes[0] as ConfChange;
  proposer.completeConfChange(id, 'removed');
  assert.deepEqual(log, ['kept: removed']);
  assert.equal(ids.sequenceOf(Number(id >> 32n), Number(id & 0xffff_ffffn)), 0);
});

test('an entry that the caller encodes contains its request id and gets its result by it', () => {
  const { proposer, log, call, node } = make();
  const ids: bigint[] = [];
  const encode = (id: bigint) => {
    ids.push(id);
    return Uint8Array.of(7);
  };
  proposer.addEntry(encode, call('entry'), 0);
  proposer.proposeAll(node.asNode);
  assert.deepEqual(node.entries, [Uint8Array.of(7)]);
  const [id = 0n] = ids;
  proposer.complete(Number(id >> 32n), Number(id & 0xffff_ffffn), 'done');
  assert.deepEqual(log, ['entry: done']);
  for (let i = 0; i < 3; i++) proposer.addEntry(encode, call('waits'), 0);
  assert.equal(proposer.addEntry(encode, call('one too many'), 0), false);
  assert.deepEqual(log.slice(1), ['one too many: overloaded']);
});

test('the requests of a batch are reported once, with their durations up to the same time', () => {
  const reported: unknown[] = [];
  const { call, node } = make();
  const proposer = new Proposer<string, string, never>(
    {
      ...proposerDeps(),
      metrics: { requestEnded: (kind, tookMs) => reported.push([kind, tookMs]) },
    },
    { requestTimeoutMs: 100, requestBytesMax: 1000, waitingCallsMax: 3, queuedBytesMax: 1500 },
  );
  proposer.add(4, new Uint8Array(3), call('first'), 10);
  proposer.add(5, new Uint8Array(3), call('second'), 30);
  proposer.proposeAll(node.asNode);
  const ids = new RequestIds(1n, 0);
  for (const sequence of [ids.nextSequence(), ids.nextSequence()])
    proposer.complete(ids.high(sequence), ids.low(sequence), 'done');
  assert.deepEqual(reported, []);
  proposer.reportCompleted(40);
  proposer.reportCompleted(50);
  assert.deepEqual(reported, [
    [4, 30],
    [5, 10],
  ]);
});

test('calls, queued bytes and the size of a request are limited', () => {
  const { proposer, log, call } = make();
  assert.equal(proposer.add(4, new Uint8Array(1001), call('big'), 0), false);
  assert.equal(proposer.add(4, new Uint8Array(1000), call('big with its header'), 0), false);
  assert.equal(proposer.add(4, new Uint8Array(900), call('a'), 0), true);
  assert.equal(proposer.add(4, new Uint8Array(900), call('too many bytes'), 0), false);
  assert.equal(proposer.add(4, new Uint8Array(9), call('b'), 0), true);
  assert.equal(proposer.add(4, new Uint8Array(9), call('c'), 0), true);
  assert.equal(proposer.add(4, new Uint8Array(9), call('too many calls'), 0), false);
  assert.deepEqual(log, [
    'big: tooLarge',
    'big with its header: tooLarge',
    'too many bytes: overloaded',
    'too many calls: overloaded',
  ]);
  proposer.failAll('stopped');
  assert.equal(proposer.pending, 0);
});

test("a request larger than the queue's limit is accepted when the queue is empty", () => {
  const limits = { requestTimeoutMs: 100, requestBytesMax: 1000, waitingCallsMax: 3, queuedBytesMax: 500 };
  const proposer = new Proposer<string, string, never>(proposerDeps(), limits);
  const { log, call, node } = make();
  assert.equal(proposer.add(4, new Uint8Array(900), call('large'), 0), true);
  assert.equal(proposer.add(4, new Uint8Array(1), call('small'), 0), false);
  proposer.proposeAll(node.asNode);
  assert.equal(proposer.add(4, new Uint8Array(1), call('next'), 0), true);
  assert.deepEqual(log, ['small: overloaded']);
});
