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
      text: 'n1 appends entry 5 in memory. Its next `Ready` asks for two things: send the entry to the followers, and store it.',
      until: [{ step: 'RawNode.ready', on: 1 }],
      claims: [{ node: 1, terms: '1 1 1 2 2', stable: 4, waiting: 'send append sync deliver' }],
    },
    {
      text: 'n1 sends before it writes to its own disk, so the disks of all nodes can work at the same time. It does not wait for responses either: `next` is already 6.',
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
    'The log of raft has two parts: the stable entries, which it reads from the storage in memory, and the unstable entries, which it holds until the replica reports that they are synced. Unstable entries have a dashed border.',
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
      text: 'The replica has taken the entry from a `Ready`, and added it to the storage in memory and to the buffer of the WAL. Raft keeps working during the sync.',
      until: [{ step: 'Wal.append', on: 1 }],
      claims: [{ node: 1, stable: 4, synced: 4 }],
    },
    {
      text: 'The sync is done, and the entry survives a crash. Raft does not know that yet.',
      until: [{ step: 'Wal.flush', on: 1 }],
      claims: [{ node: 1, stable: 4, synced: 5 }],
    },
    {
      text: 'The replica now delivers the responses that the `Ready` had for this moment. The first is a `MsgAppResp` from n1 to itself, so the leader counts its own copy.',
      until: [{ step: 'handleAppendResponse', on: 1, says: 'own copy' }],
      claims: [
        { node: 1, stable: 4, committed: 4 },
        { follower: 1, match: 5 },
      ],
    },
    {
      text: 'The second is a `MsgStorageAppendResp`. Raft drops the entry from the unstable part, and reads it from the storage from now on.',
      until: [{ step: 'Unstable.stableTo', on: 1 }],
      claims: [{ node: 1, stable: 5, committed: 4 }],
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
      until: [{ node: 1, waiting: 'sync deliver' }],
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

export const slowDisk: Lesson = {
  id: 'slow-disk',
  title: 'A leader with a slow disk',
  introduction:
    'An entry is committed when any majority has it on disk. The leader n1 need not be part of that majority, so its disk does not have to delay a write.',
  setup: elected,
  scenes: [
    {
      text: 'The disk of n1 stalls, and a client writes x=1. n1 sends entry 5 at once. Its own sync begins, but does not end.',
      actions: [at(1, 'stall'), at(1, 'write')],
      until: [{ step: 'Wal.append', on: 1 }],
      claims: [
        { node: 1, terms: '1 1 1 2 2', synced: 4, waiting: 'sync deliver' },
        { inFlight: 'MsgApp', from: 1 },
      ],
    },
    {
      text: 'n2 has synced the entry, and responds. That is only one disk of three, because n1 does not count its own copy before the sync.',
      until: [{ follower: 2, match: 5 }],
      claims: [
        { node: 1, committed: 4 },
        { follower: 1, match: 4 },
      ],
    },
    {
      text: 'With n3, a majority has the entry on disk. n1 commits an entry that its own disk lacks.',
      until: [{ step: 'Raft.maybeCommit', on: 1 }],
      claims: [
        { node: 1, committed: 5, synced: 4 },
        { follower: 3, match: 5 },
      ],
    },
    {
      text: 'n1 takes the next `Ready` although the earlier `Ready` still waits for the disk. It applies the entry and answers the client.',
      until: [{ request: 1, state: 'done' }],
      claims: [{ node: 1, applied: 5, value: 1, stable: 4, synced: 4 }],
    },
    {
      text: 'n1 crashes, and restarts with a working disk but without entry 5. It cannot win an election now, because the other two logs are more up to date.',
      actions: [at(1, 'crash'), at(1, 'resume'), at(1, 'restart')],
      until: [{ step: 'Wal.open', on: 1 }],
      claims: [
        { node: 1, terms: '1 1 1 2', value: 0 },
        { node: 2, terms: '1 1 1 2 2', synced: 5 },
        { node: 3, terms: '1 1 1 2 2', synced: 5 },
      ],
    },
    {
      text: 'Another node wins, and sends entry 5 to n1 as to any follower that is behind. The acknowledged write is not lost.',
      until: [{ node: 'all', applied: 6 }, { idle: true }],
      claims: [
        { node: 'all', value: 1, synced: 6 },
        { node: 1, role: 'follower' },
      ],
      never: [{ node: 1, role: 'leader' }],
      shows: 1,
    },
  ],
};
