import { at, bootstrapped, type Lesson, plainElections } from './lesson.ts';

/** The reader knows nothing of Raft, so the captions explain each term and name no code. */
export const basics: Lesson = {
  id: 'basics',
  title: 'What Raft does',
  introduction:
    'Three servers, called nodes, each keep a copy of one number, x. Raft makes them agree on each change of x, even if a node crashes. Each node has a log: a numbered list of changes, called entries. The first three entries name the nodes.',
  settings: plainElections,
  setup: [bootstrapped],
  scenes: [
    {
      text: 'One node must put the changes in order, so the nodes vote. [n1 wins and becomes the leader](n1), and [the others follow it](n2 n3). Each election has a number, its term. A new leader begins with [an empty entry](entry:4).',
      about: { step: 'Raft.becomeLeader', on: 1 },
      actions: [at(1, 'timeout')],
      until: [{ node: 'all', applied: 4 }, { idle: true }],
      claims: [{ node: 'all', leader: 1, terms: '1 1 1 2' }],
    },
    {
      text: '[A client asks n1](request:1) to set x to 1. n1 adds this write to its log as [entry 5](n1:5), and [sends the entry to the followers](MsgApp). No disk has the entry yet, so [x is still 0](n1:state).',
      about: { step: 'appendAndAcknowledge', on: 1 },
      actions: [at(1, 'write')],
      until: [{ inFlight: 'MsgApp', from: 1 }],
      claims: [
        { node: 1, terms: '1 1 1 2 2' },
        { node: 'all', synced: 4, value: 0 },
        { request: 1, state: 'waiting' },
      ],
    },
    {
      text: 'A crash erases the memory of a node. So n2 first syncs [entry 5](n2:5): it waits until its disk has stored the entry. Only then does n2 [confirm the entry to the leader](MsgAppResp).',
      about: { step: 'Wal.flush', on: 2 },
      until: [{ inFlight: 'MsgAppResp', from: 2 }],
      claims: [{ node: 2, synced: 5, committed: 4 }],
    },
    {
      text: 'Two of three nodes are a majority. When a majority has synced [entry 5](entry:5), n1 commits the entry: the write is now final. Each node then applies the entry, which [sets x to 1](n1:state n2:state n3:state). [The client gets its response](request:1).',
      about: { step: 'Raft.maybeCommit', on: 1 },
      until: [{ node: 'all', applied: 5 }, { idle: true }],
      claims: [
        { node: 'all', committed: 5, value: 1 },
        { request: 1, state: 'done' },
      ],
    },
    {
      text: '[n1 crashes](n1). The other two nodes are still a majority, and [elect n2](n2). Only a node with all committed entries can win an election, so [the write is not lost](n2:5).',
      about: { step: 'Raft.becomeLeader', on: 2 },
      actions: [at(1, 'crash'), at(2, 'timeout')],
      until: [{ node: 3, applied: 6 }],
      claims: [
        { node: 1, role: 'down' },
        { node: 2, role: 'leader', terms: '1 1 1 2 2 3', value: 1 },
      ],
    },
    {
      text: 'The cluster works without n1. [A client sets x to 2](request:2), and n2 commits [entry 7](n2:7 n3:7) with the help of n3. One node alone could commit nothing.',
      about: { step: 'Raft.maybeCommit', on: 2 },
      actions: [at(2, 'write')],
      until: [{ node: 3, applied: 7 }],
      claims: [
        { node: 1, role: 'down', synced: 5 },
        { node: 2, committed: 7, value: 2 },
        { request: 2, state: 'done' },
      ],
    },
    {
      text: 'n1 restarts as a follower, and gets [the entries that it has missed](n1:6-7). All logs are equal again, so [x is 2 on every node](n1:state n2:state n3:state). The next lessons look inside a node.',
      about: { step: 'handleAppend', on: 1 },
      actions: [at(1, 'restart')],
      until: [{ node: 'all', applied: 7 }, { idle: true }],
      claims: [
        { node: 1, role: 'follower' },
        { node: 'all', leader: 2, terms: '1 1 1 2 2 3 3', value: 2 },
      ],
    },
  ],
};
