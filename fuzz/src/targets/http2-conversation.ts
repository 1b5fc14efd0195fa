import { GrpcStatus } from '@quorate/api';
import { noMetrics, readUint32BE, silentLogger } from '@quorate/base';
import { ManualClock } from '@quorate/base/testing';
import { createGrpcServer, type HttpRequest, type HttpResponse } from '@quorate/transport';
import { verify } from '../engine/target.ts';
import { CapturedStream, FrameFlag, FrameType, type HeaderField, HpackDecoder, raw } from './internals.ts';

const defaultWindowBytes = 65_535;
/** This time is longer than every timeout of the server. The longest timeout waits for the response to a ping. */
const longMs = 3 * 7_200_000;

export interface ConversationOptions {
  readonly chunkBytes: number;
  /** Tells whether the client reads the server's output. */
  readonly reads: boolean;
}

interface StreamOutput {
  headers: string;
  dataBytes: number;
  data: string;
  ended: boolean;
  reset: number;
}

export interface Conversation {
  readonly outputs: ReadonlyMap<number, StreamOutput>;
  /** The error code of the GOAWAY frame, -1 without one. */
  readonly goaway: number;
  readonly closed: boolean;
}

/** Sends the bytes to a server and checks that its output follows the rules of HTTP/2, whatever the client sends. */
export function runConversation(bytes: Uint8Array, { chunkBytes, reads }: ConversationOptions): Conversation {
  const clock = new ManualClock();
  const server = createGrpcServer(
    { clock, logger: silentLogger, metrics: noMetrics },
    {
      limits: {
        messageBytesMax: 8192,
        headerListBytesMax: 4096,
        receivedBytesMax: 8192,
        smallWindowBytes: 100,
        unfinishedBytesMax: 64 * 1024,
        streamsMax: 20,
      },
    },
  );
  server.registerUnary('/t.T/Echo', (call, message) => call.reply(message, 0, message.length));
  server.registerUnary('/t.T/Fail', (call) => call.fail(GrpcStatus.NotFound, 'not there'));
  server.registerStream('/t.T/Stream', (call) => {
    call.onMessage((message) => call.write(message));
    call.onEnd(() => call.end());
  });
  const stream = new CapturedStream(clock);
  stream.drains = reads;
  server.accept(stream, respondWithText);
  for (let at = 0; at < bytes.length; at += chunkBytes) {
    // Sockets reuse the memory of a chunk, so this test overwrites it.
    const chunk = bytes.slice(at, at + chunkBytes);
    stream.feed(chunk);
    chunk.fill(0xee);
    if (chunkBytes > 1) clock.settle();
  }
  clock.settle();
  const frames = raw.parseFrames(stream.takeOutput());
  const conversation = { ...checkOutput(frames, bytes), closed: stream.closed };
  verify(conversation.goaway <= 0 || stream.closed || !reads, 'a connection stays open after its error');
  stream.close();
  clock.advance(longMs);
  verify(server.connectionCount === 0, 'the server keeps a closed connection');
  verify(clock.timerCount === 0, 'a timer remains after the end');
  return conversation;
}

function respondWithText(request: HttpRequest, response: HttpResponse): void {
  let bytes = 0;
  request.onData((chunk) => {
    bytes += chunk.length;
  });
  request.onEnd(() => response.send(200, [['content-type', 'text/plain']], new Uint8Array(bytes)));
}

