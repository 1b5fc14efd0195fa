import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { FailureName } from './outcomes.ts';
import { electionMs, large, makeWriteTurns, requestTimeoutMs, zeros } from './testing/make-write-turns.ts';

test('the window also grows if each result takes longer than an election timeout', () => {
  const { clock, log, turns, startClient } = makeWriteTurns();
  log.latencyMs = 1.2 * electionMs;
  startClient(30, large);
  for (let ticks = 0; ticks < 90; ticks++) {
    clock.advance(100);
    turns.tick(clock.nowMs());
  }
  assert.equal(turns.status.delayedRequests, 0);
});

test('a small request overtakes those of other connections, but never those of its own', () => {
  const { clock, results, send } = makeWriteTurns({ windowBytesMin: large });
  const greedy = {};
  for (const label of [1, 2, 3]) send(greedy, large, label);
  send(greedy, 10, 4);
  send({}, 5_000, 5);
  send({}, 10, 6);
  send(undefined, large, 7);
  clock.advance(100);
  assert.deepEqual(results, [1, 6, 7, 5, 2, 3, 4]);
});

test('a delayed request keeps its content and its length in a buffer that a longer request has used', () => {
  const { clock, log, results, send } = makeWriteTurns({ windowBytesMin: 1 });
  [log.bytesPerMs, log.latencyMs] = [1, 0];
  const connection = {};
  send(connection, 10, 1);
  send(connection, 20_000, 2);
  clock.advance(10);
  send(connection, 19_000, 3);
  clock.advance(39_000);
  assert.deepEqual([results, log.busyUntilMs], [[1, 2, 3], 39_010]);
});

test('small requests exceed a full window only by a limited amount', () => {
  const { turns, send } = makeWriteTurns({ windowBytesMin: 64_000 });
  send({}, large);
  for (let i = 0; i < 20; i++) send({}, 1_000);
  assert.equal(turns.status.delayedRequests, 12);
});

test('requests beyond the limits of the queue fail as overloaded', () => {
  for (const limit of [{ delayedRequestsMax: 2 }, { delayedBytesMax: 2 * large }]) {
    const { clock, results, send } = makeWriteTurns({ windowBytesMin: 1, ...limit });
    for (const label of [1, 2, 3, 4]) send({}, large, label);
    clock.advance(100);
    assert.deepEqual(results, ['overloaded', 1, 2, 3]);
  }
});

test('lost proposals free the window after an election timeout, a change of the leader, or a later result', () => {
  for (const event of ['timeout', 'leader', 'result']) {
    const { clock, log, turns, results, send } = makeWriteTurns({ windowBytesMin: large });
    log.isLosing = true;
    for (const label of [1, 2]) send({}, large, label);
    log.isLosing = false;
    clock.advance(electionMs - 1);
    turns.tick(clock.nowMs());
    assert.equal(turns.status.delayedRequests, 1);
    if (event === 'timeout') clock.advance(1);
    else if (event === 'leader') turns.leaderChanged();
    else send({}, 10, 3);
    turns.tick(clock.nowMs());
    clock.advance(100);
    assert.equal(results.at(-1), 2, event);
  }
});

test('a delayed request fails at its timeout or at the stop, and is never proposed', () => {
  const { clock, log, turns, results, send } = makeWriteTurns({ windowBytesMin: 1, electionMs: Infinity });
  const connection = {};
  log.latencyMs = 2 * requestTimeoutMs;
  for (const label of [1, 2]) send(connection, large, label);
  send({}, large, 3);
  clock.advance(1);
  send(connection, large, 4);
  clock.advance(requestTimeoutMs - 1);
  turns.tick(clock.nowMs());
  assert.deepEqual(results.splice(0), ['notProposed', 'notProposed']);
  log.latencyMs = 1;
  clock.advance(2 * requestTimeoutMs);
  assert.deepEqual(results.splice(0), [1, 4]);
  for (const label of [5, 6]) send(connection, large, label);
  turns.stop();
  send(connection, large, 7);
  assert.deepEqual(results, ['stopped', 'stopped', 'stopped']);
  assert.deepEqual([turns.status.delayedRequests, turns.status.delayedBytes], [0, 0]);
});

test('a request that takes long to apply fills the window, and a full queue still takes a small request', () => {
  const { turns } = makeWriteTurns({ delayedBytesMax: 1000 });
  const failures: string[] = [];
  const send = (connection: string, bytes: number, extraBytes: number) => {
    const call = { applied() {}, failed: () => failures.push(connection) };
    turns.addFairly(connection, 4, zeros.subarray(0, bytes), call, undefined, extraBytes);
  };
  for (let i = 0; i < 4; i++) send('greedy', 500, 10_000_000);
  send('other', 500, 100_000);
  assert.deepEqual([turns.status.delayedRequests, turns.status.delayedBytes, failures], [3, 1500, ['greedy']]);
});

test('the waiting calls and the queued bytes are limited, but one request may exceed the bytes', () => {
  for (const [limit, expected] of [
    [{ waitingCallsMax: 2 }, ['overloaded', 1, 2]],
    [{ queuedBytesMax: 500 }, ['overloaded', 'overloaded', 1]],
  ] as const) {
    const { clock, log, results, send } = makeWriteTurns(limit);
    log.hasLeader = false;
    for (const label of [1, 2, 3]) send(undefined, 900, label);
    clock.advance(100);
    assert.deepEqual(results, expected);
  }
});

test('a request that is cancelled while it waits for its turn is never proposed', () => {
  const { clock, turns, results, send } = makeWriteTurns({ windowBytesMin: 1 });
  send({}, large, 1);
  const call = {
    isCancelled: false,
    applied: assert.fail as () => void,
    failed: (failure: FailureName) => results.push(failure),
  };
  turns.addFairly({}, 4, zeros.subarray(0, large), call);
  call.isCancelled = true;
  clock.advance(100);
  assert.deepEqual(results, [1, 'notProposed']);
});
