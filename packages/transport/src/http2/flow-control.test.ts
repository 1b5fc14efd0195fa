import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { concatBytes } from '@quorate/base';
import type { GrpcServerSettings } from '../server/server-options.ts';
import {
  cancel,
  data,
  headersFrame,
  httpHeaders,
  lastData,
  message,
  openCall,
  settingsAck,
  settingsFrame,
  unaryRequest,
  windowUpdate,
  zeros,
} from '../testing/raw-frames.ts';
import { RecordedServer } from '../testing/recorded-server.ts';
import { SettingId } from './constants.ts';
import type { Http2Limits } from './limits.ts';

const { initialWindowSize, maxFrameSize } = SettingId;
const initialWindow = (bytes: number) => settingsFrame(initialWindowSize, bytes);
const pattern = (length: number) => Uint8Array.from({ length }, (_, i) => i % 251);

describe('a sender', () => {
  /** Returns a server with watches on the streams 1 and 3, which have sent their headers. */
  function start(peerSettings: readonly number[], settings: GrpcServerSettings = {}): RecordedServer {
    const server = new RecordedServer(settings).begin(
      peerSettings,
      openCall(1, '/t.T/Watch'),
      openCall(3, '/t.T/Watch'),
    );
    for (const watch of server.watches) watch.sendHeaders();
    server.exchange();
    return server;
  }

  test('uses exactly the window of a stream, which SETTINGS can make negative', () => {
    const server = start([initialWindowSize, 20]);
    for (const length of [5, 5, 10]) server.watch.write(pattern(length));
    assert.deepEqual(server.exchange(), ['DATA 3 10', 'DATA 3 10']);
    assert.deepEqual(server.exchange(initialWindow(15), windowUpdate(3, 5)), ['SETTINGS ack']);
    assert.deepEqual(server.exchange(windowUpdate(3, 1)), ['DATA 3 1']);
    assert.deepEqual(server.exchange(initialWindow(18)), ['SETTINGS ack', 'DATA 3 3']);
    server.watch.fail(9, 'late');
    assert.deepEqual(server.exchange(windowUpdate(3, 10)), ['DATA 3 10']);
    assert.deepEqual(server.exchange(windowUpdate(3, 10)), [
      'DATA 3 1',
      'HEADERS 3 grpc-status=9 grpc-message=late end',
      'RST 3 noError',
    ]);
    assert.deepEqual(server.log.bodyOf(3), new Uint8Array(concatBytes([5, 5, 10].map((n) => message(pattern(n))))));
  });

  test('counts all kinds of messages in the window of the connection', () => {
    const server = start([initialWindowSize, 100_000]);
    for (const id of [5, 7]) server.exchange(unaryRequest(id, '/t.T/Echo', zeros(95)));
    server.watch.write(pattern(29_995));
    server.watch.writeShared(pattern(10), pattern(4985));
    server.watch.writeChunks([pattern(330)]);
    server.watch.write(pattern(30_000));
    server.exchange();
    assert.deepEqual([server.log.bodyOf(3).length, server.watch.queuedBytes], [65_335, 5]);
    assert.deepEqual(server.exchange(windowUpdate(0, 2)), ['DATA 3 2']);
    assert.deepEqual(server.exchange(windowUpdate(0, 9)), ['DATA 3 3']);
  });

  test('lets a stream send 64 KiB before the next stream gets its turn, and skips a cancelled stream', () => {
    const server = start([initialWindowSize, 0, maxFrameSize, 32_768], { streamHighWaterBytes: 1 << 20 });
    server.exchange(openCall(5, '/t.T/Watch'));
    for (const watch of server.watches) watch.writeChunks([zeros(200_000)]);
    server.exchange(initialWindow(1 << 20), windowUpdate(1, 1), windowUpdate(1, 1), cancel(5));
    const turn = (id: number) => Array(2).fill(`DATA ${id} 32768`);
    assert.deepEqual(server.exchange(windowUpdate(0, 3 * 65_536 + 1)), [
      ...turn(1),
      ...turn(3),
      ...turn(1),
      'DATA 3 1',
    ]);
  });

  test('queues the messages that do not fit into the output, and sends them after the pending write', () => {
    const server = start([], { limits: { outputBytesMax: 38 } });
    const { watch } = server;
    server.stream.drains = false;
    watch.write(zeros(1));
    server.exchange();
    for (let i = 0; i < 2; i++) watch.write(zeros(5));
    assert.equal(watch.queuedBytes, 0);
    watch.write(zeros(5));
    server.watches[0]?.writeShared(zeros(1), zeros(1));
    assert.deepEqual([watch.queuedBytes, server.watches[0]?.queuedBytes], [10, 7]);
    server.stream.drains = true;
    server.stream.finishWrite();
    assert.deepEqual(server.exchange(), ['DATA 3 10', 'DATA 3 10', 'DATA 3 10', 'DATA 1 7']);
  });

  test('keeps a message in one frame up to the frame size', () => {
    const server = start([]);
    server.watch.write(zeros(16_379));
    assert.deepEqual(server.exchange(), ['DATA 3 16384']);
    server.watch.write(zeros(16_380));
    assert.deepEqual(server.exchange(), ['DATA 3 16384', 'DATA 3 1']);
  });
});

