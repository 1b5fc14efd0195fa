import { type LimitName, type Reason, utf8ToBytes } from '@quorate/base';
import type { DeadlineWheel } from '../grpc/deadline-wheel.ts';
import { GrpcStatus } from '../grpc/status.ts';
import type { ByteStream } from '../http2/byte-stream.ts';
import type { Http2Deps } from '../http2/connection-core.ts';
import { clientPrefaceText, FrameType, Http2Code, SettingId, streamIdMax } from '../http2/constants.ts';
import { sendPing, sendReset, writeFrameHeader } from '../http2/frame-writer.ts';
import { Http2Connection } from '../http2/http2-connection.ts';
import { copyInto } from '../http2/output.ts';
import type { StreamBytes } from '../http2/stream-bytes.ts';
import { messagePrefixBytes, writeMessagePrefix } from '../http2/stream-sender.ts';
import { BandwidthPings } from './bandwidth-pings.ts';
import type { ByteCounters } from './byte-counters.ts';
import type { EndedCalls } from './ended-calls.ts';
import { HeadCache } from './head-cache.ts';
import type { HttpFallback } from './http-fallback.ts';
import { HttpServerCall } from './http-server-call.ts';
import { type LongMessageBudget, LongMessages } from './long-messages.ts';
import { PingPolicy } from './ping-policy.ts';
import { type RequestHead, RequestKind, readRequestHead } from './request-head.ts';
import { ResponseBudget } from './response-budget.ts';
import {
  indexedHeadersBytes,
  indexedTrailersBytes,
  ResponseHeaders,
  writeIndexedHeaders,
  writeIndexedTrailers,
} from './response-headers.ts';
import type { RouteTable } from './route.ts';
import type { ServerCall } from './server-call.ts';
import type { GrpcServerOptions } from './server-options.ts';
import { admissionTo, type MemoryAccount, type SharedMemory } from './shared-memory.ts';
import { StreamAllowance } from './stream-allowance.ts';
import { StreamServerCall } from './stream-server-call.ts';
import { UnaryServerCall } from './unary-server-call.ts';

/** The objects that all connections of a server share. */
export interface ServerShared extends Http2Deps {
  readonly options: GrpcServerOptions;
  readonly routes: RouteTable;
  readonly deadlines: DeadlineWheel;
  readonly counters: ByteCounters;
  readonly endedCalls: EndedCalls;
  readonly requestMemory: SharedMemory;
  readonly responseMemory: SharedMemory;
  readonly longMessages: LongMessageBudget;
  /** The estimated memory of the open calls. */
  readonly openCalls: { bytes: number };
  readonly onConnectionEnd: (connection: ServerConnection) => void;
}

const clientPreface = utf8ToBytes(clientPrefaceText);

/**
 * The payloads of our pings. The first one checks whether the client is alive, the second whether it has received the
 * first GOAWAY.
 */
const keepalivePing = utf8ToBytes('keepaliv');
const drainPing = utf8ToBytes('draining');

/** The bytes around the message of a response: the other frames, and the prefixes of the message. */
const replyOverheadBytes = indexedHeadersBytes + 9 + messagePrefixBytes + indexedTrailersBytes + 13;

/** If a stream lives this long, its reset is not a rapid reset, even if there is no response yet. */
const rapidResetMs = 100;

/** Header blocks of at least this size count towards the memory limit of the connection. */
const largeHeadBytes = 4096;

/** A connection can always open calls up to this estimated memory, whatever the other connections use. */
const ownCallBytes = 64 * 1024;

/** Estimates the memory of an open call. One byte of a header block can stand for a field, which takes eight. */
const callBytesOf = ({ blockBytes }: RequestHead): number => 2048 + 8 * blockBytes;

const isStreaming = ({ route }: RequestHead): boolean => route !== null && route.unary === null;

type Rejection = Pick<RequestHead, 'httpStatus' | 'code' | 'message' | 'encodingUnsupported'>;

const tooManyStreams: Rejection = {
  httpStatus: 200,
  code: GrpcStatus.resourceExhausted,
  message: 'the server has no memory for more streaming calls',
  encodingUnsupported: false,
};

/** The phases of a graceful close. */
type DrainPhase = 'none' | 'announced' | 'final';

