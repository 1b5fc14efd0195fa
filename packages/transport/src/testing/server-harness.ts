import {
  assert,
  concatBytes,
  latin1FromBytes,
  type Metrics,
  noMetrics,
  Refusals,
  readUint32BE,
  silentLogger,
} from '@quorate/base';
import { ManualClock } from '@quorate/base/testing';
import { createGrpcServer, type GrpcServer } from '../grpc-server.ts';
import type { HeaderField } from '../hpack/header-field.ts';
import { HpackDecoder } from '../hpack/hpack-decoder.ts';
import { FrameType } from '../http2/constants.ts';
import type { StreamCall, UnaryCall } from '../server/calls.ts';
import type { HttpFallback } from '../server/http-fallback.ts';
import type { GrpcServerSettings } from '../server/server-options.ts';
import { CapturedStream } from './captured-stream.ts';
import { clientPreface, openCall, parseFrames, type RawFrame } from './raw-frames.ts';

/** A server with one raw client and a manual clock. */
export class ServerHarness {
  readonly clock = new ManualClock();
  readonly server: GrpcServer;
  readonly stream: CapturedStream;
  /** The calls of `/t.T/Hold` and `/t.T/Watch` that a harness from {@link start} has received. */
  readonly pending: UnaryCall[] = [];
  readonly watches: StreamCall[] = [];
  /** The refusals of the server, and what a test adds. */
  readonly events: string[] = [];
  private readonly decoder = new HpackDecoder(4096, 1_000_000);

  constructor(settings: GrpcServerSettings = {}, metrics: Metrics = noMetrics) {
    const deps = { clock: this.clock, logger: silentLogger, metrics };
    const refusals = new Refusals({ ...deps, metrics: noMetrics });
    refusals.report = (limit) => void this.events.push(`refusal ${limit}`);
    this.server = createGrpcServer({ ...deps, refusals }, settings);
    this.stream = new CapturedStream(this.clock);
  }

  /** Returns a connected harness whose server answers `/t.T/Echo`, and leaves two other methods to the test. */
  static start(settings: GrpcServerSettings = {}, peerSettings: readonly number[] = []): ServerHarness {
    const harness = new ServerHarness(settings);
    harness.server.registerUnary('/t.T/Echo', (call, bytes) => call.reply(bytes, 0, bytes.length));
    harness.server.registerUnary('/t.T/Hold', (call) => harness.pending.push(call));
    harness.server.registerStream('/t.T/Watch', (call) => harness.watches.push(call));
    return harness.connect(true, peerSettings);
  }

  /**
   * Connects the client. If `preface` is true, it also sends the client's preface and drops the first frames of the
   * server.
   */
  connect(preface = true, settings: readonly number[] = [], onHttpRequest: HttpFallback | null = null): this {
    this.server.accept(this.stream, onHttpRequest);
    if (preface) {
      this.feed(clientPreface(settings));
      this.frames();
    }
    return this;
  }

  /** Delivers the frames to the server in one chunk. */
  feed(...frames: readonly Uint8Array[]): void {
    this.stream.feed(concatBytes(frames));
  }

  /** Ends the turn and returns the frames that the server has sent. */
  frames(): RawFrame[] {
    this.clock.settle();
    return parseFrames(this.stream.takeOutput());
  }

  /** Ends the turn and returns the frames of one type that the server has sent. */
  framesOf(type: number): RawFrame[] {
    return this.frames().filter((one) => one.type === type);
  }

  /** Ends the turn and returns the decoded header blocks that the server has sent. */
  headers(): Record<string, string>[] {
    const blocks: Record<string, string>[] = [];
    for (const one of this.framesOf(FrameType.headers)) {
      const fields: HeaderField[] = [];
      const count = this.decoder.decode(one.payload, 0, one.payload.length, fields);
      assert(count >= 0, 'the header block decodes');
      blocks.push(Object.fromEntries(fields.slice(0, count).map((field) => [field.name, field.value])));
    }
    return blocks;
  }

  /** Ends the turn and returns the GOAWAY that the server has sent, or null. */
  goaway(): { code: number; debug: string; lastStreamId: number } | null {
    const payload = this.framesOf(FrameType.goaway)[0]?.payload;
    if (payload === undefined) return null;
    const debug = latin1FromBytes(payload.subarray(8));
    return { lastStreamId: readUint32BE(payload, 0), code: readUint32BE(payload, 4), debug };
  }
}

/** Starts a harness, and opens `count` calls of `/t.T/Watch` on the streams 1, 3, 5 and so on. */
export function startWatches(
  count: number,
  settings: GrpcServerSettings = {},
  peerSettings: readonly number[] = [],
): [ServerHarness, StreamCall[]] {
  const harness = ServerHarness.start(settings, peerSettings);
  for (let i = 0; i < count; i++) harness.feed(openCall(2 * i + 1, '/t.T/Watch'));
  return [harness, harness.watches];
}
