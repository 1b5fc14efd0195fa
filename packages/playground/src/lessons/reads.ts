import { at, cutOff, elected, type Lesson, plainElections } from './lesson.ts';

export const readIndex: Lesson = {
  id: 'read-index',
  title: 'ReadIndex',
  introduction:
    'A linearizable read must see every write that was acknowledged before it. x is 1. Why can the leader not simply answer from its state?',
  settings: plainElections,
  setup: [...elected, { actions: [at(1, 'write')], until: [{ node: 'all', applied: 5 }, { idle: true }] }],
  scenes: [
    {
      text: 'n1 may have been replaced without knowing it. So it notes its commit index, 5, as the read index, and sends heartbeats that carry a mark for this read.',
      actions: [at(1, 'read')],
      until: [{ step: 'Replica.processReady', on: 1, says: 'MsgHeartbeat' }],
      claims: [
        { node: 1, committed: 5 },
        { request: 2, state: 'waiting' },
      ],
    },
    {
      text: 'One response makes a majority that still follows n1. It has applied entry 5, so it answers. The read needed no entry and no sync.',
      until: [{ request: 2, state: 'done' }],
      claims: [
        { request: 2, outcome: 'x=1' },
        { node: 'all', terms: '1 1 1 2 2' },
      ],
      never: [{ step: 'Wal.append' }],
    },
    {
      text: 'A follower asks the leader for the read index, and answers from its own state. Among three voters the two are a majority already, so Quorate skips the heartbeats that etcd sends here.',
      actions: [at(2, 'read')],
      until: [{ request: 3, state: 'done' }],
      claims: [{ request: 3, outcome: 'x=1' }],
      never: [{ step: 'confirmReads' }],
    },
    {
      text: 'n1 is cut off, and n2 wins term 3. CheckQuorum is off here; with it, n1 would step down, but not at once.',
      actions: [cutOff(1), at(2, 'timeout')],
      until: [{ node: 3, applied: 6 }, { idle: true }],
      claims: [{ node: 2, role: 'leader', term: 3 }],
    },
    {
      text: 'n2 commits x=2, while n1 still takes itself for the leader.',
      actions: [at(2, 'write')],
      until: [{ request: 4, state: 'done' }],
      claims: [
        { node: 2, role: 'leader', term: 3, value: 2 },
        { node: 1, role: 'leader', term: 2 },
      ],
    },
    {
      text: 'A local read at n1, which etcd calls serializable, returns the stale x=1.',
      actions: [at(1, 'read-local')],
      until: [{ request: 5, state: 'done' }],
      claims: [{ request: 5, outcome: 'x=1' }],
    },
    {
      text: 'A linearizable read at n1 has to wait. Its heartbeats cannot pass the partition, so no majority confirms it.',
      actions: [at(1, 'read')],
      until: [{ step: 'Replica.processReady', on: 1, says: 'MsgHeartbeat' }],
      claims: [{ request: 6, state: 'waiting' }],
    },
    {
      text: 'When the partition ends, n1 learns of the new leader and fails the read, so that the client can repeat it. It never returns the stale value.',
      actions: [cutOff()],
      until: [{ request: 6, state: 'failed' }],
      claims: [
        { node: 1, role: 'follower', leader: 2 },
        { request: 6, outcome: 'the leader has changed' },
      ],
    },
  ],
};
