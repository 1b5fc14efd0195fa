import assert from 'node:assert/strict';
import { test } from 'node:test';
import { concatBytes } from '@quorate/base';
import { GrpcStatus, GrpcStatusError } from '../grpc/status.ts';
import { FrameFlag, FrameType, Http2Code, SettingId } from '../http2/constants.ts';
import { frame, grpcHeaders, headersFrame, message, unaryRequest, word } from '../testing/raw-frames.ts';
import { ServerHarness } from '../testing/server-harness.ts';

const content = new Uint8Array(300_000).map((_, i) => i % 251);

class CountedSource {
  readonly length = content.length;
  position = 0;
  closes = 0;
  isRepeatable = false;
  error: Error | undefined;

  read(bytesMax: number): Uint8Array {
    if (this.error !== undefined) throw this.error;
    this.position += bytesMax;
    return content.subarray(this.position - bytesMax, this.position);
  }

  readonly reopen = () => new CountedSource();

  close(): void {
    this.closes++;
  }
}

/** Responds to the calls 1 and 3 with long messages. */
function start(windowBytes: number) {
  const harness = ServerHarness.start({}, [SettingId.initialWindowSize, windowBytes]);
  const sources = [new CountedSource(), new CountedSource()] as const;
  for (const [i, source] of sources.entries()) {
    harness.feed(unaryRequest(2 * i + 1, '/t.T/Hold', new Uint8Array(1)));
    assert.ok(harness.pending[i]?.replySource?.(source));
  }
  const credit = (id: number, bytes: number) =>
    harness.feed(frame(FrameType.windowUpdate, 0, id, Uint8Array.of(0, bytes >> 16, bytes >> 8, bytes)));
  return { harness, sources, credit };
}

test('a source is read only as far as its window allows, and a stopped stream does not delay another', () => {
  const { harness, sources, credit } = start(1005);
  const frames = harness.framesOf(FrameType.data);
  for (const id of [0, 3]) credit(id, content.length);
  frames.push(...harness.framesOf(FrameType.data));
  assert.deepEqual(
    sources.map(({ position, closes }) => [position, closes]),
    [
      [1000, 0],
      [content.length, 1],
    ],
  );
  const received = concatBytes(frames.filter(({ streamId }) => streamId === 3).map(({ payload }) => payload));
  assert.ok(Buffer.from(received).equals(message(content)));
  harness.server.close();
  assert.deepEqual(
    sources.map(({ closes }) => closes),
    [1, 1],
  );
});

test('sources share the window of their connection, and continue after a reset of one stream', () => {
  const { harness, sources, credit } = start(1_000_000);
  harness.frames();
  assert.ok(sources[0].position + sources[1].position <= 65_535 + 16_384);
  harness.feed(frame(FrameType.rstStream, 0, 3, Uint8Array.of(0, 0, 0, 8)));
  for (let i = 0; i < 30; i++, harness.frames()) credit(0, 10_000);
  assert.deepEqual([sources[0].position, sources.map(({ closes }) => closes)], [content.length, [1, 1]]);
});

test('a source that fails ends its call with the status', () => {
  const { harness, sources, credit } = start(1000);
  harness.headers();
  sources[0].error = new GrpcStatusError(GrpcStatus.unavailable, 'gone');
  credit(1, 1000);
  assert.deepEqual([harness.headers(), sources[0].closes], [[{ 'grpc-status': '14', 'grpc-message': 'gone' }], 1]);
});

test('within a message, only a repeatable call of grpc-go is refused instead of getting its status', () => {
  const isRefused = (agent: string, isRepeatable: boolean) => {
    const harness = ServerHarness.start({}, [SettingId.initialWindowSize, 1000]);
    const headers = grpcHeaders('/t.T/Hold', [['user-agent', agent]]);
    harness.feed(headersFrame(1, headers), frame(FrameType.data, FrameFlag.endStream, 1, message(new Uint8Array(1))));
    harness.pending[0]?.replySource?.(Object.assign(new CountedSource(), { isRepeatable }));
    harness.frames();
    harness.pending[0]?.fail(GrpcStatus.unavailable, 'gone');
    return harness.framesOf(FrameType.rstStream).some(({ payload }) => payload[3] === Http2Code.refusedStream);
  };
  const cases = [
    isRefused('app grpc-go/1.83.2', true),
    isRefused('grpc-go/1.83.2', false),
    isRefused('grpc-java', true),
  ];
  assert.deepEqual(cases, [true, false, false]);
});

test('a connection whose long writes take long continues only in the next turn', () => {
  const harness = ServerHarness.start({}, [SettingId.initialWindowSize, 2 ** 30]);
  const { clock, stream } = harness;
  harness.feed(frame(FrameType.windowUpdate, 0, 0, word(2 ** 30)));
  stream.drains = false;
  const echo = (id: number) => {
    harness.feed(unaryRequest(id, '/t.T/Hold', new Uint8Array(1)));
    harness.pending.at(-1)?.replyChunks([content]);
  };
  echo(1);
  clock.settle();
  const before = stream.writes;
  clock.stepMs = 1;
  for (let id = 3; id < 20; id += 2) {
    echo(id);
    stream.finishWrite();
  }
  assert.equal(stream.writes - before, 1);
  clock.settle();
  assert.equal(stream.writes - before, 2);
});
