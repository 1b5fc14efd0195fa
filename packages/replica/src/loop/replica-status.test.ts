import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Deferred } from '@quorate/base';
import { ConfChangeType, type Message, MessageType } from '@quorate/raft';
import { readBarrier } from './linearizable-reads.ts';
import { electionMs, heartbeatMs, makeReplica, payloads, startReplicas, startThree } from './testing/make-replica.ts';

const request = Uint8Array.of(1);
const change = { type: ConfChangeType.AddNode, nodeId: 4n, context: request };

function recorder() {
  const failures: string[] = [];
  return { failures, call: { applied() {}, readable() {}, failed: (failure: string) => void failures.push(failure) } };
}

test('a leader knows its predecessor only if that member has handed over in the term before', async () => {
  const { clock, members, leaders } = await startThree();
  const [one, two, three] = members.map(({ replica }) => replica);
  members[2].replica.candidacy.setObstacle('stopping', true);
  await clock.advanceAsync(heartbeatMs);
  assert.deepEqual(
    [one?.isFit(2n), one?.isFit(3n), one?.isWorking(3n), three?.isWorking(3n)],
    [true, false, false, false],
  );
  assert.deepEqual([one?.transferLeadership(3n), one?.transferLeadership(2n)], [false, true]);
  await clock.advanceAsync(heartbeatMs);
  assert.deepEqual([leaders(), one?.predecessor, two?.predecessor], [[2n, 2n, 2n], undefined, 1n]);
  two?.transferLeadership(1n);
  await clock.advanceAsync(heartbeatMs);
  assert.deepEqual([one?.predecessor, two?.predecessor, two?.isWorking(2n)], [2n, undefined, true]);
});

test('a follower learns the commit index on request, although it gets no entries', async () => {
  const { clock, links, members } = await startThree();
  const [{ replica: leader }, , { replica: follower }] = members;
  links.isCut = ({ type, to }) => type === MessageType.MsgApp && to === 3n;
  leader.propose(1, request, recorder().call);
  await clock.advanceAsync(heartbeatMs);
  follower.probeCommitIndex();
  await clock.advanceAsync(1);
  assert.deepEqual([follower.confirmedIndex.index, follower.committedIndex], [leader.lastIndex, leader.lastIndex - 1]);
  let requests = 0;
  links.isCut = ({ type }) => {
    if (type === MessageType.MsgReadIndex) requests++;
    return false;
  };
  await clock.advanceAsync(electionMs);
  assert.deepEqual([requests, leader.matchOf(3n), leader.hasForgotten(9n)], [0, leader.lastIndex, false]);
});

test('a read asks again after half a second, and a new leader at once', async () => {
  const { clock, links, members } = await startThree();
  const [{ replica: leader }, , { replica: follower }] = members;
  for (const [event, waitMs] of [
    ['timeout', 500],
    ['new leader', heartbeatMs],
  ] as const) {
    let result = 'waits';
    links.isCut = ({ type }) => type === MessageType.MsgReadIndex;
    readBarrier(follower).then((failure) => (result = failure ?? 'readable'));
    await clock.advanceAsync(1);
    links.isCut = () => false;
    await clock.advanceAsync(waitMs - heartbeatMs);
    assert.equal(result, 'waits');
    if (event === 'new leader') leader.transferLeadership(2n);
    await clock.advanceAsync(heartbeatMs);
    assert.equal(result, 'readable');
  }
});

test('a sole voter reads at once only when it has applied all that is committed', async () => {
  const { setup, replica } = makeReplica();
  assert.equal(replica.isReadable(), false);
  replica.start();
  await setup.clock.settleAsync();
  assert.deepEqual([replica.isReadable(), replica.hasForgotten(2n), replica.hasForgotten(1n)], [true, true, false]);
  setup.lag = 1;
  assert.equal(replica.isReadable(), false);
});

