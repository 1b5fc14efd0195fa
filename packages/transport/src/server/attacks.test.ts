import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { concatBytes } from '@quorate/base';
import { FrameFlag, FrameType, Http2Code } from '../http2/constants.ts';
import {
  cancel,
  clientPreface,
  frame,
  grpcHeaders,
  headerBlock,
  headersFrame,
  lastData,
  message,
  noPayload,
  openCall,
  unaryRequest,
  word,
} from '../testing/raw-frames.ts';
import { ServerHarness, startWatches } from '../testing/server-harness.ts';
import type { GrpcServerSettings } from './server-options.ts';

const enhanceYourCalm = Http2Code.enhanceYourCalm;
const ping = frame(FrameType.ping, 0, 0, new Uint8Array(8));

/**
 * Feeds `bytes(i)` until the connection closes. Returns the number of repetitions before that, or -1 if it stays open.
 */
function floodUntilClosed(harness: ServerHarness, countMax: number, bytes: (i: number) => Uint8Array): number {
  for (let i = 0; i < countMax; i++) {
    harness.feed(bytes(i));
    harness.clock.settle();
    if (harness.stream.closed) return i;
  }
  return -1;
}

function expectEnhanceYourCalm(harness: ServerHarness, what: string): void {
  const goaway = harness.goaway();
  assert.equal(goaway?.code, enhanceYourCalm);
  assert.match(goaway?.debug ?? '', new RegExp(what));
  assert.ok(harness.stream.closed);
}

describe('the server ends a connection with ENHANCE_YOUR_CALM', () => {
  const cancelledCall = (id: number) => concatBytes([unaryRequest(id, '/t.T/Hold'), cancel(id)]);

  test('after too many rapid resets', () => {
    const harness = ServerHarness.start({ limits: { resetsMax: 200 } });
    const count = floodUntilClosed(harness, 1000, (i) => cancelledCall(i * 2 + 1));
    assert.ok(count >= 200 && count < 300, `${count}`);
    expectEnhanceYourCalm(harness, 'RST_STREAM');
  });

  test('but not if as many resets take more time', () => {
    const harness = ServerHarness.start({ limits: { resetsMax: 200, floodWindowMs: 1000 } });
    for (let i = 0; i < 1000; i++) {
      harness.feed(cancelledCall(i * 2 + 1));
      harness.clock.advance(6);
    }
    assert.ok(!harness.stream.closed);
  });

  test('after too many stream errors', () => {
    const harness = ServerHarness.start({ limits: { streamErrorsMax: 100 } });
    const block = headerBlock([[':method', 'POST']]);
    floodUntilClosed(harness, 500, (i) => headersFrame(i * 2 + 1, block));
    expectEnhanceYourCalm(harness, 'stream errors');
  });

  const priority = frame(FrameType.priority, 0, 3, new Uint8Array(5));
  const windowUpdate = frame(FrameType.windowUpdate, 0, 0, word(1));
  const unknownFrame = frame(0xbb, 0, 0, new Uint8Array(3));
  const floods: [name: string, settings: GrpcServerSettings, countMax: number, bytes: Uint8Array, reason: string][] = [
    ['SETTINGS frames', { limits: { settingsMax: 100 } }, 500, frame(FrameType.settings, 0, 0), 'SETTINGS'],
    ['PING frames', { keepalive: { minTimeMs: 0 }, limits: { pingsMax: 500 } }, 2000, ping, 'PING'],
    ['PRIORITY frames', { limits: { prioritiesMax: 500 } }, 2000, priority, 'PRIORITY'],
    ['WINDOW_UPDATE frames', { limits: { windowUpdatesMax: 500 } }, 2000, windowUpdate, 'WINDOW_UPDATE'],
    ['frames of unknown types', { limits: { unknownFramesMax: 100 } }, 500, unknownFrame, 'unknown'],
  ];
  for (const [name, settings, countMax, bytes, reason] of floods) {
    test(`after too many ${name}`, () => {
      const harness = ServerHarness.start(settings);
      floodUntilClosed(harness, countMax, () => bytes);
      expectEnhanceYourCalm(harness, reason);
    });
  }

  test('but not after a PING for each response, as grpc-go sends it', () => {
    const harness = ServerHarness.start({ limits: { pingsMax: 100 } });
    const count = floodUntilClosed(harness, 3000, (i) => concatBytes([unaryRequest(i * 2 + 1, '/t.T/Echo'), ping]));
    assert.equal(count, -1);
    floodUntilClosed(harness, 10_000, () => ping);
    expectEnhanceYourCalm(harness, 'ping');
  });

  test('but not after a WINDOW_UPDATE for each response', () => {
    const harness = ServerHarness.start({ limits: { windowUpdatesMax: 50 } });
    for (let i = 0; i < 500; i++) {
      harness.feed(unaryRequest(i * 2 + 1, '/t.T/Echo'));
      harness.feed(frame(FrameType.windowUpdate, 0, 0, word(5)));
      harness.clock.settle();
    }
    assert.ok(!harness.stream.closed);
  });

  test('after too many empty DATA frames', () => {
    const harness = ServerHarness.start({ limits: { emptyDataMax: 100 } });
    harness.feed(openCall(1, '/t.T/Echo'));
    floodUntilClosed(harness, 500, () => frame(FrameType.data, 0, 1));
    expectEnhanceYourCalm(harness, 'empty DATA');
  });

  test('after too many CONTINUATION frames', () => {
    const harness = ServerHarness.start();
    harness.feed(frame(FrameType.headers, 0, 1, grpcHeaders('/t.T/Echo')));
    const count = floodUntilClosed(harness, 100, () => frame(FrameType.continuation, 0, 1));
    assert.ok(count >= 31 && count <= 33, `${count}`);
    expectEnhanceYourCalm(harness, 'header block');
  });

  test('after a header block above the limit', () => {
    const harness = ServerHarness.start({ limits: { headerBlockBytesMax: 64 * 1024 } });
    harness.feed(frame(FrameType.headers, 0, 1, new Uint8Array(16_384).fill(0x82)));
    floodUntilClosed(harness, 10, () => frame(FrameType.continuation, 0, 1, new Uint8Array(16_384).fill(0x82)));
    expectEnhanceYourCalm(harness, 'header block');
  });

  test('after too many incomplete messages', () => {
    const harness = ServerHarness.start({ limits: { unfinishedBytesMax: 20_000 } });
    const incomplete = message(new Uint8Array(100_000)).subarray(0, 1000);
    floodUntilClosed(harness, 100, (i) =>
      concatBytes([openCall(i * 2 + 1, '/t.T/Echo'), frame(FrameType.data, 0, i * 2 + 1, incomplete)]),
    );
    expectEnhanceYourCalm(harness, 'unfinished');
  });
});

