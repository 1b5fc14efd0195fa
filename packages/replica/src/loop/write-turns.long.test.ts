import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { ReplicaLimits } from './contract.ts';
import { large, makeWriteTurns, zeros } from './testing/make-write-turns.ts';

test('a small client waits for a fraction of the queue of a greedy client, which keeps the whole rate', () => {
  const { clock, log, startClient } = makeWriteTurns();
  const greedy = startClient(100, large);
  const small = startClient(1, 256);
  clock.advance(1_000);
  assert.ok(Math.max(...small.latenciesMs) < 25, `${Math.max(...small.latenciesMs)} ms`);
  assert.ok((greedy.latenciesMs.at(-1) ?? 0) > 190);
  assert.ok(greedy.bytes > 0.98 * log.bytesPerMs * 1_000);
});

/** Runs only large writes on a member without peers, whose log applies 5 MB in 100 ms. */
function startBulk(options: Partial<ReplicaLimits> = {}) {
  const setup = makeWriteTurns(options);
  setup.log.isAlone = true;
  setup.send({}, 10);
  setup.clock.advance(5);
  let client = setup.startClient(100, large);
  /** A minute of writes would copy 3 GB. */
  const rest = (ms: number) => {
    client.hasStopped = true;
    setup.clock.advance(ms);
    client = setup.startClient(100, large);
  };
  const megabytesAfter = (ms: number) => {
    setup.clock.advance(ms);
    return Math.round(setup.turns.status.windowBytes / 1e6);
  };
  return { ...setup, rest, megabytesAfter };
}

test('large writes get a window of 100 ms, but only within the memory and until another member joins', () => {
  const { log, megabytesAfter } = startBulk();
  assert.equal(megabytesAfter(500), 5);
  log.isAlone = false;
  assert.equal(megabytesAfter(10), 1);
  assert.equal(startBulk({ queuedBytesMax: 32e6 }).megabytesAfter(500), 2);
});

test('a short write, a write without a connection and a waiting read each narrow the window for a minute', () => {
  const { turns, send, rest, megabytesAfter } = startBulk();
  for (const call of [() => send({}, 60_000), () => send(undefined, 10), () => turns.readQueued()]) {
    assert.equal(megabytesAfter(2_000), 5);
    call();
    assert.equal(megabytesAfter(0), 1);
    rest(57_000);
    assert.equal(megabytesAfter(2_000), 1);
  }
});

test('only the first write of a small client waits for a wide window', () => {
  const { clock, startClient } = startBulk();
  clock.advance(500);
  const { latenciesMs } = startClient(1, 256);
  clock.advance(1_000);
  const [firstMs = 0, ...laterMs] = latenciesMs;
  assert.ok(firstMs > 90 && firstMs < 110 && Math.max(...laterMs) < 25, String(latenciesMs));
});

test('requests that are larger than the window overlap, although a small request had a much shorter latency', () => {
  const { clock, log, send, startClient } = makeWriteTurns();
  for (let i = 0; i < 2; i++) {
    send({}, 10);
    clock.advance(5);
  }
  const greedy = startClient(10, zeros.length);
  clock.advance(3_000);
  assert.ok(greedy.bytes > 0.98 * log.bytesPerMs * 3_000);
});

test('connections get equal bytes, whatever the size and the number of their requests', () => {
  const { clock, startClient } = makeWriteTurns();
  const clients = [startClient(100, large), startClient(4, 1_000_000), startClient(300, 8_000)];
  clock.advance(1_000);
  const bytes = clients.map((client) => client.bytes);
  assert.ok(Math.max(...bytes) - Math.min(...bytes) < 2_000_000, String(bytes));
});

test('many connections with one small request each do not starve a large request', () => {
  const { clock, startClient } = makeWriteTurns();
  for (let i = 0; i < 200; i++) startClient(1, 8_000);
  const client = startClient(1, 24_000);
  // Each of the other connections gets as many bytes in 96 ms.
  clock.advance(150);
  assert.ok(client.bytes > 0);
});

test('the window grows until a distant cluster has its whole rate, and shrinks when the latency is short again', () => {
  const { clock, log, turns, startClient } = makeWriteTurns();
  log.bytesPerMs = 20_000;
  const greedy = startClient(100, large);
  clock.advance(500);
  log.latencyMs = 100;
  clock.advance(11_000);
  const before = greedy.bytes;
  clock.advance(20_000);
  assert.ok(greedy.bytes - before > 0.95 * log.bytesPerMs * 20_000);
  // The window's own queue does not count as latency.
  assert.ok(turns.status.windowBytes < 6_000_000, `${turns.status.windowBytes} bytes`);
  log.latencyMs = 2;
  clock.advance(11_000);
  assert.ok(turns.status.windowBytes < 1_000_000, `${turns.status.windowBytes} bytes`);
});