test('calls that raft has not received fail on demand and at a stop, and never take effect', async () => {
  const { setup, replica } = makeReplica({ waitingChangesMax: 1, windowBytesMin: 1 });
  const { failures, call } = recorder();
  const callAll = () => {
    replica.propose(1, request, call);
    replica.propose(1, request, call, undefined, 'connection');
    replica.propose(1, request, call, undefined, 'connection');
    replica.proposeEntry(() => request, call);
    replica.linearizableRead(call);
  };
  callAll();
  replica.proposeAsLeader(1, request, call);
  assert.deepEqual([failures.splice(0), replica.pendingProposals], [['dropped'], 4]);
  replica.failUnstarted('no leader');
  assert.deepEqual([failures.splice(0), replica.pendingProposals], [Array(5).fill('no leader'), 0]);
  replica.start();
  await setup.clock.settleAsync();
  setup.lag = 1;
  replica.proposeConfChange(change, call);
  replica.proposeConfChange(change, call);
  assert.deepEqual(failures.splice(0), ['overloaded']);
  callAll();
  replica.stop();
  assert.deepEqual(failures.splice(0), Array(6).fill('stopped'));
  callAll();
  replica.proposeConfChange(change, call);
  replica.start();
  await setup.clock.settleAsync();
  assert.deepEqual([failures, payloads(setup.applied), setup.clock.timerCount], [Array(6).fill('stopped'), 0, 0]);
});

test('a stopped member sends nothing when its sync ends, and keeps no timer', async () => {
  const { clock, links, members } = await startThree();
  const synced = new Deferred();
  members[1].setup.sync = () => synced.promise;
  members[0].replica.propose(1, request, recorder().call);
  await clock.advanceAsync(1);
  members[1].replica.peerRefused(1n);
  for (const { replica } of members) replica.stop();
  members[2].replica.peerRefused(1n);
  const sent: Message[] = [];
  links.isCut = (message) => sent.push(message) > 0;
  synced.resolve();
  await clock.settleAsync();
  assert.deepEqual([sent, clock.timerCount], [[], 0]);
  assert.equal(await members[0].replica.confirmation.whenConfirmed(0), false);
});

test('skipped ticks start an election early, unless the member must not campaign', async () => {
  for (const [name, ticks, isUnfit, campaigns] of [
    ['one tick too few', 9, false, false],
    ['enough ticks', 10, false, true],
    ['enough ticks with an incomplete log', 10, true, false],
  ] as const) {
    const { setup, replica } = makeReplica({}, [1n, 2n, 3n]);
    replica.start();
    await setup.clock.settleAsync();
    replica.candidacy.setObstacle('incomplete-log', isUnfit);
    replica.advanceTicks(ticks);
    await setup.clock.settleAsync();
    assert.equal(setup.sent.length > 0, campaigns, name);
  }
});

test('the delay of the disk is the duration of its syncs, and that of a hanging sync once it is a stall', async () => {
  const { clock, members } = await startThree();
  const [{ replica: leader }, { replica, setup }] = members;
  setup.sync = () => new Promise((resolve) => void clock.setTimer(5, resolve));
  for (let i = 0; i < 9; i++) {
    leader.propose(1, request, recorder().call);
    await clock.advanceAsync(heartbeatMs);
  }
  setup.sync = () => new Promise(() => {});
  leader.propose(1, request, recorder().call);
  await clock.advanceAsync(electionMs);
  assert.deepEqual(replica.delays, { diskMs: 5, loopMs: 0 });
  await clock.advanceAsync(electionMs);
  assert.equal(replica.delays.diskMs, 2 * electionMs);
  clock.skip(5 * heartbeatMs);
  assert.ok(replica.delays.loopMs > 0);
});

test('the heartbeats of a leader confirm it only while a quorum responds, and only if that is configured', async () => {
  for (const confirmsLeader of [true, false]) {
    const { clock, links, member } = await startReplicas([1, 1, 1], {}, true, false, confirmsLeader);
    const { confirmation } = member(1).replica;
    await clock.advanceAsync(5 * heartbeatMs);
    const { confirmedMs } = confirmation;
    assert.equal(clock.nowMs() - confirmedMs <= heartbeatMs, confirmsLeader);
    links.isCut = () => true;
    await clock.advanceAsync(2 * heartbeatMs);
    assert.equal(confirmation.confirmedMs, confirmedMs);
  }
});
