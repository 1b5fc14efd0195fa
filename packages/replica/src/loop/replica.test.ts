import assert from 'node:assert/strict';
import { test } from 'node:test';
import { createConfState, createMessage, EntryType, type Message, MessageType } from '@quorate/raft';
import type { ReplicaLimits } from './contract.ts';
import { heartbeatMs, makeReplica, payloads } from './testing/make-replica.ts';

test('proposals wait while the disk is behind and are proposed once it has caught up', async () => {
  const { setup, replica } = makeReplica();
  replica.start();
  await setup.clock.settleAsync();
  assert.equal(replica.isLeader, true);
  let resolveCaughtUp = () => {};
  setup.caughtUp = new Promise((resolve) => {
    resolveCaughtUp = resolve;
  });
  const failures: string[] = [];
  const call = { applied() {}, failed: (failure: string) => void failures.push(failure) };
  replica.propose(4, new Uint8Array(3), call);
  await setup.clock.advanceAsync(heartbeatMs);
  assert.deepEqual([payloads(setup.applied), replica.pendingProposals, replica.isLeader], [0, 1, true]);
  setup.caughtUp = undefined;
  resolveCaughtUp();
  await setup.clock.settleAsync();
  assert.equal(payloads(setup.applied), 1);
  assert.deepEqual(failures, []);
  replica.stop();
});

test('a proposal waits for the end of the turn only after a batch of several entries', async () => {
  const { setup, replica } = makeReplica();
  replica.start();
  await setup.clock.settleAsync();
  const appendedAtOnce = async (count: number) => {
    const { lastIndex } = replica;
    for (let i = 0; i < count; i++)
      replica.propose(4, new Uint8Array(3), { applied() {}, failed() {} }, undefined, { id: i });
    await Promise.resolve();
    const appended = replica.lastIndex - lastIndex;
    await setup.clock.settleAsync();
    return appended;
  };
  await appendedAtOnce(1);
  const counts: number[] = [];
  for (const count of [1, 3, 3, 1, 1]) counts.push(await appendedAtOnce(count));
  assert.deepEqual(counts, [1, 3, 0, 0, 1]);
  replica.stop();
});

test('after a long suspension, a proposal waits until the connection to the leader is steady', async () => {
  for (const [suspendedMs, unsteadyMs, waitMs] of [
    [2000, 0, 0],
    [6000, 0, 250],
    [6000, 400, 650],
  ] as const) {
    const { setup, replica } = makeReplica({}, [1n, 2n, 3n]);
    const { clock, sent } = setup;
    const heartbeat = () =>
      replica.receive(createMessage({ type: MessageType.MsgHeartbeat, from: 2n, to: 1n, term: 5 }));
    replica.start();
    await clock.settleAsync();
    clock.skip(suspendedMs);
    const resumedMs = clock.nowMs();
    replica.network = { ...replica.network, activeSince: () => Math.min(clock.nowMs() - 1, resumedMs + unsteadyMs) };
    heartbeat();
    await clock.advanceAsync(0);
    replica.propose(4, new Uint8Array(3), { applied() {}, failed() {} });
    for (let i = 0; i < 90 && !sent.some(({ type }) => type === MessageType.MsgProp); i++) {
      heartbeat();
      await clock.advanceAsync(heartbeatMs);
    }
    const tookMs = clock.nowMs() - resumedMs;
    assert.ok(tookMs >= waitMs && tookMs <= waitMs + 2 * heartbeatMs, `${tookMs} instead of ${waitMs} ms`);
    replica.stop();
  }
});

test('a proposal waits while a follower has lost its leader, for three election timeouts at most', async () => {
  for (const returns of [true, false]) {
    const { setup, replica } = makeReplica({}, [1n, 2n, 3n]);
    const proposals = () => setup.sent.filter(({ type }) => type === MessageType.MsgProp).map(({ to }) => to);
    const heartbeat = (from: bigint, term: number) =>
      replica.receive(createMessage({ type: MessageType.MsgHeartbeat, from, to: 1n, term }));
    replica.start();
    await setup.clock.settleAsync();
    heartbeat(2n, 5);
    await setup.clock.settleAsync();
    setup.isConnected = false;
    replica.propose(4, new Uint8Array(3), { applied() {}, failed() {} });
    await setup.clock.advanceAsync(3 * heartbeatMs);
    assert.deepEqual(proposals(), []);
    if (returns) {
      // The other members have elected another leader, which is connected.
      setup.isConnected = true;
      heartbeat(3n, 6);
      await setup.clock.settleAsync();
      assert.deepEqual(proposals(), [3n]);
    } else {
      // The messages of the leader still arrive, so it is alive, and another way to it may exist.
      for (let i = 0; i < 40; i++) {
        await setup.clock.advanceAsync(heartbeatMs);
        heartbeat(2n, 5);
      }
      assert.deepEqual(proposals(), [2n]);
    }
    replica.stop();
  }
});

