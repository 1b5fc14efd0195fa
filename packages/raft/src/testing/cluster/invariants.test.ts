import assert from 'node:assert/strict';
import { test } from 'node:test';
import { double } from '@quorate/base/testing';
import type { Raft } from '../../core/raft.ts';
import { createEntry, EntryType } from '../../entry.ts';
import { createMessage, MessageType } from '../../message.ts';
import type { Ready } from '../../ready.ts';
import { createConfState, StateType } from '../../state.ts';
import { checkFigure2, ElectionInvariants } from './election-invariants.ts';
import { checkLimits } from './limits.ts';
import { LogInvariants } from './log-invariants.ts';
import { MembershipInvariants } from './membership-invariants.ts';
import { SimulatedDisk } from './simulated-disk.ts';
import type { SimulatedNode } from './simulated-node.ts';

// These tests break the invariants on purpose, to show that the checks report it. `npm run raft:mutations` also tests
// most of the checks.

const entry = (term: number, index: number, value = 0, type: EntryType = EntryType.Normal) =>
  createEntry(term, index, type, Uint8Array.of(value));

/**
 * Creates the part of a node that a check uses. Its entries have term 1 before `lastIndex`, and those from `offset` on
 * are not stored.
 */
function raftWith(lastIndex: number, committed: number, offset = lastIndex + 1): Raft {
  const log = {
    committed,
    applied: 0,
    applying: 0,
    unstable: { offset, count: lastIndex + 1 - offset },
    firstIndex: () => 1,
    lastIndex: () => lastIndex,
    term: () => 1,
    hasPendingSnapshot: () => false,
  };
  return double<Raft>({ id: 1n, term: 1, log });
}

test('a stored term or commit index must not decrease, and a stored vote must not change', () => {
  const elections = new ElectionInvariants();
  const previous = { term: 3, vote: 2n, commit: 5 };
  elections.beforeStoring(1n, previous, { term: 3, vote: 2n, commit: 6 });
  elections.beforeStoring(1n, previous, { term: 4, vote: 0n, commit: 5 });
  assert.throws(() => elections.beforeStoring(1n, previous, { ...previous, vote: 1n }), /durable vote changed/);
  assert.throws(() => elections.beforeStoring(1n, previous, { ...previous, term: 2 }), /durable term went back/);
  assert.throws(() => elections.beforeStoring(1n, previous, { ...previous, commit: 4 }), /durable commit went back/);
});

test('a node gives one durable vote in a term, and a term has one leader', () => {
  const elections = new ElectionInvariants();
  const vote = (to: bigint) => createMessage({ type: MessageType.MsgVoteResp, from: 3n, to, term: 2 });
  elections.beforeSendingVote(vote(1n), { term: 2, vote: 1n, commit: 0 });
  assert.throws(() => elections.beforeSendingVote(vote(2n), { term: 2, vote: 2n, commit: 0 }), /two votes/);
  assert.throws(() => elections.beforeSendingVote(vote(1n), { term: 2, vote: 0n, commit: 0 }), /vote not durable/);
  const leader = (id: bigint, term: number) => double<Raft>({ id, term, role: { state: StateType.Leader } });
  const config = { voters: [1n, 3n], votersOutgoing: [] };
  const becomesLeader = (id: bigint, term: number) => () =>
    elections.checkLeader(leader(id, term), config, { term, vote: id, commit: 0 });
  assert.equal(becomesLeader(1n, 2)(), true);
  assert.throws(becomesLeader(3n, 2), /election safety/);
  assert.throws(becomesLeader(1n, 3), /election without quorum/);
});

test('a node must follow a higher term and the leader of its own term', () => {
  const candidate = { id: 1n, term: 2, vote: 1n, lead: 0n, role: { state: StateType.Candidate }, settings: {} };
  const after = (type: MessageType, term: number) => () =>
    checkFigure2(double<Raft>(candidate), createMessage({ type, from: 2n, term }), 2, 1n);
  assert.throws(after(MessageType.MsgAppResp, 3), /higher term ignored/);
  assert.throws(after(MessageType.MsgApp, 2), /leader ignored/);
  const inNextTerm = double<Raft>({ ...candidate, term: 3 });
  const preVote = createMessage({ type: MessageType.MsgPreVote });
  assert.throws(() => checkFigure2(inNextTerm, preVote, 2, 1n), /pre-vote binds/);
  after(MessageType.MsgApp, 1)();
});

