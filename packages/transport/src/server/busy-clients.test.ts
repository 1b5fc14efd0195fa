import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { concatBytes, emptyBytes, nextBelow, SeededRandom } from '@quorate/base';
import { GrpcStatus } from '../grpc/status.ts';
import { FrameFlag, FrameType, Http2Code } from '../http2/constants.ts';
import {
  cancel,
  frame,
  grpcHeaders,
  headerFrames,
  httpHeaders,
  lastData,
  message,
  openCall,
  unaryRequest,
  word,
} from '../testing/raw-frames.ts';
import { ServerHarness } from '../testing/server-harness.ts';
import { WindowedClient } from '../testing/windowed-client.ts';
import type { StreamCall, UnaryCall } from './calls.ts';
import type { HttpRequest } from './http-fallback.ts';
import type { GrpcServerSettings } from './server-options.ts';

const end = FrameFlag.endHeaders | FrameFlag.endStream;

/**
 * Returns the number of calls that the server has ended with a status. Fails if the server has sent RST_STREAM or
 * GOAWAY.
 */
function completedCalls(client: Pick<WindowedClient, 'received'>): number {
  const bad = client.received.filter((one) => one.type === FrameType.rstStream || one.type === FrameType.goaway);
  assert.deepEqual(bad, []);
  return client.received.filter((one) => one.type === FrameType.headers && (one.flags & end) === end).length;
}

const openPut = (client: WindowedClient, id: number) =>
  client.open(id, grpcHeaders('/t.T/Put'), message(new Uint8Array(50_000)));