export class ServerConnection extends Http2Connection<ServerCall> {
  readonly options: GrpcServerOptions;
  readonly deadlines: DeadlineWheel;
  readonly counters: ByteCounters;
  readonly endedCalls: EndedCalls;
  /** Limits the responses that the connection buffers, and queues requests above the limit. */
  readonly budget: ResponseBudget;
  readonly longMessages: LongMessages<ServerCall>;
  private readonly responseMemory: SharedMemory;
  private readonly allStreamBytes: StreamBytes;
  private readonly requestAccount: MemoryAccount;
  private readonly responseAccount: MemoryAccount;
  private readonly allCalls: { bytes: number };
  private callBytes = 0;
  private readonly allowance: StreamAllowance;
  private readonly routes: RouteTable;
  private readonly fallback: HttpFallback | null;
  private readonly heads = new HeadCache();
  private readonly responses = new ResponseHeaders();
  private readonly pings: PingPolicy;
  private readonly bandwidthPings = new BandwidthPings(this.output, this.settings);
  private readonly onEnded: (connection: ServerConnection) => void;
  private prefaceBytes = 0;
  /** The total length of the large header blocks of active calls. */
  private headBytes = 0;
  private drainPhase: DrainPhase = 'none';
  private drainStartedMs = 0;
  /** A stream has ended after the ping of the drain, so only the client's close shows that it has the response. */
  private awaitsClose = false;
  /** After the final GOAWAY, the server ignores streams with higher ids. */
  private lastAcceptedId: number = streamIdMax;
  private pingSentMs = Number.POSITIVE_INFINITY;
  private lastStreamMs: number;
  private nextReceiveCheckMs: number;

  /** @param fallback serves the requests that are not gRPC; if it is null, they are rejected */
  constructor(shared: ServerShared, stream: ByteStream, fallback: HttpFallback | null) {
    super(shared, stream, shared.options.limits);
    this.fallback = fallback;
    this.options = shared.options;
    this.routes = shared.routes;
    this.deadlines = shared.deadlines;
    this.counters = shared.counters;
    this.endedCalls = shared.endedCalls;
    this.allStreamBytes = shared.streamBytes;
    this.allCalls = shared.openCalls;
    this.longMessages = new LongMessages(this, shared.longMessages);
    const { requestMemory, responseMemory } = shared;
    const holder = { address: this.peer.address, disconnect: () => this.disconnectForMemory() };
    const { windows } = this.receiver;
    const requests = {
      ...holder,
      resume: () => windows.grantNext(),
      stalledSinceMs: () => this.receiver.stalledSinceMs(),
    };
    this.requestAccount = requestMemory.open(requests);
    if (Number.isFinite(requestMemory.limits.fullBytes)) windows.shared = admissionTo(requestMemory, requests);
    this.responseMemory = responseMemory;
    this.responseAccount = responseMemory.open({
      ...holder,
      resume: () => this.budget.resumeCalls(),
      stalledSinceMs: () => (this.sender.queuedBytes > 0 ? this.sender.progressMs : Number.POSITIVE_INFINITY),
    });
    this.sender.account = this.responseAccount;
    this.receiver.account = this.requestAccount;
    this.budget = new ResponseBudget(shared.clock, this.sender, this.limits.answerBytesMax, this.responseAccount);
    this.onEnded = shared.onConnectionEnd;
    this.pings = new PingPolicy(shared.clock, shared.options.keepalive);
    this.lastStreamMs = this.startedMs;
    this.nextReceiveCheckMs = this.startedMs + this.limits.unaryReceiveMs / 4;
    this.allowance = new StreamAllowance(this.limits.streamsMax, this.options.allCallBytesMax);
    const streamsMax = this.allowance.streams;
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
    if (!this.canAcceptCall(head)) {
      this.refuse(streamId, 'open-calls');
      return;
    }
    this.open(streamId, endStream, head);
  }

  private canAcceptCall(head: RequestHead): boolean {
    const { streamsMax, waitingRequestsMax, unfinishedBytesMax } = this.limits;
    if (this.streams.size >= streamsMax || this.budget.waitingCount >= waitingRequestsMax) return false;
    if (this.callBytes > ownCallBytes && this.allCalls.bytes > this.options.allCallBytesMax) return false;
    // Metadata takes more memory than its size, so it gets only a third of the limit.
    return head.blockBytes < largeHeadBytes || this.headBytes + head.blockBytes <= unfinishedBytesMax / 3;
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
    if (
      isStreaming(head) &&
      this.callBytes > ownCallBytes &&
      !this.allowance.admitsStreamingCall(this.allCalls.bytes)
    ) {
      this.reportRefusal('open-calls');
      this.reject(streamId, endStream, tooManyStreams);
      return;
    }
    let call: ServerCall;
    if (fallback !== null || route === null) call = new HttpServerCall(this, streamId, head);
    else if (route.unary !== null) call = new UnaryServerCall(this, streamId, head, false);
    else call = new StreamServerCall(this, streamId, head);
    this.streams.set(call);
    if (head.blockBytes >= largeHeadBytes) this.headBytes += head.blockBytes;
    if (isStreaming(head)) this.allowance.streamingCalls++;
    this.countCalls(callBytesOf(head));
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
    this.responses.sendTrailersOnly(this.output, streamId, head.httpStatus, head.code, head.message, accept);
    if (!endStream) {
      sendReset(this.output, streamId, Http2Code.noError);
      this.recordReset(streamId);
    } else {
      this.recordClosed(streamId);
    }
    this.onSent();
    this.scheduleFlush();
  }

