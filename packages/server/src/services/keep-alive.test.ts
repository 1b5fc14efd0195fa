import assert from 'node:assert/strict';
import { EventEmitter } from 'node:events';
import { test } from 'node:test';
import { etcdserverpb } from '@quorate/api';
import { double } from '@quorate/base/testing';
import type { StreamCall } from '@quorate/transport';
import { KeepAliveStream } from './keep-alive.ts';
import type { LeaderLeases, LeaseResult } from './leader-leases.ts';
import { type MemberContext, OpenStreams } from './member-context.ts';

const found = (lease: number): LeaseResult<number> => ({ kind: 'found', lease });

/** Creates a stream. Renewals of leases with an id below 10 complete at once, others when `complete` is called. */
function makeStream() {
  const events = new EventEmitter();
  const log: string[] = [];
  const pending = new Map<bigint, (result: LeaseResult<number>) => void>();
  const call = {
    metadata: new Map(),
    cancelled: false,
    isPaused: false,
    isFull: false,
    onDrain: (callback: () => void) => events.on('drain', callback),
    onCancel() {},
    onMessage: (callback: (bytes: Uint8Array) => void) => events.on('message', callback),
    onEnd: (callback: () => void) => events.on('end', callback),
    sendHeaders() {},
    pause() {
      call.isPaused = true;
      log.push('pause');
    },
    resume() {
      call.isPaused = false;
    },
    write: (bytes: Uint8Array) => {
      const { id, ttl } = etcdserverpb.LeaseKeepAliveResponse.decode(bytes.slice());
      log.push(`${id}: ${ttl}`);
      return !call.isFull;
    },
    end: () => log.push('end'),
    fail: (code: number, message: string) => log.push(`fail ${code} ${message}`),
  };
  const streams = new OpenStreams();
  const member = {
    streams,
    clusterId: 1n,
    memberId: 1n,
    appliedTerm: () => 1,
    revision: () => 1,
    isLeaderLost: () => false,
    serving: { kind: 'serving' as 'serving' | 'stalled' },
    access: { isAuthEnabled: false, waitForToken: () => true },
  };
  const renew = (id: bigint) =>
    id < 10n ? found(Number(id)) : new Promise<LeaseResult<number>>((resolve) => pending.set(id, resolve));
  const leases = double<LeaderLeases>({ renew, activePerStreamMax: 32 });
  new KeepAliveStream(double<StreamCall>(call), double<MemberContext>(member), leases);
  const { LeaseKeepAliveRequest } = etcdserverpb;
  return {
    log,
    call,
    member,
    streams,
    send: (id: bigint) =>
      events.emit('message', LeaseKeepAliveRequest.encode(LeaseKeepAliveRequest.create({ id })).slice()),
    halfClose: () => events.emit('end'),
    drain() {
      call.isFull = false;
      events.emit('drain');
    },
    complete: async (id: bigint, result: LeaseResult<number>) => {
      pending.get(id)?.(result);
      await new Promise(setImmediate);
    },
  };
}

test('responses are sent in the order of the requests, also when one renewal takes longer', async () => {
  const { log, send, halfClose, complete } = makeStream();
  for (const id of [1n, 10n, 2n, 11n, 3n]) send(id);
  halfClose();
  assert.deepEqual(log, ['1: 1']);
  await complete(10n, { kind: 'not-found' });
  assert.deepEqual(log, ['1: 1', '10: 0', '2: 2']);
  await complete(11n, found(7));
  assert.deepEqual(log.slice(3), ['11: 7', '3: 3', 'end']);
});

test('a failed renewal ends the stream with its error, and queued renewals get no response', async () => {
  const { log, send, complete, streams } = makeStream();
  send(10n);
  send(1n);
  await complete(10n, { kind: 'failed', symbol: 'ErrGRPCNoLeader' });
  assert.deepEqual(log, ['fail 14 etcdserver: no leader']);
  assert.equal(streams.size, 0);
});

test('a stream starts as many renewals as the member allows, and stops reading after 128 more', () => {
  const { log, send } = makeStream();
  for (let i = 0; i < 32 + 128; i++) send(10n);
  assert.deepEqual(log, []);
  send(10n);
  assert.deepEqual(log, ['pause']);
});

test('a stream reads again as soon as at most 128 renewals wait and its output has room', async () => {
  for (const isFull of [false, true]) {
    const { call, send, complete, drain } = makeStream();
    for (let i = 0n; i < 32 + 130; i++) send(10n + i);
    await complete(10n, found(1));
    drain();
    assert.equal(call.isPaused, true);
    call.isFull = isFull;
    await complete(11n, found(1));
    assert.equal(call.isPaused, isFull);
    drain();
    assert.equal(call.isPaused, false);
  }
});

test('a stalled member goes on renewing, unless it would have to apply the entry of the token', () => {
  const { log, send, streams, member } = makeStream();
  member.serving.kind = 'stalled';
  streams.memberStalled();
  send(1n);
  member.access.isAuthEnabled = true;
  send(2n);
  assert.deepEqual(log, ['1: 1', 'fail 14 there is no connection available']);
});

test('a member without a leader ends a stream that has worked, if its client repeats a waiting renewal', () => {
  const ends = (ids: readonly bigint[], { isLeaderLost = true, needsLeader = false } = {}) => {
    const { log, send, member, call } = makeStream();
    member.isLeaderLost = () => isLeaderLost;
    call.metadata.set('hasleader', `${needsLeader}`);
    for (const id of ids) send(id);
    return log.some((line) => line.startsWith('fail 14'));
  };
  const repeated = [1n, 10n, 10n];
  assert.equal(ends(repeated), true);
  assert.deepEqual([ends([10n, 10n]), ends([1n, 10n, 11n])], [false, false]);
  assert.deepEqual([ends(repeated, { isLeaderLost: false }), ends(repeated, { needsLeader: true })], [false, false]);
});