test('proposals and reads that wait for a former leader go to the new one, and each proposal is bound to its term', async () => {
  const { setup, replica } = makeReplica({}, [1n, 2n, 3n]);
  const log: string[] = [];
  const failed = (failure: string) => void log.push(failure);
  const receive = async (message: Partial<Message>) => {
    replica.receive(createMessage({ type: MessageType.MsgHeartbeat, to: 1n, from: 3n, term: 6, ...message }));
    await setup.clock.advanceAsync(heartbeatMs);
  };
  const sent = (type: number) => setup.sent.filter((message) => message.type === type);
  const proposals = () => sent(MessageType.MsgProp).map(({ to, term, entries }) => [to, term, entries.length]);
  replica.start();
  await setup.clock.settleAsync();
  replica.propose(4, new Uint8Array(3), { applied() {}, failed });
  replica.linearizableRead({ readable: () => log.push('readable'), failed });
  await receive({ from: 2n, term: 5 });
  replica.linearizableRead({ readable() {}, failed });
  await receive({ from: 2n, term: 5 });
  await receive({});
  replica.propose(4, new Uint8Array(3), { applied() {}, failed });
  await receive({});
  assert.deepEqual(proposals(), [[2n, 5, 1]], 'the new leader may still commit the entry');
  const request = sent(MessageType.MsgReadIndex).at(-1);
  assert.equal(request?.to, 3n);
  await receive({ type: MessageType.MsgReadIndexResp, index: 4, entries: request.entries });
  const entries = [{ type: EntryType.Normal, term: 6, index: 4, data: new Uint8Array(0) }];
  await receive({ type: MessageType.MsgApp, index: 3, logTerm: 1, entries, commit: 4 });
  assert.deepEqual([proposals()[1], log], [[3n, 6, 2], ['readable']]);
  replica.stop();
});

test('a replica that is far behind in applying rejects requests before it checks them, and priority requests only at twice the gap', async () => {
  const { setup, replica } = makeReplica({ applyGapMax: 50 });
  replica.start();
  await setup.clock.settleAsync();
  const propose = (kind: number, bytes = 3) => {
    let result = 'accepted';
    const failed = (failure: string) => {
      result = failure;
    };
    replica.propose(kind, new Uint8Array(bytes), { applied() {}, failed });
    return result;
  };
  for (const [lag, ordinary, priority] of [
    [50, 'accepted', 'accepted'],
    [51, 'overloaded', 'accepted'],
    [100, 'overloaded', 'accepted'],
    [101, 'overloaded', 'overloaded'],
  ] as const) {
    setup.lag = lag;
    assert.deepEqual([propose(4), propose(9)], [ordinary, priority], `${lag} behind`);
    await setup.clock.settleAsync();
  }
  assert.equal(propose(4, 5000), 'overloaded');
  setup.lag = 0;
  assert.equal(propose(4, 5000), 'tooLarge');
  replica.stop();
});

test('a replica that the state machine stops during a turn stays stopped', async () => {
  const { setup, replica } = makeReplica();
  replica.start();
  await setup.clock.settleAsync();
  setup.onApply = () => replica.stop();
  const failures: string[] = [];
  const call = { applied() {}, failed: (failure: string) => void failures.push(failure) };
  replica.propose(4, new Uint8Array(3), call);
  await setup.clock.settleAsync();
  assert.deepEqual(failures, ['stopped']);
  replica.propose(4, new Uint8Array(3), call);
  await setup.clock.advanceAsync(heartbeatMs);
  assert.deepEqual(failures, ['stopped', 'stopped']);
  assert.equal(payloads(setup.applied), 1);
  assert.deepEqual(setup.fatal, []);
});

