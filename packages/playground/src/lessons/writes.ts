import { at, elected, type Lesson, plainElections } from './lesson.ts';

export const put: Lesson = {
  id: 'put',
  title: 'The path of a put',
  introduction:
    'A client writes x=1 through the follower n2. Raft does no I/O itself: it collects work in a `Ready`, and the replica stores, sends and applies it.',
  setup: elected,
  scenes: [
    {
      text: 'Only the leader appends entries, so n2 forwards the write in a `MsgProp`. The client keeps waiting at n2.',
      actions: [at(2, 'write')],
      until: [{ inFlight: 'MsgProp', from: 2 }],
      claims: [
        { node: 2, terms: '1 1 1 2' },
        { request: 1, state: 'waiting' },
      ],
    },
    {
      text: 'n1 appends entry 5 in memory. Its next `Ready` asks for two things: store the entry, and send it to the followers.',
      until: [{ step: 'RawNode.ready', on: 1 }],
      claims: [{ node: 1, terms: '1 1 1 2 2', stable: 4, waiting: 'append send sync advance' }],
    },
    {
      text: 'n1 sends before its own sync is done, so the disks of all nodes can work at the same time. It does not wait for responses either: `next` is already 6.',
      until: [{ inFlight: 'MsgApp', from: 1 }],
      claims: [
        { node: 1, synced: 4 },
        { follower: 2, match: 4, next: 6 },
      ],
    },
    {
      text: 'A follower works in the other order. Its response promises that the entry survives a crash, so it syncs first.',
      until: [{ inFlight: 'MsgAppResp', from: 2 }],
      claims: [{ node: 2, synced: 5, committed: 4, value: 0 }],
    },
    {
      text: 'With the first response, n1 knows of two disks out of three that have entry 5. It commits the entry: no later leader can lack it.',
      until: [{ step: 'Raft.maybeCommit', on: 1 }],
      claims: [
        { node: 1, synced: 5, committed: 5, applied: 4 },
        { follower: 3, match: 4 },
      ],
    },
    {
      text: 'The next `Ready` of n1 tells the followers the new commit index, and has entry 5 to apply. It needs no sync.',
      until: [{ step: 'ApplyQueue.apply', on: 1 }],
      claims: [
        { node: 1, value: 1, syncedCommit: 4 },
        { inFlight: 'MsgApp', from: 1 },
        { request: 1, state: 'waiting' },
      ],
    },
    {
      text: 'n2 applies the entry, recognises the id of its own request in it, and answers the client.',
      until: [{ step: 'Proposer.complete', on: 2 }],
      claims: [
        { node: 2, value: 1 },
        { request: 1, state: 'done' },
      ],
    },
  ],
};

export const unstable: Lesson = {
  id: 'unstable',
  title: 'From unstable to storage, and a crash',
  introduction:
    'The log of raft has two parts: the stable entries in the storage, and the unstable ones, which it holds until the replica reports that they are stored. Unstable entries have a dashed border.',
  settings: plainElections,
  setup: elected,
  scenes: [
    {
      text: 'Entry 5 begins in the unstable part. A crash would lose it, so the leader does not count its own copy yet: its `match` is 4.',
      actions: [at(1, 'write')],
      until: [{ step: 'appendAndAcknowledge', on: 1 }],
      claims: [
        { node: 1, terms: '1 1 1 2 2', stable: 4, synced: 4 },
        { follower: 1, match: 4 },
      ],
    },
    {
      text: 'The replica has taken the entry from a `Ready` and added it to the WAL. It is still only in a buffer.',
      until: [{ step: 'Wal.append', on: 1 }],
      claims: [{ node: 1, stable: 4, synced: 4 }],
    },
    {
      text: 'The sync is done, and the entry survives a crash. Raft does not know that yet.',
      until: [{ step: 'Wal.flush', on: 1 }],
      claims: [{ node: 1, stable: 4, synced: 5 }],
    },
    {
      text: '`advance` tells it. Raft drops the entry from the unstable part, reads it from the storage from now on, and counts its own copy.',
      until: [{ step: 'Unstable.stableTo', on: 1 }],
      claims: [
        { node: 1, stable: 5, committed: 4 },
        { follower: 1, match: 5 },
      ],
    },
    {
      text: 'The followers respond, and the write x=1 is complete.',
      until: [{ node: 'all', applied: 5 }, { idle: true }],
      claims: [{ request: 1, state: 'done' }],
      shows: 1,
    },
    {
      text: 'A second write becomes entry 6. It is on its way to the followers, but not on the disk of n1.',
      actions: [at(1, 'write')],
      until: [{ node: 1, waiting: 'sync advance' }],
      claims: [
        { node: 1, terms: '1 1 1 2 2 2', synced: 5 },
        { inFlight: 'MsgApp', from: 1 },
      ],
    },
    {
      text: 'n1 crashes now, and restarts without entry 6. No promise is broken: its client got an error, and nobody counted on this copy.',
      actions: [at(1, 'crash'), at(1, 'restart')],
      until: [
        { node: 2, synced: 6 },
        { node: 3, synced: 6 },
      ],
      claims: [
        { node: 1, role: 'follower', terms: '1 1 1 2 2' },
        { request: 2, state: 'failed' },
      ],
      shows: 1,
    },
    {
      text: 'The followers have stored entry 6, and the next leader commits it. So a write that ends with such an error may still take effect.',
      actions: [at(2, 'timeout')],
      until: [{ node: 'all', applied: 7 }],
      claims: [
        { node: 'all', leader: 2, value: 2 },
        { request: 2, state: 'failed' },
      ],
    },
  ],
};
