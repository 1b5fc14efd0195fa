import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { concatBytes, type Metrics, nextBelow, noMetrics, SeededRandom } from '@quorate/base';
import { GrpcStatus } from '../grpc/status.ts';
import { FrameFlag, FrameType, Http2Code } from '../http2/constants.ts';
import {
  cancel,
  clientPreface,
  frame,
  grpcHeaders,
  headerBlock,
  headersFrame,
  httpHeaders,
  lastData,
  message,
  noPayload,
  openCall,
  type RawFrame,
  unaryRequest,
  word,
} from '../testing/raw-frames.ts';
import { ServerHarness, startWatches } from '../testing/server-harness.ts';
import type { StreamCall } from './calls.ts';
import type { HttpRequest, HttpResponse } from './http-fallback.ts';
import type { GrpcServerSettings, UnaryStats } from './server-options.ts';

const payloadOf = (one: RawFrame | undefined) => Buffer.from(one?.payload ?? []);

describe('the server', () => {
  test('first sends SETTINGS and extends the connection window', () => {
    const harness = new ServerHarness({ limits: { streamsMax: 7 } });
    harness.connect(false);
    const [settings, window] = harness.frames();
    assert.equal(settings?.type, FrameType.settings);
    assert.equal(payloadOf(settings).toString('hex'), '000300000007' + '000400080000' + '000601000000');
    assert.deepEqual([window?.type, payloadOf(window).readUInt32BE()], [8, 1_048_576 - 65_535]);
  });

  test('sends a unary response as three frames in one write, with constant header blocks from the second response on', () => {
    const harness = ServerHarness.start();
    const blocks: string[] = [];
    for (const id of [1, 3, 5]) {
      harness.feed(unaryRequest(id, '/t.T/Echo', new Uint8Array([7, 8])));
      const writes = harness.stream.writes;
      const frames = harness.frames();
      assert.equal(harness.stream.writes, writes + 1);
      const heads = frames.map((one) => `type ${one.type} flags ${one.flags} stream ${one.streamId}`);
      assert.deepEqual(heads, [
        `type 1 flags 4 stream ${id}`,
        `type 0 flags 0 stream ${id}`,
        `type 1 flags 5 stream ${id}`,
      ]);
      assert.equal(payloadOf(frames[1]).toString('hex'), '00000000020708');
      blocks.push(`${payloadOf(frames[0]).toString('hex')} ${payloadOf(frames[2]).toString('hex')}`);
    }
    assert.deepEqual(blocks.slice(1), ['88bf be', '88bf be']);
  });

  test('sends header blocks that decode with the default table and without a table', () => {
    for (const [name, settings] of [
      ['the default table', []],
      ['no table', [1, 0]],
      ['a table of 100 bytes', [1, 100]],
    ] as const) {
      const harness = ServerHarness.start({}, settings);
      for (const id of [1, 3, 5]) {
        harness.feed(unaryRequest(id, '/t.T/Echo'));
        assert.deepEqual(
          harness.headers(),
          [{ ':status': '200', 'content-type': 'application/grpc' }, { 'grpc-status': '0' }],
          name,
        );
      }
    }
  });

  test('stops using the HPACK table when the client disables it', () => {
    const harness = ServerHarness.start();
    harness.feed(unaryRequest(1, '/t.T/Echo'));
    harness.headers();
    harness.feed(frame(FrameType.settings, 0, 0, concatBytes([new Uint8Array([0, 1]), word(0)])));
    harness.feed(unaryRequest(3, '/t.T/Echo'));
    const frames = harness.framesOf(FrameType.headers);
    assert.equal(frames[0]?.payload[0], 0x20, 'announces size 0');
    harness.feed(unaryRequest(5, '/t.T/Echo'));
    assert.equal(harness.headers().length, 2);
  });

  test('sends all responses of a turn in one write', () => {
    const harness = ServerHarness.start();
    for (let id = 1; id < 200; id += 2) harness.feed(unaryRequest(id, '/t.T/Hold'));
    harness.clock.settle();
    const writes = harness.stream.writes;
    for (const call of harness.pending) call.reply(noPayload, 0, 0);
    assert.equal(harness.stream.writes, writes);
    assert.equal(harness.frames().length, 300);
    assert.equal(harness.stream.writes, writes + 1);
    harness.server.flush();
  });

  test('reports a slow call and its duration when its response is sent', () => {
    const reported: UnaryStats[] = [];
    const harness = ServerHarness.start({ slowUnary: { ms: 100, answered: (stats) => reported.push(stats) } });
    const calls = harness.pending;
    harness.feed(...[1, 3, 5].map((id) => unaryRequest(id, '/t.T/Hold')));
    harness.clock.advance(100);
    calls[0]?.reply(new Uint8Array(7), 0, 7);
    assert.deepEqual(reported, []);
    harness.clock.advance(1);
    calls[1]?.replyChunks([new Uint8Array(3), new Uint8Array(4)]);
    calls[2]?.fail(GrpcStatus.notFound, 'no');
    assert.deepEqual(reported, []);
    harness.server.flush();
    const stats = { path: '/t.T/Hold', tookMs: 101, requestBytes: 0 };
    const address = calls[0]?.peer.address as string;
    const startedWallMs = harness.clock.wallMs() - 101;
    assert.deepEqual(reported, [
      { ...stats, address, startedWallMs, responseBytes: 7 },
      { ...stats, address, startedWallMs, responseBytes: 0 },
    ]);
  });

  test('accepts one response per call, and none after the client has disconnected', () => {
    const harness = ServerHarness.start();
    harness.feed(...[1, 3, 5].map((id) => unaryRequest(id, '/t.T/Hold')));
    const calls = harness.pending;
    let cancelled = 0;
    for (const call of calls) call.onCancel(() => cancelled++);
    calls[0]?.reply(noPayload, 0, 0);
    calls[0]?.fail(GrpcStatus.notFound, 'too late');
    harness.feed(cancel(3));
    assert.equal(cancelled, 1);
    assert.equal(calls[1]?.cancelled, true);
    calls[1]?.reply(noPayload, 0, 0);
    assert.deepEqual(new Set(harness.frames().map((one) => one.streamId)), new Set([1]));
    harness.stream.close();
    assert.equal(cancelled, 2);
    calls[2]?.reply(noPayload, 0, 0);
    assert.equal(harness.frames().length, 0);
    calls[2]?.onCancel(() => cancelled++);
    assert.equal(cancelled, 3, 'a late callback runs at once');
  });
});

