import assert from 'node:assert/strict';
import { test } from 'node:test';
import { double } from '@quorate/base/testing';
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
    return double<RawNode>(this);
  }
}

function make() {
  const ids = new RequestIds(1n, 0);
  const limits = { requestTimeoutMs: 100, requestBytesMax: 1000 };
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
  for (const [name, state, term, isProposed] of [
    ['the leader of the same term', StateType.Leader, 2, true],
    ['the leader of a later term', StateType.Leader, 3, false],
    ['a follower', StateType.Follower, 2, false],
  ] as const) {
    const { proposer, log, call, node } = make();
    Object.assign(node, { state, term });
    proposer.add(9, new Uint8Array(3), call('revoke'), 0, undefined, 2);
    proposer.add(4, new Uint8Array(3), call('put'), 0);
    proposer.addConfChange({ type: 1, nodeId: 2n, context: new Uint8Array(0) }, call('remove'), 2);
    assert.equal(proposer.isEmpty, false, name);
    proposer.proposeAll(node.asNode);
    assert.deepEqual([node.entries.length, node.changes.length], isProposed ? [2, 1] : [1, 0], name);
    assert.deepEqual(log, isProposed ? [] : ['revoke: dropped', 'remove: dropped'], name);
    assert.deepEqual([proposer.pending, proposer.isEmpty], [isProposed ? 2 : 1, true], name);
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
  cancel();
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
});

test('the requests of a batch are reported once, with their durations up to the same time', () => {
  const reported: unknown[] = [];
  const { call, node } = make();
  const proposer = new Proposer<string, string, never>(
    {
      ...proposerDeps(),
      metrics: { requestEnded: (kind, tookMs) => reported.push([kind, tookMs]) },
    },
    { requestTimeoutMs: 100, requestBytesMax: 1000 },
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

test('the size of a request is limited', () => {
  const { proposer, log, call } = make();
  assert.equal(proposer.add(4, new Uint8Array(1001), call('big'), 0), false);
  assert.equal(proposer.add(4, new Uint8Array(1000), call('big with its header'), 0), false);
  assert.equal(proposer.add(4, new Uint8Array(900), call('a'), 0), true);
  assert.deepEqual(log, ['big: tooLarge', 'big with its header: tooLarge']);
  proposer.failAll('stopped');
  assert.equal(proposer.pending, 0);
});

/** Proposes requests in term 2. A request is one byte, its sequence. */
function makeWithSent(count: number) {
  const made = make();
  const { proposer, call, node, ids } = made;
  let next = 0;
  const add = (term?: number) => {
    const outcome = { ...call(String(next)), isCancelled: false };
    proposer.add(4, Uint8Array.of(next++), outcome, 0, undefined, term);
    return outcome;
  };
  /** Returns the requests that raft receives. */
  const proposeIn = (term: number) => {
    node.term = term;
    proposer.proposeAll(node.asNode);
    return node.entries.splice(0).map((entry) => entry.at(-1));
  };
  const complete = (sequence: number) => proposer.complete(ids.high(sequence), ids.low(sequence), 'applied');
  const calls = Array.from({ length: count }, () => add());
  proposeIn(2);
  return { ...made, calls, add, proposeIn, complete };
}

test('lost proposals are proposed again after an entry of a later term is applied, before the later ones', () => {
  const { proposer, log, add, proposeIn, complete } = makeWithSent(4);
  complete(0);
  add();
  assert.deepEqual([proposer.appliedThrough(2), proposeIn(3)], [0, []]);
  complete(1);
  assert.deepEqual([proposer.appliedThrough(3), proposeIn(3)], [2, [2, 3, 4]]);
  assert.deepEqual([proposer.appliedThrough(3), proposeIn(3)], [0, []]);
  complete(2);
  assert.deepEqual([proposer.appliedThrough(5), proposeIn(5)], [2, [3, 4]]);
  assert.deepEqual(log, ['0: applied', '1: applied', '2: applied']);
});

test('a lost proposal fails if a later one was applied, or if it was only for this leader', () => {
  const { proposer, log, add, proposeIn, complete } = makeWithSent(3);
  add(2);
  proposeIn(2);
  complete(1);
  proposer.appliedThrough(3);
  assert.deepEqual(proposeIn(3), [2]);
  assert.deepEqual(log, ['1: applied', '0: timeoutAfterLeaderLoss', '3: timeoutAfterLeaderLoss']);
});

test('proposals that a snapshot may contain are not proposed again, and fail when the member has caught up', () => {
  for (const hasNewLeader of [false, true]) {
    const { proposer, log, add, proposeIn, complete } = makeWithSent(2);
    const failCovered = proposer.snapshotReceived();
    add();
    assert.deepEqual(proposeIn(2), [2]);
    complete(0);
    if (hasNewLeader) proposer.appliedThrough(3);
    failCovered?.();
    assert.deepEqual(proposeIn(3), hasNewLeader ? [2] : []);
    assert.deepEqual(log, ['0: applied', hasNewLeader ? '1: timeoutAfterLeaderLoss' : '1: timeout']);
  }
});

test('a cancelled call is neither proposed nor proposed again', () => {
  const { proposer, log, calls, add, proposeIn } = makeWithSent(2);
  for (const call of [calls[1], add()]) Object.assign(call ?? {}, { isCancelled: true });
  add();
  proposer.appliedThrough(3);
  assert.deepEqual(proposeIn(3), [0, 3]);
  assert.deepEqual(log, ['1: notProposed', '2: notProposed']);
});
