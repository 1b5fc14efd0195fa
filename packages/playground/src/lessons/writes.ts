import { at, elected, type Lesson, plainElections } from './lesson.ts';

export const put: Lesson = {
  id: 'put',
  title: 'The path of a put',
  introduction:
    'A client writes x=1 through the follower n2. Each node has two parts. Raft does no I/O, and collects its work in a `Ready`. The server sends, stores and applies what the `Ready` contains.',
  setup: elected,
  scenes: [
    {
      text: 'Only the leader appends entries, so n2 forwards the write in a [`MsgProp`](MsgProp). [The client waits](request:1) at n2.',
      about: { step: 'forwardProposal', on: 2 },
      actions: [at(2, 'write')],
      until: [{ inFlight: 'MsgProp', from: 2 }],
      claims: [
        { node: 2, terms: '1 1 1 2' },
        { request: 1, state: 'waiting' },
      ],
    },
    {
      text: 'n1 appends [entry 5](n1:5) to its log in memory. [Its next `Ready`](ready) asks the server to send the entry to the followers, and to store it.',
      about: { step: 'RawNode.ready', on: 1 },
      until: [{ step: 'RawNode.ready', on: 1 }],
      claims: [{ node: 1, terms: '1 1 1 2 2', stable: 4, waiting: 'send append sync deliver' }],
    },
    {
      text: 'n1 [sends the entry](MsgApp ready) before it writes to its own disk, so all disks can work at the same time. For each follower, `next` is the index of the next entry to send. n1 does not wait for responses, so [`next` is already 6](progress:2-3).',
      about: { step: 'ReplicaLoop.processReady', on: 1, says: 'MsgApp' },
      until: [{ inFlight: 'MsgApp', from: 1 }],
      claims: [
        { node: 1, synced: 4 },
        { follower: 2, match: 4, next: 6 },
      ],
    },
    {
      text: 'A follower works in the other order. [The response of n2](MsgAppResp) promises that the entry survives a crash, so n2 first [syncs the entry to its WAL](wal:5).',
      about: { step: 'ReplicaLoop.deliver', on: 2 },
      until: [{ inFlight: 'MsgAppResp', from: 2 }],
      claims: [{ node: 2, synced: 5, committed: 4, value: 0 }],
    },
    {
      text: 'With the response of n2, n1 knows that [two of three disks](progress:1-2) have the entry. n1 commits [entry 5](n1:5), because every future leader will have that entry.',
      about: { step: 'Raft.maybeCommit', on: 1 },
      until: [{ step: 'Raft.maybeCommit', on: 1 }],
      claims: [
        { node: 1, synced: 5, committed: 5, applied: 4 },
        { follower: 3, match: 4 },
      ],
    },
    {
      text: '[The next `Ready` of n1](ready) tells the followers the new commit index. n1 applies entry 5, so [x is 1](n1:state). [The new commit index](wal:state) needs no sync, because a node can learn it again after a crash.',
      about: { step: 'ApplyQueue.apply', on: 1 },
      until: [{ step: 'ApplyQueue.apply', on: 1 }],
      claims: [
        { node: 1, value: 1, syncedCommit: 4 },
        { inFlight: 'MsgApp', from: 1 },
        { request: 1, state: 'waiting' },
      ],
    },
    {
      text: 'n2 applies [entry 5](n2:5), and finds the id of its own request in the entry. n2 [responds to the client](request:1).',
      about: { step: 'Proposer.complete', on: 2 },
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
    'A node keeps entries in [three places](unstable storage wal). Raft holds new entries in `unstable`, and reads older entries from `MemoryStorage`. Both are in memory. Only the synced records of the write-ahead log (WAL) survive a crash.',
  settings: plainElections,
  setup: elected,
  scenes: [
    {
      text: 'A client writes x=1, and n1 appends [entry 5 to `unstable`](unstable:5). [A crash would lose this copy](loss), so the leader does not count it yet. [Its own `match` is still 4](progress:1).',
      about: { step: 'appendAndAcknowledge', on: 1 },
      actions: [at(1, 'write')],
      until: [{ step: 'appendAndAcknowledge', on: 1 }],
      claims: [
        { node: 1, terms: '1 1 1 2 2', stable: 4, synced: 4 },
        { follower: 1, match: 4 },
      ],
    },
    {
      text: 'n1 takes entry 5 from a `Ready`, and copies it [to `MemoryStorage`](storage:5) and [to the buffer of the WAL](wal:5). All three copies are still in memory. Quorate fills `MemoryStorage` before the sync, but etcd fills it after the sync.',
      about: { step: 'Wal.append', on: 1 },
      until: [{ step: 'Wal.append', on: 1 }],
      claims: [{ node: 1, stable: 4, synced: 4 }],
    },
    {
      text: 'n1 has synced its WAL, so [entry 5 survives a crash](wal:5). Raft does not know that yet, and keeps [the entry in `unstable`](unstable:5).',
      about: { step: 'Wal.flush', on: 1 },
      until: [{ step: 'Wal.flush', on: 1 }],
      claims: [{ node: 1, stable: 4, synced: 5 }],
    },
    {
      text: 'The `Ready` has two messages that n1 delivers to itself after the sync. The first is a `MsgAppResp` from n1 to itself. The leader now counts its own copy, so [its `match` is 5](progress:1).',
      about: { step: 'handleAppendResponse', on: 1, says: 'own copy' },
      until: [{ step: 'handleAppendResponse', on: 1, says: 'own copy' }],
      claims: [
        { node: 1, stable: 4, committed: 4 },
        { follower: 1, match: 5 },
      ],
    },
    {
      text: 'The second response is a `MsgStorageAppendResp`. n1 drops entry 5 from `unstable`, whose [offset moves to 6](unstable). From now on, Raft reads [the entry from `MemoryStorage`](storage:5).',
      about: { step: 'Unstable.stableTo', on: 1 },
      until: [{ step: 'Unstable.stableTo', on: 1 }],
      claims: [{ node: 1, stable: 5, committed: 4 }],
    },
    {
      text: 'The followers sync entry 5 and respond. n1 commits and applies [the entry](entry:5), and [the client gets its response](request:1). n1 does not sync [the new commit index](wal:state), because a node can learn it again after a crash.',
      about: { step: 'Raft.maybeCommit', on: 1 },
      until: [{ node: 'all', applied: 5 }, { idle: true }],
      claims: [
        { request: 1, state: 'done' },
        { node: 1, committed: 5, syncedCommit: 4 },
      ],
    },
    {
      text: 'A second write becomes entry 6. n1 has [three copies](unstable:6 storage:6 wal:6), but none is synced, so [a crash now loses all three copies](loss). The entry is already [on its way to the followers](MsgApp).',
      about: { step: 'Wal.append', on: 1, says: 'entry 6' },
      actions: [at(1, 'write')],
      until: [{ node: 1, waiting: 'sync deliver' }],
      claims: [
        { node: 1, terms: '1 1 1 2 2 2', synced: 5 },
        { inFlight: 'MsgApp', from: 1 },
      ],
    },
    {
      text: 'n1 crashes, and [the second client gets an error](request:2). The restart finds only the synced records: [entries up to 5](wal:5 storage:5) and [commit index 4](wal:state). n1 kept x only in memory. So [x is 0 again](n1:state), until n1 learns that entry 5 is committed.',
      about: { step: 'Wal.open', on: 1 },
      actions: [at(1, 'crash'), at(1, 'restart')],
      until: [
        { node: 2, synced: 6 },
        { node: 3, synced: 6 },
      ],
      claims: [
        { node: 1, role: 'follower', terms: '1 1 1 2 2', committed: 4, value: 0 },
        { request: 2, state: 'failed' },
      ],
    },
    {
      text: 'n2 has synced entry 6. It becomes the leader, commits the entry and [sends it to n1](n1:6 storage:6). n1 learns the commit index and applies both writes, so [x is 2](n1:state). A write can take effect although [its client got an error](request:2).',
      about: { step: 'Raft.maybeCommit', on: 2 },
      shows: 1,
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
    'An entry is committed when any majority has it on disk. The followers alone are a majority. So a slow disk on the leader n1 does not delay a write.',
  setup: elected,
  scenes: [
    {
      text: 'The disk of n1 stalls, and a client writes x=1. n1 [sends entry 5](MsgApp) at once. Its own sync does not end, so [the entry stays in the buffer of the WAL](wal:5) and [in `unstable`](unstable:5).',
      about: { step: 'ReplicaLoop.processReady', on: 1, says: 'MsgApp' },
      actions: [at(1, 'stall'), at(1, 'write')],
      until: [{ step: 'Wal.append', on: 1 }],
      claims: [
        { node: 1, terms: '1 1 1 2 2', synced: 4, waiting: 'sync deliver' },
        { inFlight: 'MsgApp', from: 1 },
      ],
    },
    {
      text: 'n2 has synced [entry 5](n2:5), and n1 [gets the response of n2](progress:2). So far n1 knows of only one synced copy. n1 does not count [its own copy](progress:1 wal:5) before the sync.',
      about: { step: 'handleAppendResponse', on: 1, says: 'n2' },
      until: [{ follower: 2, match: 5 }],
      claims: [
        { node: 1, committed: 4 },
        { follower: 1, match: 4 },
      ],
    },
    {
      text: 'n3 responds too, so [a majority has the entry on disk](progress:2-3). n1 commits [entry 5](n1:5), although [its own record is not synced](wal:5).',
      about: { step: 'Raft.maybeCommit', on: 1 },
      until: [{ step: 'Raft.maybeCommit', on: 1 }],
      claims: [
        { node: 1, committed: 5, synced: 4 },
        { follower: 3, match: 5 },
      ],
    },
    {
      text: 'n1 takes [the next `Ready`](ready) while [its own copy of entry 5](unstable:5 n1:5 wal:5) is not synced. The copies on n2 and n3 are synced, so n1 applies the entry and [responds to the client](request:1). In etcd, the next `Ready` would wait for the sync.',
      about: { step: 'ApplyQueue.apply', on: 1 },
      until: [{ request: 1, state: 'done' }],
      claims: [{ node: 1, applied: 5, value: 1, stable: 4, synced: 4 }],
    },
    {
      text: 'n1 crashes, and restarts with a working disk. It finds only the synced records: [entries up to 4](storage:4 wal:4) and [commit index 3](wal:state). n1 kept x only in memory, so [x is 0 again](n1:state). n1 cannot win an election, because only [the other two logs](n2:5 n3:5) have entry 5.',
      about: { step: 'Wal.open', on: 1 },
      actions: [at(1, 'crash'), at(1, 'resume'), at(1, 'restart')],
      until: [{ step: 'Wal.open', on: 1 }],
      claims: [
        { node: 1, terms: '1 1 1 2', committed: 3, value: 0 },
        { node: 2, terms: '1 1 1 2 2', synced: 5 },
        { node: 3, terms: '1 1 1 2 2', synced: 5 },
      ],
    },
    {
      text: 'Another node wins the election. n1 gets [entry 5](n1:5 wal:5) and the commit index from the new leader. n1 applies the entry again, so [x is 1](n1:state). [The acknowledged write](request:1) is not lost.',
      about: { step: 'handleAppend', on: 1, says: 'appends' },
      until: [{ node: 'all', applied: 6 }, { idle: true }],
      claims: [
        { node: 'all', value: 1, synced: 6 },
        { node: 1, role: 'follower' },
      ],
      never: [{ node: 1, role: 'leader' }],
    },
  ],
};