describe('the server rejects', () => {
  const unimplemented = (text: string) => ({ 'grpc-status': '12', 'grpc-message': text });
  const cases: [string, readonly (readonly [string, string])[], Record<string, string>][] = [
    ['an unknown method', [[':path', '/t.T/Nope']], unimplemented('unknown method Nope for service t.T')],
    ['an unknown service', [[':path', '/t.U/Echo']], unimplemented('unknown service t.U')],
    ['a malformed method', [[':path', '/nothing']], unimplemented('malformed method name: "/nothing"')],
    ['another method than POST', [[':method', 'PUT']], { ':status': '405', 'grpc-status': '13' }],
    ['a content type that is not gRPC', [['content-type', 'application/grpcish']], { ':status': '415' }],
    ['no authority', [[':authority', '']], { ':status': '400', 'grpc-status': '13' }],
    ['a malformed timeout', [['grpc-timeout', '5x']], { ':status': '400', 'grpc-status': '13' }],
    ['an unknown encoding', [['grpc-encoding', 'snappy']], { 'grpc-status': '12', 'grpc-accept-encoding': 'identity' }],
  ];
  for (const [name, changes, expected] of cases) {
    test(name, () => {
      const fields = new Map([
        [':method', 'POST'],
        [':scheme', 'http'],
        [':path', '/t.T/Echo'],
        [':authority', 'test'],
        ['content-type', 'application/grpc'],
        ...changes,
      ]);
      const harness = ServerHarness.start();
      harness.feed(headersFrame(1, headerBlock([...fields])));
      const [response] = harness.headers();
      for (const [key, value] of Object.entries(expected)) assert.equal(response?.[key], value, key);
      // The server ignores the data that the client has sent before it received the response.
      harness.feed(lastData(1, message(noPayload)));
      assert.equal(harness.frames().length, 0);
    });
  }

  test('a request with several host headers, but not one with a single host header instead of :authority', () => {
    for (const [hosts, status] of [
      [['a'], undefined],
      [['a', 'a'], '13'],
    ] as const) {
      const harness = ServerHarness.start();
      const hostFields = hosts.map((host) => ['host', host] as const);
      const block = httpHeaders('POST', '/t.T/Echo', [['content-type', 'application/grpc'], ...hostFields]);
      harness.feed(headersFrame(1, block));
      assert.equal(harness.headers()[0]?.['grpc-status'], status);
      assert.ok(!harness.stream.closed);
    }
  });

  test('a compressed message without an encoding', () => {
    const harness = ServerHarness.start();
    harness.feed(openCall(1, '/t.T/Echo'));
    harness.feed(lastData(1, message(new Uint8Array(4), 1)));
    assert.equal(harness.headers()[0]?.['grpc-message'], 'grpc: compressed flag set with identity or empty encoding');
  });

  test('a unary request without a message', () => {
    const harness = ServerHarness.start();
    harness.feed(headersFrame(1, grpcHeaders('/t.T/Echo'), true));
    assert.equal(harness.headers()[0]?.['grpc-status'], '13');
  });
});

