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

test('a member that has lost its log takes part in elections again only when the received entries are durable', async () => {
  const clock = new ManualClock();
  let finishSync = () => {};
  const saved: unknown[] = [];
  const replica = {
    leader: 2n,
    mayCampaign: true,
    linearizableRead: (read: PendingRead<unknown>) => read.readable(),
    whenLogDurable: () =>
      new Promise<void>((resolve) => {
        finishSync = resolve;
      }),
  };
  const deps = {
    replica,
    clock,
    logger: silentLogger,
    logStatus: { kind: 'recovering', lostTerm: 4 },
    logStatusFile: { save: async (status: unknown) => void saved.push(status) },
    onComplete() {},
    onFatal: assert.ifError,
  };
  const options = { peerUrls: [] as readonly string[] } as LostLogGuardOptions;
  new LostLogGuard(deps as unknown as LostLogGuardDeps, options).entriesApplied();
  await clock.settleAsync();
  assert.deepEqual([saved, replica.mayCampaign], [[], false]);
  finishSync();
  await clock.settleAsync();
  assert.deepEqual([saved, replica.mayCampaign], [[{ kind: 'complete' }], true]);
});
