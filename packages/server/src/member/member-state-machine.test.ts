import assert from 'node:assert/strict';
import { test } from 'node:test';
import { etcdserverpb } from '@quorate/api';
import { Slice, silentLogger } from '@quorate/base';
import { double, ManualClock } from '@quorate/base/testing';
import {
  type AnyConfChange,
  ConfChangeType,
  createConfChange,
  createConfState,
  createEntry,
  type Entry,
  EntryType,
  encodeConfChange,
  type RawNode,
} from '@quorate/raft';
import { type Applier, type ApplyResult, Cluster, encodeMember } from '@quorate/state-machine';
import { createMemoryBackend } from '@quorate/storage';
import { listed } from '../membership/bootstrap/testing/peers.ts';
import { MemberStateMachine, type MemberStateMachineDeps } from './member-state-machine.ts';

/**
 * Starts a state machine whose database has the entries up to index 5. Records which nodes raft gets and which results
 * callers get.
 */
function start() {
  const clock = new ManualClock({ turns: 'automatic' });
  const backend = createMemoryBackend({ clock });
  backend.setConsistentIndex(5, 1);
  const cluster = new Cluster({ backend });
  const nodeIds: bigint[] = [];
  const results: ApplyResult[] = [];
  /** The duration of each entry in milliseconds. */
  const took: number[] = [];
  const applier = {
    appliedIndex: 0,
    revision: 1,
    apply: ({ index }: Entry) => void clock.skip(index),
    advance: (index: number) => backend.setConsistentIndex(index, 1),
  };
  const node = {
    applyConfChange: (change: AnyConfChange) => {
      if ('nodeId' in change) nodeIds.push(change.nodeId);
      return createConfState({ voters: nodeIds.filter((id) => id !== 0n) });
    },
  };
  const machine = new MemberStateMachine({
    applier: double<Applier>(applier),
    state: { cluster, backend, prepare: () => assert.fail('no snapshots here') },
    node: double<RawNode>(node),
    logger: silentLogger,
    clock,
    onApplied: (_data, tookMs) => took.push(tookMs),
    stallMs: 1000,
    onBatchApplied() {},
    notify() {},
  });
  const apply = (entry: Entry) => {
    const applied = machine.applyConfChange(entry);
    if (applied !== undefined) results.push(applied.result);
    return applied?.confState;
  };
  return { cluster, nodeIds, results, apply, machine, applier, clock, took };
}

function addAt(index: number, id: bigint, url: string): Entry {
  const context = encodeMember(listed(id, url));
  const change = createConfChange({ type: ConfChangeType.AddNode, nodeId: id, context });
  return createEntry(1, index, EntryType.ConfChange, encodeConfChange(change));
}

test('a membership change that the database already has is skipped, and the next one is applied', () => {
  const { cluster, nodeIds, results, apply } = start();
  assert.equal(apply(addAt(5, 2n, 'http://b:1')), undefined);
  assert.deepEqual([cluster.members, nodeIds, results], [[], [], []]);
  assert.deepEqual(apply(addAt(6, 3n, 'http://c:1'))?.voters, [3n]);
  assert.deepEqual([cluster.members.length, nodeIds, results.length], [1, [3n], 1]);
});

test('a rejected membership change reaches raft with node 0', () => {
  const { cluster, nodeIds, results, apply } = start();
  apply(addAt(6, 2n, 'http://b:1'));
  apply(addAt(7, 3n, 'http://b:1'));
  assert.deepEqual([cluster.members.length, nodeIds], [1, [2n, 0n]]);
  const [, rejected] = results;
  assert.ok(rejected?.kind === 'membership' && rejected.outcome.kind === 'refused');
});

test('a membership change of several members at once stops the member', () => {
  const { apply } = start();
  assert.throws(() => apply(createEntry(1, 6, EntryType.ConfChangeV2, new Uint8Array(0))), {
    code: 'member/conf-change-v2',
  });
});

test('the duration of an entry does not include the time between batches', () => {
  const { machine, clock, took } = start();
  const apply = (index: number) =>
    machine.apply(createEntry(1, index, EntryType.Normal, new Uint8Array(0)), new Slice(clock, 1));
  apply(10);
  apply(3);
  machine.batchApplied();
  clock.skip(1000);
  apply(2);
  assert.deepEqual(took, [10, 3, 2]);
});