describe('deadlines', () => {
  test('a unary call ends with status 4 and is cancelled', () => {
    const harness = ServerHarness.start();
    const nowMs = harness.clock.nowMs();
    harness.feed(headersFrame(1, grpcHeaders('/t.T/Hold', [['grpc-timeout', '100m']])));
    harness.feed(lastData(1, message(noPayload)));
    const [call] = harness.pending;
    let cancelled = 0;
    call?.onCancel(() => cancelled++);
    assert.equal(call?.deadlineMs, nowMs + 100);
    harness.clock.advance(99);
    assert.equal(harness.frames().length, 0);
    harness.clock.advance(2);
    assert.deepEqual([harness.headers()[0]?.['grpc-status'], cancelled], ['4', 1]);
  });

  test('a stream with queued data is reset', () => {
    const harness = new ServerHarness();
    harness.server.registerStream('/t.T/Watch', (call) => call.write(new Uint8Array(100)));
    harness.connect(true, [4, 10]);
    harness.feed(headersFrame(1, grpcHeaders('/t.T/Watch', [['grpc-timeout', '1S']])));
    harness.clock.advance(1001);
    const reset = harness.framesOf(FrameType.rstStream)[0];
    assert.equal(reset?.payload[3], Http2Code.cancel);
  });
});