  /** Sends the whole response of a unary call with status 0. The message is copied. */
  replyUnary(call: ServerCall, source: Uint8Array, start: number, end: number): void {
    if (!this.isOpen) return;
    const length = end - start;
    if (!this.responses.isIndexed || !this.sender.fits(call, length)) {
      this.sendHeaders(call);
      this.sender.sendMessage(call, source, start, end, false);
      this.finishCall(call, true, GrpcStatus.ok, '');
      return;
    }
    const output = this.output;
    const id = call.id;
    const payload = length + messagePrefixBytes;
    let position = output.reserve(replyOverheadBytes + length);
    const slab = output.slab;
    position = writeIndexedHeaders(slab, position, id);
    position = writeFrameHeader(slab, position, payload, FrameType.data, 0, id);
    position = writeMessagePrefix(slab, position, length);
    position = copyInto(slab, position, source, start, end);
    output.position = writeIndexedTrailers(slab, position, id);
    this.sender.window -= payload;
    this.onSent();
    this.onLocalEnd(call);
    this.scheduleFlush();
  }

  /** Does the same for a message in chunks that the transport owns. */
  replyUnaryChunks(call: ServerCall, chunks: readonly Uint8Array[], isCompressed: boolean, onSent?: () => void): void {
    if (!this.isOpen) return;
    this.sendHeaders(call);
    this.sender.sendOwnedMessage(call, chunks, isCompressed, onSent);
    this.finishCall(call, true, GrpcStatus.ok, '');
  }

  sendHeaders(call: ServerCall): void {
    if (!this.isOpen) return;
    if (call.compress === null) this.responses.sendHeaders(this.output, call.id);
    else this.responses.sendGzipHeaders(this.output, call.id);
    this.onSent();
    this.scheduleFlush();
  }

  /** Ends the call with a status, after its queued data. */
  finishCall(call: ServerCall, headersSent: boolean, code: number, message: string): void {
    if (!this.isOpen || call.localClosed || this.sender.queueTrailers(call, code, message)) return;
    if (headersSent) this.responses.sendTrailers(this.output, call.id, code, message);
    else this.responses.sendTrailersOnly(this.output, call.id, 200, code, message, '');
    this.onSent();
    this.onLocalEnd(call);
    this.scheduleFlush();
  }

  override sendQueuedTrailers(call: ServerCall): void {
    const queue = call.queue;
    if (queue === null || call.localClosed) return;
    this.responses.sendTrailers(this.output, call.id, queue.trailerCode, queue.trailerMessage);
    this.onLocalEnd(call);
  }

  /** Sends the headers of a response that is not gRPC. */
  sendHttpHeaders(
    call: ServerCall,
    status: number,
    headers: readonly (readonly [string, string])[],
    endStream: boolean,
  ): void {
    if (!this.isOpen || call.localClosed) return;
    this.responses.sendHttpHeaders(this.output, call.id, status, headers, endStream);
    this.onSent();
    this.scheduleFlush();
  }

  /** Sends a whole response that is not gRPC. */
  sendHttpResponse(
    call: ServerCall,
    status: number,
    headers: readonly (readonly [string, string])[],
    body: Uint8Array | null,
  ): void {
    if (!this.isOpen || call.localClosed) return;
    const empty = body === null || body.length === 0;
    this.sendHttpHeaders(call, status, headers, empty);
    if (empty) {
      this.onLocalEnd(call);
      return;
    }
    this.sender.sendFinalBody(call, body);
  }

  /**
   * Returns true if the streams of this connection, or of all connections together, have queued so much that slow
   * readers get no more messages.
   */
  get isOverStreamLimit(): boolean {
    return (
      this.sender.streamBytes > this.limits.streamBytesMax ||
      this.allStreamBytes.queued > this.options.allStreamBytesMax
    );
  }

