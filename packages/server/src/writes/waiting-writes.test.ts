import assert from 'node:assert/strict';
import { test } from 'node:test';
import { services } from '@quorate/api';
import { ManualClock } from '@quorate/base/testing';
import type { IndexMemory } from '../maintenance/index-memory.ts';
import { RequestField } from '../replica/proposals.ts';
import { recordingLogger, ScriptedCall } from '../services/testing/scripted-call.ts';
import { CapacityCheck } from './capacity-check.ts';

/** Creates a queue with room for two writes. */
function start(availability: ReturnType<IndexMemory['availability']>, lacksSpace = false) {
  const [clock, logger] = [new ManualClock(), recordingLogger()];
  const state = { availability, lacksSpace, isFull: false, roomBytes: 0 };
  const request = Uint8Array.of(0x0a, 1, 0x6b);
  const memory = {
    availability: () => state.availability,
    growsBy: (field: number) => field !== RequestField.deleteRange,
  };
  const deps = {
    clock,
    logger,
    memory,
    waitsForQuota: () => state.lacksSpace,
    space: state,
    passesFullDisk: (bytes: number) => bytes <= state.roomBytes,
  };
  const admission = new CapacityCheck(deps, { waitingWritesBytes: 2 * (2048 + request.length) });
  const peer = { address: 'client:1', secure: false, certificate: null };
  const write = (field: number = RequestField.put) => {
    const call = new ScriptedCall(services.KV.methods.Put, { peer });
    admission.admit(call, field, request, () => call.end());
    return call;
  };
  return { clock, logger, state, admission, write };
}

test('a full index refuses keys and leases at once, and lets deletes pass', () => {
  const { admission, write } = start('none');
  const statuses = [RequestField.put, RequestField.leaseGrant, RequestField.deleteRange].map(
    (field) => write(field).status,
  );
  assert.deepEqual([admission.isOpen, ...statuses], [false, 'MemoryFull', 'MemoryFull', 'OK']);
});

test('a full queue names the limit that is its cause, and all waiting writes fail a minute after the first one', () => {
  for (const [{ clock, logger, write }, limit, status, warnings] of [
    [start('after-compaction'), 'key-index', 'MemoryFull', 0],
    [start('available', true), 'waiting-requests', 'ErrGRPCRequestTooManyRequests', 1],
  ] as const) {
    const first = write();
    clock.advance(30_000);
    const [second, third] = [write(), write()];
    assert.deepEqual([third.status, third.limits, clock.timerCount], ['ErrGRPCRequestTooManyRequests', [limit], 1]);
    assert.equal(new Set(logger.lines).size, warnings);
    clock.advance(29_999);
    assert.deepEqual([first.status, second.status], ['open', 'open']);
    clock.advance(1);
    assert.deepEqual([first.status, second.status, write(RequestField.deleteRange).status], [status, status, 'OK']);
  }
});

test('no write passes unchecked while an earlier one waits, and a stop leaves no timer', () => {
  const { clock, state, admission, write } = start('after-compaction', true);
  const waiting = write();
  state.availability = 'available';
  clock.advance(100);
  state.lacksSpace = false;
  assert.deepEqual([waiting.status, admission.isOpen], ['open', false]);
  clock.advance(20);
  assert.deepEqual([waiting.status, admission.isOpen, write().status], ['OK', true, 'OK']);
  state.availability = 'after-compaction';
  write();
  admission.stop();
  assert.equal(clock.timerCount, 0);
});

test('a full disk refuses keys and leases unless the request fits, also after a wait, and lets deletes pass', () => {
  const { clock, state, admission, write } = start('available');
  state.isFull = true;
  const statuses = () =>
    [RequestField.put, RequestField.leaseGrant, RequestField.deleteRange].map((field) => write(field).status);
  assert.deepEqual([admission.isOpen, ...statuses()], [false, 'DiskFull', 'DiskFull', 'OK']);
  state.roomBytes = 3;
  assert.deepEqual(statuses(), ['OK', 'OK', 'OK']);
  Object.assign(state, { roomBytes: 2, lacksSpace: true });
  const waiting = write();
  assert.equal(waiting.status, 'open');
  state.lacksSpace = false;
  clock.advance(20);
  assert.equal(waiting.status, 'DiskFull');
});