describe('streams', () => {
  test('a call with an invalid message is cancelled, so that its handler releases its resources', () => {
    const tooLarge = message(new Uint8Array(11));
    const badPrefix = Uint8Array.of(7, 0, 0, 0, 0);
    const cutShort = tooLarge.subarray(0, 3);
    for (const [name, bytes, ends] of [
      ['a message above the limit', tooLarge, false],
      ['an invalid prefix', badPrefix, false],
      ['an incomplete prefix', cutShort, true],
    ] as const) {
      const harness = ServerHarness.start({ limits: { messageBytesMax: 10 } });
      let notified = 0;
      harness.server.registerStream('/t.T/Talk', (call) => {
        call.onMessage(() => {});
        call.onCancel(() => notified++);
      });
      harness.feed(openCall(1, '/t.T/Talk'));
      harness.feed(frame(FrameType.data, ends ? FrameFlag.endStream : 0, 1, bytes));
      assert.equal(notified, 1, name);
    }
  });

  function watch(settings: GrpcServerSettings = {}, peerSettings: readonly number[] = []): [ServerHarness, StreamCall] {
    const [harness, calls] = startWatches(1, settings, peerSettings);
    return [harness, calls[0] as StreamCall];
  }

  test('write returns false above the high-water mark, and onDrain follows when the window opens', () => {
    const [harness, call] = watch({ streamHighWaterBytes: 1000 }, [4, 100]);
    let drained = 0;
    call.onDrain(() => drained++);
    assert.equal(call.write(new Uint8Array(700)), true);
    assert.equal(call.write(new Uint8Array(700)), false);
    assert.equal(call.queuedBytes, 1310);
    harness.feed(frame(FrameType.windowUpdate, 0, 1, word(500)));
    assert.deepEqual([drained, call.queuedBytes], [0, 810]);
    harness.feed(frame(FrameType.windowUpdate, 0, 1, word(500)));
    assert.deepEqual([drained, call.queuedBytes], [1, 310]);
    call.end();
    harness.feed(frame(FrameType.windowUpdate, 0, 1, word(500)));
    const frames = harness.frames();
    const data = concatBytes(frames.filter((one) => one.type === FrameType.data).map((one) => one.payload));
    assert.equal(data.length, 1410);
    const [last, reset] = frames.slice(-2);
    assert.deepEqual([last?.type, (last?.flags ?? 0) & 1, reset?.type], [FrameType.headers, 1, FrameType.rstStream]);
  });

  test('streams share the connection window in turns', () => {
    const [harness, calls] = startWatches(3, {}, [4, 10_000_000]);
    for (const call of calls) call.writeChunks([new Uint8Array(300_000)]);
    harness.frames();
    harness.feed(frame(FrameType.windowUpdate, 0, 0, word(200_000)));
    const sent = new Map<number, number>();
    for (const one of harness.framesOf(FrameType.data)) {
      sent.set(one.streamId, (sent.get(one.streamId) ?? 0) + one.payload.length);
    }
    const sentBytes = [...sent.values()].reduce((a, b) => a + b, 0);
    assert.equal(sentBytes, 200_000);
    for (const id of [1, 3, 5]) assert.ok((sent.get(id) ?? 0) > 40_000, `stream ${id}: ${sent.get(id)}`);
  });

  test('pause stops the delivery of messages and the window updates', () => {
    const [harness, call] = watch({ limits: { streamWindowBytes: 65_535 } });
    const seen: number[] = [];
    call.onMessage((bytes) => {
      seen.push(bytes[0] as number);
      if (bytes[0] === 1) call.pause();
    });
    let ends = 0;
    call.onEnd(() => ends++);
    const body = (value: number) => message(new Uint8Array(15_000).fill(value));
    for (const value of [1, 2, 3]) harness.feed(frame(FrameType.data, 0, 1, body(value)));
    harness.feed(lastData(1, body(4)));
    assert.deepEqual([seen, ends], [[1], 0]);
    assert.equal(harness.framesOf(FrameType.windowUpdate).length, 0);
    call.resume();
    harness.clock.settle();
    assert.deepEqual([seen, ends], [[1, 2, 3, 4], 1]);
  });

  test('buffered messages are delivered in parts, and another pause takes effect between them', () => {
    const [harness, call] = watch();
    let seen = 0;
    call.onMessage(() => seen++);
    call.pause();
    const count = 20_000;
    const some = concatBytes(Array.from({ length: count / 10 }, () => message(new Uint8Array(1))));
    for (let i = 0; i < 10; i++) harness.feed(frame(FrameType.data, 0, 1, some));
    call.resume();
    assert.ok(seen > 0 && seen < count / 2, `${seen}`);
    const before = seen;
    call.pause();
    harness.clock.settle();
    assert.equal(seen, before);
    call.resume();
    harness.feed(lastData(1, message(new Uint8Array(1))));
    harness.clock.settle();
    assert.equal(seen, count + 1);
  });

  test('resume extends the window for the data that was read', () => {
    const [harness, call] = watch({ limits: { streamWindowBytes: 65_535 } });
    call.pause();
    for (let i = 0; i < 4; i++) harness.feed(frame(FrameType.data, 0, 1, message(new Uint8Array(15_000))));
    harness.frames();
    call.resume();
    const update = harness.framesOf(FrameType.windowUpdate)[0];
    assert.deepEqual([update?.streamId, payloadOf(update).readUInt32BE()], [1, 60_020]);
  });

  test('a long-lived stream survives thousands of short ones', () => {
    const [harness, call] = watch();
    for (let id = 3; id < 9000; id += 2) harness.feed(unaryRequest(id, '/t.T/Echo'));
    harness.frames();
    let seen = 0;
    call.onMessage(() => seen++);
    harness.feed(frame(FrameType.data, 0, 1, message(noPayload)));
    assert.equal(seen, 1);
    call.end();
    assert.equal(harness.framesOf(FrameType.headers).length, 2);
  });
});

