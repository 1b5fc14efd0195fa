import { type LimitName, type Reason, utf8ToBytes } from '@quorate/base';
import type { DeadlineWheel } from '../grpc/deadline-wheel.ts';
import { GrpcStatus } from '../grpc/status.ts';
import type { ByteStream } from '../http2/byte-stream.ts';
import type { Http2Deps } from '../http2/connection-core.ts';
import { clientPrefaceText, Http2Code, SettingId, streamIdMax } from '../http2/constants.ts';
import { sendPing, sendReset } from '../http2/frame-writer.ts';
import { Http2Connection } from '../http2/http2-connection.ts';
import { BandwidthPings } from './bandwidth-pings.ts';
import type { ByteCounters } from './byte-counters.ts';
import { ConnectionMemory, type ServerMemory } from './connection-memory.ts';
import { ConnectionTimeouts } from './connection-timeouts.ts';
import type { EndedCalls } from './ended-calls.ts';
import { HeadCache } from './head-cache.ts';
import type { HttpFallback } from './http-fallback.ts';
import { HttpServerCall } from './http-server-call.ts';
import { type LongMessageBudget, LongMessages } from './long-messages.ts';
import { OpenCallLimits } from './open-call-limits.ts';
import { PingPolicy } from './ping-policy.ts';
import { type RequestHead, RequestKind, readRequestHead } from './request-head.ts';
import type { ResponseBudget } from './response-budget.ts';
import { ResponseWriter } from './response-writer.ts';
import type { RouteTable } from './route.ts';
import type { ServerCall } from './server-call.ts';
import type { GrpcServerOptions } from './server-options.ts';
import { StreamServerCall } from './stream-server-call.ts';
import { UnaryServerCall } from './unary-server-call.ts';

/** The objects that all connections of a server share. */
export interface ServerShared extends Http2Deps, ServerMemory {
  readonly routes: RouteTable;
  readonly deadlines: DeadlineWheel;
  readonly counters: ByteCounters;
  readonly endedCalls: EndedCalls;
  readonly longMessages: LongMessageBudget;
  /** The estimated memory of the open calls. */
  readonly openCalls: { bytes: number };
  readonly onConnectionEnd: (connection: ServerConnection) => void;
}

const clientPreface = utf8ToBytes(clientPrefaceText);

/** The answer to a ping with this payload shows that the client has received the first GOAWAY. */
const drainPing = utf8ToBytes('draining');

/** If a stream lives this long, its reset is not a rapid reset, even if there is no response yet. */
const rapidResetMs = 100;

type Rejection = Pick<RequestHead, 'httpStatus' | 'code' | 'message' | 'encodingUnsupported'>;

const tooManyStreams: Rejection = {
  httpStatus: 200,
  code: GrpcStatus.resourceExhausted,
  message: 'the server has no memory for more streaming calls',
  encodingUnsupported: false,
};

/** The phases of a graceful close. */
type DrainPhase = 'none' | 'announced' | 'final';

/** Turns the requests of a client into calls, from the preface until the connection is closed. */
export class ServerConnection extends Http2Connection<ServerCall> {
  readonly options: GrpcServerOptions;
  readonly deadlines: DeadlineWheel;
  readonly counters: ByteCounters;
  readonly endedCalls: EndedCalls;
  readonly budget: ResponseBudget;
  readonly longMessages: LongMessages<ServerCall>;
  readonly memory: ConnectionMemory<ServerCall>;
  readonly responses = new ResponseWriter<ServerCall>(this);
  private readonly callLimits: OpenCallLimits;
  private readonly timeouts: ConnectionTimeouts;
  private readonly routes: RouteTable;
  private readonly fallback: HttpFallback | null;
  private readonly heads = new HeadCache();
  private readonly pings: PingPolicy;
  private readonly bandwidthPings = new BandwidthPings(this.output, this.settings);
  private readonly onEnded: (connection: ServerConnection) => void;
  private prefaceBytes = 0;
  private drainPhase: DrainPhase = 'none';
  private drainStartedMs = 0;
  /** A stream has ended after the ping of the drain, so only the client's close shows that it has the response. */
  private awaitsClose = false;
  /** After the final GOAWAY, the server ignores streams with higher ids. */
  private lastAcceptedId: number = streamIdMax;
  private lastStreamMs: number;

