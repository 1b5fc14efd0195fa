import assert from 'node:assert/strict';
import { test } from 'node:test';
import { concatBytes } from '@quorate/base';
import { FrameType, Http2Code } from '../http2/constants.ts';
import { frame, message, unaryRequest, word } from '../testing/raw-frames.ts';
import { ServerHarness } from '../testing/server-harness.ts';
import type { UnaryCall } from './calls.ts';

const initialWindowBytes = 65_535;

/** A server with a pending call, and the response that the test sends: larger than the client's window. */
function start() {
  const harness = ServerHarness.start();
  harness.feed(unaryRequest(1, '/t.T/Hold'));
  const chunks = [1, 2, 3].map((value) => new Uint8Array(30_000).fill(value));
  return { harness, call: harness.pending[0] as UnaryCall, chunks };
}

function openWindows(harness: ServerHarness): void {
  for (const streamId of [0, 1]) harness.feed(frame(FrameType.windowUpdate, 0, streamId, word(100_000)));
}

function dataOf(harness: ServerHarness): Uint8Array {
  return concatBytes(harness.framesOf(FrameType.data).map(({ payload }) => payload));
}

test('the memory of a response can be used again when the system has taken over all of it', () => {
  const { harness, call, chunks } = start();
  const expected = message(concatBytes(chunks));
  let sent = 0;
  call.replyChunks(chunks, () => {
    sent += 1;
    for (const chunk of chunks) chunk.fill(9);
  });
  const first = dataOf(harness);
  assert.deepEqual([first.length, sent], [initialWindowBytes, 0]);
  harness.stream.drains = false;
  openWindows(harness);
  const second = dataOf(harness);
  assert.equal(sent, 0, 'the last write is pending');
  harness.stream.finishWrite();
  assert.equal(sent, 1);
  assert.deepEqual(concatBytes([first, second]), expected);
});

test('it is not used again after the client has cancelled the call', () => {
  const { harness, call, chunks } = start();
  let sent = 0;
  call.replyChunks(chunks, () => sent++);
  harness.frames();
  harness.feed(frame(FrameType.rstStream, 0, 1, word(Http2Code.cancel)));
  openWindows(harness);
  harness.frames();
  assert.equal(sent, 0);
});

test('the memory of all messages of a stream can be used again when the system has taken over the last one', () => {
  const harness = new ServerHarness();
  const chunks = [1, 2, 3].map((value) => new Uint8Array(30_000).fill(value));
  const expected = concatBytes(chunks.map((chunk) => message(chunk)));
  const overwrite = () => {
    for (const chunk of chunks) chunk.fill(9);
  };
  harness.server.registerStream('/t.T/Chunks', (call) => {
    for (const chunk of chunks) call.writeChunks([chunk], chunk === chunks[2] ? overwrite : undefined);
  });
  harness.connect();
  harness.feed(unaryRequest(1, '/t.T/Chunks'));
  const first = dataOf(harness);
  harness.stream.drains = false;
  openWindows(harness);
  const second = dataOf(harness);
  assert.equal(chunks[0]?.[0], 1, 'the last write is pending');
  harness.stream.finishWrite();
  assert.deepEqual([chunks[0]?.[0], concatBytes([first, second])], [9, expected]);
});

test('a local call copies the response first', async () => {
  const { harness, chunks } = start();
  const expected = concatBytes(chunks);
  harness.server.registerUnary('/t.T/Local', (call) => {
    call.replyChunks(chunks, () => {
      for (const chunk of chunks) chunk.fill(9);
    });
  });
  const response = harness.server.local.unary('/t.T/Local', new Uint8Array());
  harness.clock.settle();
  assert.deepEqual(await response, expected);
  assert.equal(chunks[0]?.[0], 9);
});