describe('draining', () => {
  test('the server sends two GOAWAYs around a ping, and closes the connection after the last call', () => {
    const harness = ServerHarness.start();
    harness.feed(unaryRequest(1, '/t.T/Hold'));
    void harness.server.drain(60_000);
    const [first, ping] = harness.frames();
    assert.deepEqual([first?.type, payloadOf(first).readUInt32BE()], [FrameType.goaway, 0x7fff_ffff]);
    harness.feed(unaryRequest(3, '/t.T/Hold'));
    assert.equal(harness.pending.length, 2, 'the server still serves a request that crosses the first GOAWAY');
    harness.feed(frame(FrameType.ping, FrameFlag.ack, 0, ping?.payload));
    assert.equal(harness.goaway()?.lastStreamId, 3);
    harness.feed(unaryRequest(5, '/t.T/Hold'));
    assert.equal(harness.pending.length, 2);
    for (const call of harness.pending) call.reply(noPayload, 0, 0);
    assert.equal(harness.framesOf(FrameType.headers).length, 4);
    assert.ok(harness.stream.ended);
  });

  test('after a last response, the drain waits until the client has closed the connection', async () => {
    const harness = ServerHarness.start();
    harness.feed(unaryRequest(1, '/t.T/Hold'));
    const drained = harness.server.drain(60_000).then(() => harness.server.close());
    harness.feed(frame(FrameType.ping, FrameFlag.ack, 0, harness.frames()[1]?.payload));
    for (const call of harness.pending) call.reply(noPayload, 0, 0);
    assert.equal(harness.framesOf(FrameType.headers).length, 2);
    await new Promise(setImmediate);
    assert.deepEqual([harness.stream.ended, harness.stream.destroyed], [true, false]);
    harness.clock.advance(3000);
    await drained;
  });

  test('calls that do not end are cancelled after the timeout', async () => {
    const harness = ServerHarness.start();
    harness.feed(unaryRequest(1, '/t.T/Hold'));
    const drained = harness.server.drain(5000);
    harness.clock.advance(5001);
    await drained;
    assert.ok(harness.stream.destroyed);
  });
});

test('the fallback serves requests that are not gRPC', () => {
  const harness = new ServerHarness();
  harness.connect(true, [], (request, response) => {
    let length = 0;
    request.onData((chunk) => {
      length += chunk.length;
    });
    request.onEnd(() => {
      const text = `${request.method} ${request.path} ${request.headers.get('x-a') ?? '-'} ${length}`;
      response.send(207, [['content-type', 'text/plain']], Buffer.from(text));
    });
  });
  const fields = (method: string) => httpHeaders(method, '/health?x=1', [['x-a', 'b']]);
  harness.feed(headersFrame(1, fields('POST')));
  harness.feed(lastData(1, new Uint8Array(9)));
  let frames = harness.frames();
  assert.equal(payloadOf(frames[1]).toString(), 'POST /health?x=1 b 9');
  harness.feed(headersFrame(3, fields('HEAD'), true));
  frames = harness.frames();
  assert.deepEqual([frames.length, (frames[0]?.flags ?? 0) & 1], [1, 1]);
});

