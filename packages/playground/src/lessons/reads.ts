import { at, cutOff, elected, type Lesson, plainElections } from './lesson.ts';

export const readIndex: Lesson = {
  id: 'read-index',
  title: 'ReadIndex',
  introduction:
    'A linearizable read must see every write that was acknowledged before the read began. The value of x is 1. Why can the leader not simply respond from its own state?',
  settings: plainElections,
  setup: [...elected, { actions: [at(1, 'write')], until: [{ node: 'all', applied: 5 }, { idle: true }] }],
  scenes: [
    {
      text: 'A client [reads at n1](request:2). Another leader may have replaced n1 without its knowledge. So n1 notes [its commit index, 5](n1:state), as the read index, and sends [heartbeats that carry a mark for this read](MsgHeartbeat).',
      about: { step: 'startRead', on: 1 },
      actions: [at(1, 'read')],
      until: [{ step: 'ReplicaLoop.processReady', on: 1, says: 'MsgHeartbeat' }],
      claims: [
        { node: 1, committed: 5 },
        { request: 2, state: 'waiting' },
      ],
    },
    {
      text: 'One response proves that a majority still follows n1. n1 has applied [entry 5](n1:5), so it [responds with x=1](request:2). The read needed no entry and no sync.',
      about: { step: 'confirmReads', on: 1 },
      until: [{ request: 2, state: 'done' }],
      claims: [
        { request: 2, outcome: 'x=1' },
        { node: 'all', terms: '1 1 1 2 2' },
      ],
      never: [{ step: 'Wal.append' }],
    },
    {
      text: '[The follower n2](n2) asks n1 for the read index, and [responds from its own state](request:3). n1 and n2 are already a majority of three voters, so n1 sends no heartbeats for this read. Unlike Quorate, etcd sends them here too.',
      about: { step: 'startRead', on: 1 },
      actions: [at(2, 'read')],
      until: [{ request: 3, state: 'done' }],
      claims: [{ request: 3, outcome: 'x=1' }],
      never: [{ step: 'confirmReads' }],
    },
    {
      text: '[n1 is cut off](n1), and [n2 wins term 3](n2). CheckQuorum is off here. With CheckQuorum, n1 would step down, but not at once.',
      about: { step: 'Raft.becomeLeader', on: 2 },
      actions: [cutOff(1), at(2, 'timeout')],
      until: [{ node: 3, applied: 6 }, { idle: true }],
      claims: [{ node: 2, role: 'leader', term: 3 }],
    },
    {
      text: 'n2 commits [x=2](n2:7 request:4), while [n1 still believes that it leads](n1).',
      about: { step: 'Raft.maybeCommit', on: 2 },
      actions: [at(2, 'write')],
      until: [{ request: 4, state: 'done' }],
      claims: [
        { node: 2, role: 'leader', term: 3, value: 2 },
        { node: 1, role: 'leader', term: 2 },
      ],
    },
    {
      text: 'A local read does not ask Raft. etcd calls such a read serializable. At n1 it returns [the stale value x=1](request:5 n1:state).',
      about: { step: undefined, on: 1, says: 'local read' },
      actions: [at(1, 'read-local')],
      until: [{ request: 5, state: 'done' }],
      claims: [{ request: 5, outcome: 'x=1' }],
    },
    {
      text: 'A linearizable read at n1 [has to wait](request:6). [Its heartbeats](MsgHeartbeat) cannot pass the partition, so no majority confirms the read index.',
      about: { step: 'startRead', on: 1 },
      actions: [at(1, 'read')],
      until: [{ step: 'ReplicaLoop.processReady', on: 1, says: 'MsgHeartbeat' }],
      claims: [{ request: 6, state: 'waiting' }],
    },
    {
      text: 'The partition ends, and [n1 learns of the new leader](n1). n1 asks that leader for the read index, and [responds](request:6) when it has applied that index. A linearizable read never returns the stale value.',
      about: { step: 'PendingReads.applied', on: 1 },
      actions: [cutOff()],
      until: [{ request: 6, state: 'done' }],
      claims: [
        { node: 1, role: 'follower', leader: 2 },
        { request: 6, outcome: 'x=2' },
      ],
    },
  ],
};
