import assert from 'node:assert/strict';
import { test } from 'node:test';
import { double, ManualClock } from '@quorate/base/testing';
import { createConfState, createMessage, MessageType, type RawNode, StateType } from '@quorate/raft';
import { LeaderContact } from './leader-contact.ts';
import { ReplicaRole } from './replica-role.ts';

function setUp(voters = [1n, 2n, 3n], learners: bigint[] = []) {
  const clock = new ManualClock();
  const status = { id: 1n, leadTransferee: 0n, softState: {}, hardState: {} };
  const events: string[] = [];
  const connected = new Map<bigint, number>();
  const role = new ReplicaRole(
    {
      clock,
      node: double<RawNode>({ basicStatus: () => status, campaign: () => events.push('campaign') }),
      onNewLeader: () => events.push('new leader'),
      onChange: ({ leader, term }) => events.push(`${leader} in ${term}`),
      activeSince: (id) => connected.get(id),
    },
    createConfState({ voters, learners }),
    100,
  );
  const follow = (leader: bigint, term: number) => {
    Object.assign(status, {
      softState: { leader, state: leader === 1n ? StateType.Leader : StateType.Follower },
      hardState: { term },
    });
    role.refresh();
  };
  return { clock, role, status, events, connected, follow };
}

test('each change of the leader or the term is reported once, and a leader that returns is not new', () => {
  const { role, follow, events, clock } = setUp();
  follow(2n, 1);
  follow(2n, 1);
  assert.equal(role.leaderlessSinceMs, undefined);
  clock.advance(5);
  follow(0n, 1);
  clock.advance(5);
  follow(0n, 2);
  assert.equal(role.leaderlessSinceMs, 5);
  follow(2n, 2);
  follow(1n, 3);
  assert.deepEqual(events, ['new leader', '2 in 1', '0 in 1', '0 in 2', '2 in 2', 'new leader', '1 in 3']);
});

test('proposals wait during a transfer, and for an election timeout after this member has stepped down', () => {
  const { role, follow, status, clock } = setUp();
  follow(2n, 1);
  follow(0n, 1);
  const seen = [role.isTransferring()];
  follow(1n, 2);
  seen.push(role.isTransferring());
  status.leadTransferee = 2n;
  seen.push(role.isTransferring());
  Object.assign(status, { leadTransferee: 0n, softState: { leader: 0n } });
  seen.push(role.isTransferring());
  follow(0n, 3);
  for (const stepMs of [99, 1]) {
    clock.advance(stepMs);
    seen.push(role.isTransferring());
  }
  assert.deepEqual(seen, [false, false, true, true, true, false]);
});

test('proposals wait three election timeouts for each lost connection to a leader', () => {
  const { role, follow, clock, connected } = setUp();
  const waitsAfter = (...stepsMs: number[]) =>
    stepsMs.map((stepMs) => {
      clock.advance(stepMs);
      return role.isLeaderDisconnected();
    });
  follow(2n, 1);
  assert.deepEqual(waitsAfter(5, 299, 1), [true, true, false]);
  follow(3n, 2);
  assert.deepEqual(waitsAfter(0, 300), [true, false]);
  connected.set(3n, clock.nowMs());
  assert.deepEqual(waitsAfter(0), [false]);
  connected.clear();
  assert.deepEqual(waitsAfter(0), [true]);
  follow(1n, 3);
  assert.deepEqual(waitsAfter(0), [false]);
});

test('a timeout names an election or a lost connection during the wait', () => {
  const { role, follow, clock, connected } = setUp();
  clock.advance(1_000);
  assert.equal(role.timeoutFailure(0), 'timeout');
  follow(1n, 1);
  connected.set(2n, 1_000);
  assert.deepEqual(
    [800, 801, 999, 1_000].map((sinceMs) => role.timeoutFailure(sinceMs)),
    ['timeoutWhileDisconnected', 'timeoutAfterLeaderLoss', 'timeoutAfterLeaderLoss', 'timeout'],
  );
  follow(3n, 2);
  assert.equal(role.timeoutFailure(1_000), 'timeoutWhileDisconnected');
});

test('only the sole voter campaigns at once, one time, and it is alone only without learners', () => {
  for (const [name, voters, learners, campaigns, isAlone] of [
    ['the only member', [1n], [], true, true],
    ['the sole voter with a learner', [1n], [2n], true, false],
    ['a learner', [2n], [1n], false, false],
    ['one of two voters', [1n, 2n], [], false, false],
  ] as const) {
    const { role, follow, events } = setUp([...voters], [...learners]);
    follow(0n, 0);
    assert.deepEqual(
      [role.isAlone, role.campaignIfSoleVoter(), role.campaignIfSoleVoter()],
      [false, campaigns, false],
      name,
    );
    assert.equal(events.length, Number(campaigns), name);
    follow(1n, 1);
    assert.equal(role.isAlone, isAlone, name);
  }
});

test('a leader counts as lost after two election timeouts, and only its own messages end its silence', () => {
  const { role, follow, connected } = setUp();
  const voters = { nowMs: 1_000, quorumMs: 0, hasHeardQuorumAfter: (sinceMs: number) => voters.quorumMs > sinceMs };
  const contact = new LeaderContact({ role, voters }, { electionMs: 100 });
  const isLostAt = (nowMs: number) => Object.assign(voters, { nowMs }) && contact.isLost;
  connected.set(3n, 0);
  follow(2n, 1);
  contact.received(createMessage({ type: MessageType.MsgHeartbeat, from: 2n }));
  voters.nowMs = 1_050;
  contact.received(createMessage({ type: MessageType.MsgProp, from: 2n }));
  contact.received(createMessage({ type: MessageType.MsgPreVote, from: 3n }));
  contact.tick();
  assert.deepEqual([contact.silenceMs, isLostAt(5_000)], [50, false]);
  follow(0n, 1);
  assert.deepEqual([isLostAt(1_199), isLostAt(1_200)], [false, true]);
  voters.quorumMs = 1_200;
  contact.tick();
  assert.deepEqual([isLostAt(1_249), isLostAt(1_250), contact.silenceMs], [false, true, 250]);
  follow(1n, 2);
  contact.tick();
  voters.nowMs += 10;
  contact.tick();
  assert.equal(contact.silenceMs, 10);
});
