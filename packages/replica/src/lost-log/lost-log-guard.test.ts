import assert from 'node:assert/strict';
import { test } from 'node:test';
import { silentLogger } from '@quorate/base';
import { ManualClock } from '@quorate/base/testing';
import { createConfState, createMessage, MessageType } from '@quorate/raft';
import type { PendingRead } from '../loop/outcomes.ts';
import { LostLogGuard, type LostLogGuardDeps, type LostLogGuardOptions } from './lost-log-guard.ts';

test('a leader drops the acknowledgement of entries that it has never had, and says how to choose a history', () => {
  const received: number[] = [];
  const advice: unknown[] = [];
  const replica = {
    isLeader: true,
    term: 5,
    lastIndex: 14,
    candidacy: { setObstacle() {} },
    configuration: createConfState({ voters: [1n, 2n, 3n] }),
    receive: ({ index }: { index: number }) => received.push(index) > 0,
  };
  const deps = {
    memberId: 1n,
    replica,
    members: () => [],
    logStatus: { kind: 'complete' },
    clock: { nowMs: () => 0 },
    logger: { ...silentLogger, warn: (_: string, fields: { advice: string }) => advice.push(fields.advice) },
  };
  const options = { conflictAdvice: 'choose' } as LostLogGuardOptions;
  const guard = new LostLogGuard(deps as unknown as LostLogGuardDeps, options);
  const acknowledge = (index: number, term = 5) =>
    guard.receive(createMessage({ type: MessageType.MsgAppResp, from: 2n, to: 1n, term, index }));
  acknowledge(14);
  acknowledge(41);
  // Raft steps down for a higher term.
  acknowledge(42, 6);
  assert.deepEqual(received, [14, 42]);
  assert.deepEqual(advice, ['choose']);
});

/** Creates the guard of a member that has run in no term after 4. Its log now ends with an entry of `lastLogTerm`. */
function recover(lastLogTerm: number) {
  const clock = new ManualClock();
  const sync = { finish: () => {} };
  const saved: unknown[] = [];
  const replica = {
    leader: 2n,
    mayCampaign: true,
    candidacy: {
      setObstacle(_: string, exists: boolean) {
        replica.mayCampaign = !exists;
      },
    },
    linearizableRead: (read: PendingRead<unknown>) => read.readable(),
    whenLogDurable: () =>
      new Promise<void>((resolve) => {
        sync.finish = resolve;
      }),
  };
  const deps = {
    replica,
    clock,
    logger: silentLogger,
    firstPeers: [],
    members: () => [],
    raftStorage: { lastIndex: () => 9, term: () => lastLogTerm },
    logStatus: { kind: 'recovering', lostTerm: 4 },
    logStatusFile: { save: async (status: unknown) => void saved.push(status) },
    onComplete() {},
    onFatal: assert.ifError,
  };
  const options = { peerUrls: [] as readonly string[] } as LostLogGuardOptions;
  const guard = new LostLogGuard(deps as unknown as LostLogGuardDeps, options);
  /** Checks that the member stays out of elections until its sync ends. Tells whether it takes part afterwards. */
  const completesAfterSync = async (): Promise<boolean> => {
    await clock.settleAsync();
    assert.deepEqual([saved, replica.mayCampaign], [[], false]);
    sync.finish();
    await clock.settleAsync();
    assert.deepEqual(saved, replica.mayCampaign ? [{ kind: 'complete' }] : []);
    return replica.mayCampaign;
  };
  return { guard, completesAfterSync };
}

test('a member that has lost its log takes part in elections again only when the received entries are durable', async () => {
  const { guard, completesAfterSync } = recover(5);
  guard.entriesApplied();
  assert.equal(await completesAfterSync(), true);
});

test('a member whose new leader has failed takes part in elections only if it has an entry of that leader', async () => {
  const preVote = createMessage({ type: MessageType.MsgPreVote, from: 2n, to: 1n, term: 6, logTerm: 5, index: 8 });
  for (const lastLogTerm of [4, 5]) {
    const { guard, completesAfterSync } = recover(lastLogTerm);
    guard.receive(preVote);
    assert.equal(await completesAfterSync(), lastLogTerm === 5);
  }
});
