import assert from 'node:assert/strict';
import { test } from 'node:test';
import { double } from '@quorate/base/testing';
import { createConfState, createMessage, type Message, MessageType, ProgressState, type RawNode } from '@quorate/raft';
import { Fitness } from './candidacy.ts';
import { WorkingVoters, withFitness } from './working-voters.ts';

const { MsgHeartbeat, MsgHeartbeatResp, MsgAppResp, MsgPreVote, MsgProp, MsgReadIndex, MsgTransferLeader } =
  MessageType;

/** Member 1 leads the voters 2 and 3, and the learner 4. Its last entry has the index 9. */
function setUp() {
  const raft = { commit: 5 };
  const progress = new Map(
    [1n, 2n, 3n].map((id) => [id, { match: 5, state: ProgressState.Replicate as ProgressState }]),
  );
  const node = double<RawNode>({
    basicStatus: () => ({ id: 1n, hardState: raft }),
    lastIndex: () => 9,
    status: () => ({ progress }),
  });
  const role = { isLeader: true, confState: createConfState({ voters: [1n, 2n, 3n], learners: [4n] }) };
  const voters = new WorkingVoters({ node, role, activeSince: () => 0 }, { electionMs: 100, heartbeatMs: 10 });
  const receive = (from: bigint, type: MessageType, more: Partial<Message> = {}) =>
    voters.admits(createMessage({ from, type, ...more }));
  return { voters, raft, role, progress, receive };
}

test('heartbeats and acknowledgements carry the fitness, which counts until the leader changes', () => {
  const messages = [MsgHeartbeat, MsgHeartbeatResp, MsgAppResp, MsgProp].map((type) => createMessage({ type }));
  const rejection = createMessage({ type: MsgAppResp, reject: true, rejectHint: 7 });
  assert.deepEqual(
    withFitness([...messages, rejection], Fitness.slowDisk).map(({ rejectHint }) => rejectHint),
    [2, 2, 2, 0, 7],
  );
  const { voters, receive, role } = setUp();
  receive(2n, MsgHeartbeatResp, { rejectHint: Fitness.unfit });
  receive(2n, MsgAppResp, { reject: true });
  voters.learnFitness(3n, true);
  const working = () => [2n, 3n].filter((id) => voters.workingSince(id) !== undefined);
  assert.deepEqual(working(), [3n]);
  voters.leaderChanged();
  role.isLeader = false;
  assert.deepEqual(working(), [2n]);
  voters.learnFitness(3n, false);
  assert.deepEqual(working(), [2n, 3n]);
});

test('a question for the term shows a lost log for three election timeouts, or until another message', () => {
  const { voters, receive } = setUp();
  voters.tick(10);
  const ids = [2n, 3n, 4n, 5n];
  for (const id of ids) receive(id, MsgPreVote);
  for (const type of [MsgProp, MsgReadIndex, MsgTransferLeader]) receive(2n, type);
  assert.equal(voters.hasHeardQuorumAfter(0), false);
  receive(3n, MsgPreVote, { index: 1 });
  assert.deepEqual([voters.hasHeardQuorumAfter(9), voters.hasHeardQuorumAfter(10)], [true, false]);
  voters.leaderChanged();
  for (let i = 0; i < 14; i++) voters.tick(5_000);
  assert.deepEqual(
    ids.filter((id) => voters.hasLostLog(id)),
    [2n, 4n],
  );
  voters.tick(20);
  assert.equal(voters.hasLostLog(2n), false);
});

test('with five voters, a leader ignores voters that store nothing only if another majority could commit', () => {
  /** Returns the tick from which the responses of voter 2 do not count, or -1. */
  const run = (heard: bigint[], change: (setup: ReturnType<typeof setUp>, tick: number) => unknown = () => {}) => {
    const setup = setUp();
    const { voters, role, progress, receive } = setup;
    role.confState = createConfState({ voters: [1n, 2n, 3n, 4n, 5n] });
    for (const id of [3n, 4n, 5n]) progress.set(id, { match: 9, state: ProgressState.Replicate });
    return Array.from({ length: 25 }, (_, tick) => {
      change(setup, tick);
      voters.tick(10);
      for (const id of heard) assert.ok(receive(id, MsgAppResp));
      return receive(2n, MsgHeartbeatResp);
    }).indexOf(false);
  };
  const follower = (match: number, state: ProgressState = ProgressState.Replicate) => ({ match, state });
  assert.equal(run([2n, 3n]), 10);
  assert.equal(run([3n, 4n]), -1);
  assert.equal(
    run([3n], ({ progress }) => progress.set(3n, follower(5))),
    -1,
  );
  assert.equal(
    run([3n], ({ progress }) => progress.set(4n, follower(5))),
    10,
  );
  assert.equal(
    run([3n], ({ progress }) => progress.set(2n, follower(9))),
    -1,
  );
  assert.equal(
    run([3n], ({ progress }, tick) => progress.set(2n, follower(tick < 4 ? 5 : 6))),
    14,
  );
  assert.equal(
    run([3n], ({ progress }, tick) => progress.set(2n, follower(5, tick === 4 ? ProgressState.Snapshot : undefined))),
    15,
  );
  assert.equal(
    run([3n], ({ raft }, tick) => Object.assign(raft, { commit: tick === 4 ? 9 : 5 })),
    15,
  );
  assert.equal(
    run([3n], ({ role }) => Object.assign(role, { isLeader: false })),
    -1,
  );
});
