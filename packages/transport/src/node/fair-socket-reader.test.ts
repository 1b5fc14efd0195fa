import assert from 'node:assert/strict';
import { EventEmitter } from 'node:events';
import type { Socket } from 'node:net';
import { performance } from 'node:perf_hooks';
import { type TestContext, test } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { double } from '@quorate/base/testing';
import { FairSocketReader, runFairly } from './fair-socket-reader.ts';

/** Returns sockets without a network. Time passes only while their data is processed. */
async function start(t: TestContext) {
  // All sockets of the process share the turns. The waiting tasks of earlier tests run, and then their last turn ends.
  await new Promise<void>((resolve) => runFairly(resolve));
  await setImmediate();
  await setImmediate();
  let nowMs = 0;
  t.mock.method(performance, 'now', () => nowMs);
  const events: string[] = [];
  const open = (name: string, tookMs: (bytes: number) => number) => {
    const socket = Object.assign(new EventEmitter(), {
      destroyed: false,
      isFlowing: true,
      pause: () => Object.assign(socket, { isFlowing: false }),
      resume: () => Object.assign(socket, { isFlowing: true }),
    });
    const reader = new FairSocketReader(double<Socket>(socket));
    reader.read((bytes) => {
      events.push(`${name} ${bytes.length}`);
      assert.ok(bytes.every((byte) => byte === 1));
      nowMs += tookMs(bytes.length);
    }, 1024);
    const send = (length: number) => {
      const bytes = new Uint8Array(length).fill(1);
      socket.emit('data', bytes);
      bytes.fill(0);
    };
    return { socket, reader, send };
  };
  const take = () => events.splice(0).join();
  const turn = () => setImmediate().then(take);
  t.after(async () => {
    while ((await turn()) !== '');
  });
  return { open, take, turn, events };
}

test('a socket whose data takes 2 ms is read again only in the next turn', async (t) => {
  const { open, turn } = await start(t);
  const [quick, slow] = [open('quick', () => 1.5), open('slow', () => 2)];
  for (const { send } of [quick, slow]) send(10);
  slow.reader.resume();
  assert.deepEqual([quick.socket.isFlowing, slow.socket.isFlowing], [true, false]);
  await turn();
  assert.equal(slow.socket.isFlowing, true);
});

test('data and tasks wait once the many small pieces of a turn have taken 20 ms', async (t) => {
  const { open, take, turn, events } = await start(t);
  // The turn is measured from the start of the second piece, with which the pieces have taken 2 ms.
  for (let i = 0; i < 23; i++) open('a', () => 1).send(1);
  runFairly(() => events.push('task'));
  assert.equal(take(), Array(22).fill('a 1').join());
  assert.equal(await turn(), 'a 1,task');
  runFairly(() => events.push('task'));
  assert.equal(take(), 'task');
});

test('short data of old sockets gets 10 ms of a turn, that of new sockets 5 ms, and long data 2 ms', async (t) => {
  const { open, take, turn } = await start(t);
  const sockets = (name: string, count: number) => Array.from({ length: count }, () => open(name, () => 1));
  const [long, old] = [sockets('long', 3), sockets('old', 22)];
  open('first', () => 21).send(3000);
  for (const { send } of long) send(2049);
  for (const { send } of old) send(2048);
  const times = (count: number, event: string) => Array(count).fill(event);
  assert.deepEqual([take(), await turn()], ['first 3000', [...times(10, 'old 2048'), ...times(2, 'long 2049')].join()]);
  // This data uses up the turn, so that the new sockets have to wait.
  open('second', () => 9).send(3000);
  for (const { send } of sockets('new', 6)) send(1);
  take();
  assert.equal(await turn(), [...times(10, 'old 2048'), ...times(5, 'new 1'), 'long 2049'].join());
  assert.equal(await turn(), 'old 2048,old 2048,new 1');
});

test('after data that took more than 10 ms, a socket gets parts of 5 ms, which grow again', async (t) => {
  const { open, take, turn } = await start(t);
  let bytesPerMs = 1000;
  const { socket, send } = open('a', (bytes) => bytes / bytesPerMs);
  for (const length of [10_000, 10_000, 11_000]) {
    send(length);
    assert.deepEqual([take(), await turn()], [`a ${length}`, '']);
  }
  send(12_500);
  assert.deepEqual([take(), await turn(), socket.isFlowing, await turn()], ['a 5000', 'a 5000', false, 'a 2500']);
  await turn();
  bytesPerMs = 10_000;
  send(35_000);
  assert.deepEqual([take(), await turn(), socket.isFlowing], ['a 5000', 'a 10000,a 20000', false]);
  // The last part took 2 ms, so the socket waits for one more turn.
  assert.deepEqual([await turn(), socket.isFlowing], ['', true]);
});

test('the held data of a socket waits while it is paused, and is dropped if it is destroyed', async (t) => {
  const { open, turn } = await start(t);
  const [paused, destroyed, idle] = [open('paused', () => 0), open('destroyed', () => 0), open('idle', () => 0)];
  open('first', () => 21).send(1);
  for (const { send } of [paused, destroyed]) send(1);
  for (const { reader } of [paused, idle]) reader.pause();
  destroyed.socket.destroyed = true;
  assert.deepEqual([await turn(), paused.socket.isFlowing, idle.socket.isFlowing], ['first 1', false, false]);
  for (const { reader } of [paused, paused, idle]) reader.resume();
  assert.deepEqual([paused.socket.isFlowing, idle.socket.isFlowing], [false, true]);
  assert.deepEqual([await turn(), paused.socket.isFlowing], ['paused 1', true]);
});