test('a member that is alone ticks five times less often', async () => {
  for (const [voters, expected] of [
    [[1n], 10],
    [[1n, 2n, 3n], 50],
  ] as const) {
    const { setup, replica } = makeReplica({}, [...voters]);
    replica.start();
    await setup.clock.advanceAsync(6 * heartbeatMs);
    let ticks = 0;
    setup.node.tick = () => void ticks++;
    await setup.clock.advanceAsync(50 * heartbeatMs);
    assert.equal(ticks, expected);
    replica.stop();
  }
});

test('an error in a tick is reported as fatal once and not thrown', async () => {
  const { setup, replica } = makeReplica();
  replica.start();
  await setup.clock.settleAsync();
  const broken = new Error('broken');
  setup.node.tick = () => {
    throw broken;
  };
  await setup.clock.advanceAsync(heartbeatMs);
  assert.deepEqual(setup.fatal, [broken]);
  await setup.clock.advanceAsync(heartbeatMs);
  assert.equal(setup.fatal.length, 1);
});

test('an announced flush also follows an entry that fails', async () => {
  const { setup, replica } = makeReplica();
  replica.start();
  await setup.clock.settleAsync();
  const broken = new Error('broken');
  setup.onApply = () => {
    if (setup.isFlushAnnounced) throw broken;
  };
  replica.propose(4, new Uint8Array(3), { applied() {}, failed() {} });
  await setup.clock.settleAsync();
  assert.deepEqual([setup.fatal, setup.isFlushAnnounced], [[broken], false]);
});

test('when applying and the disk both fail, the first error is reported and no rejection is unhandled', async () => {
  const { setup, replica } = makeReplica();
  replica.start();
  await setup.clock.settleAsync();
  const call = { applied() {}, failed() {} };
  setup.sync = () => {
    // The second request arrives while the first one is written. The first one is applied while the second is written.
    replica.propose(4, new Uint8Array(3), call);
    setup.sync = () => Promise.reject(new Error('disk'));
    return Promise.resolve();
  };
  const broken = new Error('broken');
  setup.onApply = () => {
    throw broken;
  };
  replica.propose(4, new Uint8Array(3), call);
  // An unhandled rejection fails this test.
  await setup.clock.settleAsync();
  assert.deepEqual(setup.fatal, [broken]);
});

test('messages and reads beyond their limits are rejected', async () => {
  const { setup, replica } = makeReplica({ receivedMessagesMax: 2, waitingReadsMax: 1 }, [1n, 2n]);
  replica.start();
  await setup.clock.settleAsync();
  const stepped: Message[] = [];
  setup.node.step = (message) => {
    stepped.push(message as Message);
    return undefined;
  };
  for (let i = 0; i < 3; i++) replica.receive({ type: MessageType.MsgHeartbeat, from: 2n, to: 1n } as Message);
  const log: string[] = [];
  const read = { readable: () => log.push('readable'), failed: (failure: string) => void log.push(failure) };
  replica.linearizableRead(read);
  replica.linearizableRead(read);
  await setup.clock.settleAsync();
  assert.equal(stepped.length, 2);
  assert.deepEqual(log, ['overloaded']);
  // There is no leader, so the first read waits until it times out.
  await setup.clock.advanceAsync(1000);
  assert.deepEqual(log, ['overloaded', 'timeout']);
  replica.stop();
});

test('a proposal made in the turn that loses the leader waits for the next one', async () => {
  const { setup, replica } = makeReplica({}, [1n, 2n]);
  replica.start();
  await setup.clock.settleAsync();
  replica.receive(createMessage({ type: MessageType.MsgHeartbeat, from: 2n, to: 1n, term: 2 }));
  await setup.clock.settleAsync();
  const leader = () => replica.leader;
  assert.equal(leader(), 2n);
  const failures: string[] = [];
  const call = { applied() {}, failed: (failure: string) => void failures.push(failure) };
  while (leader() !== 0n) {
    replica.propose(4, new Uint8Array(3), call);
    await setup.clock.advanceAsync(heartbeatMs);
  }
  assert.deepEqual(failures, []);
  assert.ok(replica.pendingProposals > 0);
  replica.stop();
});

