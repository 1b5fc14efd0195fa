import { at, cutOff, elected, type Lesson, plainElections } from './lesson.ts';

export const conflict: Lesson = {
  id: 'conflict',
  title: 'A conflicting log is repaired',
  introduction:
    'Entries that are not committed may be replaced. The leader finds the last entry that a follower shares with it, and overwrites the rest.',
  settings: plainElections,
  setup: elected,
  scenes: [
    {
      text: 'The leader n1 is cut off and takes two writes. It stores them as entries 5 and 6, but cannot commit them.',
      actions: [cutOff(1), at(1, 'write'), at(1, 'write')],
      until: [{ node: 1, stable: 6 }],
      claims: [{ node: 1, terms: '1 1 1 2 2 2', committed: 4 }],
    },
    {
      text: 'The other two elect n2 in term 3, whose empty entry takes index 5.',
      actions: [at(2, 'timeout')],
      until: [{ node: 3, applied: 5 }, { idle: true }],
      claims: [{ node: 2, role: 'leader', terms: '1 1 1 2 3' }],
    },
    {
      text: 'n2 commits x=3 as entry 6. Two nodes call themselves leader, but only one has a majority.',
      actions: [at(2, 'write')],
      until: [{ node: 3, applied: 6 }, { idle: true }],
      claims: [
        { node: 2, role: 'leader', terms: '1 1 1 2 3 3', value: 3 },
        { node: 1, role: 'leader', term: 2 },
      ],
    },
    {
      text: 'n3 takes over in term 4. A new leader knows nothing about the other logs: for n1 it guesses `next` = 7, and probes.',
      actions: [at(3, 'timeout')],
      until: [{ node: 2, applied: 7 }, { idle: true }],
      claims: [
        { node: 3, role: 'leader', term: 4 },
        { follower: 1, flow: 'probe', match: 0, next: 7 },
      ],
      shows: 3,
    },
    {
      text: 'The partition ends. The probe says that entry 6 is from term 3. n1 has term 2 there, so it rejects the probe and adds that as a hint.',
      actions: [cutOff()],
      until: [{ step: 'handleAppend', on: 1, says: 'rejects' }],
      claims: [{ node: 1, role: 'follower', term: 4, terms: '1 1 1 2 2 2' }],
    },
    {
      text: 'With the hint, n3 skips all its entries of later terms at once, instead of going back one entry at a time.',
      until: [{ step: 'handleRejection', on: 3 }],
      claims: [{ follower: 1, flow: 'probe', next: 5 }],
    },
    {
      text: 'The logs match at entry 4, and therefore everywhere before it. n1 replaces its entries 5 and 6. The new ones are unstable until it has stored them.',
      until: [{ step: 'Unstable.truncateAndAppend', on: 1 }],
      claims: [{ node: 1, terms: '1 1 1 2 3 3 4', stable: 4, synced: 4 }],
    },
    {
      text: 'All logs are equal again. The writes x=1 and x=2 are gone, but no client was told that they had succeeded.',
      until: [{ follower: 1, match: 7 }],
      claims: [
        { node: 'all', terms: '1 1 1 2 3 3 4', value: 3 },
        { follower: 1, flow: 'replicate' },
      ],
      never: [
        { request: 1, state: 'done' },
        { request: 2, state: 'done' },
      ],
    },
  ],
};

