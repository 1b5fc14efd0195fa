import { at, cutOff, elected, type Lesson, plainElections } from './lesson.ts';

export const conflict: Lesson = {
  id: 'conflict',
  title: 'A conflicting log is repaired',
  introduction:
    'A leader may replace entries that are not committed. It finds the last entry that a follower shares with it, and overwrites the later entries.',
  settings: plainElections,
  setup: elected,
  scenes: [
    {
      text: 'The leader n1 is cut off, and gets two writes. It stores them as [entries 5 and 6](n1:5-6), but cannot commit them. [Both clients wait](request:1-2).',
      about: { step: 'appendAndAcknowledge', on: 1 },
      actions: [cutOff(1), at(1, 'write'), at(1, 'write')],
      until: [{ node: 1, stable: 6 }],
      claims: [{ node: 1, terms: '1 1 1 2 2 2', committed: 4 }],
    },
    {
      text: 'n2 and n3 [elect n2](n2) in term 3. The empty entry of n2 [also gets index 5](n2:5 n3:5).',
      about: { step: 'Raft.becomeLeader', on: 2 },
      shows: 1,
      actions: [at(2, 'timeout')],
      until: [{ node: 3, applied: 5 }, { idle: true }],
      claims: [{ node: 2, role: 'leader', terms: '1 1 1 2 3' }],
    },
    {
      text: 'n2 commits [x=3 as entry 6](n2:6 n3:6). [Two nodes call themselves the leader](n1 n2), but only n2 has a majority.',
      about: { step: 'Raft.maybeCommit', on: 2 },
      shows: 1,
      actions: [at(2, 'write')],
      until: [{ node: 3, applied: 6 }, { idle: true }],
      claims: [
        { node: 2, role: 'leader', terms: '1 1 1 2 3 3', value: 3 },
        { node: 1, role: 'leader', term: 2 },
      ],
    },
    {
      text: 'n3 takes over in term 4. A new leader knows nothing about the other logs. It guesses that [the next entry for n1 is 7](progress:1), and sends a probe: one `MsgApp` that tests the guess.',
      about: { step: 'Raft.becomeLeader', on: 3 },
      shows: 1,
      actions: [at(3, 'timeout')],
      until: [{ node: 2, applied: 7 }, { idle: true }],
      claims: [
        { node: 3, role: 'leader', term: 4 },
        { follower: 1, flow: 'probe', match: 0, next: 7 },
      ],
    },
    {
      text: 'The partition ends. The probe says that [entry 6 is from term 3](n3:6). n1 has [term 2 at that index](n1:6), so it rejects the probe. The rejection names term 2 as a hint.',
      about: { step: 'handleAppend', on: 1, says: 'rejects' },
      actions: [cutOff()],
      until: [{ step: 'handleAppend', on: 1, says: 'rejects' }],
      claims: [{ node: 1, role: 'follower', term: 4, terms: '1 1 1 2 2 2' }],
    },
    {
      text: 'With the hint, n3 skips [all its entries of later terms](n3:5-7) at once, and [sets `next` to 5](progress:1). It does not have to go back one entry at a time.',
      about: { step: 'handleRejection', on: 3 },
      shows: 1,
      until: [{ step: 'handleRejection', on: 3 }],
      claims: [{ follower: 1, flow: 'probe', next: 5 }],
    },
    {
      text: "The logs match at [entry 4](n1:4 n3:4), and therefore at all earlier entries. n1 puts [the leader's entries into `unstable`](unstable:5-7), whose offset moves back to 5. They hide [the old entries in `MemoryStorage`](storage:replaced).",
      about: { step: 'Unstable.truncateAndAppend', on: 1 },
      until: [{ step: 'Unstable.truncateAndAppend', on: 1 }],
      claims: [{ node: 1, terms: '1 1 1 2 3 3 4', stable: 4, synced: 4 }],
    },
    {
      text: 'n1 appends [the new entries](wal:5-7) to its WAL. [The old records](wal:replaced) stay in the file, but a restart skips them. The entries with x=1 and x=2 are gone, and no client was told that they had succeeded.',
      about: { step: 'Wal.append', on: 1, says: 'entries 5 to 7' },
      until: [{ step: 'Unstable.stableTo', on: 1 }],
      claims: [{ node: 'all', terms: '1 1 1 2 3 3 4' }],
      never: [
        { request: 1, state: 'done' },
        { request: 2, state: 'done' },
      ],
    },
    {
      text: 'No entry of term 2 can follow an entry of a later term, so n1 knows that both writes are lost. It proposes them again. They become [entries 8 and 9](n1:8-9), and [both clients get their responses](request:1-2).',
      about: { step: 'Proposer.complete', on: 1 },
      until: [{ request: 2, state: 'done' }],
      claims: [
        { node: 1, terms: '1 1 1 2 3 3 4 4 4', value: 2 },
        { follower: 1, flow: 'replicate' },
      ],
    },
  ],
};

