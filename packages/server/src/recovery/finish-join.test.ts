import assert from 'node:assert/strict';
import { test } from 'node:test';
import { MemoryDisk, silentLogger } from '@quorate/base';
import { double, ManualClock } from '@quorate/base/testing';
import { type Join, RecoveryFile } from '@quorate/recovery';
import { ConfChangeKind, encodePromotion } from '@quorate/state-machine';
import { layoutOf } from '@quorate/storage';
import { ServingState } from '../contracts/serving-state.ts';
import { finishJoin } from './finish-join.ts';

const heartbeatMs = 100;

async function join(promotes: boolean) {
  const [clock, disk, layout] = [new ManualClock(), new MemoryDisk(), layoutOf('/data')];
  const record: Join = { clusterId: 7n, peerUrls: [], seat: { memberId: 3n, members: [], promotes } };
  const file = new RecoveryFile(disk, layout);
  await disk.makeDirectory(layout.member);
  await file.save({ kind: 'joining', ...record });
  const [serving, proposed] = [new ServingState(silentLogger), [] as unknown[]];
  const self = { isLearner: true, hasLeader: false, onRead() {}, onProposal() {} };
  const linearizableRead = (read: { readable(): void; failed(reason: string): void }) => {
    self.onRead();
    return self.hasLeader ? read.readable() : read.failed('no leader');
  };
  const proposeOnce = async (change: unknown) => {
    proposed.push(change);
    self.onProposal();
    return true;
  };
  const storage = { memberId: 3n, cluster: { member: () => self }, directory: { layout } };
  const deps = { ...storage, clock, disk, config: { heartbeatMs, electionMs: 1000 }, serving };
  let hasEnded = false;
  void finishJoin(double({ ...deps, replica: { linearizableRead } }), double({ proposeOnce }), record).then(() => {
    hasEnded = true;
  });
  const after = async (timeMs: number) => {
    await clock.advanceAsync(timeMs);
    return { proposals: proposed.length, hasEnded, hasRecord: (await file.load()) !== undefined };
  };
  const promote = () => {
    self.isLearner = false;
  };
  await clock.advanceAsync(0);
  return { self, serving, proposed, promote, after };
}

test('a learner proposes its promotion after it has caught up, and again at each heartbeat until it votes', async () => {
  const { self, proposed, promote, after } = await join(true);
  assert.deepEqual(await after(3 * heartbeatMs), { proposals: 0, hasEnded: false, hasRecord: true });
  self.hasLeader = true;
  assert.deepEqual(await after(2 * heartbeatMs), { proposals: 2, hasEnded: false, hasRecord: true });
  self.onProposal = promote;
  assert.deepEqual(await after(heartbeatMs), { proposals: 3, hasEnded: true, hasRecord: false });
  assert.deepEqual(proposed[0], { type: ConfChangeKind.addNode, nodeId: 3n, context: encodePromotion(3n) });
});

test('a learner that finds its promotion in the log proposes none', async () => {
  const { self, promote, after } = await join(true);
  Object.assign(self, { hasLeader: true, onRead: promote });
  assert.deepEqual(await after(heartbeatMs), { proposals: 0, hasEnded: true, hasRecord: false });
});

test('a member that replaces a learner stays a learner', async () => {
  assert.deepEqual(await (await join(false)).after(0), { proposals: 0, hasEnded: true, hasRecord: false });
});

test('a learner that stops leaves its promotion to the next start', async () => {
  const { serving, after } = await join(true);
  serving.end();
  assert.deepEqual(await after(heartbeatMs), { proposals: 0, hasEnded: true, hasRecord: true });
});