describe('long requests that arrive all at once', () => {
  const limits = { receivedBytesMax: 400_000, unfinishedBytesMax: 800_000, connectionWindowBytes: 65_535 };

  /**
   * Connects a client to a server that responds at once. `served` contains the lengths of the served messages.
   * @param bufferBytes the size of the buffer of a proxy between them
   */
  function connect(bufferBytes?: number) {
    const harness = new ServerHarness({ limits });
    const served: number[] = [];
    harness.server.registerUnary('/t.T/Put', (call, bytes) => {
      served.push(bytes.length);
      call.reply(emptyBytes, 0, 0);
    });
    return { harness, client: new WindowedClient(harness, 16_384, bufferBytes), served };
  }

  /** Opens 100 calls to a server that does not respond before `replyToAll` is called. */
  function connectToSlowServer() {
    const harness = new ServerHarness({ limits });
    const pending: UnaryCall[] = [];
    harness.server.registerUnary('/t.T/Put', (call) => pending.push(call));
    const client = new WindowedClient(harness);
    for (let i = 0; i < 100; i++) openPut(client, 2 * i + 1);
    const replyToAll = () => {
      for (const call of pending) {
        call.reply(emptyBytes, 0, 0);
        client.run();
      }
    };
    return { harness, client, pending, replyToAll };
  }

  test('are served one after the other, and afterwards the windows become large again', () => {
    const { harness, client, served } = connect();
    for (let i = 0; i < 200; i++) openPut(client, 2 * i + 1);
    client.run();
    assert.deepEqual([served, client.unsent, completedCalls(client)], [Array(200).fill(50_000), 0, 200]);
    assert.equal(client.windowChanges, 2);
    harness.clock.advance(2000);
    client.run();
    assert.equal(client.windowChanges, 3);
  });

  test('wait while earlier ones are served', () => {
    const { client, pending, replyToAll } = connectToSlowServer();
    client.run();
    assert.ok(pending.length >= 4 && pending.length <= 8, `${pending.length} of 50,000 bytes each`);
    replyToAll();
    assert.deepEqual([pending.length, completedCalls(client)], [100, 100]);
  });

  test('arrive through a proxy whose buffer is filled by waiting ones', () => {
    const { harness, client, served } = connect(65_535);
    const sendPuts = (from: number) => {
      for (let i = from; i < from + 11; i++) openPut(client, 2 * i + 1);
      client.run();
    };
    sendPuts(0);
    assert.ok(served.length < 11, 'the buffer is full of data for which there is no window');
    for (let i = 0; i < 3; i++) {
      harness.clock.advance(100);
      client.run();
    }
    assert.deepEqual([served.length, client.unsent, completedCalls(client)], [11, 0, 11]);
    sendPuts(11);
    assert.equal(served.length, 22, 'the second time nothing has to wait');
  });

  test('are refused if nothing arrives and there is no capacity', () => {
    const { harness, client, served } = connect(65_535);
    for (let i = 0; i < 100; i++) openPut(client, 2 * i + 1);
    client.run();
    for (let i = 0; i < 15; i++) {
      harness.clock.advance(1000);
      client.run();
    }
    const refused = client.received.filter(({ type }) => type === FrameType.rstStream);
    assert.ok(refused.length > 0 && refused.every(({ payload }) => payload[3] === Http2Code.refusedStream));
    assert.deepEqual([served.length + refused.length, client.unsent, harness.stream.closed], [100, 0, false]);
    assert.ok(served.length >= 11, `${served.length} were served`);
  });

  test('are not refused with the others once they are complete', () => {
    const harness = new ServerHarness({ limits: { ...limits, receivedBytesMax: 4000, unfinishedBytesMax: 8000 } });
    const served: number[] = [];
    harness.server.registerUnary('/t.T/Put', (_call, bytes) => served.push(bytes.length));
    const client = new WindowedClient(harness);
    // The server does not respond, so the windows become small.
    client.open(1, grpcHeaders('/t.T/Put'), message(new Uint8Array(3000)));
    client.run();
    /** Sends the first 600 bytes of a request and returns the rest. */
    const start = (id: number, bytes: number) => {
      const body = message(new Uint8Array(bytes));
      harness.feed(openCall(id, '/t.T/Put'));
      harness.feed(frame(FrameType.data, 0, id, body.subarray(0, 600)));
      return body.subarray(600);
    };
    // Stream 3 gets the window for its whole message, but sends no more. Streams 5 and 7 wait.
    start(3, 5000);
    start(5, 5000);
    harness.feed(lastData(7, start(7, 900)));
    for (let i = 0; i < 15; i++) {
      harness.clock.advance(1000);
      client.run();
    }
    const refused = client.received.filter(({ type }) => type === FrameType.rstStream);
    assert.deepEqual([refused.map(({ streamId }) => streamId), served], [[5], [3000, 900]]);
  });

  test('are not refused while the server itself is slow', () => {
    const { harness, client, replyToAll } = connectToSlowServer();
    for (let i = 0; i < 30; i++) {
      client.run();
      harness.clock.advance(1000);
    }
    replyToAll();
    assert.equal(completedCalls(client), 100);
  });

  test('of any length are completed, together with streams and cancelled calls', () => {
    let smallWindowRuns = 0;
    for (let seed = 1; seed <= 12; seed++) {
      const random = new SeededRandom(seed);
      const harness = new ServerHarness({
        limits: { receivedBytesMax: 60_000, unfinishedBytesMax: 300_000, connectionWindowBytes: 65_535 },
      });
      let receivedBytes = 0;
      const waiting: (() => void)[] = [];
      harness.server.registerUnary('/t.T/Put', (call, bytes) => {
        receivedBytes += bytes.length;
        if (nextBelow(random, 2) === 0) call.reply(emptyBytes, 0, 0);
        else waiting.push(() => call.reply(emptyBytes, 0, 0));
      });
      harness.server.registerStream('/t.T/Stream', (call) => {
        call.onMessage((bytes) => {
          receivedBytes += bytes.length;
          if (nextBelow(random, 3) > 0) return;
          call.pause();
          waiting.push(() => call.resume());
        });
        call.onEnd(() => call.end());
      });
      const client = new WindowedClient(harness, 1 + nextBelow(random, 16_384));
      let sentBytes = 0;
      for (let id = 1; id < 150; id += 2) {
        const isStream = nextBelow(random, 3) === 0;
        const lengths = Array.from({ length: isStream ? 1 + nextBelow(random, 4) : 1 }, () =>
          nextBelow(random, 40_000),
        );
        const body = concatBytes(lengths.map((length) => message(new Uint8Array(length))));
        client.open(id, grpcHeaders(isStream ? '/t.T/Stream' : '/t.T/Put'), body);
        for (const length of lengths) sentBytes += length;
        if (nextBelow(random, 2) === 0) client.sendRound();
        if (nextBelow(random, 4) === 0) client.read();
        if (nextBelow(random, 5) === 0) {
          // The call fails while its data is being sent.
          id += 2;
          client.open(id, grpcHeaders('/t.T/None'), message(new Uint8Array(50_000)));
          client.sendRound();
        }
        if (nextBelow(random, 5) > 0) continue;
        // The client sends only one frame of the request before it resets the stream.
        id += 2;
        openPut(client, id);
        client.sendRound();
        client.reset(id);
      }
      client.run();
      for (let next = waiting.shift(); next !== undefined; next = waiting.shift()) {
        next();
        client.run();
      }
      assert.equal(client.unsent, 0, `seed ${seed}: streams are left without a window`);
      assert.equal(receivedBytes, sentBytes, `seed ${seed}`);
      assert.ok(!harness.stream.closed, `seed ${seed}`);
      if (client.windowChanges > 1) smallWindowRuns++;
    }
    assert.ok(smallWindowRuns > 3, `${smallWindowRuns} of 12 needed small windows`);
  });
});