  /** @param fallback serves the requests that are not gRPC; if it is null, they are rejected */
  constructor(shared: ServerShared, stream: ByteStream, fallback: HttpFallback | null) {
    super(shared, stream, shared.options.limits);
    this.fallback = fallback;
    this.options = shared.options;
    this.routes = shared.routes;
    this.deadlines = shared.deadlines;
    this.counters = shared.counters;
    this.endedCalls = shared.endedCalls;
    this.longMessages = new LongMessages(this, shared.longMessages);
    this.memory = new ConnectionMemory(this, shared);
    this.budget = this.memory.budget;
    this.onEnded = shared.onConnectionEnd;
    this.pings = new PingPolicy(shared.clock, shared.options.keepalive);
    this.lastStreamMs = this.startedMs;
    this.timeouts = new ConnectionTimeouts(this, shared.options.keepalive);
    this.callLimits = new OpenCallLimits(this, shared.openCalls, shared.options.allCallBytesMax);
    const streamsMax = this.callLimits.streams;
    this.sendFirstFrames(streamsMax < 0xffff_ffff ? [SettingId.maxConcurrentStreams, streamsMax] : []);
  }

  override onData(chunk: Uint8Array): void {
    if (this.prefaceBytes === clientPreface.length) {
      this.receive(chunk, 0);
      return;
    }
    let position = 0;
    while (this.prefaceBytes < clientPreface.length && position < chunk.length) {
      if (chunk[position++] !== clientPreface[this.prefaceBytes++]) {
        this.connectionError(Http2Code.protocolError, 'bad connection preface');
        return;
      }
    }
    if (position < chunk.length) this.receive(chunk, position);
  }

  protected override onHeaderBlock(
    streamId: number,
    endStream: boolean,
    malformed: boolean,
    source: Uint8Array,
    start: number,
    end: number,
  ): void {
    const generation = this.decoder.table.generation;
    let head = streamId > this.lastPeerStreamId ? this.heads.get(source, start, end, generation) : null;
    if (head === null) {
      const count = this.decoder.decode(source, start, end, this.fields);
      if (count < 0) {
        this.connectionError(Http2Code.compressionError, 'bad header block');
        return;
      }
      const open = this.streams.get(streamId);
      if (open !== undefined) {
        this.onTrailers(open, endStream, count);
        this.releaseFields();
        return;
      }
      head = readRequestHead(this.fields, count, this.routes, this.options.gunzip !== null);
      this.releaseFields();
      if (this.decoder.listBytes > this.limits.headerListBytesMax) {
        head.kind = RequestKind.rejected;
        this.reportRefusal('header-size');
        head.httpStatus = 431;
        head.code = GrpcStatus.resourceExhausted;
        head.message = 'request header list larger than the limit';
      }
      head.blockBytes = end - start;
      if (!this.decoder.changedTable) this.heads.put(source, start, end, generation, head);
    }
    if ((streamId & 1) === 0 || streamId <= this.lastPeerStreamId) {
      this.onUsedStreamId(streamId);
      return;
    }
    this.lastPeerStreamId = streamId;
    this.guard.usefulFrames++;
    if (streamId > this.lastAcceptedId) {
      // The client sent the request before it received the last GOAWAY, after which it retries on another connection.
      // The server ignores the request and its body.
      this.recordReset(streamId);
      return;
    }
    if (malformed || head.kind === RequestKind.malformed) {
      this.streamError(streamId, undefined, Http2Code.protocolError);
      return;
    }
    if (!this.callLimits.admits(head, this.budget.waitingCount)) {
      this.refuse(streamId, 'open-calls');
      return;
    }
    this.open(streamId, endStream, head);
  }

  /**
   * Refuses a request, which the client then sends again later. This is not an error of the client, so it does not
   * count as one.
   */
  private refuse(streamId: number, limit: LimitName): void {
    this.reportRefusal(limit);
    this.recordReset(streamId);
    sendReset(this.output, streamId, Http2Code.refusedStream);
    this.scheduleFlush();
  }

