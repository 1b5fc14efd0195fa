import assert from 'node:assert/strict';
import { test } from 'node:test';
import { silentLogger } from '@quorate/base';
import { createConfState, createMessage, MessageType } from '@quorate/raft';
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