test('a leader keeps its role while it applies a long entry, and later entries and reads wait', async () => {
  const { setup, replica } = makeReplica();
  replica.start();
  await setup.clock.settleAsync();
  const log: string[] = [];
  const propose = (name: string) =>
    replica.propose(4, new Uint8Array(3), {
      applied() {},
      failed: (failure: string) => void log.push(`${name} ${failure}`),
    });
  const raftApplied = () => setup.node.basicStatus().applied;
  const appliedBefore = raftApplied();
  // The test runs a fixed number of turns, because a suspended entry requests one turn after the other.
  const turns = async (count: number) => {
    for (let i = 0; i < count; i++) await setup.clock.turnAsync();
  };
  setup.onApply = () => {
    setup.isUnfinished = payloads(setup.applied) === 1;
    setup.lag = setup.isUnfinished ? 1 : 0;
  };
  propose('long');
  await turns(10);
  propose('next');
  replica.linearizableRead({ readable: () => log.push('readable'), failed: (failure) => log.push(failure) });
  for (let i = 0; i < 30; i++) {
    setup.clock.skip(heartbeatMs);
    await turns(3);
  }
  assert.deepEqual([payloads(setup.applied), log, raftApplied()], [1, [], appliedBefore]);
  assert.ok(replica.isLeader && !replica.isReadable());
  setup.isUnfinished = false;
  setup.lag = 0;
  await setup.clock.settleAsync();
  assert.deepEqual([payloads(setup.applied), log, raftApplied()], [2, ['readable'], appliedBefore + 2]);
  replica.stop();
});

test('a follower acknowledges a snapshot only when it is durable', async () => {
  const { setup, replica } = makeReplica({}, [1n, 2n]);
  replica.start();
  await setup.clock.settleAsync();
  let saved = () => {};
  setup.saveSnapshot = () =>
    new Promise((resolve) => {
      saved = resolve;
    });
  setup.installSnapshot = () => Promise.resolve();
  const confState = { voters: [1n, 2n], learners: [], votersOutgoing: [], learnersNext: [], autoLeave: false };
  const snapshot = { data: new Uint8Array(0), metadata: { index: 50, term: 2, confState } };
  const acknowledged = () =>
    setup.sent.filter(({ type }) => type === MessageType.MsgAppResp).map(({ index, reject }) => ({ index, reject }));
  replica.receive(createMessage({ type: MessageType.MsgSnap, from: 2n, to: 1n, term: 2, snapshot }));
  await setup.clock.settleAsync();
  await setup.clock.advanceAsync(heartbeatMs);
  assert.deepEqual(acknowledged(), []);
  saved();
  await setup.clock.settleAsync();
  assert.deepEqual(acknowledged(), [{ index: 50, reject: false }]);
  assert.deepEqual(setup.fatal, []);
  replica.stop();
});

/** Returns a follower that has begun to install the snapshot of index 50. */
async function installingFollower(limits: Partial<ReplicaLimits> = {}) {
  const { setup, replica } = makeReplica(limits, [1n, 2n, 3n], { checkQuorum: true });
  const log: string[] = [];
  const installations: (() => void)[] = [];
  setup.saveSnapshot = async () => void log.push('save');
  setup.installSnapshot = () => new Promise((resolve) => installations.push(resolve));
  setup.onApply = () => void log.push(`apply ${setup.applied.at(-1)?.index}`);
  const receive = (message: Parameters<typeof createMessage>[0]) => {
    replica.receive(createMessage({ from: 2n, to: 1n, term: 2, ...message }));
    return setup.clock.settleAsync();
  };
  const confState = createConfState({ voters: [1n, 2n, 3n] });
  const data = new Uint8Array(100);
  const snapshot = (index: number) =>
    receive({ type: MessageType.MsgSnap, snapshot: { data, metadata: { index, term: 2, confState } } });
  const append = (index: number) =>
    receive({
      type: MessageType.MsgApp,
      index: index - 1,
      logTerm: 2,
      commit: index,
      entries: [{ term: 2, index, data }],
    });
  const finish = () => {
    installations.shift()?.();
    return setup.clock.settleAsync();
  };
  replica.start();
  await setup.clock.settleAsync();
  await snapshot(50);
  return { setup, replica, log, receive, snapshot, append, finish };
}

