// How fast a leader sends to each follower: section 10.2 of the thesis (batching and pipelining), and the three states
// of a follower in etcd's library.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { RaftConfig } from '../../core/config.ts';
import { entrySize } from '../../entry.ts';
import { type Message, type MessageInit, MessageType } from '../../message.ts';
import { acknowledge, append, entryAt, heartbeatResponse, Peer, receiversOf } from './peer.ts';

/** Creates the leader of term 1 with the servers 1, 2 and 3. */
function lead(options: Partial<RaftConfig> = {}): Peer {
  return new Peer(1n, { options }).lead();
}

/** Creates the same leader. Server 2 has acknowledged all entries, so it gets new ones at once. */
function replicating(options: Partial<RaftConfig> = {}): Peer {
  const leader = lead(options);
  leader.receive(acknowledge(2n, 1, 1));
  return leader;
}

/** Returns the entries of each append to server 2, by index. */
function appends(messages: readonly Message[]): number[][] {
  return messages
    .filter(({ type, to }) => type === MessageType.MsgApp && to === 2n)
    .map(({ entries }) => entries.map(({ index }) => index));
}

function propose(leader: Peer, ...texts: readonly string[]): Message[] {
  const sent: Message[] = [];
  for (const text of texts) {
    leader.propose(text);
    sent.push(...leader.work());
  }
  return sent;
}

function stateOf(leader: Peer): string {
  const { state, match, next } = leader.progress(2n);
  return `${state} match=${match} next=${next}`;
}

function rejection(index: number, hint: number, hintTerm: number): MessageInit {
  return { ...acknowledge(2n, 1, index), reject: true, rejectHint: hint, logTerm: hintTerm };
}

// Probe.

test('Flow control, probe: a new leader sends one message and waits for the response', () => {
  const leader = lead();
  assert.equal(stateOf(leader), 'StateProbe match=0 next=1');
  assert.deepEqual(appends(propose(leader, 'a', 'b', 'c')), []);
});

test('Flow control, probe: after a heartbeat response, the leader may send one more message', () => {
  const leader = lead();
  propose(leader, 'a');
  assert.deepEqual(appends(leader.tick(3)), [], 'heartbeats alone do not');
  assert.deepEqual(appends(leader.receive(heartbeatResponse(2n, 1))), [[1, 2]]);
  assert.deepEqual(appends(propose(leader, 'b')), []);
});

test('Flow control, probe: a rejection decreases nextIndex, and the next probe is sent at once', () => {
  const leader = new Peer(1n, { log: [1, 1, 1] }).lead();
  const sent = leader.receive({ ...rejection(3, 1, 1), term: 2 });
  assert.deepEqual(appends(sent), [[2, 3, 4]]);
  assert.equal(stateOf(leader), 'StateProbe match=0 next=2');
});

test('Flow control, probe: the first acknowledgement changes the state to replicate', () => {
  const leader = lead();
  leader.receive(acknowledge(2n, 1, 1));
  assert.equal(stateOf(leader), 'StateReplicate match=1 next=2');
});

// Replicate.

test('Flow control, replicate: entries are sent one after the other without waiting, and nextIndex increases at once (pipelining)', () => {
  const leader = replicating();
  assert.deepEqual(appends(propose(leader, 'a', 'b', 'c')), [[2], [3], [4]]);
  assert.equal(stateOf(leader), 'StateReplicate match=1 next=5');
});

test('Flow control, replicate: entries that are proposed together are sent together (batching)', () => {
  const leader = replicating();
  for (const text of ['a', 'b', 'c']) leader.propose(text);
  const { messages } = leader.raw.ready();
  assert.deepEqual(appends(messages), [[2], [3], [4]], 'proposed one by one');
  const batching = replicating();
  batching.raw.proposeBatch(['a', 'b', 'c'].map((text) => new TextEncoder().encode(text)));
  assert.deepEqual(appends(batching.work()), [[2, 3, 4]]);
});