describe('a busy client may often', () => {
  const limits = {
    resetsMax: 50,
    streamErrorsMax: 50,
    pingsMax: 50,
    prioritiesMax: 50,
    windowUpdatesMax: 50,
    unknownFramesMax: 50,
  };
  const count = 2000;

  /** Feeds `frames(id)` for many new streams, and checks that the connection stays open. */
  function feedRepeatedly(
    frames: (id: number, harness: ServerHarness) => Uint8Array,
    settings: GrpcServerSettings = {},
  ) {
    const harness = new ServerHarness({ ...settings, limits: { ...limits, ...settings.limits } });
    harness.server.registerUnary('/t.T/Fail', (call) => call.fail(GrpcStatus.notFound, 'not there'));
    harness.server.registerUnary('/t.T/Hold', () => {});
    harness.server.registerStream('/t.T/Watch', (call) => call.sendHeaders());
    harness.connect();
    for (let i = 0; i < count; i++) {
      harness.feed(frames(2 * i + 1, harness));
      harness.frames();
      assert.ok(!harness.stream.closed, `after ${i}`);
    }
    return harness;
  }

  test('create and cancel watches', () => {
    feedRepeatedly((id, harness) => {
      harness.feed(openCall(id, '/t.T/Watch'));
      harness.clock.advance(1);
      return cancel(id);
    });
  });

  test('cancel calls that took too long', () => {
    const harness = feedRepeatedly((id) => unaryRequest(id, '/t.T/Hold'));
    harness.clock.advance(150);
    harness.feed(concatBytes(Array.from({ length: count }, (_, i) => cancel(2 * i + 1))));
    assert.ok(!harness.stream.closed);
  });

  test('reset a stream that the server has just completed', () => {
    feedRepeatedly((id) => concatBytes([unaryRequest(id, '/t.T/Fail'), cancel(id)]));
  });

  test('send a PING, a PRIORITY and WINDOW_UPDATEs for each call, even if all calls fail', () => {
    const ping = frame(FrameType.ping, 0, 0, new Uint8Array(8));
    feedRepeatedly((id) =>
      concatBytes([
        frame(FrameType.priority, 0, id, new Uint8Array(5)),
        unaryRequest(id, '/t.T/Fail'),
        frame(FrameType.windowUpdate, 0, id, word(5)),
        frame(FrameType.windowUpdate, 0, 0, word(5)),
        ping,
      ]),
    );
  });

  test('send more requests than the server accepts at a time', () => {
    const harness = feedRepeatedly((id) => unaryRequest(id, '/t.T/Hold'), { limits: { streamsMax: 10 } });
    harness.feed(cancel(1));
    harness.feed(unaryRequest(2 * count + 1, '/t.T/Fail'));
    assert.equal(harness.headers()[0]?.['grpc-status'], '5');
  });

  test('continue to send after a call has failed early', () => {
    const harness = new ServerHarness({ limits });
    harness.connect();
    const ids = Array.from({ length: count }, (_, i) => 2 * i + 1);
    harness.feed(concatBytes(ids.map((id) => openCall(id, '/t.T/None'))));
    harness.feed(...ids.map((id) => lastData(id, message(new Uint8Array(9)))));
    assert.equal(harness.headers().length, count);
    assert.ok(!harness.stream.closed);
  });

  test('use the connection window again after such calls', () => {
    const harness = new ServerHarness({ limits: { connectionWindowBytes: 65_535 } });
    harness.server.registerUnary('/t.T/Echo', (call, bytes) => call.reply(bytes, 0, bytes.length));
    const client = new WindowedClient(harness);
    for (let id = 1; id < 200; id += 2) {
      client.open(id, grpcHeaders('/t.T/None'), message(new Uint8Array(20_000)));
      // The client has not yet read that the call has ended.
      client.sendRound();
      client.read();
    }
    client.open(201, grpcHeaders('/t.T/Echo'), message(new Uint8Array(20_000)));
    client.run();
    client.read();
    const echoed = client.received.filter((one) => one.type === FrameType.data);
    assert.deepEqual([client.unsent, echoed.length > 0], [0, true]);
  });

  test('send large metadata in many frames, with space around values', () => {
    const harness = new ServerHarness();
    const values: string[] = [];
    harness.server.registerUnary('/t.T/Get', (call) => {
      values.push(call.metadata.get('x-large') as string, call.metadata.get('x-space') as string);
      call.reply(emptyBytes, 0, 0);
    });
    harness.connect();
    const value = 'v'.repeat(1_000_000);
    const block = grpcHeaders('/t.T/Get', [
      ['x-large', value],
      ['x-space', ' a '],
    ]);
    const request = lastData(1, message(emptyBytes));
    harness.feed(headerFrames(0, 1, block), request);
    assert.deepEqual(harness.headers()[1], { 'grpc-status': '0' });
    assert.deepEqual(values, [value, ' a ']);
  });

  test('read slowly, as long as it reads at all', () => {
    const harness = new ServerHarness({ limits: { stallMs: 10_000 } });
    harness.server.registerUnary('/t.T/Get', (call) => call.reply(new Uint8Array(1000), 0, 1000));
    harness.connect(true, [4, 0]);
    for (let id = 1; id < 100; id += 2) harness.feed(unaryRequest(id, '/t.T/Get'));
    for (let id = 1; id < 100; id += 2) {
      harness.clock.advance(5000);
      harness.feed(frame(FrameType.windowUpdate, 0, id, word(1005)));
    }
    assert.ok(!harness.stream.closed);
    assert.equal(completedCalls({ received: harness.frames() }), 50);
  });

  test('send slowly, as long as it sends at all', () => {
    const harness = new ServerHarness({ limits: { unaryReceiveMs: 10_000 } });
    harness.server.registerUnary('/t.T/Put', (call) => call.reply(emptyBytes, 0, 0));
    harness.connect();
    const body = message(new Uint8Array(1000));
    const ids = Array.from({ length: 20 }, (_, i) => 2 * i + 1);
    for (const id of ids) {
      harness.feed(openCall(id, '/t.T/Put'));
      harness.feed(frame(FrameType.data, 0, id, body.subarray(0, 500)));
    }
    for (const id of ids) {
      harness.clock.advance(5000);
      harness.feed(lastData(id, body.subarray(500)));
    }
    assert.equal(completedCalls({ received: harness.frames() }), 20);
  });
});

