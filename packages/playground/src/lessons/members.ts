import { at, cutOff, elected, type Lesson } from './lesson.ts';

export const members: Lesson = {
  id: 'members',
  title: 'Learners and joint consensus',
  introduction:
    'The members are themselves entries in the log. This cluster replaces n2 and n3 with two new nodes while it runs.',
  setup: elected,
  scenes: [
    {
      text: 'n4 joins as a learner. It starts with an empty log and does not bootstrap: the leader sends it everything, also the entries of the founders.',
      actions: [{ kind: 'add-node' }],
      until: [{ node: 'all', applied: 5 }, { idle: true }],
      claims: [{ node: 4, terms: '1 1 1 2 2', members: 'voters n1 n2 n3, learners n4' }],
      never: [{ step: 'bootstrap' }],
      shows: 1,
    },
    {
      text: 'A learner does not count for a quorum. The disks of n2 and n3 stall, and a write stays uncommitted although n1 and n4 have it.',
      actions: [at(2, 'stall'), at(3, 'stall'), at(1, 'write')],
      until: [{ follower: 4, match: 6 }],
      claims: [
        { node: 1, synced: 6, committed: 5 },
        { request: 1, state: 'waiting' },
      ],
    },
    {
      text: 'The disks work again, and n5 joins as a second learner.',
      actions: [at(2, 'resume'), at(3, 'resume'), { kind: 'add-node' }],
      until: [{ node: 'all', applied: 7 }, { idle: true }],
      claims: [
        { node: 'all', members: 'voters n1 n2 n3, learners n4 n5' },
        { request: 1, state: 'done' },
      ],
      shows: 1,
    },
    {
      text: 'One entry swaps two voters. A direct switch would let n2 and n3 elect one leader, and n4 and n5 another. So the entry begins a joint configuration, which takes effect when a node applies it.',
      actions: [{ kind: 'change', voters: [4, 5], learners: [], removed: [2, 3], staysJoint: true }],
      until: [{ node: 'all', applied: 8 }, { idle: true }],
      claims: [{ node: 'all', members: 'voters n1 n4 n5, old voters n1 n2 n3' }],
      shows: 1,
    },
    {
      text: 'Now each decision needs a majority of the new voters and a majority of the old ones. With n2 and n3 cut off, three of five nodes have entry 9, and it is not committed.',
      actions: [cutOff(2, 3), at(1, 'write')],
      until: [
        { follower: 4, match: 9 },
        { follower: 5, match: 9 },
      ],
      claims: [{ node: 1, synced: 9, committed: 8 }],
    },
    {
      text: 'The partition ends. With n2 and n3 the old voters have a majority too, and entry 9 is committed.',
      actions: [cutOff()],
      until: [{ node: 'all', applied: 9 }, { idle: true }],
      claims: [{ request: 2, state: 'done' }],
      shows: 1,
    },
    {
      text: 'A second entry leaves the joint configuration. n2 and n3 are removed.',
      actions: [{ kind: 'leave-joint' }],
      until: [{ node: 'all', applied: 10 }],
      claims: [{ node: 'all', members: 'voters n1 n4 n5' }],
      shows: 1,
    },
  ],
};
