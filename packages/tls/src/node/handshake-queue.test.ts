import assert from 'node:assert/strict';
import type { Socket } from 'node:net';
import { Duplex } from 'node:stream';
import { test } from 'node:test';
import { setImmediate as turn } from 'node:timers/promises';
import { double } from '@quorate/base/testing';
import { HandshakeQueue } from './handshake-queue.ts';

function socket(): Socket {
  return double<Socket>(new Duplex({ read() {}, write: (_, __, done) => done() }));
}

function make(limits: { readonly activeMax: number; readonly pendingMax: number; readonly startedMax?: number }) {
  const started: Socket[] = [];
  const rejected: Socket[] = [];
  const time = { nowMs: 0 };
  let prepared = 0;
  const queue = new HandshakeQueue(
    {
      prepare: async () => void prepared++,
      start: (one) => started.push(one),
      onRejected: (one) => rejected.push(one),
      pause: () => turn(),
      nowMs: () => time.nowMs,
    },
    { startedMax: limits.pendingMax, ...limits, stallMs: 5, timeoutMs: 10 },
  );
  return { queue, started, rejected, time, prepared: () => prepared };
}

test('only a few handshakes run at the same time, and they start after the preparation', async () => {
  const { queue, started, prepared } = make({ activeMax: 2, pendingMax: 100 });
  const sockets = [socket(), socket(), socket(), socket(), socket()];
  for (const one of sockets) queue.add(one);
  assert.deepEqual([started.length, prepared()], [0, 1]);
  await turn();
  await turn();
  assert.deepEqual(started, sockets.slice(0, 2));
  queue.onHandshakeEnd();
  await turn();
  assert.deepEqual(started, sockets.slice(0, 3));
  queue.onHandshakeEnd();
  queue.onHandshakeEnd();
  await turn();
  assert.deepEqual(started, sockets);
});

test('handshakes with slow clients do not delay the others', async () => {
  const { queue, started, time } = make({ activeMax: 2, pendingMax: 100 });
  const sockets = [socket(), socket(), socket(), socket(), socket()];
  for (const one of sockets) queue.add(one);
  await turn();
  time.nowMs = 4;
  await turn();
  assert.equal(started.length, 2);
  time.nowMs = 5;
  await turn();
  assert.equal(started.length, 4);
  assert.equal(queue.pending, 5);
  time.nowMs = 10;
  await turn();
  assert.deepEqual(started, sockets);
});

test('a connection that is closed while it waits is skipped', async () => {
  const { queue, started } = make({ activeMax: 2, pendingMax: 100 });
  const closed = socket();
  queue.add(closed);
  closed.destroy(new Error('ECONNRESET'));
  await turn();
  assert.deepEqual([started.length, queue.pending], [0, 0]);
});

test('connections above the limit are rejected until handshakes have ended', async () => {
  const { queue, started, rejected, time } = make({ activeMax: 8, pendingMax: 2 });
  queue.add(socket());
  queue.add(socket());
  await turn();
  assert.equal(queue.pending, 2);
  const third = socket();
  queue.add(third);
  assert.deepEqual([rejected, third.destroyed], [[third], true]);
  queue.onHandshakeEnd();
  queue.add(socket());
  await turn();
  assert.deepEqual([started.length, queue.pending], [3, 2]);
  // The end of this handshake was not reported.
  time.nowMs = 11;
  queue.add(socket());
  await turn();
  assert.deepEqual([started.length, queue.pending], [4, 1]);
});

test('a connection waits while too many handshakes are unfinished, until they time out', async () => {
  const { queue, started, rejected, time } = make({ activeMax: 2, startedMax: 2, pendingMax: 10 });
  for (let i = 0; i < 3; i++) queue.add(socket());
  const counts: number[] = [];
  for (const nowMs of [0, 6, 11]) {
    time.nowMs = nowMs;
    await turn();
    await turn();
    counts.push(started.length);
  }
  assert.deepEqual([counts, rejected], [[2, 2, 3], []]);
});
