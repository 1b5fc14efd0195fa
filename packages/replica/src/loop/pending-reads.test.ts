import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { PendingRead } from './outcomes.ts';
import { PendingReads } from './pending-reads.ts';

function readsWithLog(): { reads: PendingReads<string>; log: string[]; read(name: string): PendingRead<string> } {
  const log: string[] = [];
  const read = (name: string): PendingRead<string> => ({
    readable: () => log.push(`${name} readable`),
    failed: (failure) => log.push(`${name} ${failure}`),
  });
  let context = 0;
  return { reads: new PendingReads({ timeoutMs: 100, retryMs: 30, nextContext: () => ++context }), log, read };
}

test('reads run once the read index of their request, or of a later one, is applied', () => {
  const { reads, log, read } = readsWithLog();
  reads.add(read('a'), 0);
  reads.add(read('b'), 0);
  assert.equal(reads.startReadIndex(0), 1);
  reads.add(read('c'), 1);
  assert.equal(reads.startReadIndex(1), 2);
  assert.equal(reads.startReadIndex(1), undefined);
  reads.confirm(2, 7);
  reads.applied(6);
  assert.deepEqual([log, reads.size], [[], 3]);
  reads.applied(7);
  assert.deepEqual([log, reads.size], [['a readable', 'b readable', 'c readable'], 0]);
});

test('a ReadIndex request without a response is overdue after a time', () => {
  const { reads, read } = readsWithLog();
  reads.add(read('a'), 0);
  reads.startReadIndex(0);
  assert.deepEqual(reads.tick(29, 'timeout'), false);
  assert.deepEqual(reads.tick(30, 'timeout'), true);
  assert.deepEqual(reads.tick(31, 'timeout'), false);
});

test('a read times out without a leader, without a response, and when its index is not applied', () => {
  const { reads, log, read } = readsWithLog();
  reads.add(read('confirmed'), 0);
  reads.startReadIndex(0);
  reads.confirm(1, 9);
  reads.add(read('requested'), 0);
  reads.startReadIndex(0);
  reads.add(read('queued'), 10);
  reads.tick(99, 'timeout');
  assert.deepEqual(log, []);
  reads.tick(100, 'timeout');
  assert.deepEqual(log, ['requested timeout', 'confirmed timeout']);
  reads.tick(110, 'timeout');
  assert.deepEqual(log.slice(2), ['queued timeout']);
  assert.equal(reads.size, 0);
  reads.applied(9);
  assert.equal(log.length, 3);
});