test('too many messages to paused streams end the connection with ENHANCE_YOUR_CALM', () => {
  const harness = new ServerHarness({ limits: { unfinishedBytesMax: 200_000 } });
  harness.server.registerStream('/t.T/Stream', (call) => call.pause());
  harness.connect();
  const body = message(new Uint8Array(9995));
  const request = (id: number) => concatBytes([openCall(id, '/t.T/Stream'), frame(FrameType.data, 0, id, body)]);
  const count = floodUntilClosed(harness, 100, (i) => request(i * 2 + 1));
  assert.equal(count, 20);
  expectEnhanceYourCalm(harness, 'unfinished');
});

describe('keepalive enforcement', () => {
  test('the third early ping of an idle client ends the connection with too_many_pings', () => {
    const harness = ServerHarness.start();
    harness.feed(ping);
    for (let strike = 1; strike <= 2; strike++) {
      harness.clock.advance(60_000);
      harness.feed(ping);
      assert.ok(!harness.stream.closed, `strike ${strike}`);
    }
    harness.feed(ping);
    const goaway = harness.goaway();
    assert.deepEqual([goaway?.code, goaway?.debug], [enhanceYourCalm, 'too_many_pings']);
    assert.ok(harness.stream.closed);
  });

  test('with permitWithoutStream only pings that are too close together count', () => {
    const harness = ServerHarness.start({ keepalive: { permitWithoutStream: true } });
    for (let i = 0; i < 20; i++) {
      harness.feed(ping);
      harness.clock.advance(5000);
    }
    assert.ok(!harness.stream.closed);
    for (let i = 0; i < 4; i++) harness.feed(ping);
    assert.equal(harness.goaway()?.debug, 'too_many_pings');
  });

  test('a ping that is read late does not make the next one early', () => {
    const harness = ServerHarness.start({ keepalive: { permitWithoutStream: true } });
    for (let i = 0; i < 20; i++) {
      const lateMs = i % 2 === 0 ? 0 : 1500;
      harness.clock.advance(lateMs);
      harness.feed(ping);
      harness.clock.advance(5000 - lateMs);
    }
    assert.ok(!harness.stream.closed);
  });

  test('a response resets the strikes', () => {
    const harness = ServerHarness.start();
    for (let i = 0; i < 20; i++) {
      harness.feed(ping);
      harness.feed(unaryRequest(i * 2 + 1, '/t.T/Echo'));
      harness.clock.settle();
    }
    assert.ok(!harness.stream.closed);
  });

  test('the server pings a silent client and closes its connection', () => {
    const harness = ServerHarness.start({ keepalive: { intervalMs: 10_000, timeoutMs: 2000 } });
    harness.clock.advance(9000);
    assert.equal(harness.frames().length, 0);
    harness.clock.advance(2100);
    const pings = harness.framesOf(FrameType.ping);
    assert.equal(pings.length, 1);
    harness.feed(frame(FrameType.ping, FrameFlag.ack, 0, pings[0]?.payload));
    harness.clock.advance(9000);
    assert.ok(!harness.stream.closed);
    harness.clock.advance(6000);
    assert.ok(harness.stream.destroyed);
  });
});