test('metrics have labels for method, type and code', () => {
  const counts = new Map<string, number>();
  const metrics: Metrics = {
    ...noMetrics,
    counter: (name, _help, labels) => ({
      add(amount) {
        const key = [name, ...Object.values(labels ?? {})].join(' ');
        counts.set(key, (counts.get(key) ?? 0) + amount);
      },
    }),
  };
  const harness = new ServerHarness({}, metrics);
  harness.server.registerUnary('/t.T/Echo', (call, bytes) => {
    if (bytes.length === 0) call.fail(GrpcStatus.notFound, 'empty');
    else call.reply(bytes, 0, bytes.length);
  });
  harness.server.registerStream('/t.T/Watch', (call) => {
    call.onMessage((bytes) => call.write(bytes));
    call.onEnd(() => call.end());
  });
  harness.connect();
  harness.feed(unaryRequest(1, '/t.T/Echo', new Uint8Array(7)));
  harness.feed(unaryRequest(3, '/t.T/Echo'));
  harness.feed(unaryRequest(5, '/t.T/Watch', new Uint8Array(3)));
  assert.deepEqual(Object.fromEntries(counts), {
    'grpc_server_started_total unary t.T Echo': 2,
    'grpc_server_msg_received_total unary t.T Echo': 2,
    'grpc_server_msg_sent_total unary t.T Echo': 2,
    'grpc_server_handled_total unary t.T Echo OK': 1,
    'grpc_server_handled_total unary t.T Echo NotFound': 1,
    'grpc_server_started_total bidi_stream t.T Watch': 1,
    'grpc_server_msg_received_total bidi_stream t.T Watch': 2,
    'grpc_server_msg_sent_total bidi_stream t.T Watch': 1,
    'grpc_server_handled_total bidi_stream t.T Watch OK': 1,
    etcd_network_client_grpc_received_bytes_total: 10,
    etcd_network_client_grpc_sent_bytes_total: 10,
  });
});

test('the fallback can send a response in parts', () => {
  const writers: HttpResponse[] = [];
  const harness = new ServerHarness({ streamHighWaterBytes: 10 });
  harness.connect(true, [4, 20], (_request, response) => {
    response.begin(200, []);
    writers.push(response);
  });
  const block = httpHeaders('GET', '/v3/watch');
  harness.feed(headersFrame(1, block, true));
  assert.deepEqual(harness.headers(), [{ ':status': '200' }]);
  let drained = 0;
  writers[0]?.onDrain(() => drained++);
  assert.equal(writers[0]?.write(new Uint8Array(5)), true);
  assert.equal(writers[0]?.write(new Uint8Array(50)), false);
  harness.feed(frame(FrameType.windowUpdate, 0, 1, word(100)));
  assert.equal(drained, 1);
  writers[0]?.end();
  const data = harness.framesOf(FrameType.data);
  assert.equal(concatBytes(data.map((one) => one.payload)).length, 55);
  assert.equal(data.at(-1)?.flags, FrameFlag.endStream);
  harness.feed(headersFrame(3, block, true));
  let cancelled = 0;
  writers[1]?.onCancel(() => cancelled++);
  harness.feed(cancel(3));
  assert.equal(cancelled, 1);
});

test('the body of an HTTP request arrives in parts, and waits while its reader is paused', () => {
  const requests: HttpRequest[] = [];
  const seen: string[] = [];
  const harness = new ServerHarness();
  harness.connect(true, [], (request) => {
    requests.push(request);
    request.onData((chunk) => seen.push(Buffer.from(chunk).toString()));
    request.onEnd(() => seen.push('end'));
  });
  const block = httpHeaders('POST', '/v3/watch');
  const data = (text: string, flags = 0) => frame(FrameType.data, flags, 1, Buffer.from(text));
  harness.feed(headersFrame(1, block));
  harness.feed(data('a'));
  assert.deepEqual(seen, ['a']);
  requests[0]?.pause();
  harness.feed(data('b'));
  harness.feed(data('c', FrameFlag.endStream));
  assert.deepEqual(seen, ['a']);
  requests[0]?.resume();
  assert.deepEqual(seen, ['a', 'bc', 'end']);
});

