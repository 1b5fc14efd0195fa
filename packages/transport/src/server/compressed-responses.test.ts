import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { concatBytes, emptyBytes } from '@quorate/base';
import type { Compress } from '../grpc/compression.ts';
import { GrpcStatus } from '../grpc/status.ts';
import { FrameFlag, FrameType } from '../http2/constants.ts';
import { cancel, frame, grpcHeaders, headersFrame, lastData, message, openCall, word } from '../testing/raw-frames.ts';
import { ServerHarness } from '../testing/server-harness.ts';
import type { StreamCall } from './calls.ts';

const gzipHeaders = (path: string) => grpcHeaders(path, [['grpc-encoding', 'gzip']]);
const limits = { answerBytesMax: 5000 };

/**
 * Starts a server whose compressor puts a `z` in front of the message. The test itself completes the compression of
 * messages that start with 9.
 */
function start(): { harness: ServerHarness; slow: (() => void)[]; calls: StreamCall[] } {
  const slow: (() => void)[] = [];
  const calls: StreamCall[] = [];
  const gzip: Compress = (chunks, onCompressed) => {
    const done = () => onCompressed([Uint8Array.of(0x7a), concatBytes(chunks)]);
    if (chunks[0]?.[0] === 9) slow.push(done);
    else done();
  };
  const harness = new ServerHarness({ gzip, gunzip: (bytes) => bytes.slice(), limits });
  harness.server.registerUnary('/t.T/Echo', (call, bytes) => {
    call.reply(bytes, 0, bytes.length);
    call.fail(GrpcStatus.unknown, 'an answer is an answer');
  });
  harness.server.registerStream('/t.T/Stream', (call) => calls.push(call));
  harness.connect();
  return { harness, slow, calls };
}

function sendRequest(harness: ServerHarness, id: number, bytes: Uint8Array, headers = gzipHeaders('/t.T/Echo')): void {
  harness.feed(headersFrame(id, headers));
  harness.feed(lastData(id, message(bytes, 1)));
}

/** Returns the bodies of all streams, one after the other. */
function bodies(harness: ServerHarness): string {
  const data = harness.framesOf(FrameType.data);
  return Buffer.concat(data.map((one) => one.payload)).toString('hex');
}

describe('a client that compresses its requests', () => {
  test('gets compressed responses and the header for them', () => {
    const { harness } = start();
    sendRequest(harness, 1, Uint8Array.of(1, 2));
    assert.deepEqual(harness.headers(), [
      { ':status': '200', 'content-type': 'application/grpc', 'grpc-encoding': 'gzip' },
      { 'grpc-status': '0' },
    ]);
    sendRequest(harness, 3, Uint8Array.of(1, 2));
    assert.equal(bodies(harness), '01000000037a0102');
    sendRequest(harness, 5, emptyBytes);
    assert.equal(bodies(harness), '0000000000', 'there is nothing to compress');
  });

  test('keeps the chunks of a stream until they are compressed', () => {
    const { harness, slow, calls } = start();
    harness.feed(headersFrame(1, gzipHeaders('/t.T/Stream')));
    const chunk = Uint8Array.of(9, 1);
    calls[0]?.writeChunks([chunk], () => chunk.fill(0));
    slow[0]?.();
    assert.deepEqual([bodies(harness), chunk[0]], ['01000000037a0901', 0]);
  });

  test('waits while the responses in compression exceed the limit', () => {
    const { harness, slow } = start();
    sendRequest(harness, 1, new Uint8Array(6000).fill(9));
    sendRequest(harness, 3, Uint8Array.of(1));
    assert.equal(bodies(harness), '', 'the responses in compression exceed the limit');
    slow[0]?.();
    assert.ok(bodies(harness).endsWith('01000000027a01'));
  });

  test('may cancel the call during the compression', () => {
    const { harness, slow } = start();
    sendRequest(harness, 1, Uint8Array.of(9));
    harness.feed(cancel(1));
    slow[0]?.();
    assert.deepEqual(harness.frames(), []);
  });

  test('gets the messages of a stream in order, and then the end', () => {
    const { harness, slow, calls } = start();
    harness.feed(headersFrame(1, gzipHeaders('/t.T/Stream')));
    const [call] = calls as [StreamCall];
    let drained = 0;
    call.onDrain(() => drained++);
    call.write(Uint8Array.of(1));
    assert.ok(!call.write(new Uint8Array(300_000).fill(9)));
    call.writeShared(Uint8Array.of(2), Uint8Array.of(3));
    call.writeChunks([Uint8Array.of(4)]);
    assert.equal(bodies(harness), '01000000027a01');
    harness.feed(frame(FrameType.windowUpdate, 0, 0, word(1_000_000)));
    harness.feed(frame(FrameType.windowUpdate, 0, 1, word(1_000_000)));
    slow[0]?.();
    assert.ok(bodies(harness).endsWith('01000000037a020301000000027a04'));
    assert.equal(drained, 1);
    call.write(Uint8Array.of(9));
    call.end();
    call.write(Uint8Array.of(5));
    assert.deepEqual(harness.frames(), []);
    slow[1]?.();
    const [data, trailers, ...more] = harness.frames().filter((one) => one.type !== FrameType.rstStream);
    assert.deepEqual([data?.type, (data?.flags ?? 0) & FrameFlag.endStream], [FrameType.data, 0]);
    assert.deepEqual(
      [trailers?.type, (trailers?.flags ?? 0) & FrameFlag.endStream],
      [FrameType.headers, FrameFlag.endStream],
    );
    assert.deepEqual(more, []);
  });
});

test('a client that does not compress its requests gets uncompressed responses', () => {
  const { harness } = start();
  harness.feed(openCall(1, '/t.T/Echo'));
  harness.feed(lastData(1, message(Uint8Array.of(1))));
  assert.equal(bodies(harness), '000000000101');
});
