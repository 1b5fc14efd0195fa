import assert from 'node:assert/strict';
import { test } from 'node:test';
import { emptyBytes } from '@quorate/base';
import { FrameType, Http2Code } from '../http2/constants.ts';
import { BlockingProxy } from '../testing/blocking-proxy.ts';
import { grpcHeaders, message } from '../testing/raw-frames.ts';
import { ServerHarness } from '../testing/server-harness.ts';
import { WindowedClient } from '../testing/windowed-client.ts';
import type { UnaryCall } from './calls.ts';
import { unlimitedMemory } from './shared-memory.ts';

const putBytes = 200_000;
/** A connection has capacity for two puts, and a proxy can borrow the memory for twenty. */
const limited = { waitBytes: 2.5 * putBytes, fullBytes: 25 * putBytes };

function start(backendCount: number, requestMemory = limited) {
  const limits = { streamWindowBytes: 16_384, receivedBytesMax: limited.waitBytes };
  const harness = new ServerHarness({ requestMemory, limits });
  const proxy = new BlockingProxy(harness, backendCount);
  const server = { served: 0, peakBytes: 0, heldCalls: undefined as UnaryCall[] | undefined };
  harness.server.registerUnary('/t.T/Put', (call, { length }) => {
    if (length >= putBytes) server.served++;
    server.peakBytes = Math.max(server.peakBytes, harness.server.requestMemory.bytes);
    if (server.heldCalls === undefined) call.reply(emptyBytes, 0, 0);
    else server.heldCalls.push(call);
  });
  /** Lets the time pass. `step` runs every 10 ms. */
  const runFor = (durationMs: number, step = () => proxy.run()) => {
    for (let ms = 0; ms < durationMs; ms += 10) {
      step();
      harness.clock.advance(10);
    }
  };
  const resetCodes = () =>
    proxy.backends
      .flatMap(({ received }) => received)
      .filter(({ type }) => type === FrameType.rstStream || type === FrameType.goaway)
      .map(({ payload }) => payload[3]);
  return { harness, proxy, server, runFor, resetCodes };
}

for (const [name, memory] of Object.entries({ with: limited, without: unlimitedMemory })) {
  test(`long requests that block a proxy arrive after one short delay, ${name} a memory limit`, () => {
    const { harness, proxy, server, runFor, resetCodes } = start(1, memory);
    proxy.addClient(18, putBytes);
    proxy.run();
    assert.equal(server.served, 0, 'the proxy is blocked');
    runFor(300);
    assert.equal(server.served, 18);
    proxy.addClient(18, putBytes);
    proxy.run();
    assert.deepEqual([server.served, resetCodes(), harness.server.requestMemory.borrowedBytes], [36, [], 0]);
  });
}

test('a request that waits on one connection of a proxy does not block those on its other connections', () => {
  const { proxy, server, runFor, resetCodes } = start(9);
  proxy.addClient(9, 2 * putBytes, (call) => call);
  runFor(1000);
  assert.deepEqual([server.served, resetCodes()], [9, []]);
});

test('the clients of a proxy take turns if their requests do not fit together', () => {
  const { proxy, server, runFor, resetCodes } = start(4);
  for (let client = 0; client < 4; client++) proxy.addClient(9, putBytes, () => client);
  runFor(500);
  assert.deepEqual([server.served, resetCodes()], [36, []]);
  assert.ok(server.peakBytes <= limited.fullBytes, `${server.peakBytes} bytes`);
});

test('the requests of one client that cannot fit are refused after a second, and the others arrive', () => {
  const { harness, proxy, server, runFor, resetCodes } = start(1);
  proxy.addClient(60, putBytes);
  runFor(1000);
  assert.deepEqual(resetCodes(), []);
  runFor(400);
  assert.deepEqual([server.served, resetCodes()], [20, Array(40).fill(Http2Code.refusedStream)]);
  assert.deepEqual([proxy.isIdle, harness.server.requestMemory.bytes], [true, 0]);
});

test('the requests of a proxy are not refused while the server itself is slow', () => {
  const { proxy, server, runFor, resetCodes } = start(1);
  const heldCalls: UnaryCall[] = [];
  server.heldCalls = heldCalls;
  proxy.addClient(15, putBytes);
  runFor(300);
  proxy.addClient(15, putBytes);
  runFor(5000);
  server.heldCalls = undefined;
  for (const call of heldCalls) call.reply(emptyBytes, 0, 0);
  proxy.run();
  assert.deepEqual([heldCalls.length, server.served, resetCodes()], [15, 30, []]);
});

test('a client of a proxy that waits for another one gets a refusal before it would be disconnected', () => {
  const { proxy, server, runFor, resetCodes } = start(2);
  server.heldCalls = [];
  proxy.addClient(1, putBytes, () => 1);
  proxy.run();
  server.heldCalls = undefined;
  proxy.addClient(20, putBytes);
  runFor(7000);
  assert.deepEqual([server.served, resetCodes()], [1, []]);
  runFor(2000);
  assert.deepEqual([server.served, resetCodes()], [20, [Http2Code.refusedStream]]);
});

test('the short requests of other clients do not hide that a client of a proxy is blocked', () => {
  const { proxy, server, runFor } = start(1);
  proxy.addClient(18, putBytes);
  runFor(300, () => {
    proxy.run();
    proxy.addClient(1, 5000);
  });
  assert.equal(server.served, 18);
});

test('a fast client passes while the requests of a proxy hold all that they can borrow', () => {
  const { harness, proxy, server, runFor } = start(1);
  server.heldCalls = [];
  proxy.addClient(20, putBytes);
  runFor(300);
  const client = new WindowedClient(harness);
  client.read();
  // The first request keeps the one reservation that is always available.
  for (const id of [1, 3]) {
    client.open(id, grpcHeaders('/t.T/Put'), message(new Uint8Array(putBytes)));
    client.run();
  }
  assert.equal(server.served, 22);
});

test('a client that pauses is not taken for a proxy', () => {
  const { harness, server } = start(0);
  const client = new WindowedClient(harness);
  client.read();
  for (let id = 1; id < 40; id += 2) client.open(id, grpcHeaders('/t.T/Put'), message(new Uint8Array(putBytes)));
  do {
    harness.clock.advance(2000);
    client.read();
  } while (client.sendRound());
  client.run();
  assert.equal(server.served, 20);
  assert.ok(server.peakBytes < 5 * putBytes, `${server.peakBytes} bytes`);
});