test('entries with the same index and term must be equal, and only one configuration change may be pending', () => {
  const log = new LogInvariants({ index: 1, term: 1 });
  log.entriesReturned(raftWith(1, 1), [entry(1, 2), entry(1, 3, 0, EntryType.ConfChange)]);
  log.entriesReturned(raftWith(1, 1), [entry(1, 2), entry(2, 3)]);
  assert.throws(() => log.entriesReturned(raftWith(1, 1), [entry(1, 2, 7)]), /log matching: two entries/);
  assert.throws(() => log.entriesReturned(raftWith(2, 1), [entry(2, 2), entry(2, 3)]), /log matching: the logs before/);
  assert.throws(() => log.entriesReturned(raftWith(3, 1), [entry(1, 4, 0, EntryType.ConfChange)]), /pending changes/);
});

test('committed entries must not change, and must be applied unchanged', () => {
  const log = new LogInvariants({ index: 1, term: 1 });
  const disk = new SimulatedDisk();
  disk.append([entry(1, 1), entry(1, 2), entry(1, 3)]);
  log.entriesReturned(raftWith(1, 1), [entry(1, 2), entry(1, 3)]);
  assert.equal(log.commitMoved(raftWith(3, 2), 1), true);
  assert.equal(log.commitMoved(raftWith(3, 2), 1), false);
  const withOtherTerm = { ...raftWith(3, 2), log: { committed: 2, term: () => 2 } };
  assert.throws(() => log.commitMoved(double(withOtherTerm), 1), /safety/);
  log.beforeApplying(entry(1, 2), disk);
  assert.throws(() => log.beforeApplying(entry(1, 2, 7), disk), /state machine safety/);
  assert.throws(() => log.beforeApplying(entry(1, 3), disk), /applied early/);
  assert.throws(() => log.beforeApplying(entry(1, 4), disk), /applied but not stored/);
});

test('the indexes of a log must be in order, and entries that count as stored must be on the disk', () => {
  const log = new LogInvariants({ index: 1, term: 1 });
  const disk = new SimulatedDisk();
  disk.append([entry(1, 1), entry(1, 2)]);
  log.checkIndexes(raftWith(3, 2, 3), disk, 2);
  assert.throws(() => log.checkIndexes(raftWith(3, 2, 3), disk, 3), /commit went back/);
  assert.throws(() => log.checkIndexes(raftWith(3, 4, 3), disk, 2), /commit beyond log/);
  assert.throws(() => log.checkIndexes(raftWith(3, 2, 4), disk, 2), /stable but not stored/);
  log.beforeStoring(raftWith(3, 2, 3), disk, [entry(1, 2), entry(2, 3)]);
  assert.throws(() => log.beforeStoring(raftWith(3, 2, 3), disk, [entry(2, 2)]), /stable but overwritten/);
});

test('the quorums of successive configurations must overlap, and all nodes must have the same configuration', () => {
  const membership = new MembershipInvariants();
  const node = double<SimulatedNode>({
    id: 1n,
    raft: undefined,
    disk: { confState: createConfState({ voters: [1n, 2n, 3n] }) },
  });
  const apply = (index: number, ...voters: bigint[]) => membership.applied(node, index, createConfState({ voters }));
  apply(2, 1n, 2n);
  assert.equal(membership.mayBeStuck, false);
  assert.throws(() => apply(2, 1n, 3n), /configurations differ/);
  assert.throws(() => apply(3, 4n, 5n), /quorums miss each other/);
});

test('a Ready must respect the size limits', () => {
  const entries = [entry(1, 2), entry(1, 3)];
  const ready = (committedEntries: Ready['committedEntries'], messages: Ready['messages']) =>
    ({ committedEntries, messages }) as Ready;
  const append = createMessage({ type: MessageType.MsgApp, entries });
  const options = double<Parameters<typeof checkLimits>[1]>({ maxCommittedSizePerReady: 10, maxSizePerMsg: 10 });
  assert.throws(() => checkLimits(ready(entries, []), options), /limit: too much to apply/);
  assert.throws(() => checkLimits(ready([], [append]), options), /limit: too large a MsgApp/);
  checkLimits(ready(entries.slice(1), []), options);
});
