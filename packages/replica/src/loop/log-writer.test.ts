// The tests drive whole replicas, because the order of sending, persisting and applying is their promise.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { delay } from '@quorate/base';
import { createMessage, type MessageInit, MessageType } from '@quorate/raft';
import { electionMs, heartbeatMs, makeReplica, payloads, startThree } from './testing/make-replica.ts';

type Member = ReturnType<typeof makeReplica>;

const put = ({ replica }: Member) => replica.propose(4, new Uint8Array(100), { applied() {}, failed: assert.fail });

/** Lets the syncs of a member hang. Returns a function that ends the oldest one. */
function hangSyncs({ setup }: Member): () => Promise<void> {
  const syncs: (() => void)[] = [];
  setup.sync = () => new Promise((resolve) => syncs.push(resolve));
  return () => {
    syncs.shift()?.();
    return setup.clock.advanceAsync(0);
  };
}

/** Returns a follower whose log has three entries of term 1, and whose syncs hang. */
async function slowFollower() {
  const member = makeReplica({}, [1n, 2n, 3n]);
  const { setup, replica } = member;
  replica.start();
  await setup.clock.settleAsync();
  const receive = (message: MessageInit) => {
    replica.receive(createMessage({ from: 2n, to: 1n, term: 2, index: 3, logTerm: 1, ...message }));
    return setup.clock.settleAsync();
  };
  return { setup, replica, receive, endSync: hangSyncs(member) };
}

const append = (term: number) => ({ type: MessageType.MsgApp, term, entries: [{ term, index: 4 }] });

test('the synced index stays before the entries whose sync has not ended, also if they are committed', async () => {
  const { replica, receive, endSync } = await slowFollower();
  await receive({ ...append(2), commit: 4 });
  await receive({ type: MessageType.MsgApp, index: 4, logTerm: 2, entries: [{ term: 2, index: 5 }], commit: 5 });
  assert.deepEqual([replica.committedIndex, replica.syncedIndex], [5, 3]);
  await endSync();
  assert.equal(replica.syncedIndex, 4);
  await endSync();
  assert.equal(replica.syncedIndex, 5);
});

test('each member applies a put while the sync of one member hangs, but not while two syncs hang', async () => {
  for (const [slow, applied] of [
    [[0], 1],
    [[1], 1],
    [[0, 1], 0],
    [[1, 2], 0],
  ] as const) {
    const { clock, members } = await startThree();
    for (const place of slow) hangSyncs(members[place]);
    put(members[slow[0]]);
    await clock.advanceAsync(0);
    assert.deepEqual(
      members.map(({ setup }) => payloads(setup.applied)),
      [applied, applied, applied],
      `${slow} hang`,
    );
  }
});

test('acknowledgements, votes and vote requests wait for the sync, and responses to heartbeats do not', async () => {
  const { MsgAppResp, MsgVote, MsgVoteResp, MsgTimeoutNow, MsgHeartbeat, MsgHeartbeatResp } = MessageType;
  for (const [name, message, before, after] of [
    ['an append', append(2), [], [MsgAppResp]],
    ['a vote request', { type: MsgVote }, [], [MsgVoteResp]],
    ['a transfer of the leadership', { type: MsgTimeoutNow }, [], [MsgVote, MsgVote]],
    ['a heartbeat', { type: MsgHeartbeat }, [MsgHeartbeatResp], []],
  ] as const) {
    const { setup, receive, endSync } = await slowFollower();
    const sent = () => setup.sent.splice(0).map(({ type }) => type);
    await receive(message);
    assert.deepEqual(sent(), before, name);
    await endSync();
    assert.deepEqual(sent(), after, name);
  }
});

test('the acknowledgement of a repeated entry waits for the sync in flight', async () => {
  const { setup, receive, endSync } = await slowFollower();
  await receive(append(2));
  await receive(append(2));
  assert.equal(setup.sent.length, 0);
  await endSync();
  assert.deepEqual(
    setup.sent.map(({ index }) => index),
    [4],
  );
});

test('the sync of an overwritten entry does not acknowledge the entry that replaces it', async () => {
  const { setup, receive, endSync } = await slowFollower();
  const acknowledged = () => setup.sent.filter(({ to }) => to === 3n).map(({ term, index }) => [term, index]);
  await receive(append(2));
  await receive({ ...append(3), from: 3n });
  await endSync();
  assert.deepEqual([acknowledged(), setup.node.inspect().unstableOffset], [[], 4]);
  await endSync();
  assert.deepEqual([acknowledged(), setup.node.inspect().unstableOffset], [[[3, 4]], 5]);
});

test('past unsyncedBytesMax a leader delays proposals and a follower drops entries, until the disk catches up', async () => {
  for (const [name, slow, client, applied] of [
    ['a slow leader with its own proposals', 0, 0, [2, 2, 2]],
    ['a slow leader with forwarded proposals', 0, 1, [2, 2, 2]],
    ['a slow follower', 1, 0, [4, 1, 4]],
  ] as const) {
    const { clock, members } = await startThree({ unsyncedBytesMax: 150 });
    const appliedCounts = () => members.map(({ setup }) => payloads(setup.applied));
    const endSync = hangSyncs(members[slow]);
    for (let i = 0; i < 4; i++) {
      put(members[client]);
      await clock.advanceAsync(heartbeatMs);
    }
    assert.deepEqual(appliedCounts(), applied, name);
    members[slow].setup.sync = () => Promise.resolve();
    await endSync();
    await clock.advanceAsync(2 * heartbeatMs);
    assert.deepEqual(appliedCounts(), [4, 4, 4], name);
  }
});

test('forwarded proposals that wait for the disk leave room for the responses to the leader', async () => {
  const { clock, members } = await startThree({ unsyncedBytesMax: 50, receivedMessagesMax: 8 });
  const [leader, follower] = members;
  hangSyncs(leader);
  for (let i = 0; i < 20; i++) {
    put(follower);
    await clock.advanceAsync(1);
  }
  const reads: string[] = [];
  leader.replica.linearizableRead({ readable: () => reads.push('readable'), failed: (failure) => reads.push(failure) });
  await clock.advanceAsync(heartbeatMs);
  assert.deepEqual(reads, ['readable']);
});

test('a failed sync stops the member, which acknowledges nothing', async () => {
  const { setup, receive } = await slowFollower();
  const broken = new Error('disk');
  setup.sync = () => Promise.reject(broken);
  await receive(append(2));
  await receive({ type: MessageType.MsgHeartbeat });
  assert.deepEqual([setup.fatal, setup.sent], [[broken], []]);
});

test('a leader with a stalled disk transfers the leadership, unless the other disks are as slow', async (t) => {
  for (const [syncsMs, leader] of [
    [[9_000, 1, 1], 2n],
    [[50, 1, 1], 1n],
    [[300, 300, 300], 1n],
    [[300, 360, 360], 1n],
    [[360, 300, 300], 1n],
  ] as const) {
    const { clock, members, leaders } = await startThree();
    // A transfer to a slow member times out without a new term, and delays all proposals meanwhile.
    const { mock } = t.mock.method(members[0].setup.node, 'transferLeader');
    for (const [i, { setup }] of members.entries()) setup.sync = () => delay(clock, syncsMs[i] as number);
    for (let i = 0; i < 30; i++) {
      members[0].replica.propose(4, new Uint8Array(3), { applied() {}, failed() {} });
      await clock.advanceAsync(electionMs / 2);
    }
    assert.deepEqual([leaders(), mock.callCount()], [[leader, leader, leader], leader === 1n ? 0 : 1], `${syncsMs}`);
  }
});
