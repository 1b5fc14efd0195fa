import { at, cutOff, elected, founded, type Lesson, plainElections } from './lesson.ts';

export const firstStart: Lesson = {
  id: 'first-start',
  title: 'First start and restart',
  introduction:
    'Three nodes with empty disks found a cluster. Their first entries come from no leader, and a restart must never write them again.',
  setup: [],
  scenes: [
    {
      text: 'n1 gets the list of founders, and appends one entry for each in term 1. It counts them as committed at once. That is safe only because every founder gets the same list in the same order.',
      until: [{ step: 'bootstrap', on: 1 }],
      claims: [{ node: 1, role: 'follower', term: 1, terms: '1 1 1', committed: 3, synced: 0 }],
    },
    {
      text: 'Each node has stored and applied the same three entries. There is no leader, and no message has been sent.',
      until: founded.until,
      claims: [{ node: 'all', terms: '1 1 1', synced: 3, leader: 0, members: 'voters n1 n2 n3' }],
      never: [{ step: 'Replica.processReady' }],
    },
    {
      text: 'n1 wins the first election, so the first leader has term 2. Entry 4 is the empty entry with which every leader begins its term.',
      actions: [at(1, 'timeout')],
      until: [{ node: 'all', applied: 4 }, { idle: true }],
      claims: [{ node: 'all', term: 2, leader: 1, terms: '1 1 1 2' }],
      shows: 2,
    },
    {
      text: 'n2 crashes and restarts. It finds a WAL, so it does not bootstrap: term, vote and entries come from the disk. Its commit index is only 3, because a new commit index alone is not synced.',
      actions: [at(2, 'crash'), at(2, 'restart')],
      until: [{ step: 'Wal.open', on: 2 }],
      claims: [{ node: 2, term: 2, vote: 1, terms: '1 1 1 2', committed: 3, applied: 0, members: 'no members' }],
    },
    {
      text: 'n2 learns the members by applying its committed entries again. A heartbeat brings back the leader and the commit index.',
      until: [{ node: 2, applied: 4 }],
      claims: [{ node: 2, leader: 1, committed: 4, members: 'voters n1 n2 n3' }],
      never: [{ step: 'bootstrap' }],
    },
  ],
};

export const election: Lesson = {
  id: 'election',
  title: 'An election and a split vote',
  introduction:
    'A node needs the votes of a majority to lead, and each node has one vote in a term. The bar under each node is its election timer. PreVote and CheckQuorum are off.',
  settings: plainElections,
  setup: [founded],
  scenes: [
    {
      text: 'We let n1 time out first. It begins term 2 and votes for itself, but only in memory so far.',
      actions: [at(1, 'timeout')],
      until: [{ step: 'Raft.becomeCandidate', on: 1 }],
      claims: [{ node: 1, role: 'candidate', term: 2, vote: 1, syncedVote: 0 }],
    },
    {
      text: 'n1 asks for votes only after its term and vote are synced. Otherwise it could win, crash, and forget that it has led in this term.',
      until: [{ inFlight: 'MsgVote' }],
      claims: [{ node: 1, syncedVote: 1 }],
    },
    {
      text: 'n2 has not voted in term 2, and the log of n1 is as up to date as its own. It too syncs its vote before it responds.',
      until: [{ inFlight: 'MsgVoteResp', from: 2 }],
      claims: [{ node: 2, term: 2, vote: 1, syncedVote: 1 }],
    },
    {
      text: 'Two of three votes are a majority. n1 leads without waiting for the third.',
      until: [{ step: 'Raft.becomeLeader', on: 1 }],
      claims: [
        { node: 1, role: 'leader', term: 2 },
        { inFlight: 'MsgVoteResp', from: 3 },
      ],
    },
    {
      text: 'The others store the first entry of n1. From now on its heartbeats restart their timers.',
      until: [{ node: 'all', applied: 4 }, { idle: true }],
      claims: [{ node: 'all', leader: 1 }],
    },
    {
      text: 'n1 crashes, and we let n2 and n3 time out together. Each has voted for itself and refuses the other. The vote is split: term 3 has no leader.',
      actions: [at(1, 'crash'), at(2, 'timeout'), at(3, 'timeout')],
      until: [{ step: 'handleVoteResponse', says: 'refusal' }],
      claims: [
        { node: 2, role: 'candidate', term: 3, vote: 2 },
        { node: 3, role: 'candidate', term: 3, vote: 3 },
      ],
    },
    {
      text: 'Each candidate draws a new timeout of 10 to 19 ticks. Sooner or later one of them is ahead, and wins a later term.',
      until: [{ step: 'Raft.becomeLeader' }],
      claims: [{ node: 1, role: 'down' }],
      never: [{ node: 'some', role: 'leader', term: 3 }],
    },
  ],
};

export const preVote: Lesson = {
  id: 'pre-vote',
  title: 'PreVote and CheckQuorum',
  introduction: 'Plain Raft has two weaknesses in a partition. Both options are off at first, and n1 leads in term 2.',
  settings: plainElections,
  setup: elected,
  scenes: [
    {
      text: 'n3 is cut off and misses a write. It starts one election after the other, and each raises its term.',
      actions: [cutOff(3), at(1, 'write')],
      until: [{ node: 3, term: 4 }],
      claims: [
        { node: 1, role: 'leader', term: 2, value: 1 },
        { node: 3, role: 'candidate', value: 0 },
      ],
    },
    {
      text: 'The partition ends. n3 cannot win with its short log, but its term alone makes a healthy leader step down.',
      actions: [cutOff()],
      until: [{ node: 1, role: 'follower' }],
      claims: [
        { node: 1, term: 4, leader: 0 },
        { step: 'handleVoteRequest', on: 1, says: 'refuses' },
      ],
    },
    {
      text: 'The cluster needs another election before it accepts writes. Now both options are switched on.',
      actions: [at(1, 'timeout'), { kind: 'options', preVote: true, checkQuorum: true }],
      until: [{ node: 'all', applied: 6 }, { idle: true }],
      claims: [{ node: 'all', leader: 1, term: 5 }],
    },
    {
      text: 'n3 is cut off again. With PreVote it first asks whether it could win. Nobody answers, so it stays in term 5.',
      actions: [cutOff(3)],
      until: [{ inFlight: 'MsgPreVote', from: 3 }],
      claims: [{ node: 3, role: 'pre-candidate', term: 5 }],
    },
    {
      text: 'When the partition ends, n3 follows the next heartbeat. The leader is not disturbed.',
      actions: [cutOff()],
      until: [{ node: 3, role: 'follower', leader: 1 }],
      claims: [{ node: 'all', term: 5, leader: 1 }],
      never: [{ node: 1, role: 'follower' }],
    },
    {
      text: 'Now the leader is cut off. With CheckQuorum it notices that no majority responds, and steps down in the same term.',
      actions: [cutOff(1)],
      until: [{ step: 'checkQuorum', on: 1 }],
      claims: [{ node: 1, role: 'follower', term: 5, leader: 0 }],
    },
  ],
};