test('the time of a long entry on the event loop does not include the pauses between its slices', () => {
  const { machine, applier, clock, took } = start();
  for (const result of ['unfinished', 'unfinished', undefined]) {
    const apply = () => {
      clock.skip(2);
      return result;
    };
    Object.assign(applier, { apply });
    machine.apply(createEntry(1, 6, EntryType.Normal, new Uint8Array(0)), new Slice(clock, 1));
    machine.batchApplied();
    clock.skip(100);
  }
  assert.deepEqual([machine.lastEntryMs, took], [6, [206]]);
});

/** Creates a state machine that records the events for the parts of its member. */
function observe(applier: object, more: Partial<MemberStateMachineDeps> = {}) {
  const clock = new ManualClock();
  const events: unknown[][] = [];
  const backend = createMemoryBackend({ clock });
  const part = new Proxy({}, { get: (_, name) => (first: unknown) => events.push([name, first]) });
  const machine = new MemberStateMachine({
    ...{ clock, logger: silentLogger, stallMs: 1000, onBatchApplied() {} },
    applier: double<Applier>(Object.assign(applier, { advance() {} })),
    state: { cluster: new Cluster({ backend }), backend, prepare: () => assert.fail('no snapshots here') },
    node: double<RawNode>({ applyConfChange: () => createConfState({}) }),
    onApplied: (_data, _tookMs, isSuccess) => events.push(['success', isSuccess]),
    notify: (event) => event(part, double({}), double({})),
    ...more,
  });
  return { clock, events, backend, machine };
}

test('the parts learn of late entries and of invalid text, and a repeated compaction counts as a success', () => {
  const { InternalRaftRequest, AuthRoleAddRequest } = etcdserverpb;
  const eventsOf = (result: object | undefined, { name = 'role', idLow = 0, hadValidText = true } = {}) => {
    const applier = { hadValidText, apply: () => result && { idHigh: 0, idLow, result } };
    const { clock, events, machine } = observe(applier, { isLate: (_, low) => low === 1 });
    const data = InternalRaftRequest.encode(
      InternalRaftRequest.create({ authRoleAdd: AuthRoleAddRequest.create({ name }) }),
    );
    machine.apply(createEntry(4, 6, EntryType.Normal, data), new Slice(clock, 1));
    assert.deepEqual([machine.appliedTerm, machine.appliedBytes], [4, data.length]);
    return events.map(([event, first]) => (first instanceof Uint8Array ? event : `${String(event)} ${first}`));
  };
  const [done, error] = [{ kind: 'done' }, (symbol: string) => ({ kind: 'error', symbol })];
  for (const result of [undefined, done, error('ErrGRPCCompacted')])
    assert.deepEqual(eventsOf(result), ['success true']);
  assert.deepEqual(eventsOf(error('ErrGRPCNoSpace')), ['success false']);
  assert.deepEqual(eventsOf(done, { idLow: 1 }), ['success true', 'lateEntryApplied']);
  assert.deepEqual(eventsOf(done, { hadValidText: false }), ['success true']);
  assert.deepEqual(eventsOf(done, { hadValidText: false, name: '\udcff' }), [
    'success true',
    'invalidTextApplied \udcff',
  ]);
});

test('the parts learn of each change of the members, and of an update that old releases take for a change of the role', () => {
  const { events, machine } = observe({});
  machine.applyConfChange(addAt(1, 2n, 'http://b:1'));
  for (const isLearner of [false, true]) {
    const context = encodeMember({ ...listed(2n, 'http://c:1'), peerUrls: [`http://${isLearner}:1`], isLearner });
    const change = createConfChange({ type: ConfChangeType.UpdateNode, nodeId: 2n, context });
    machine.applyConfChange(createEntry(1, 2, EntryType.ConfChange, encodeConfChange(change)));
  }
  assert.deepEqual(
    events.map(([event]) => event),
    [...new Array(3).fill('membershipChanged'), 'entryDiverged'],
  );
});

test('the disk counts as stalled only if a commit has taken too long and no further change has room', () => {
  const { clock, backend, machine } = observe({});
  clock.advance(3000);
  const isStalled = (commitSinceMs: number | undefined, isFull: boolean) => {
    for (const [name, value] of Object.entries({ commitSinceMs, isFull }))
      Object.defineProperty(backend, name, { value, configurable: true });
    return machine.isDiskStalled();
  };
  assert.deepEqual(
    [isStalled(1999, true), isStalled(2000, true), isStalled(0, false), isStalled(undefined, true)],
    [true, false, false, false],
  );
});