test('the output does not depend on how the input is split into chunks', () => {
  const seed = Number(process.env.QUORATE_SEED ?? Math.floor(Math.random() * 2 ** 31));
  const random = new SeededRandom(seed);
  const input = concatBytes([
    clientPreface(),
    unaryRequest(1, '/t.T/Echo', new Uint8Array(3)),
    openCall(3, '/t.T/Echo'),
    frame(FrameType.data, 0, 3, message(new Uint8Array(20_000)).subarray(0, 10_000)),
    frame(FrameType.ping, 0, 0, new Uint8Array(8)),
    frame(FrameType.data, 0, 3, message(new Uint8Array(20_000)).subarray(10_000)),
    frame(FrameType.data, FrameFlag.endStream, 3),
    unaryRequest(5, '/t.T/Nope'),
    frame(FrameType.data, 0, 0),
  ]);
  const outputs = new Set<string>();
  for (let round = 0; round < 60; round++) {
    const harness = new ServerHarness();
    harness.server.registerUnary('/t.T/Echo', (call, bytes) => call.reply(bytes, 0, bytes.length));
    harness.connect(false);
    const step = round === 0 ? input.length : round === 1 ? 1 : 1 + nextBelow(random, 3000);
    let position = 0;
    while (position < input.length) {
      const end = Math.min(input.length, position + (round < 2 ? step : 1 + nextBelow(random, step)));
      harness.feed(input.slice(position, end));
      position = end;
    }
    harness.clock.settle();
    outputs.add(Buffer.from(harness.stream.takeOutput()).toString('hex'));
  }
  assert.equal(outputs.size, 1, `seed ${seed}`);
});

test('the server survives random frames', () => {
  const seed = Number(process.env.QUORATE_SEED ?? Math.floor(Math.random() * 2 ** 31));
  const random = new SeededRandom(seed);
  const rounds = Number(process.env.QUORATE_ROUNDS ?? 400);
  const blocks = [grpcHeaders('/t.T/Echo'), grpcHeaders('/t.T/Watch'), headerBlock([['x', 'y']]), noPayload];
  for (let round = 0; round < rounds; round++) {
    const harness = new ServerHarness({ limits: { streamsMax: 20 } });
    harness.server.registerUnary('/t.T/Echo', (call, bytes) => call.reply(bytes, 0, bytes.length));
    harness.server.registerStream('/t.T/Watch', (call) => {
      call.onMessage((bytes) => call.write(bytes));
      call.onEnd(() => call.end());
    });
    harness.connect();
    for (let i = 0; i < 60 && !harness.stream.closed; i++) {
      const type = nextBelow(random, 11);
      const id = nextBelow(random, 4) === 0 ? 0 : 1 + 2 * nextBelow(random, 15);
      let payload: Uint8Array = Uint8Array.from({ length: nextBelow(random, 24) }, () => nextBelow(random, 256));
      if (type === FrameType.headers && nextBelow(random, 8) > 0) payload = blocks[nextBelow(random, 4)] as Uint8Array;
      if (type === FrameType.data && nextBelow(random, 3) > 0) payload = message(payload);
      if (type === FrameType.windowUpdate && nextBelow(random, 3) > 0) payload = word(nextBelow(random, 70_000));
      const flags = nextBelow(random, 3) === 0 ? nextBelow(random, 256) : nextBelow(random, 2) + FrameFlag.endHeaders;
      harness.feed(frame(type, flags, id, payload));
      if (nextBelow(random, 4) === 0) harness.clock.advance(nextBelow(random, 2000));
    }
    harness.frames();
    harness.stream.close();
    harness.server.close();
    assert.equal(harness.clock.timerCount, 0, `seed ${seed} round ${round}`);
  }
});