test('entries and a second snapshot wait for the installation of a snapshot', async () => {
  const { setup, log, snapshot, append, finish } = await installingFollower();
  await append(51);
  await snapshot(60);
  await append(61);
  assert.deepEqual(log, ['save']);
  await finish();
  assert.deepEqual(log, ['save', 'apply 51', 'save']);
  // The leader repeats the entry, because the follower has neither acknowledged nor rejected it.
  assert.ok(!setup.sent.some(({ reject }) => reject));
  await append(61);
  await finish();
  assert.deepEqual([log.slice(3), setup.fatal], [['apply 61'], []]);
});

test('a follower with a full backlog behind a snapshot drops entries and still answers heartbeats', async () => {
  const { setup, log, receive, append, finish } = await installingFollower({ installBacklogBytesMax: 150 });
  for (const index of [51, 52, 53]) await append(index);
  assert.equal(setup.sent.at(-1)?.index, 52);
  await receive({ type: MessageType.MsgHeartbeat });
  assert.equal(setup.sent.at(-1)?.type, MessageType.MsgHeartbeatResp);
  await finish();
  await append(53);
  assert.deepEqual(log, ['save', 'apply 51', 'apply 52', 'apply 53']);
});

test('a restoring follower votes once its leader is silent, and campaigns only after the restore', async () => {
  for (const queued of ['nothing', 'behind a restore', 'behind an own snapshot']) {
    const { setup, replica, receive, snapshot, finish } = await installingFollower();
    const sent = (wanted: MessageType) => setup.sent.filter(({ type, reject }) => type === wanted && !reject).length;
    const requestVote = () => receive({ type: MessageType.MsgVote, from: 3n, term: 3, index: 60, logTerm: 2 });
    setup.isSavingOwnSnapshot = queued === 'behind an own snapshot';
    if (setup.isSavingOwnSnapshot) await finish();
    if (queued !== 'nothing') await snapshot(60);
    await requestVote();
    assert.equal(sent(MessageType.MsgVoteResp), 0, 'the lease of the leader still holds');
    await receive({ type: MessageType.MsgTimeoutNow });
    replica.advanceTicks(30);
    await setup.clock.advanceAsync(30 * heartbeatMs);
    assert.deepEqual([replica.isRestoring, replica.leader], [true, 0n], queued);
    await requestVote();
    assert.deepEqual([sent(MessageType.MsgVoteResp), sent(MessageType.MsgVote)], [1, 0], queued);
    setup.isSavingOwnSnapshot = false;
    await finish();
    await setup.clock.advanceAsync(15 * heartbeatMs);
    assert.deepEqual([replica.isRestoring, sent(MessageType.MsgVote), setup.fatal], [false, 2, []], queued);
  }
});

test('a snapshot that arrives while another one is saved does not stop the responses', async () => {
  const { setup, receive, snapshot, finish } = await installingFollower();
  await finish();
  let saved = () => {};
  setup.saveSnapshot = () =>
    new Promise((resolve) => {
      saved = resolve;
    });
  await snapshot(60);
  await snapshot(70);
  await setup.clock.advanceAsync(heartbeatMs);
  saved();
  await setup.clock.settleAsync();
  setup.sent.length = 0;
  await receive({ type: MessageType.MsgHeartbeat });
  assert.equal(setup.sent.at(-1)?.type, MessageType.MsgHeartbeatResp);
});

test('a leader is established after its first entry, and begins no transfer to a restoring follower', async () => {
  const follower = await installingFollower();
  const { setup, replica } = makeReplica({}, [1n, 2n, 3n]);
  const receive = (message: Parameters<typeof createMessage>[0]) => {
    replica.receive(createMessage({ ...message, from: 2n, to: 1n, term: replica.term }));
    return setup.clock.settleAsync();
  };
  const transfereeAfterRequest = async () => {
    await follower.receive({ type: MessageType.MsgHeartbeat });
    await receive(follower.setup.sent.at(-1) as Message);
    await receive({ type: MessageType.MsgTransferLeader });
    return setup.node.basicStatus().leadTransferee;
  };
  replica.start();
  await setup.clock.advanceAsync(10 * heartbeatMs);
  await receive({ type: MessageType.MsgVoteResp });
  assert.deepEqual([replica.isLeader, replica.isEstablishedLeader], [true, false]);
  await receive({ type: MessageType.MsgAppResp, index: 4 });
  assert.ok(replica.isEstablishedLeader);
  assert.equal(await transfereeAfterRequest(), 0n);
  await follower.finish();
  assert.equal(await transfereeAfterRequest(), 2n);
});
