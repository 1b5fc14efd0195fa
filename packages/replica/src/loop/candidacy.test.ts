import assert from 'node:assert/strict';
import { test } from 'node:test';
import { MessageType } from '@quorate/raft';
import { electionMs, heartbeatMs, startThree } from './testing/make-replica.ts';

test('the leadership goes to no member that stops or whose disk hangs, and last to one with a slow disk', async () => {
  const { clock, members, leaders } = await startThree();
  const [{ replica: leader }, { replica: second }] = members;
  const successors = async () => {
    await clock.advanceAsync(2 * heartbeatMs);
    return leader.successorsAmong();
  };
  second.candidacy.hasSlowDisk = true;
  assert.deepEqual(await successors(), [3n, 2n]);
  second.candidacy.setObstacle('stopping', true);
  assert.equal(leader.transferLeadership(2n), true, 'the leader does not know yet');
  assert.deepEqual([await successors(), leader.transferLeadership(2n), leaders()], [[3n], false, [1n, 1n, 1n]]);
  for (const { replica } of members) replica.stop();
});

test('a member whose disk hangs campaigns only if no other member is elected', async () => {
  const { clock, links, members, leaders } = await startThree();
  members[1].replica.candidacy.setObstacle('hanging-disk', true);
  // The third member lacks an entry, so it gets no vote.
  links.isCut = ({ to, type }) => to === 3n && type === MessageType.MsgApp;
  members[0].replica.propose(4, new Uint8Array(1), { applied() {}, failed() {} });
  await clock.advanceAsync(heartbeatMs);
  links.isCut = ({ from, to }) => from === 1n || to === 1n;
  await clock.advanceAsync(5 * electionMs);
  assert.deepEqual(leaders(), [0n, 0n, 0n]);
  await clock.advanceAsync(3 * electionMs);
  assert.deepEqual(leaders(), [0n, 2n, 2n]);
  for (const { replica } of members) replica.stop();
});