test('Flow control, replicate: a rejection changes the state to probe, and the first probe begins after matchIndex', () => {
  const leader = replicating();
  propose(leader, 'a', 'b', 'c');
  const sent = leader.receive(rejection(3, 1, 1));
  assert.deepEqual(appends(sent), [[2, 3, 4]]);
  assert.equal(stateOf(leader), 'StateProbe match=1 next=2');
});

test('Flow control, replicate: a server that could not be reached is probed', () => {
  const leader = replicating();
  propose(leader, 'a');
  leader.raw.reportUnreachable(2n);
  assert.equal(stateOf(leader), 'StateProbe match=1 next=2');
});

test('Flow control, replicate: a request that arrives out of order is rejected, and the missing entries are sent again', () => {
  const leader = replicating();
  const [first, second] = propose(leader, 'a', 'b').filter(({ to }) => to === 2n) as [Message, Message];
  const follower = new Peer(2n);
  follower.receive(append(1n, 1, { terms: [1] }));
  const [refused] = follower.receive(second);
  assert.equal(refused?.reject, true);
  follower.receive(first);
  const [again] = leader.receive(refused as Message);
  follower.receive(again as Message);
  assert.deepEqual(follower.entries().slice(1), leader.entries().slice(1));
});

// The window.

test('Flow control, window: only a limited number of messages may be unacknowledged', () => {
  const leader = replicating({ maxInflightMsgs: 3 });
  assert.deepEqual(appends(propose(leader, 'a', 'b', 'c', 'd', 'e')), [[2], [3], [4]]);
});

test('Flow control, window: an acknowledgement frees space for all messages that it covers', () => {
  const leader = replicating({ maxInflightMsgs: 3, maxSizePerMsg: 0 });
  propose(leader, 'a', 'b', 'c', 'd', 'e', 'f');
  assert.deepEqual(appends(leader.receive(acknowledge(2n, 1, 3))), [[5], [6]]);
  assert.deepEqual(appends(leader.receive(acknowledge(2n, 1, 3))), [], 'the same once more makes none');
});

test('Flow control, window: only a limited number of bytes may be unacknowledged, and the leader pauses after the message that exceeds the limit', () => {
  const leader = replicating({ maxSizePerMsg: 10, maxInflightBytes: 10 });
  const four = 'x'.repeat(4);
  assert.deepEqual(appends(propose(leader, four, four, four, four, four)), [[2], [3], [4]]);
  assert.deepEqual(appends(leader.receive(acknowledge(2n, 1, 2))), [[5]]);
});

test('Flow control, window: when the window is full, the leader answers a heartbeat response with an empty append, which shows whether messages were lost', () => {
  const leader = replicating({ maxInflightMsgs: 2 });
  propose(leader, 'a', 'b', 'c');
  const [probe] = leader.receive(heartbeatResponse(2n, 1));
  assert.deepEqual([probe?.type, probe?.index, probe?.entries.length], [MessageType.MsgApp, 3, 0]);
  assert.deepEqual(appends(propose(leader, 'd')), [], 'once');
  // All messages were lost. The rejection of the empty message makes the leader send them again.
  assert.deepEqual(appends(leader.receive(rejection(3, 1, 1))), [[2, 3, 4, 5]]);
});

test('Flow control, window: each follower has its own window', () => {
  const leader = replicating({ maxInflightMsgs: 1 });
  leader.receive(acknowledge(3n, 1, 1));
  propose(leader, 'a');
  leader.receive(acknowledge(3n, 1, 2));
  const receivers = propose(leader, 'b').filter(({ type }) => type === MessageType.MsgApp);
  assert.deepEqual(receiversOf(receivers), [3n]);
});

// Sizes.

test('Flow control, sizes: a message contains as many entries as fit, and the remaining entries are in the next messages', () => {
  const size = entrySize(entryAt(2, 1));
  const leader = replicating({ maxSizePerMsg: 2 * size });
  leader.raw.proposeBatch([2, 3, 4, 5, 6].map((index) => entryAt(index, 1).data));
  assert.deepEqual(appends(leader.work()), [[2, 3]]);
  assert.deepEqual(appends(leader.receive(acknowledge(2n, 1, 3))), [[4, 5], [6]]);
});

