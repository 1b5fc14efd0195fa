import assert from 'node:assert/strict';
import { test } from 'node:test';
import { MessageType } from '@quorate/raft';
import { electionMs, heartbeatMs, startReplicas } from './testing/make-replica.ts';

// Without priorities, member 2 would win each of these elections.

test('a leader prefers the successor with the highest priority', async () => {
  const { member } = await startReplicas([1, 0, 2, 1]);
  assert.deepEqual(member(1).replica.successorsAmong(), [3n, 4n, 2n]);
});

test('the followers of a dead leader campaign in the order of their priorities', async () => {
  for (const latencyMs of [0, 1, 3]) {
    const { clock, links, member, leaders } = await startReplicas([2, 1, 2]);
    links.latencyMs = latencyMs;
    member(1).replica.stop();
    for (const id of [2, 3]) member(id).replica.peerRefused(1n);
    await clock.advanceAsync(0.8 * electionMs);
    assert.deepEqual(leaders().slice(1), [3n, 3n], `${latencyMs} ms`);
  }
});

test('a member with the priority 0 campaigns last after an election timeout', async () => {
  const { clock, member, leaders } = await startReplicas([1, 0, 1]);
  const { term } = member(1).replica;
  member(1).replica.stop();
  await clock.advanceAsync(2 * electionMs);
  assert.deepEqual([leaders().slice(1), member(3).replica.term], [[3n, 3n], term + 1]);
});

test('a member with the priority 0 leads if only it has the newest log, and then passes the leadership on', async () => {
  const { clock, links, member, leaders } = await startReplicas([1, 0, 1]);
  links.isCut = ({ to, type }) => to === 3n && type === MessageType.MsgApp;
  member(1).replica.propose(4, new Uint8Array(1), { applied() {}, failed() {} });
  await clock.advanceAsync(heartbeatMs);
  const { term } = member(1).replica;
  member(1).replica.stop();
  links.isCut = () => false;
  await clock.advanceAsync(2.2 * electionMs);
  assert.deepEqual([leaders().slice(1), member(3).replica.term], [[3n, 3n], term + 2]);
});

test('a leader with the priority 0 keeps its role unless another voter has reported a higher one', async () => {
  const { clock, member, leaders } = await startReplicas([0, 0, 0]);
  member(1).replica.priorities.learn(2n, undefined);
  await clock.advanceAsync(5 * electionMs);
  assert.deepEqual(leaders(), [1n, 1n, 1n]);
});

test('transfers of a leader with the priority 0 that fail have growing pauses', async () => {
  const { clock, links, member } = await startReplicas([0, 1, 0]);
  let transfers = 0;
  links.isCut = ({ type }) => type === MessageType.MsgTimeoutNow && ++transfers > 0;
  await clock.advanceAsync(40 * electionMs);
  assert.deepEqual([member(1).replica.isLeader, transfers], [true, 4]);
});

test('a leader gives way to any higher priority only if it follows the priorities', async () => {
  for (const followsPriorities of [false, true]) {
    const { clock, leaders } = await startReplicas([1, 1, 2], {}, true, followsPriorities);
    await clock.advanceAsync(20 * electionMs);
    assert.deepEqual(new Set(leaders()), new Set([followsPriorities ? 3n : 1n]));
  }
});

test('a follower does not count a member that has reported itself as unfit, and a leader knows better', async () => {
  const { member } = await startReplicas([1, 1, 1]);
  for (const id of [1, 2]) member(id).replica.learnFitness(3n, true);
  assert.deepEqual([member(1).replica.isWorking(3n), member(2).replica.isWorking(3n)], [true, false]);
});