  /** Returns true if one more request of this size may wait for the budget. */
  canQueueRequest(bytes: number): boolean {
    const { waitingRequestsMax, unfinishedBytesMax } = this.limits;
    return this.budget.waitingCount < waitingRequestsMax && this.receiver.unfinishedBytes + bytes <= unfinishedBytesMax;
  }

  /** Returns true if the call may have a whole message of this size in memory, without making others wait. */
  hasRoomFor(call: ServerCall, bytes: number): boolean {
    const { responseMemory } = this;
    return (
      responseMemory.bytes + bytes <= responseMemory.limits.waitBytes &&
      this.responseAccount.bytes - call.reservedBytes + bytes <= this.limits.answerBytesMax
    );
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
    this.pingSentMs = Number.POSITIVE_INFINITY;
    if (this.drainPhase === 'announced') this.sendFinalGoaway();
  }

  protected override onGoaway(): void {
    // The client opens no more streams. The open ones continue, and the client closes the connection after them.
  }

  protected override onSettings(): void {
    this.responses.limitTable(this.settings.headerTableBytesMin);
  }

  protected override onStreamRemoved(call: ServerCall): void {
    if (call.head.blockBytes >= largeHeadBytes) this.headBytes -= call.head.blockBytes;
    if (isStreaming(call.head)) this.allowance.streamingCalls--;
    if (this.isOpen) this.countCalls(-callBytesOf(call.head));
    this.lastStreamMs = this.lastReadMs;
    if (this.drainPhase !== 'none' && this.isOpen) this.awaitsClose = true;
    if (this.drainPhase === 'final' && this.streams.size === 0) this.endGracefully('drained');
  }

  private countCalls(bytes: number): void {
    this.callBytes += bytes;
    this.allCalls.bytes += bytes;
  }

  disconnectForMemory(): void {
    this.connectionError(Http2Code.enhanceYourCalm, 'the memory for clients is used up');
  }

  protected override onConnectionEnd(): void {
    // A negative zero is no small integer for V8, which would discard all code that it has compiled for connections.
    this.countCalls(0 - this.callBytes);
    this.longMessages.releaseWrite();
    this.receiver.windows.close();
    this.requestAccount.close();
    this.responseAccount.close();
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
    this.allowStreams(nowMs);
    this.keepAlive(nowMs);
    this.checkCalls(nowMs);
    if (this.streams.size === 0 && nowMs - this.lastStreamMs >= this.limits.idleMs) this.drain();
  }

  private allowStreams(nowMs: number): void {
    const { allowance } = this;
    const result = allowance.update(this.streams.size, this.allCalls.bytes);
    if (result === 'changed') this.receiver.windows.sendSettings([SettingId.maxConcurrentStreams, allowance.streams]);
    // While streams end, the further calls only wait a little.
    else if (result === 'exhausted' && nowMs - this.lastStreamMs >= this.limits.floodWindowMs)
      this.reportRefusal('open-calls');
  }

  private keepAlive(nowMs: number): void {
    const keepalive = this.options.keepalive;
    if (this.pingSentMs !== Number.POSITIVE_INFINITY) {
      if (this.lastReadMs >= this.pingSentMs) this.pingSentMs = Number.POSITIVE_INFINITY;
      else if (nowMs - this.pingSentMs >= keepalive.timeoutMs) this.destroy('keepalive ping not answered');
      return;
    }
    if (nowMs - this.lastReadMs < keepalive.intervalMs) return;
    this.pingSentMs = nowMs;
    sendPing(this.output, false, keepalivePing, 0);
    this.scheduleFlush();
  }

  private checkCalls(nowMs: number): void {
    // A client may stop reading a watch for any time, and the handler limits what is queued for it. But a client always
    // reads some of its unary responses.
    if (this.sender.queuedBytes > 0 && nowMs - this.sender.progressMs >= this.limits.stallMs) {
      this.exceedLimit('unread-responses', 'responses are not read');
      return;
    }
    if (nowMs < this.nextReceiveCheckMs) return;
    this.nextReceiveCheckMs = nowMs + this.limits.unaryReceiveMs / 4;
    // While parts of other messages arrive, a request may have to wait for its window.
    if (nowMs - this.receiver.progressMs < this.limits.unaryReceiveMs) return;
    for (const call of this.streams.values()) {
      if (call.hasBackpressure || call.remoteClosed || nowMs - call.startedMs < this.limits.unaryReceiveMs) continue;
      if (call.awaitsWindow) continue;
      this.reportRefusal('unfinished-requests');
      call.fail(GrpcStatus.deadlineExceeded, 'request not received in time');
    }
  }
}
