import assert from 'node:assert/strict';
import { test } from 'node:test';
import { errorSymbolOf } from '@quorate/api';
import { silentLogger, utf8FromBytes, utf8ToBytes } from '@quorate/base';
import { double, ManualClock } from '@quorate/base/testing';
import type { Call } from '@quorate/transport';
import { RequestField } from '../replica/proposals.ts';
import { CapacityCheck, type CapacityCheckDeps } from './capacity-check.ts';

function start(waitingWritesBytes: number, lack: 'memory' | 'space' = 'memory') {
  const clock = new ManualClock();
  let isCompacted = false;
  const memory: CapacityCheckDeps['memory'] = {
    availability: () => (isCompacted || lack === 'space' ? 'available' : 'after-compaction'),
    growsBy: (_, request) => utf8FromBytes(request).startsWith('new'),
  };
  const waitsForQuota = () => lack === 'space' && !isCompacted;
  const admission = new CapacityCheck(
    { clock, logger: silentLogger, memory, waitsForQuota, space: { isFull: false }, passesFullDisk: () => false },
    { waitingWritesBytes },
  );
  const results: unknown[] = [];
  const write = (text: string, peer = {}, field: number = RequestField.put) => {
    const call = { peer, cancelled: false, fail: (_: number, message: string) => results.push(errorSymbolOf(message)) };
    const request = utf8ToBytes(text);
    admission.admit(double<Call>(call), field, request, (bytes) => results.push(utf8FromBytes(bytes)));
    request.fill(0);
    return call;
  };
  const compact = () => {
    isCompacted = true;
    clock.advance(20);
  };
  return { clock, admission, results, write, compact };
}

test('a new key and the later writes of its connection wait for the compaction, and other writes pass', () => {
  const { results, write, compact } = start(100_000);
  const peer = {};
  write('new key', peer);
  write('later', peer);
  write('new lease', peer, RequestField.leaseGrant);
  write('other');
  write('new and cancelled').cancelled = true;
  assert.deepEqual(results.splice(0), ['new lease', 'other']);
  compact();
  assert.deepEqual(results, ['new key', 'later']);
});

test('puts wait while the compaction must free a part of the quota, but deletes and leases pass', () => {
  const { admission, results, write, compact } = start(100_000, 'space');
  const put = '\n\x01k';
  assert.equal(admission.isOpen, false);
  write(put);
  write('delete', {}, RequestField.deleteRange);
  write('lease', {}, RequestField.leaseGrant);
  assert.deepEqual(results.splice(0), ['delete', 'lease']);
  compact();
  assert.deepEqual([results, admission.isOpen], [[put], true]);
});

test('a write fails if the queue is full, if no compaction comes for a minute, and if the member stops', () => {
  const { clock, admission, results, write } = start(1);
  write('new');
  write('new');
  clock.advance(60_000);
  write('new');
  admission.stop();
  assert.deepEqual(results, ['ErrGRPCRequestTooManyRequests', 'MemoryFull', 'ErrGRPCStopped']);
});