describe('the cost of each frame does not grow with the buffered data', () => {
  const count = 30_000;
  const parts = Array.from({ length: count }, (_, i) =>
    frame(FrameType.data, 0, 1, message(new Uint8Array(12).fill(i))),
  );
  /** If each frame caused a copy of the buffered data, the test would take seconds. */
  const cpuMsMax = 1000;

  function cpuMsOf(run: () => void): number {
    const before = process.cpuUsage();
    run();
    return process.cpuUsage(before).user / 1000;
  }

  test('of a paused stream call', () => {
    const harness = new ServerHarness();
    const calls: StreamCall[] = [];
    let received = 0;
    harness.server.registerStream('/t.T/Watch', (call) => {
      calls.push(call);
      call.pause();
      call.onMessage((bytes) => {
        assert.equal(bytes[0], received++ & 0xff);
        call.pause();
      });
    });
    harness.connect().feed(openCall(1, '/t.T/Watch'));
    const spentMs = cpuMsOf(() => {
      for (const part of parts) harness.feed(part);
      while (received < count) calls[0]?.resume();
    });
    assert.ok(spentMs < cpuMsMax, `${spentMs} ms`);
  });

  test('of a paused HTTP request', () => {
    const harness = new ServerHarness();
    const requests: HttpRequest[] = [];
    let received = 0;
    harness.connect(true, [], (request) => {
      requests.push(request);
      request.pause();
      request.onData((chunk) => {
        received += chunk.length;
      });
    });
    const block = httpHeaders('POST', '/', [[':authority', 'test']]);
    harness.feed(frame(FrameType.headers, FrameFlag.endHeaders, 1, block));
    const spentMs = cpuMsOf(() => {
      for (const part of parts) harness.feed(part);
      requests[0]?.resume();
    });
    assert.equal(received, concatBytes(parts).length - 9 * count);
    assert.ok(spentMs < cpuMsMax, `${spentMs} ms`);
  });
});