describe('a receiver', () => {
  const post = (id: number, more: [string, string][] = []) => headersFrame(id, httpHeaders('POST', '/', more));
  const updates = (lines: string[]) => lines.filter((line) => !line.startsWith('http data'));
  const fill = (id: number, bytes: number) =>
    Array.from({ length: Math.ceil(bytes / 16_384) }, (_, i) => data(id, zeros(Math.min(16_384, bytes - 16_384 * i))));

  test('extends each window when half of it is used, and not for a stream that has ended', () => {
    const limits = { streamWindowBytes: 100, connectionWindowBytes: 70_000 };
    const server = new RecordedServer({ limits }).begin([], post(1), post(3));
    const send = (...frames: Uint8Array[]) => updates(server.exchange(...frames));
    assert.deepEqual([send(data(1, zeros(49))), send(data(1, zeros(1)))], [[], ['WINDOW 1 50']]);
    assert.deepEqual(send(lastData(1, zeros(60))), ['http end']);
    server.requests[1]?.[0].pause();
    assert.deepEqual([send(...fill(3, 34_889)), send(data(3, zeros(1)))], [[], ['WINDOW 0 35000']]);
    assert.deepEqual(
      [send(...fill(3, 30_645)), send(data(3, zeros(1)))],
      [[], ['http cancel', 'RST 3 flowControlError']],
    );
    // The data of a closed stream counts for the connection.
    assert.deepEqual(send(data(3, zeros(4354))), ['WINDOW 0 35000']);
  });

  test('ends the connection after a frame that exceeds its window', () => {
    const limits = { connectionWindowBytes: 1, frameBytesMax: 100_000 };
    const server = new RecordedServer({ limits }).begin([], post(1));
    assert.deepEqual(server.exchange(data(1, zeros(65_535))), ['http data 65535 bytes', 'WINDOW 0 65535']);
    assert.deepEqual(server.exchange(data(1, zeros(65_536))), [
      'http cancel',
      'GOAWAY 1 flowControlError connection window exceeded',
      'ended',
    ]);
  });

  test('lets a body of a known length run 256 KiB ahead while the shared memory has room', () => {
    const requestMemory = { waitBytes: 1000, fullBytes: 1 << 20 };
    const known = post(1, [['content-length', '900000']]);
    for (const [name, settings, head, heldBytes, expected] of [
      ['memory at its limit', { requestMemory }, known, 1000, 50 + 256 * 1024],
      ['memory above its limit', { requestMemory }, known, 1001, 50],
      ['an unknown length', { requestMemory }, post(1), 0, 50],
      ['no limit of the shared memory', {}, known, 0, 50],
    ] as const) {
      const server = new RecordedServer({ ...settings, limits: { streamWindowBytes: 100 } }).begin([], head, post(3));
      server.requests[1]?.[0].pause();
      assert.deepEqual(
        updates(server.exchange(data(3, zeros(heldBytes)), data(1, zeros(50)))),
        [`WINDOW 1 ${expected}`],
        name,
      );
    }
  });
});