function checkOutput(frames: readonly raw.RawFrame[], input: Uint8Array): Omit<Conversation, 'closed'> {
  const outputs = new Map<number, StreamOutput>();
  const decoder = new HpackDecoder(4096, 1_000_000);
  let goaway = -1;
  for (const { type, flags, streamId, payload } of frames) {
    verify(goaway <= 0, 'a frame after the GOAWAY of an error');
    verify(payload.length <= 16_384, 'a frame that exceeds the limit of the peer');
    if (type === FrameType.goaway) goaway = readUint32BE(payload, 4);
    if (streamId === 0) {
      const ofConnection = [FrameType.settings, FrameType.ping, FrameType.goaway, FrameType.windowUpdate] as number[];
      verify(ofConnection.includes(type), `a frame of type ${type} on stream 0`);
      continue;
    }
    verify(streamId % 2 === 1, 'a stream that no client can open');
    let output = outputs.get(streamId);
    if (output === undefined) {
      output = { headers: '', dataBytes: 0, data: '', ended: false, reset: -1 };
      outputs.set(streamId, output);
    }
    // The server may respond to each frame on a closed stream with a reset.
    verify(output.reset < 0 || type === FrameType.rstStream, 'a frame after the reset of its stream');
    addFrame(output, type, flags, payload, decoder);
  }
  checkWindows(outputs, input);
  return { outputs, goaway };
}

function addFrame(output: StreamOutput, type: number, flags: number, payload: Uint8Array, decoder: HpackDecoder): void {
  switch (type) {
    case FrameType.rstStream:
      output.reset = readUint32BE(payload, 0);
      return;
    case FrameType.windowUpdate:
      verify(readUint32BE(payload, 0) > 0, 'a window update by zero');
      return;
    case FrameType.headers: {
      verify(!output.ended, 'headers after the end of a stream');
      verify((flags & FrameFlag.endHeaders) !== 0, 'headers with a continuation');
      const fields: HeaderField[] = [];
      const count = decoder.decode(payload, 0, payload.length, fields);
      verify(count >= 0, 'headers that cannot be decoded');
      output.headers += fields
        .slice(0, count)
        .map(({ name, value }) => `${name}: ${value}\n`)
        .join('');
      break;
    }
    case FrameType.data:
      verify(!output.ended && output.headers !== '', 'data without headers or after the end');
      output.dataBytes += payload.length;
      output.data += Buffer.from(payload).toString('latin1');
      break;
    default:
      verify(false, `a frame of type ${type} on a stream`);
  }
  output.ended = (flags & FrameFlag.endStream) !== 0;
}

/** Returns the complete frames of the client. */
export function framesOf(bytes: Uint8Array): raw.RawFrame[] {
  const frames: raw.RawFrame[] = [];
  for (let at = 0; at + 9 <= bytes.length;) {
    const end = at + 9 + (readUint32BE(bytes, at) >>> 8);
    if (end > bytes.length) break;
    const streamId = readUint32BE(bytes, at + 5) & 0x7fff_ffff;
    frames.push({
      type: bytes[at + 3] as number,
      flags: bytes[at + 4] as number,
      streamId,
      payload: bytes.subarray(at + 9, end),
    });
    at = end;
  }
  return frames;
}

/**
 * Checks that the server sends no more data than the client has allowed, by the most generous interpretation of its
 * frames.
 */
function checkWindows(outputs: ReadonlyMap<number, StreamOutput>, input: Uint8Array): void {
  let connection = defaultWindowBytes;
  let initial = defaultWindowBytes;
  const updates = new Map<number, number>();
  for (const { type, streamId, payload } of framesOf(input.subarray(raw.clientPreface().length - 9))) {
    if (type === FrameType.settings) {
      for (let at = 0; at + 6 <= payload.length; at += 6) {
        if (payload[at] === 0 && payload[at + 1] === 4) initial = Math.max(initial, readUint32BE(payload, at + 2));
      }
    } else if (type === FrameType.windowUpdate && payload.length === 4) {
      const more = readUint32BE(payload, 0) & 0x7fff_ffff;
      if (streamId === 0) connection += more;
      else updates.set(streamId, (updates.get(streamId) ?? 0) + more);
    }
  }
  let sent = 0;
  for (const [streamId, { dataBytes }] of outputs) {
    sent += dataBytes;
    verify(dataBytes <= initial + (updates.get(streamId) ?? 0), `more data on stream ${streamId} than allowed`);
  }
  verify(sent <= connection, 'more data on the connection than allowed');
}
