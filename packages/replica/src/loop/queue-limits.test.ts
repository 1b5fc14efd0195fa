import assert from 'node:assert/strict';
import { test } from 'node:test';
import { defaultLimits as limits } from './contract.ts';
import { QueueLimits } from './queue-limits.ts';

function overloadWith({ gap = 0, unsynced = 0, isStalled = false, pending = 0, pendingChanges = 0, queuedBytes = 0 }) {
  const proposer = { pending, pendingChanges, queuedBytes };
  const deps = {
    machine: { isDiskStalled: () => isStalled },
    proposer,
    applyGap: () => gap,
    unsyncedBytes: () => unsynced,
  };
  return new QueueLimits(deps, { ...limits, priorityKinds: new Set([9]) });
}

test('each queue accepts work up to its limit, and refuses the next unit', () => {
  const checks: ((excess: number) => boolean)[] = [
    (excess) => overloadWith({ gap: limits.applyGapMax + excess }).refusesRequest(1),
    (excess) => overloadWith({ gap: 2 * limits.applyGapMax + excess }).refusesRequest(9),
    (excess) => overloadWith({}).refusesDelay(limits.delayedRequestsMax - 1 + excess, 0),
    (excess) => overloadWith({}).refusesDelay(0, limits.delayedBytesMax + excess),
    (excess) => overloadWith({ pending: limits.waitingCallsMax - 1 + excess }).refusesProposal(1),
    (excess) => overloadWith({ queuedBytes: 5 }).refusesProposal(limits.queuedBytesMax - 5 + excess),
    (excess) => overloadWith({ queuedBytes: excess }).refusesProposal(2 * limits.queuedBytesMax),
    (excess) => overloadWith({ pendingChanges: limits.waitingChangesMax - 1 + excess }).refusesChange(),
    (excess) => overloadWith({}).refusesRead(limits.waitingReadsMax - 1 + excess),
    (excess) => overloadWith({ unsynced: limits.unsyncedBytesMax + excess }).refusesEntries(),
    (excess) => overloadWith({ isStalled: excess > 0 }).refusesEntries(),
  ];
  for (const refuses of checks) assert.deepEqual([refuses(0), refuses(1)], [false, true], String(refuses));
});