describe('when the unfinished requests of a connection', () => {
  const small = 'SETTINGS initialWindowSize=100';
  const large = 'SETTINGS initialWindowSize=8000';
  const start = (limits: Partial<Http2Limits> = {}) =>
    new RecordedServer({
      limits: { receivedBytesMax: 6400, smallWindowBytes: 100, streamWindowBytes: 8000, ...limits },
    }).begin();
  /** Begins a request of `length` bytes, and sends `sent` of them after the prefix. */
  const begin = (id: number, length: number, sent: number) =>
    concatBytes([openCall(id, '/t.T/Hold'), data(id, message(zeros(length)).subarray(0, 5 + sent))]);

  /** Returns a server whose windows are small. It holds a complete request of 3201 bytes. */
  function startSmall(limits: Partial<Http2Limits> = {}): RecordedServer {
    const server = start(limits);
    server.exchange(begin(1, 3201, 1), lastData(1, zeros(3200)), settingsAck);
    return server;
  }

  test('exceed half of the capacity, the windows become small and a started message gets the rest of its window', () => {
    const server = start();
    assert.deepEqual(server.exchange(begin(1, 5000, 3190), begin(3, 500, 10)), []);
    // The client may still send 100 - 3196 bytes, and the message needs 1809.
    assert.deepEqual(server.exchange(data(1, zeros(1))), [small, 'WINDOW 1 4905']);
    assert.deepEqual(server.exchange(data(1, zeros(1808))), []);
  });

  test('have made the windows small, a client may use the large window only until its acknowledgement', () => {
    const server = start();
    server.exchange(begin(1, 3201, 1), lastData(1, zeros(3200)));
    assert.deepEqual(server.exchange(unaryRequest(3, '/t.T/Hold', zeros(500))), ['Hold request 500 bytes']);
    assert.deepEqual(server.exchange(settingsAck, unaryRequest(5, '/t.T/Hold', zeros(95))), ['Hold request 95 bytes']);
    assert.deepEqual(server.exchange(unaryRequest(7, '/t.T/Hold', zeros(96))), ['RST 7 flowControlError']);
  });

  test('fill the capacity, long messages wait in order, and short ones pass within a quarter more', () => {
    const server = startSmall();
    assert.deepEqual(server.exchange(begin(3, 1000, 95), begin(5, 2199, 95)), ['WINDOW 3 905', 'WINDOW 5 2104']);
    assert.deepEqual(server.exchange(begin(7, 2000, 95), begin(9, 101, 95)), []);
    assert.deepEqual(server.exchange(begin(11, 100, 95)), ['WINDOW 11 5']);
    assert.deepEqual(server.exchange(cancel(3)), []);
    assert.deepEqual(server.exchange(cancel(7), cancel(11)), ['WINDOW 9 6']);
  });

  test('exceed the capacity, one message still gets its window', () => {
    const server = startSmall();
    assert.deepEqual(server.exchange(begin(3, 9000, 95), begin(5, 9000, 95)), ['WINDOW 3 8905']);
    assert.deepEqual(server.exchange(lastData(3, zeros(8905))), ['Hold request 9000 bytes']);
    server.held.fail(2, '');
    assert.deepEqual(server.exchange(), ['WINDOW 5 8905', 'HEADERS 3 grpc grpc-status=2 end']);
  });

  test('have shrunk to a quarter of the capacity, the windows become large again', () => {
    const server = startSmall();
    server.exchange(begin(3, 1600, 95), begin(5, 50, 1));
    server.held.fail(2, '');
    assert.deepEqual(server.wait(250), ['HEADERS 1 grpc grpc-status=2 end']);
    server.exchange(cancel(5));
    assert.deepEqual([server.wait(250), server.wait(250)], [[large], []]);
    // Only one change is pending at a time.
    assert.deepEqual(server.exchange(begin(7, 3000, 2000)), []);
    assert.deepEqual(server.exchange(settingsAck, data(7, zeros(1))), [small, 'WINDOW 7 2905']);
    server.exchange(cancel(3), cancel(7));
    assert.deepEqual([server.wait(250), server.exchange(settingsAck), server.wait(250)], [[], [], [large]]);
  });

  test('exceed their hard limit, the connection ends', () => {
    const server = start({ unfinishedBytesMax: 1000 });
    assert.deepEqual(server.exchange(begin(1, 2000, 600), begin(3, 2000, 400)), []);
    assert.deepEqual(server.exchange(data(3, zeros(1))), [
      'refusal unfinished-requests',
      'GOAWAY 3 enhanceYourCalm too many bytes of unfinished messages',
      'ended',
    ]);
    assert.equal(server.server.requestMemory.bytes, 0);
  });

  test('belong to a stream, its next message gets its window without a second wait', () => {
    const server = startSmall();
    const bytes = concatBytes([message(zeros(1000)), message(zeros(2000))]);
    assert.deepEqual(server.exchange(openCall(3, '/t.T/Watch'), data(3, bytes.subarray(0, 100))), ['WINDOW 3 905']);
    server.exchange(data(3, bytes.subarray(100, 1000)));
    assert.deepEqual(server.exchange(data(3, bytes.subarray(1000, 1005))), [
      'Watch message 1000 bytes',
      'WINDOW 3 100',
    ]);
    assert.deepEqual(server.exchange(data(3, bytes.subarray(1005, 1105))), ['WINDOW 3 1905']);
    assert.equal(server.server.requestMemory.bytes, 3201 + 2000);
  });

  test('block a proxy, its messages borrow memory, and are refused a second later if that does not help', () => {
    const server = startSmall({ unfinishedBytesMax: 12_000 });
    server.exchange(begin(3, 3000, 95), begin(5, 2704, 95), begin(7, 3000, 95));
    assert.deepEqual([server.wait(99), server.wait(1), server.exchange(settingsAck)], [[], ['SETTINGS'], []]);
    // With this message, the requests have exactly three quarters of the hard limit.
    assert.deepEqual([server.wait(99), server.wait(1)], [[], ['WINDOW 5 2609']]);
    assert.deepEqual([server.wait(100), server.exchange(settingsAck), server.wait(899)], [['SETTINGS'], [], []]);
    assert.deepEqual(server.wait(1), ['refusal unfinished-requests', 'RST 7 refusedStream']);
    server.wait(999);
    assert.deepEqual(server.exchange(begin(9, 3000, 95)), ['refusal unfinished-requests', 'RST 9 refusedStream']);
    // The handler of a refused stream must release what it holds.
    assert.deepEqual(server.exchange(openCall(11, '/t.T/Watch'), data(11, message(zeros(3000)).subarray(0, 100))), [
      'refusal unfinished-requests',
      'Watch cancel',
      'RST 11 refusedStream',
    ]);
    server.exchange(data(3, zeros(1)));
    server.wait(1000);
    assert.deepEqual(server.exchange(begin(13, 3000, 95)), []);
    server.server.close();
    assert.equal(server.clock.timerCount, 0);
  });
});
