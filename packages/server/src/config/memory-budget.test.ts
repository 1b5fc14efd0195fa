import assert from 'node:assert/strict';
import { test } from 'node:test';
import { deleteBytesMax, memoryBudgetOf } from './memory-budget.ts';

const [KiB, MiB] = [1024, 1024 * 1024];
/** A message of gRPC may then have 2 MiB. */
const requestBytesMax = 1.5 * MiB;
const budgetOf = (limitMebibytes: number) =>
  memoryBudgetOf({ memoryLimitBytes: limitMebibytes * MiB, requestBytesMax });

test('a member divides the memory that Node.js leaves by the shares of the specification', () => {
  // 480 MiB are left.
  assert.deepEqual(budgetOf(568), {
    limitBytes: 568 * MiB,
    pageCacheBytes: 40 * MiB,
    recordCacheSlots: 4096,
    pendingBytes: 20 * MiB,
    logBytes: 40 * MiB,
    snapshotEveryBytes: 96 * MiB,
    startLogBytes: 16 * MiB,
    entriesInFlightBytes: 20 * MiB,
    waitingWritesBytes: 122 * MiB,
    waitingCalls: 100_000,
    messageBytes: 2 * MiB,
    headerBytes: 240 * KiB,
    connections: 30_720,
    tlsConnections: 5120,
    tlsWriteBytes: 20 * MiB,
    requests: { waitBytes: 15 * MiB, fullBytes: 166 * MiB },
    requestWindowBytes: 32 * KiB,
    responses: { waitBytes: 30 * MiB, fullBytes: 180 * MiB },
    responseBytes: 120 * MiB,
    streamBytes: 15 * MiB,
    heldEventBytes: 15 * MiB,
    callBytes: 60 * MiB,
    watchBytes: 60 * MiB,
    waiterBytes: 60 * MiB,
    indexBytes: 264 * MiB,
    semiSpaceBytes: 8 * MiB,
    heapBytes: 384 * MiB,
  });
});

test('the smallest memory still has room for the largest messages and for headers', () => {
  const small = memoryBudgetOf({ memoryLimitBytes: MiB, requestBytesMax: 9.5 * MiB });
  const { heapBytes, entriesInFlightBytes, waitingWritesBytes, responseBytes, headerBytes, requestWindowBytes } = small;
  assert.deepEqual(
    [heapBytes, entriesInFlightBytes, waitingWritesBytes, responseBytes, headerBytes, requestWindowBytes],
    [32 * MiB, 20 * MiB, 40 * MiB, 40 * MiB, 64 * KiB, 16 * KiB],
  );
});

test('without a limit, the caches have a size, and the key index and the clients have none', () => {
  const budget = memoryBudgetOf({ requestBytesMax });
  const { pageCacheBytes, responseBytes, requestWindowBytes, indexBytes, connections, requests } = budget;
  assert.deepEqual([pageCacheBytes, responseBytes, requestWindowBytes], [128 * MiB, 2 ** 31 - 1, 512 * KiB]);
  assert.deepEqual([indexBytes, connections, requests.fullBytes], [Infinity, Infinity, Infinity]);
});

test('a delete may take the unused share of the key index, and a sixth of that share more', () => {
  const allowed = [64, 264, 300].map((used) => deleteBytesMax(budgetOf(568), used * MiB) / MiB);
  assert.deepEqual(allowed, [244, 44, 44]);
});