  /** Handles HEADERS that cannot open a stream: the stream is closed, or its id was skipped. */
  private onUsedStreamId(streamId: number): void {
    if ((streamId & 1) === 0) this.connectionError(Http2Code.protocolError, 'even stream id from a client');
    else if (this.wasReset(streamId)) return;
    else if (this.wasOpen(streamId)) this.connectionError(Http2Code.streamClosed, 'HEADERS on a closed stream');
    else this.connectionError(Http2Code.protocolError, 'stream id lower than one before');
  }

  /** Handles the trailers of a request. They end it (RFC 9113 section 8.1), and gRPC does not use their content. */
  private onTrailers(call: ServerCall, endStream: boolean, count: number): void {
    if (call.remoteClosed) {
      this.streamError(call.id, call, Http2Code.streamClosed);
      return;
    }
    let pseudo = false;
    for (let i = 0; i < count; i++) pseudo ||= (this.fields[i]?.name.charCodeAt(0) ?? 0) === 0x3a;
    const lengthWrong = call.expectedBytes >= 0 && call.expectedBytes !== call.receivedBytes;
    if (!endStream || pseudo || lengthWrong) {
      this.streamError(call.id, call, Http2Code.protocolError);
      return;
    }
    call.remoteClosed = true;
    call.onBody(new Uint8Array(0), 0, 0, true);
  }

  private open(streamId: number, endStream: boolean, head: RequestHead): void {
    const fallback = head.kind === RequestKind.http ? this.fallback : null;
    if (head.kind === RequestKind.rejected || (head.kind === RequestKind.http && fallback === null)) {
      this.reject(streamId, endStream, head);
      return;
    }
    if (fallback !== null && this.sender.streamBytes > this.limits.streamBytesMax) {
      // Responses without backpressure, such as a whole page, must not increase the amount of unread data.
      this.refuse(streamId, 'unread-responses');
      return;
    }
    const route = head.route;
    if (!this.callLimits.admitsStreaming(head)) {
      this.reportRefusal('open-calls');
      this.reject(streamId, endStream, tooManyStreams);
      return;
    }
    let call: ServerCall;
    if (fallback !== null || route === null) call = new HttpServerCall(this, streamId, head);
    else if (route.unary !== null) call = new UnaryServerCall(this, streamId, head, false);
    else call = new StreamServerCall(this, streamId, head);
    this.streams.set(call);
    this.callLimits.add(head);
    if (route !== null && head.kind === RequestKind.grpc) {
      route.started.add(1);
      head.counter ??= this.options.counterOf?.(head.metadata, route.stream !== null) ?? null;
      head.counter?.add(1);
      if (route.stream !== null) {
        call.meter = route.meterOf?.(call);
        route.stream(call as StreamServerCall);
      }
    }
    if (fallback !== null) fallback(call as HttpServerCall, call as HttpServerCall);
    if (!endStream || call.remoteClosed) return;
    if (call.expectedBytes > 0) {
      this.streamError(streamId, call, Http2Code.protocolError);
      return;
    }
    call.remoteClosed = true;
    // If the handler has already ended a stream call, the server has closed the stream without waiting for its end.
    if (this.streams.get(streamId) === call) call.onBody(new Uint8Array(0), 0, 0, true);
  }

  private reject(streamId: number, endStream: boolean, head: Rejection): void {
    const accept = head.encodingUnsupported ? (this.options.gunzip === null ? 'identity' : 'identity,gzip') : '';
    this.responses.headers.sendTrailersOnly(this.output, streamId, head.httpStatus, head.code, head.message, accept);
    if (!endStream) {
      sendReset(this.output, streamId, Http2Code.noError);
      this.recordReset(streamId);
    } else {
      this.recordClosed(streamId);
    }
    this.onSent();
    this.scheduleFlush();
  }

  override sendQueuedTrailers(call: ServerCall): void {
    this.responses.sendQueuedTrailers(call);
  }

  override onQueueShrunk(): void {
    this.longMessages.schedule();
    this.budget.onBytesReleased();
  }