export const oldTerm: Lesson = {
  id: 'old-term',
  title: 'A majority does not commit an old entry',
  introduction:
    'A leader counts copies only for entries of its own term. This lesson shows why, as figure 8 of the Raft paper does. Each message carries one entry here, as if the entries were large.',
  settings: { ...plainElections, sendsSingly: true },
  setup: [...elected, { actions: [cutOff(1), at(1, 'write')], until: [{ node: 1, stable: 5 }, { idle: true }] }],
  scenes: [
    {
      text: 'n1 has stored [x=1 as entry 5 of term 2](n1:5), but the entry has reached no other node. n1 crashes. n3 wins term 3, and appends [its own entry 5](n3:5).',
      about: { step: 'Raft.becomeLeader', on: 3 },
      actions: [at(1, 'crash'), cutOff(), at(3, 'timeout')],
      until: [{ node: 3, role: 'leader', stable: 5 }],
      claims: [
        { node: 1, terms: '1 1 1 2 2' },
        { node: 3, terms: '1 1 1 2 3' },
      ],
    },
    {
      text: '[n3 crashes too](n3), and its messages are lost. n1 restarts in term 2. [n2 has already given its vote in term 3](n2).',
      about: { step: 'Wal.open', on: 1 },
      actions: [{ kind: 'drop-from', node: 3 }, at(3, 'crash'), at(1, 'restart')],
      until: [{ node: 1, applied: 4 }, { idle: true }],
      claims: [
        { node: 2, term: 3, vote: 3, terms: '1 1 1 2' },
        { node: 1, term: 2 },
      ],
    },
    {
      text: 'n1 therefore cannot win term 3, and needs a second timeout. [n1 wins term 4](n1), and appends [the empty entry 6](n1:6).',
      about: { step: 'Raft.becomeLeader', on: 1 },
      actions: [at(1, 'timeout'), at(1, 'timeout')],
      until: [{ step: 'Raft.becomeLeader', on: 1 }],
      claims: [{ node: 1, term: 4, terms: '1 1 1 2 2 4' }],
    },
    {
      text: 'n1 copies its old entry 5 to n2. [Two of three nodes have the entry](n1:5 n2:5) now, but [the commit index stays 4](n1:state). Only a majority for [entry 6](n1:6) would commit both entries.',
      about: { step: 'RaftLog.maybeCommit', on: 1 },
      until: [{ step: 'RaftLog.maybeCommit', on: 1 }],
      claims: [
        { node: 1, committed: 4 },
        { node: 2, terms: '1 1 1 2 2', synced: 5 },
        { follower: 2, match: 5 },
      ],
    },
    {
      text: '[n1 crashes](n1) before n2 gets entry 6. n3 restarts with [its entry 5 of term 3](n3:5).',
      about: { step: 'Wal.open', on: 3 },
      actions: [{ kind: 'drop-from', node: 1 }, at(1, 'crash'), at(3, 'restart')],
      until: [{ node: 3, applied: 4 }, { idle: true }],
      claims: [
        { node: 2, terms: '1 1 1 2 2' },
        { node: 3, terms: '1 1 1 2 3' },
      ],
    },
    {
      text: 'n2 votes for n3 in term 5, because [a last entry of term 3](n3:5) is more up to date than [a last entry of term 2](n2:5).',
      about: { step: 'handleVoteRequest', on: 2, says: 'grants' },
      actions: [at(3, 'timeout'), at(3, 'timeout')],
      until: [{ step: 'Raft.becomeLeader', on: 3 }],
      claims: [{ node: 2, term: 5, vote: 3 }],
    },
    {
      text: 'n2 [replaces x=1](n2:5) with the entry of n3, although a majority had stored x=1. If n1 had committed [that entry](n1:5) by counting copies, a committed write would now be lost.',
      about: { step: 'Unstable.truncateAndAppend', on: 2 },
      until: [{ step: 'Unstable.truncateAndAppend', on: 2 }],
      claims: [{ node: 2, terms: '1 1 1 2 3' }],
      never: [{ node: 'some', value: 1 }],
    },
  ],
};

