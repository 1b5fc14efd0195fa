import { latin1FromBytes, type Metrics } from '@quorate/base';
import type { StreamCall, UnaryCall } from '../server/calls.ts';
import type { HttpFallback, HttpRequest, HttpResponse } from '../server/http-fallback.ts';
import type { GrpcServerSettings } from '../server/server-options.ts';
import { CapturedStream } from './captured-stream.ts';
import { FrameLog } from './frame-log.ts';
import { clientPreface, settingsAck } from './raw-frames.ts';
import { ServerHarness } from './server-harness.ts';

/** Shows short bytes as text, and long ones by their length. */
export const shown = (bytes: Uint8Array): string =>
  bytes.length > 20 ? `${bytes.length} bytes` : latin1FromBytes(bytes);

/** A harness whose handlers record all that they receive. Its methods are those of {@link ServerHarness.start}. */
export class RecordedServer extends ServerHarness {
  readonly log = new FrameLog(this.stream);
  readonly requests: (readonly [HttpRequest, HttpResponse])[] = [];

  constructor(settings: GrpcServerSettings = {}, metrics?: Metrics) {
    super(settings, metrics);
    const { events, server } = this;
    server.registerUnary('/t.T/Echo', (call, bytes) => call.reply(bytes, 0, bytes.length));
    server.registerUnary('/t.T/Hold', (call, bytes) => {
      this.pending.push(call);
      events.push(`Hold request ${shown(bytes)}`.trimEnd());
      call.onCancel(() => events.push('Hold cancel'));
    });
    server.registerStream('/t.T/Watch', (call) => {
      this.watches.push(call);
      call.onMessage((bytes) => events.push(`Watch message ${shown(bytes)}`));
      for (const [name, on] of [
        ['end', call.onEnd],
        ['drain', call.onDrain],
        ['cancel', call.onCancel],
      ] as const)
        on.call(call, () => events.push(`Watch ${name}`));
    });
  }

  private readonly fallback: HttpFallback = (request, response) => {
    this.requests.push([request, response]);
    request.onData((bytes) => this.events.push(`http data ${shown(bytes)}`));
    request.onEnd(() => this.events.push('http end'));
    response.onDrain(() => this.events.push('http drain'));
    response.onCancel(() => this.events.push('http cancel'));
  };

  /** Exchanges SETTINGS with the server, and then delivers the frames. It drops all output. */
  begin(peerSettings: readonly number[] = [], ...frames: readonly Uint8Array[]): this {
    this.connect(false, [], this.fallback).exchange(clientPreface(peerSettings), settingsAck, ...frames);
    return this;
  }

  /** The last call of `/t.T/Watch`. */
  get watch(): StreamCall {
    return this.watches.at(-1) as StreamCall;
  }

  /** The last call of `/t.T/Hold`. */
  get held(): UnaryCall {
    return this.pending.at(-1) as UnaryCall;
  }

  /** Delivers the frames and ends the turn. Returns the new events, and then the new output. */
  exchange(...frames: readonly Uint8Array[]): string[] {
    if (frames.length > 0) this.feed(...frames);
    this.clock.settle();
    return [...this.events.splice(0), ...this.log.take()];
  }

  /** Advances the clock, and returns the same as {@link exchange}. */
  wait(durationMs: number): string[] {
    this.clock.advance(durationMs);
    return this.exchange();
  }

  /** Connects a further client. Its `exchange` returns only its output. */
  addClient(peerSettings: readonly number[] = [], address = '192.0.2.2:4711') {
    const stream = new CapturedStream(this.clock, address);
    const log = new FrameLog(stream);
    this.server.accept(stream, this.fallback);
    const exchange = (...frames: readonly Uint8Array[]) => {
      for (const one of frames) stream.feed(one);
      this.clock.settle();
      return log.take();
    };
    exchange(clientPreface(peerSettings), settingsAck);
    return { stream, exchange };
  }
}
