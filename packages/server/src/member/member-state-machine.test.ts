import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Slice, silentLogger } from '@quorate/base';
import { ManualClock } from '@quorate/base/testing';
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
import { MemberStateMachine } from './member-state-machine.ts';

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
    applier: applier as unknown as Applier,
    state: { cluster, backend, prepare: () => assert.fail('no snapshots here') },
    node: node as unknown as RawNode,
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