export const snapshot: Lesson = {
  id: 'snapshot',
  title: 'A snapshot for a follower',
  introduction:
    'A log cannot grow forever. When the leader has dropped entries that a follower lacks, it sends its state instead.',
  setup: elected,
  scenes: [
    {
      text: '[n3 is down](n3). n1 and n2 commit [three writes](n1:5-7 n2:5-7) without it.',
      about: { step: 'Raft.maybeCommit', on: 1 },
      actions: [at(3, 'crash'), at(1, 'write'), at(1, 'write'), at(1, 'write')],
      until: [{ node: 2, applied: 7 }, { idle: true }],
      claims: [
        { node: 1, value: 3 },
        { follower: 3, flow: 'probe', match: 4 },
      ],
    },
    {
      text: 'n1 saves its state as [a snapshot at index 7](n1:snapshot wal:snapshot), and drops the entries from `MemoryStorage`, whose [offset moves to 7](storage). Each node decides this for itself, so n2 keeps its entries.',
      about: { step: 'Snapshotter.compactMemory', on: 1 },
      actions: [at(1, 'compact')],
      until: [{ node: 1, syncedSnapshot: 7 }],
      claims: [
        { node: 1, snapshot: 7, terms: '' },
        { node: 2, snapshot: 0 },
      ],
    },
    {
      text: 'n3 restarts and responds to a heartbeat. It needs entry 5, which n1 no longer has in memory. n1 sends a [`MsgSnap`](MsgSnap), and [sends no entries to n3](progress:3) while the snapshot is on its way.',
      about: { step: 'maybeSendSnapshot', on: 1 },
      actions: [at(3, 'restart')],
      until: [{ inFlight: 'MsgSnap', from: 1 }],
      claims: [{ follower: 3, flow: 'snapshot' }],
    },
    {
      text: 'Raft on n3 replaces its whole log with the snapshot. Like a new entry, [the snapshot begins in `unstable`](unstable:snapshot). Raft now ignores [the old entries in `MemoryStorage`](storage:4). [A crash would lose the snapshot](loss).',
      about: { step: 'handleSnapshot', on: 3 },
      until: [{ step: 'RawNode.ready', on: 3, says: 'snapshot' }],
      claims: [{ node: 3, snapshot: 7, terms: '', syncedSnapshot: 0, value: 0 }],
    },
    {
      text: 'n3 syncs the snapshot file, then [a record of it in the WAL](wal:snapshot), then [its hard state](wal:state). Only then does n3 replace [its `MemoryStorage`](storage:snapshot) and [its state machine](n3:state), and [respond](MsgAppResp).',
      about: { step: 'Wal.saveSnapshot', on: 3 },
      until: [{ step: 'ReplicaLoop.deliver', on: 3 }],
      claims: [
        { node: 3, syncedSnapshot: 7, applied: 7, value: 3 },
        { inFlight: 'MsgAppResp', from: 3 },
      ],
    },
    {
      text: 'The next write reaches n3 as [an ordinary entry](n3:8 storage:8), because n1 [replicates to n3](progress:3) again.',
      about: { step: 'handleAppend', on: 3, says: 'entry 8' },
      actions: [at(1, 'write')],
      until: [{ node: 'all', value: 4 }],
      claims: [
        { node: 3, snapshot: 7, terms: '2' },
        { follower: 3, flow: 'replicate' },
      ],
      never: [{ step: 'maybeSendSnapshot' }],
    },
  ],
};
