import { at, cutOff, elected, type Lesson } from './lesson.ts';

export const members: Lesson = {
  id: 'members',
  title: 'Learners and joint consensus',
  introduction:
    'Each change of the members is an entry in the log. This cluster replaces n2 and n3 with two new nodes while it runs.',
  setup: elected,
  scenes: [
    {
      text: '[n4 joins as a learner](n4). It starts with an empty log and does not bootstrap. The leader sends it all entries, including [the entries that name the first members](n4:1-3).',
      about: { step: 'applyConfChange', on: 4, says: 'learners n4' },
      actions: [{ kind: 'add-node' }],
      until: [{ node: 'all', applied: 5 }, { idle: true }],
      claims: [{ node: 4, terms: '1 1 1 2 2', members: 'voters n1 n2 n3, learners n4' }],
      never: [{ step: 'bootstrap' }],
    },
    {
      text: 'The disks of n2 and n3 stall. n1 and n4 have synced [entry 6](n1:6 n4:6), but a learner does not count for a quorum. Only [one of three voters](voters:new) has the entry, so [the write waits](request:1).',
      about: { step: 'handleAppendResponse', on: 1, says: 'n4 has entry 6' },
      actions: [at(2, 'stall'), at(3, 'stall'), at(1, 'write')],
      until: [{ follower: 4, match: 6 }],
      claims: [
        { node: 1, synced: 6, committed: 5 },
        { request: 1, state: 'waiting' },
      ],
    },
    {
      text: 'The disks work again, so n1 commits [the write](request:1). [n5 joins as a second learner](n5 n1:7).',
      about: { step: 'applyConfChange', on: 1 },
      actions: [at(2, 'resume'), at(3, 'resume'), { kind: 'add-node' }],
      until: [{ node: 'all', applied: 7 }, { idle: true }],
      claims: [
        { node: 'all', members: 'voters n1 n2 n3, learners n4 n5' },
        { request: 1, state: 'done' },
      ],
    },
    {
      text: '[One entry](n1:8) replaces two voters. A direct switch would let n2 and n3 elect one leader, and n4 and n5 another. So n1 applies the entry as a joint configuration of [old voters](voters:old) and [new voters](voters:new).',
      about: { step: 'applyConfChange', on: 1 },
      actions: [{ kind: 'change', voters: [4, 5], learners: [], removed: [2, 3], staysJoint: true }],
      until: [{ node: 'all', applied: 8 }, { idle: true }],
      claims: [{ node: 'all', members: 'voters n1 n4 n5, old voters n1 n2 n3' }],
    },
    {
      text: 'Each decision now needs a majority of both groups. n2 and n3 are cut off. All [new voters](voters:new) have [entry 9](entry:9), but only one of the [old voters](voters:old) has it. So n1 does not commit [the write](request:2).',
      about: { step: 'handleAppendResponse', on: 1, says: 'n5 has entry 9' },
      actions: [cutOff(2, 3), at(1, 'write')],
      until: [
        { follower: 4, match: 9 },
        { follower: 5, match: 9 },
      ],
      claims: [{ node: 1, synced: 9, committed: 8 }],
    },
    {
      text: 'The partition ends. Now a majority of the [old voters](voters:old) has [entry 9](entry:9) too, and n1 commits [the write](request:2).',
      about: { step: 'Raft.maybeCommit', on: 1 },
      actions: [cutOff()],
      until: [{ node: 'all', applied: 9 }, { idle: true }],
      claims: [{ request: 2, state: 'done' }],
    },
    {
      text: '[A second entry](n1:10) leaves the joint configuration. From now on, only [n1, n4 and n5](voters:new) vote. [n2 and n3 are removed](n2 n3).',
      about: { step: 'applyConfChange', on: 1 },
      actions: [{ kind: 'leave-joint' }],
      until: [{ node: 'all', applied: 10 }],
      claims: [{ node: 'all', members: 'voters n1 n4 n5' }],
    },
  ],
};