describe('limits of size', () => {
  test('headers that decode to more than the limit get status 431, and the HPACK table stays valid', () => {
    const harness = ServerHarness.start({ limits: { headerListBytesMax: 64 * 1024 } });
    const value = 'v'.repeat(3000);
    // The field is added to the table once, and is then referenced two hundred times.
    const adding = headerBlock([['x-big', value]]);
    adding[0] = 0x40;
    const bomb = concatBytes([grpcHeaders('/t.T/Echo'), adding, new Uint8Array(200).fill(0xbe)]);
    harness.feed(frame(FrameType.headers, FrameFlag.endHeaders | FrameFlag.endStream, 1, bomb));
    assert.equal(harness.headers()[0]?.[':status'], '431');
    harness.feed(unaryRequest(3, '/t.T/Echo'));
    assert.ok(harness.frames().some((one) => one.type === FrameType.data && one.streamId === 3));
  });

  test('a table size update above our setting is a compression error', () => {
    const harness = ServerHarness.start();
    const block = concatBytes([new Uint8Array([0x3f, 0xe2, 0x1f]), grpcHeaders('/t.T/Echo')]);
    harness.feed(headersFrame(1, block));
    assert.equal(harness.goaway()?.code, Http2Code.compressionError);
  });

  test('a frame above the limit is a frame size error', () => {
    const harness = ServerHarness.start();
    harness.feed(frame(FrameType.data, 0, 1, new Uint8Array(16_385)));
    assert.equal(harness.goaway()?.code, Http2Code.frameSizeError);
  });

  test('a stream above the limit is refused, and the others continue', () => {
    const harness = ServerHarness.start({ limits: { streamsMax: 2 } });
    for (const id of [1, 3, 5]) harness.feed(unaryRequest(id, '/t.T/Hold'));
    const refused = harness.frames().map((one) => [one.type, one.streamId, one.payload[3]]);
    assert.deepEqual(refused, [[FrameType.rstStream, 5, Http2Code.refusedStream]]);
    for (const call of harness.pending) call.reply(noPayload, 0, 0);
    harness.feed(unaryRequest(7, '/t.T/Hold'));
    harness.clock.settle();
    assert.equal(harness.pending.length, 3);
  });

  test('a call with large metadata is refused until other calls with large metadata end', () => {
    const harness = ServerHarness.start({ limits: { unfinishedBytesMax: 75_000 } });
    const block = grpcHeaders('/t.T/Watch', [['x-large', '~'.repeat(10_000)]]);
    const open = (id: number) => harness.feed(headersFrame(id, block));
    for (const id of [1, 3, 5]) open(id);
    const [refused] = harness.frames();
    assert.deepEqual([refused?.streamId, refused?.payload[3], harness.watches.length], [5, Http2Code.refusedStream, 2]);
    harness.feed(cancel(1));
    open(7);
    assert.equal(harness.watches.length, 3);
  });

  test('a stream that exceeds its window is reset with a flow control error', () => {
    const harness = new ServerHarness({ limits: { streamWindowBytes: 65_535, connectionWindowBytes: 65_535 } });
    harness.server.registerStream('/t.T/Stream', (call) => call.pause());
    harness.connect();
    harness.feed(openCall(1, '/t.T/Stream'));
    for (let i = 0; i < 5; i++) harness.feed(frame(FrameType.data, 0, 1, new Uint8Array(13_108)));
    const reset = harness.frames().find((one) => one.type === FrameType.rstStream);
    assert.equal(reset?.payload[3], Http2Code.flowControlError);
  });

  test('a unary call with two request messages fails', () => {
    const harness = ServerHarness.start();
    harness.feed(openCall(1, '/t.T/Echo'));
    const two = concatBytes([message(new Uint8Array(3)), message(new Uint8Array(3))]);
    harness.feed(lastData(1, two));
    assert.equal(harness.headers()[0]?.['grpc-status'], '13');
  });
});