  override onLocalEnd(call: ServerCall): void {
    call.localClosed = true;
    if (call.remoteClosed) {
      this.remove(call);
    } else {
      // If the response is complete before the request, RST_STREAM with NO_ERROR stops the client (RFC 9113 section
      // 8.1).
      call.remoteClosed = true;
      sendReset(this.output, call.id, Http2Code.noError);
      this.removeReset(call);
    }
  }

  protected override isIdle(streamId: number): boolean {
    return (streamId & 1) === 0 || streamId > this.lastPeerStreamId;
  }

  /**
   * Sent headers and data reset the ping strikes. Go's clients send pings when they receive data, to measure the
   * bandwidth.
   */
  override onSent(): void {
    super.onSent();
    this.pings.onSent();
  }

  protected override isRapidReset(call: ServerCall): boolean {
    const ageMs = this.lastReadMs - call.startedMs;
    // A reset that arrives together with its request cannot be a reaction to a response.
    return ageMs === 0 || (ageMs < rapidResetMs && !call.hasResponded);
  }

  override flush(): void {
    if (this.bandwidthPings.isDue && this.isOpen) this.bandwidthPings.acknowledge();
    super.flush();
  }

  protected override onPing(source: Uint8Array, start: number): void {
    if (!this.bandwidthPings.hold(source, start)) super.onPing(source, start);
    else if (this.bandwidthPings.isDue) this.scheduleFlush();
    if (this.pings.isTooMany(this.streams.size)) {
      this.exceedLimit('control-frames', 'too_many_pings');
    }
  }

  protected override onPingAck(): void {
    this.timeouts.onPingAck();
    if (this.drainPhase === 'announced') this.sendFinalGoaway();
  }

  protected override onGoaway(): void {
    // The client opens no more streams. The open ones continue, and the client closes the connection after them.
  }

  protected override onSettings(): void {
    this.responses.headers.limitTable(this.settings.headerTableBytesMin);
  }

  protected override onStreamRemoved(call: ServerCall): void {
    this.callLimits.remove(call.head);
    this.lastStreamMs = this.lastReadMs;
    if (this.drainPhase !== 'none' && this.isOpen) this.awaitsClose = true;
    if (this.drainPhase === 'final' && this.streams.size === 0) this.endGracefully('drained');
  }

  protected override onConnectionEnd(): void {
    this.callLimits.close();
    this.longMessages.releaseWrite();
    this.memory.close();
    this.onEnded(this);
  }

  /** Accepts no new streams, and closes the connection when the open ones have ended. */
  drain(): void {
    if (this.drainPhase !== 'none' || !this.isOpen) return;
    this.drainPhase = 'announced';
    this.drainStartedMs = this.clock.nowMs();
    // The server still serves the streams that the client opens before it receives this GOAWAY. The response to the
    // ping shows that it has received it (RFC 9113 section 6.8).
    this.sendGoaway(streamIdMax, Http2Code.noError);
    sendPing(this.output, false, drainPing, 0);
  }

  /** True if closing the socket loses no response. */
  get isDrained(): boolean {
    return this.awaitsClose ? this.isClosed : !this.isOpen;
  }

  override onClose(reason: string, kind?: Reason): void {
    super.onClose(reason, kind);
    if (this.awaitsClose) this.onEnded(this);
  }

  private sendFinalGoaway(): void {
    this.drainPhase = 'final';
    this.lastAcceptedId = this.lastPeerStreamId;
    this.sendGoaway(this.lastPeerStreamId, Http2Code.noError);
    if (this.streams.size === 0) this.endGracefully('drained');
  }

  override housekeep(nowMs: number): void {
    super.housekeep(nowMs);
    if (!this.isOpen) return;
    if (this.bandwidthPings.acknowledge()) this.scheduleFlush();
    if (this.drainPhase === 'announced' && nowMs - this.drainStartedMs >= this.limits.lingerMs) {
      this.sendFinalGoaway();
      return;
    }
    this.longMessages.housekeep();
    this.callLimits.housekeep(nowMs - this.lastStreamMs);
    this.timeouts.check(nowMs);
    if (this.streams.size === 0 && nowMs - this.lastStreamMs >= this.limits.idleMs) this.drain();
  }
}
