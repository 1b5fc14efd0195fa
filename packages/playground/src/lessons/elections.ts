import { at, bootstrapped, cutOff, elected, type Lesson, plainElections } from './lesson.ts';

export const firstStart: Lesson = {
  id: 'first-start',
  title: 'First start and restart',
  introduction:
    'Three nodes with empty disks form a cluster, and each writes its first entries without a leader. In memory, `unstable` holds the entries that are not synced yet, and `MemoryStorage` holds the log that Raft reads. On disk, the log is the write-ahead log (WAL).',
  setup: [],
  scenes: [
    {
      text: 'n1 gets the list of the first members, and appends [one entry for each member](n1:1-3 unstable:1-3) in term 1. It counts these entries as committed at once. This is safe only because every node gets the same list in the same order.',
      about: { step: 'bootstrap', on: 1 },
      until: [{ step: 'bootstrap', on: 1 }],
      claims: [{ node: 1, role: 'follower', term: 1, terms: '1 1 1', committed: 3, synced: 0 }],
    },
    {
      text: 'n1 has [synced the three entries to its write-ahead log](wal:1-3), the WAL, and has applied them. n2 and n3 have done the same with [equal entries](n2:1-3 n3:1-3). There is no leader, and no node has sent a message.',
      about: { step: 'applyConfChange', on: 1 },
      until: bootstrapped.until,
      claims: [{ node: 'all', terms: '1 1 1', synced: 3, leader: 0, members: 'voters n1 n2 n3' }],
      never: [{ step: 'ReplicaLoop.processReady' }],
    },
    {
      text: '[n1 wins the first election](n1), which raises the term from 1 to 2. Every leader begins its term with an empty entry. Here that is [entry 4](entry:4).',
      about: { step: 'Raft.becomeLeader', on: 1 },
      shows: 2,
      actions: [at(1, 'timeout')],
      until: [{ node: 'all', applied: 4 }, { idle: true }],
      claims: [{ node: 'all', term: 2, leader: 1, terms: '1 1 1 2' }],
    },
    {
      text: 'n2 crashes and restarts. It does not bootstrap, because it finds a WAL with [entries up to 4](wal:4 storage:4) and [its hard state](wal:state): term, vote and commit index. The commit index is [only 3](n2:state), because n2 does not sync the WAL for a new commit index alone.',
      about: { step: 'Wal.open', on: 2 },
      actions: [at(2, 'crash'), at(2, 'restart')],
      until: [{ step: 'Wal.open', on: 2 }],
      claims: [{ node: 2, term: 2, vote: 1, terms: '1 1 1 2', committed: 3, applied: 0, members: 'no members' }],
    },
    {
      text: 'n2 learns the members by applying [its committed entries](n2:1-3) again. A heartbeat then tells n2 who leads, and that [entry 4](n2:4) is committed.',
      about: { step: 'handleHeartbeat', on: 2, says: 'from a heartbeat' },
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
    'A node needs the votes of a majority to lead, and each node has one vote in a term. The bar in each node is its election timer. PreVote and CheckQuorum are off.',
  settings: plainElections,
  setup: [bootstrapped],
  scenes: [
    {
      text: 'This lesson lets n1 time out first. [n1 begins term 2 and votes for itself](n1). The term and the vote are only in memory so far, so [a crash would lose them](loss).',
      about: { step: 'Raft.becomeCandidate', on: 1 },
      actions: [at(1, 'timeout')],
      until: [{ step: 'Raft.becomeCandidate', on: 1 }],
      claims: [{ node: 1, role: 'candidate', term: 2, vote: 1, syncedVote: 0 }],
    },
    {
      text: 'n1 [asks for votes](MsgVote) only after it has synced [its term and its vote](wal:state). Otherwise n1 could win, crash, and forget that it has led in this term.',
      about: { step: 'ReplicaLoop.deliver', on: 1 },
      until: [{ inFlight: 'MsgVote' }],
      claims: [{ node: 1, syncedVote: 1 }],
    },
    {
      text: 'n2 grants its vote, because it has not voted in term 2 and the log of n1 is as up to date as its own log. n2 also [syncs its vote](wal:state) before it [responds](MsgVoteResp).',
      about: { step: 'handleVoteRequest', on: 2 },
      until: [{ inFlight: 'MsgVoteResp', from: 2 }],
      claims: [{ node: 2, term: 2, vote: 1, syncedVote: 1 }],
    },
    {
      text: 'Two of three votes are a majority. [n1 becomes the leader](n1) without waiting for [the vote of n3](MsgVoteResp).',
      about: { step: 'Raft.becomeLeader', on: 1 },
      until: [{ step: 'Raft.becomeLeader', on: 1 }],
      claims: [
        { node: 1, role: 'leader', term: 2 },
        { inFlight: 'MsgVoteResp', from: 3 },
      ],
    },
    {
      text: 'n2 and n3 store [the first entry of the new leader](entry:4). From now on, each heartbeat of n1 restarts [their election timers](n2 n3).',
      about: { step: 'handleAppend', on: 2 },
      until: [{ node: 'all', applied: 4 }, { idle: true }],
      claims: [{ node: 'all', leader: 1 }],
    },
    {
      text: 'n1 crashes, and this lesson lets n2 and n3 time out together. [Each candidate has voted for itself](n2 n3), and refuses its vote to the other. The vote is split, so term 3 has no leader.',
      about: { step: 'handleVoteRequest', on: 3, says: 'refuses' },
      actions: [at(1, 'crash'), at(2, 'timeout'), at(3, 'timeout')],
      until: [{ step: 'handleVoteResponse', says: 'refusal' }],
      claims: [
        { node: 2, role: 'candidate', term: 3, vote: 2 },
        { node: 3, role: 'candidate', term: 3, vote: 3 },
      ],
    },
    {
      text: '[Each candidate](n2 n3) draws a new random timeout of 10 to 19 ticks. The candidate whose timer ends first asks for votes in a later term, and wins.',
      about: { step: 'Raft.becomeLeader' },
      shows: 2,
      until: [{ step: 'Raft.becomeLeader' }],
      claims: [{ node: 1, role: 'down' }],
      never: [{ node: 'some', role: 'leader', term: 3 }],
    },
  ],
};

export const preVote: Lesson = {
  id: 'pre-vote',
  title: 'PreVote and CheckQuorum',
  introduction:
    'Plain Raft has two weaknesses in a partition, and each of the two options removes one weakness. Both options are off at first, and n1 leads in term 2.',
  settings: plainElections,
  setup: elected,
  scenes: [
    {
      text: 'n3 is cut off and misses [a write](n1:5 n2:5). It starts one election after the other, and each election [raises its term](n3).',
      about: { step: 'Raft.becomeCandidate', on: 3 },
      actions: [cutOff(3), at(1, 'write')],
      until: [{ node: 3, term: 4 }],
      claims: [
        { node: 1, role: 'leader', term: 2, value: 1 },
        { node: 3, role: 'candidate', value: 0 },
      ],
    },
    {
      text: 'The partition ends. n3 cannot win, because its log lacks [entry 5](n1:5 n2:5). But its higher term alone makes [the healthy leader n1 step down](n1).',
      about: { step: 'handleVoteRequest', on: 1, says: 'refuses' },
      actions: [cutOff()],
      until: [{ node: 1, role: 'follower' }],
      claims: [
        { node: 1, term: 4, leader: 0 },
        { step: 'handleVoteRequest', on: 1, says: 'refuses' },
      ],
    },
    {
      text: 'The cluster accepts no writes until another election ends. [n1 wins term 5](n1). From here on, PreVote and CheckQuorum are on.',
      about: { step: 'Raft.becomeLeader', on: 1 },
      actions: [at(1, 'timeout'), { kind: 'options', preVote: true, checkQuorum: true }],
      until: [{ node: 'all', applied: 6 }, { idle: true }],
      claims: [{ node: 'all', leader: 1, term: 5 }],
    },
    {
      text: 'n3 is cut off again. With PreVote, n3 first [asks whether it could win](MsgPreVote). No node responds, so [n3 stays in term 5](n3).',
      about: { step: 'Raft.becomePreCandidate', on: 3 },
      actions: [cutOff(3)],
      until: [{ inFlight: 'MsgPreVote', from: 3 }],
      claims: [{ node: 3, role: 'pre-candidate', term: 5 }],
    },
    {
      text: 'The partition ends, and [n3 follows the next heartbeat](n3). Its term has not grown, so [n1 stays the leader](n1).',
      about: { step: 'handleHeartbeat', on: 3, says: 'is the leader' },
      actions: [cutOff()],
      until: [{ node: 3, role: 'follower', leader: 1 }],
      claims: [{ node: 'all', term: 5, leader: 1 }],
      never: [{ node: 1, role: 'follower' }],
    },
    {
      text: 'Now the leader is cut off. With CheckQuorum, n1 notices that no majority responds. [n1 steps down](n1) in the same term. The other two nodes can elect a new leader.',
      about: { step: 'checkQuorum', on: 1 },
      actions: [cutOff(1)],
      until: [{ step: 'checkQuorum', on: 1 }],
      claims: [{ node: 1, role: 'follower', term: 5, leader: 0 }],
    },
  ],
};