export const oldTerm: Lesson = {
  id: 'old-term',
  title: 'A majority does not commit an old entry',
  introduction:
    'A leader counts copies only for entries of its own term. This run shows why, as figure 8 of the Raft paper does. Each message carries one entry here, as if the entries were large.',
  settings: { ...plainElections, sendsSingly: true },
  setup: [...elected, { actions: [cutOff(1), at(1, 'write')], until: [{ node: 1, stable: 5 }, { idle: true }] }],
  scenes: [
    {
      text: 'n1 has stored x=1 as entry 5 of term 2, which reached nobody. It crashes. n3 wins term 3, and appends its own entry 5.',
      actions: [at(1, 'crash'), cutOff(), at(3, 'timeout')],
      until: [{ node: 3, role: 'leader', stable: 5 }],
      claims: [
        { node: 1, terms: '1 1 1 2 2' },
        { node: 3, terms: '1 1 1 2 3' },
      ],
    },
    {
      text: 'n3 crashes too, and its messages are lost. n1 restarts, but n2 has given its vote in term 3 already.',
      actions: [{ kind: 'drop-from', node: 3 }, at(3, 'crash'), at(1, 'restart')],
      until: [{ node: 1, applied: 4 }, { idle: true }],
      claims: [
        { node: 2, term: 3, vote: 3, terms: '1 1 1 2' },
        { node: 1, term: 2 },
      ],
    },
    {
      text: 'So n1 needs two timeouts. It wins term 4, and appends the empty entry 6.',
      actions: [at(1, 'timeout'), at(1, 'timeout')],
      until: [{ step: 'Raft.becomeLeader', on: 1 }],
      claims: [{ node: 1, term: 4, terms: '1 1 1 2 2 4' }],
    },
    {
      text: 'n1 copies its old entry 5 to n2. Two of three nodes have it now, but n1 does not commit it. Only a quorum for entry 6 would commit both.',
      until: [{ step: 'RaftLog.maybeCommit', on: 1 }],
      claims: [
        { node: 1, committed: 4 },
        { node: 2, terms: '1 1 1 2 2', synced: 5 },
        { follower: 2, match: 5 },
      ],
    },
    {
      text: 'n1 crashes before entry 6 arrives, and n3 restarts.',
      actions: [{ kind: 'drop-from', node: 1 }, at(1, 'crash'), at(3, 'restart')],
      until: [{ node: 3, applied: 4 }, { idle: true }],
      claims: [
        { node: 2, terms: '1 1 1 2 2' },
        { node: 3, terms: '1 1 1 2 3' },
      ],
    },
    {
      text: 'n2 votes for n3 in term 5, because a last entry of term 3 is more up to date than one of term 2.',
      actions: [at(3, 'timeout'), at(3, 'timeout')],
      until: [{ step: 'Raft.becomeLeader', on: 3 }],
      claims: [{ node: 2, term: 5, vote: 3 }],
    },
    {
      text: 'n3 overwrites x=1, although a majority had stored it. Had n1 committed it by counting, a committed write would be lost now.',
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
      text: 'n3 is down, and misses three writes.',
      actions: [at(3, 'crash'), at(1, 'write'), at(1, 'write'), at(1, 'write')],
      until: [{ node: 2, applied: 7 }, { idle: true }],
      claims: [
        { node: 1, value: 3 },
        { follower: 3, flow: 'probe', match: 4 },
      ],
      shows: 1,
    },
    {
      text: 'n1 saves its state as a snapshot at index 7, and compacts its log. Each node decides that for itself: n2 keeps its entries.',
      actions: [at(1, 'compact')],
      until: [{ node: 1, syncedSnapshot: 7 }],
      claims: [
        { node: 1, snapshot: 7, terms: '' },
        { node: 2, snapshot: 0 },
      ],
    },
    {
      text: 'n3 restarts and answers a heartbeat. It needs entry 5, which n1 no longer has. n1 sends a `MsgSnap`, and no entries while that is on its way.',
      actions: [at(3, 'restart')],
      until: [{ inFlight: 'MsgSnap', from: 1 }],
      claims: [{ follower: 3, flow: 'snapshot' }],
    },
    {
      text: 'Raft on n3 replaces its whole log with the snapshot. Like an entry, the snapshot is unstable until a `Ready` has stored it.',
      until: [{ step: 'RawNode.ready', on: 3, says: 'snapshot' }],
      claims: [{ node: 3, snapshot: 7, terms: '', syncedSnapshot: 0, value: 0 }],
    },
    {
      text: 'n3 syncs the snapshot file, then a record of it in the WAL, then its hard state. Only then does it replace its state machine and respond.',
      until: [{ step: 'Replica.deliver', on: 3 }],
      claims: [
        { node: 3, syncedSnapshot: 7, applied: 7, value: 3 },
        { inFlight: 'MsgAppResp', from: 3 },
      ],
    },
    {
      text: 'The next write reaches n3 as an ordinary entry.',
      actions: [at(1, 'write')],
      until: [{ node: 'all', value: 4 }],
      claims: [
        { node: 3, snapshot: 7, terms: '2' },
        { follower: 3, flow: 'replicate' },
      ],
      never: [{ step: 'maybeSendSnapshot' }],
      shows: 1,
    },
  ],
};
