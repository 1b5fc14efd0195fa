import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ManualClock } from '@quorate/base/testing';
import { openTimeoutMs, suspensionMs, unreadLengthMax, type WatchSocket, WatchSockets } from './watch-sockets.ts';

class FakeSocket extends EventTarget implements WatchSocket {
  isClosed = false;

  send(): void {}

  close(): void {
    this.isClosed = true;
  }

  receive(data: string): void {
    this.dispatchEvent(new MessageEvent('message', { data }));
  }
}

function setUp() {
  const clock = new ManualClock();
  const made: FakeSocket[] = [];
  const sockets = new WatchSockets({ clock, connect: () => made[made.push(new FakeSocket()) - 1] as FakeSocket });
  const open = (signal?: AbortSignal) => sockets.open({ address: '', headers: {}, body: '', signal });
  return { clock, made, sockets, open };
}

test('a socket that does not open in time is closed, and none is tried during a suspension', async () => {
  const { clock, made, sockets, open } = setUp();
  const opening = open();
  clock.advance(openTimeoutMs);
  assert.deepEqual([await opening, made[0]?.isClosed], [undefined, true]);
  sockets.suspend();
  assert.deepEqual([await open(), made.length], [undefined, 1]);
  clock.advance(suspensionMs);
  void open();
  assert.equal(made.length, 2);
});

test('a socket closes with its signal', async () => {
  const { made, open } = setUp();
  const controller = new AbortController();
  const opening = open(controller.signal);
  controller.abort();
  assert.deepEqual([await opening, made[0]?.isClosed], [undefined, true]);
});

test('a socket with too many unread messages closes, and delivers the messages before the first lost one', async () => {
  const { made, open } = setUp();
  const opening = open();
  const half = 'x'.repeat(unreadLengthMax / 2);
  for (const message of ['a', half, half, 'lost', 'later']) made[0]?.receive(message);
  const lengths: number[] = [];
  for await (const message of (await opening) ?? []) lengths.push(message.length);
  assert.deepEqual([lengths, made[0]?.isClosed], [[1, half.length, half.length], true]);
});
