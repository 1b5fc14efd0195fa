import assert from 'node:assert/strict';
import type { Socket } from 'node:net';
import { test } from 'node:test';
import { double } from '@quorate/base/testing';
import { ScriptedMemory } from '../testing/served-http1.ts';
import { SocketBudget } from './socket-budget.ts';

function setUp() {
  const memory = new ScriptedMemory();
  const socket = {
    bytesRead: 0,
    bytesWritten: 0,
    writableLength: 0,
    isReceiving: true,
    destroyed: false,
    destroy: (): object => Object.assign(socket, { destroyed: true }),
  };
  const budget = new SocketBudget(memory.shared, double<Socket>(socket), () => socket.isReceiving);
  return { memory, socket, budget, holder: () => [...memory.accounts][0]?.holder ?? assert.fail() };
}

test('a request waits until the memory has room, and tells whether it has begun its message', () => {
  const { memory, budget } = setUp();
  const done: string[] = [];
  budget.whenAvailable(() => done.push('first'));
  budget.reserve(100);
  memory.hasRoom = false;
  budget.whenAvailable(() => done.push('second'), 50);
  memory.resume(false);
  assert.deepEqual([done, memory.bytes], [['first'], 100]);
  for (let i = 0; i < 2; i++) memory.resume();
  assert.deepEqual(done, ['first', 'second']);
  assert.deepEqual(memory.questions, [[false, undefined], ...Array(3).fill([true, 50])]);
});

test('a request that has ended holds no memory, and waits for none', () => {
  for (const hasBegun of [true, false]) {
    const { memory, budget } = setUp();
    let calls = 0;
    memory.hasRoom = false;
    if (hasBegun) budget.whenAvailable(() => calls++);
    budget.close();
    budget.reserve(100);
    budget.whenAvailable(() => calls++);
    assert.deepEqual([calls, memory.accounts.size], [hasBegun ? 2 : 1, 0]);
  }
});

test('a client is stalled only while the member waits for it, and no byte moves', (t) => {
  let nowMs = 0;
  t.mock.method(performance, 'now', () => nowMs);
  const { memory, socket, budget, holder } = setUp();
  budget.reserve(1);
  const isStalledAfter = (changes: Partial<typeof socket>, action = () => {}) => {
    Object.assign(socket, changes);
    nowMs += 1000;
    action();
    return holder().stalledSinceMs() < nowMs;
  };
  const wait = () => {
    memory.hasRoom = false;
    budget.whenAvailable(() => {});
  };
  const steps = [
    ['the first check', false, {}],
    ['a request that does not arrive', true, {}],
    ['a request that arrives', false, { bytesRead: 10 }],
    ['a complete request', false, { isReceiving: false }],
    ['a response that is queued', true, { bytesWritten: 500, writableLength: 500 }],
    ['more memory for a client that does not read', true, {}, () => memory.resume()],
    ['a response that is read', false, { writableLength: 0, isReceiving: true }],
    ['as many bytes in both directions', false, { bytesRead: 20, bytesWritten: 510 }],
    ['a request that waits for memory', false, {}, wait],
    ['a request that has just got its memory', false, {}, () => memory.resume()],
    ['a request that does not use its memory', true, {}],
  ] as const;
  for (const [name, isStalled, changes, action] of steps)
    assert.equal(isStalledAfter(changes, action), isStalled, name);
  holder().disconnect();
  assert.equal(socket.destroyed, true);
});
