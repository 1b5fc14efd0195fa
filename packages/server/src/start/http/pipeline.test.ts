import assert from 'node:assert/strict';
import { EventEmitter } from 'node:events';
import type { ServerResponse } from 'node:http';
import { Socket } from 'node:net';
import { test } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import type { Refusals } from '@quorate/base';
import { double } from '@quorate/base/testing';
import { Pipeline } from './pipeline.ts';

function setUp() {
  const [socket, served, refused] = [new Socket(), [] as EventEmitter[], [] as string[]];
  const pipeline = new Pipeline(double<Refusals>({ report: (limit: string) => refused.push(limit) }));
  const send = (count: number) => {
    for (const response of Array.from({ length: count }, () => new EventEmitter()))
      pipeline.enqueue(socket, response as ServerResponse, () => served.push(response));
  };
  return { socket, served, refused, send, finish: () => served.at(-1)?.emit('close') };
}

test('a waiting request begins in the turn after the last response, and a request without a queue at once', async () => {
  const { served, send, finish } = setUp();
  send(2);
  finish();
  assert.equal(served.length, 1);
  await nextTurn();
  assert.equal(served.length, 2);
  finish();
  send(1);
  assert.equal(served.length, 3);
});

test('100 requests may wait, and a client that sends more is disconnected, reported once and not served', async () => {
  const { socket, served, refused, send, finish } = setUp();
  send(101);
  assert.equal(socket.destroyed, false);
  send(1);
  assert.equal(socket.destroyed, true);
  send(1);
  finish();
  await nextTurn();
  assert.deepEqual([served.length, refused], [1, ['pipelined-requests']]);
});