describe('peers that stall', () => {
  test('a connection without a preface is closed after its time limit', () => {
    const harness = new ServerHarness().connect(false);
    harness.feed(clientPreface().subarray(0, 10));
    harness.clock.advance(19_000);
    assert.ok(!harness.stream.closed);
    harness.clock.advance(2500);
    assert.ok(harness.stream.destroyed);
    assert.equal(harness.server.connectionCount, 0);
  });

  test('a preface that arrives in time but is read late is accepted', () => {
    const harness = new ServerHarness().connect(false);
    // The event loop is blocked: the timer fires first, and then the socket is read.
    harness.clock.skip(25_000);
    harness.feed(clientPreface());
    harness.clock.advance(10_000);
    assert.ok(!harness.stream.closed);
  });

  test('a malformed PRIORITY resets its stream, or ends the connection if the stream is idle', () => {
    const harness = ServerHarness.start();
    harness.feed(openCall(1, '/t.T/Echo'));
    harness.feed(frame(FrameType.priority, 0, 1, new Uint8Array(4)));
    const resetIds = harness.framesOf(FrameType.rstStream).map(({ streamId }) => streamId);
    assert.deepEqual(resetIds, [1]);
    harness.feed(frame(FrameType.priority, 0, 3, new Uint8Array(4)));
    assert.equal(harness.goaway()?.code, Http2Code.frameSizeError);
  });

  test('a wrong preface is a protocol error', () => {
    const harness = new ServerHarness().connect(false);
    harness.feed(Buffer.from('GET / HTTP/1.1\r\n\r\n'));
    assert.equal(harness.goaway()?.code, Http2Code.protocolError);
  });

  test('the server stops reading from a client that does not read, and finally closes its connection', () => {
    const harness = ServerHarness.start({ limits: { outputBytesMax: 10_000 } });
    harness.stream.drains = false;
    let id = 1;
    for (; !harness.stream.readingPaused && id < 2000; id += 2) {
      harness.feed(unaryRequest(id, '/t.T/Echo', new Uint8Array(1000)));
      harness.clock.settle();
    }
    assert.ok(id > 20 && id < 60, `${id}`);
    harness.stream.finishWrite();
    assert.ok(!harness.stream.destroyed);
    harness.stream.finishWrite();
    assert.ok(!harness.stream.readingPaused);
    harness.feed(unaryRequest(id, '/t.T/Echo', new Uint8Array(1000)));
    harness.clock.advance(62_000);
    assert.ok(harness.stream.destroyed);
  });

  test('a client may stop reading a watch for any time', () => {
    const harness = new ServerHarness();
    let full = false;
    harness.server.registerStream('/t.T/Watch', (call) => {
      while (call.write(new Uint8Array(10_000)));
      full = true;
    });
    harness.connect(true, [4, 0]);
    harness.feed(openCall(1, '/t.T/Watch'));
    assert.ok(full);
    harness.clock.advance(300_000);
    assert.ok(!harness.stream.closed);
  });

  test('a unary request that never ends fails with status 4', () => {
    const harness = ServerHarness.start();
    harness.feed(openCall(1, '/t.T/Echo'));
    harness.feed(frame(FrameType.data, 0, 1, message(new Uint8Array(10)).subarray(0, 7)));
    harness.clock.advance(160_000);
    assert.equal(harness.headers()[0]?.['grpc-status'], '4');
  });

  test('an idle connection is drained after idleMs', () => {
    const harness = ServerHarness.start({ limits: { idleMs: 30_000 } });
    harness.clock.advance(33_000);
    assert.ok(harness.stream.closed);
    assert.equal(harness.server.connectionCount, 0);
  });

  test('a closing connection is destroyed after lingerMs', () => {
    const harness = ServerHarness.start();
    harness.feed(frame(FrameType.data, 0, 0));
    harness.clock.settle();
    assert.ok(harness.stream.ended && !harness.stream.destroyed);
    harness.clock.advance(2500);
    assert.ok(harness.stream.destroyed);
    assert.equal(harness.clock.timerCount, 0);
  });
});

test('a write that starts after a long silence does not count as stalled', () => {
  const [harness, calls] = startWatches(1);
  harness.clock.advance(600_000);
  harness.stream.drains = false;
  calls[0]?.write(new Uint8Array(10));
  harness.clock.advance(30_000);
  assert.ok(!harness.stream.closed);
  harness.clock.advance(32_000);
  assert.ok(harness.stream.destroyed);
});