test('Flow control, sizes: an entry above the limit is sent alone', () => {
  const leader = lead({ maxSizePerMsg: 20 });
  propose(leader, 'x'.repeat(100), 'y');
  assert.deepEqual(appends(leader.receive(acknowledge(2n, 1, 1))), [[2], [3]]);
});

test('Flow control, sizes: without a limit one message contains all missing entries', () => {
  const leader = lead();
  propose(leader, ...Array.from({ length: 50 }, () => 'x'.repeat(100)));
  const [sent, ...more] = appends(leader.receive(acknowledge(2n, 1, 1)));
  assert.deepEqual([sent?.length, more.length], [50, 0]);
});

test('Flow control, proposals: above the limit of uncommitted bytes, proposals are rejected until entries are committed and applied', () => {
  const leader = replicating({ maxUncommittedEntriesSize: 10 });
  assert.equal(leader.propose('123456'), undefined);
  assert.equal(leader.propose('123456')?.code, 'raft/proposal-dropped');
  assert.equal(leader.propose('1234'), undefined, 'a smaller one fits');
  leader.work();
  leader.receive(acknowledge(2n, 1, 2));
  assert.equal(leader.propose('123456'), undefined);
});

// Snapshot.

/** Creates a leader that is sending server 2 the snapshot at index 3. */
function sendingSnapshot(): Peer {
  const leader = new Peer(1n, { log: [1, 1, 1], commit: 3 });
  leader.work();
  leader.compact();
  leader.lead();
  const sent = leader.receive({ ...rejection(3, 0, 0), term: leader.term });
  assert.equal(sent[0]?.type, MessageType.MsgSnap);
  return leader;
}

test('Flow control, snapshot: nothing else is sent while a snapshot is being sent', () => {
  const leader = sendingSnapshot();
  assert.equal(leader.progress(2n).pendingSnapshot, 3);
  assert.deepEqual(appends(propose(leader, 'a', 'b')), []);
  assert.deepEqual(appends(leader.receive(heartbeatResponse(2n, leader.term))), []);
});

test('Flow control, snapshot: after a failed transfer, the leader probes the follower when the follower next responds', () => {
  const leader = sendingSnapshot();
  leader.raw.reportSnapshot(2n, 'failed');
  assert.equal(stateOf(leader), 'StateProbe match=0 next=1');
  assert.deepEqual(leader.work(), []);
  const [again] = leader.receive(heartbeatResponse(2n, leader.term));
  assert.equal(again?.type, MessageType.MsgSnap);
});

test('Flow control, snapshot: after a successful transfer, the leader probes from the entry that follows the snapshot', () => {
  const leader = sendingSnapshot();
  leader.raw.reportSnapshot(2n, 'finished');
  assert.equal(stateOf(leader), 'StateProbe match=0 next=4');
  assert.deepEqual(appends(leader.work()), [], 'but not before a sign of life');
  assert.deepEqual(appends(leader.receive(heartbeatResponse(2n, leader.term))), [[4]]);
});

test('Flow control, snapshot: the acknowledgement of the follower changes the state to replicate', () => {
  const leader = sendingSnapshot();
  assert.deepEqual(appends(leader.receive(acknowledge(2n, leader.term, 3))), [[4]]);
  assert.equal(stateOf(leader), 'StateReplicate match=3 next=5');
});

test('Flow control, snapshot: a follower that no longer needs the snapshot gets entries, although the snapshot is still being sent', () => {
  const leader = sendingSnapshot();
  leader.receive(acknowledge(2n, leader.term, 4));
  assert.equal(stateOf(leader), 'StateReplicate match=4 next=5');
});

// Committed entries.

test('Flow control, applying: committed entries are returned up to a limit, and further entries are returned when the earlier entries are applied', () => {
  const limit = 2 * entrySize(entryAt(1, 1));
  const server = new Peer(2n, { log: [1, 1, 1, 1, 1], commit: 5, options: { maxCommittedSizePerReady: limit } });
  const batches: number[] = [];
  while (server.raw.hasReady()) {
    const ready = server.raw.ready();
    batches.push(ready.committedEntries.length);
    server.raw.advance(ready);
  }
  assert.deepEqual(batches, [2, 2, 1]);
});
