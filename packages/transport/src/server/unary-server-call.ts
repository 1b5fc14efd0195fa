import { type ByteSource, copyBytes, emptyBytes } from '@quorate/base';
import { MessageReader, ReadResult } from '../grpc/message-reader.ts';
import { GrpcStatus } from '../grpc/status.ts';
import type { Unprocessed } from '../grpc/unprocessed.ts';
import { Http2Code } from '../http2/constants.ts';
import { messagePrefixBytes } from '../http2/stream-sender.ts';
import type { UnaryCall } from './calls.ts';
import type { EndedCall } from './ended-calls.ts';
import { decompressMessage, prefixProblem } from './message-problems.ts';
import type { Route } from './route.ts';
import { ServerCall } from './server-call.ts';

/** A decompressed request up to this size does not count in the budget. */
const uncountedBytesMax = 16 * 1024;

/**
 * A unary call. The handler gets the request when the client has half-closed. Nearly always the whole request arrives
 * in one chunk, and nothing is copied.
 */
export class UnaryServerCall extends ServerCall implements UnaryCall, EndedCall {
  private reader: MessageReader | null = null;
  /** A complete request in its own memory, which waits for the half-close or for the budget. */
  private queuedRequest: Uint8Array | null = null;
  private isRequestCompressed = false;
  /** The response is complete. It is sent when it is compressed. */
  private isCompressing = false;
  private isDelivered = false;
  private requestBytes = 0;
  private responseBytes = 0;
  /** As in etcd, the duration of a call leaves out the time in which the client reads the response. */
  private respondedMs: number | undefined = undefined;
  private endCode: number = GrpcStatus.ok;

  onBody(source: Uint8Array, start: number, end: number, ended: boolean): void {
    if (this.finished) return;
    const length = end - start - messagePrefixBytes;
    if (
      this.reader === null &&
      length >= 0 &&
      source[start] === 0 &&
      ((source[start + 1] as number) << 24) +
        ((source[start + 2] as number) << 16) +
        ((source[start + 3] as number) << 8) +
        (source[start + 4] as number) ===
        length &&
      length <= this.connection.limits.messageBytesMax &&
      (ended || this.connection.receiver.processEmptyEnd(this, source))
    ) {
      this.serve(length === 0 ? emptyBytes : source.subarray(start + messagePrefixBytes, end), false);
      return;
    }
    this.readParts(source, start, end, ended);
  }

  private readParts(source: Uint8Array, start: number, end: number, ended: boolean): void {
    this.reader ??= new MessageReader(this.connection.limits.messageBytesMax, this.connection.buffers);
    const reader = this.reader;
    reader.savesMemory = !this.isGranted && this.connection.receiver.windows.shared?.isTight === true;
    let position = start;
    while (position < end) {
      const result = reader.read(source, position, end);
      position = reader.position;
      if (result === ReadResult.needMore) break;
      if (result !== ReadResult.message) {
        this.failWith(prefixProblem(result, reader.length, this.connection.limits.messageBytesMax));
        return;
      }
      if (this.queuedRequest !== null) {
        this.fail(GrpcStatus.internal, 'cardinality violation: received more than one request message');
        return;
      }
      this.queuedRequest = reader.owned ? reader.message : copyBytes(reader.message);
      this.isRequestCompressed = reader.compressed;
    }
    const bufferedBytes = reader.bufferedBytes + (this.queuedRequest?.length ?? 0);
    this.connection.receiver.accountUnfinished(this, bufferedBytes, reader.missingBytes);
    if (!ended || this.finished) return;
    if (this.queuedRequest === null) {
      const what = reader.isIdle ? 'cardinality violation: received no request message' : 'unexpected EOF';
      this.fail(GrpcStatus.internal, what);
      return;
    }
    const message = this.queuedRequest;
    if (this.isRequestCompressed) this.decompressInTurn(message);
    else this.serve(message, true);
  }

  /** Flow control has counted only the compressed bytes. So the result counts in the budget until the call ends. */
  private decompressInTurn(message: Uint8Array): void {
    const { connection } = this;
    // One read of a socket can contain dozens of messages that each have megabytes when they are decompressed.
    if (!this.finished) connection.slices.runSoon(() => this.decompressOrWait(message), 'request', connection);
  }

  private decompressOrWait(message: Uint8Array): void {
    if (this.finished || this.connection.budget.isAvailableFor(this)) this.decompress(message);
    else if (this.connection.memory.canQueueRequest(0)) this.whenAvailable(() => this.decompressInTurn(message));
    else this.refuse();
  }

  /** Passes the request to the handler, or queues it while the connection buffers too many responses. */
  private serve(message: Uint8Array, owned: boolean): void {
    const { connection } = this;
    if (connection.budget.isAvailableFor(this)) {
      this.queuedRequest = null;
      this.deliver(message);
    } else if (connection.memory.canQueueRequest(message.length)) {
      this.queuedRequest = owned ? message : copyBytes(message);
      connection.receiver.accountUnfinished(this, this.queuedRequest.length, 0);
      this.whenAvailable(() => this.serveQueuedRequest());
    } else this.refuse();
  }

  private refuse(): void {
    this.connection.reportRefusal('unread-responses');
    this.connection.resetStream(this, Http2Code.refusedStream);
    this.onAborted(Http2Code.refusedStream);
  }

  private serveQueuedRequest(): void {
    const message = this.queuedRequest;
    if (this.finished || message === null) return;
    this.queuedRequest = null;
    this.deliver(message);
  }

  private decompress(message: Uint8Array): void {
    const { connection } = this;
    const result = this.finished ? undefined : decompressMessage(connection, this.head.gzip, message);
    if (ArrayBuffer.isView(result)) {
      connection.receiver.accountUnfinished(this, result.length, 0);
      this.queuedRequest = null;
      if (result.length > uncountedBytesMax) this.budget.reserve(result.length);
      this.deliver(result);
    } else if (result !== undefined) this.failWith(result);
  }

  private failWith(problem: { code: number; message: string }): void {
    if (problem.code === GrpcStatus.resourceExhausted) this.connection.reportRefusal('request-size');
    this.fail(problem.code, problem.message);
  }

  private deliver(message: Uint8Array): void {
    const route = this.head.route as Route;
    route.received.add(1);
    this.requestBytes = message.length;
    this.connection.counters.received.add(message.length);
    this.isDelivered = true;
    this.meter = route.meterOf?.(this, message);
    this.meter?.enter();
    (route.unary as NonNullable<Route['unary']>)(this, message);
    this.meter?.leave();
    this.reader?.release();
  }

  reply(source: Uint8Array, start: number, end: number): void {
    if (this.finished || this.isCompressing) return;
    if (this.head.gzip) {
      this.replyChunks([copyBytes(source, start, end)]);
      return;
    }
    this.countSent(end - start);
    this.settle(GrpcStatus.ok);
    this.connection.responses.replyUnary(this, source, start, end);
  }

  replyChunks(chunks: readonly Uint8Array[], onSent?: () => void): void {
    if (this.finished || this.isCompressing) return;
    let length = 0;
    for (const chunk of chunks) length += chunk.length;
    if (this.refusesLength(length)) return;
    const { compress } = this;
    if (compress === null || length === 0) {
      this.send(chunks, length, false, onSent);
      return;
    }
    this.reserve(length);
    this.isCompressing = true;
    compress(chunks, (compressed) => {
      onSent?.();
      if (!this.finished) this.send(compressed, length, true);
    });
  }

  replySource(source: ByteSource): boolean {
    const { connection } = this;
    if (this.finished || this.isCompressing || this.refusesLength(source.length)) {
      source.close?.();
      return true;
    }
    // The prefix has the compressed length. gRPC allows an uncompressed message if there is no memory to find that.
    if (this.compress !== null && connection.memory.hasRoomFor(this, source.length)) {
      this.reserve(source.length);
      return false;
    }
    if (this.compress === null && this.reservedBytes > 0) connection.budget.release(this);
    // The source counts what it keeps of the request, so a slow reader does not delay further requests.
    if (this.unfinishedBytes > 0) connection.receiver.accountUnfinished(this, 0, 0);
    this.respondedMs = connection.clock.nowMs();
    this.countSent(source.length);
    this.headersSent = true;
    connection.responses.sendHeaders(this);
    this.sendSource(source);
    return true;
  }

  override onSourceSent(): void {
    this.finishWith(GrpcStatus.ok, '');
  }

  /** @param length the length of the message before compression */
  private send(chunks: readonly Uint8Array[], length: number, isCompressed: boolean, onSent?: () => void): void {
    this.countSent(length);
    this.settle(GrpcStatus.ok);
    this.connection.responses.replyUnaryChunks(this, chunks, isCompressed, onSent);
  }

  override fail(code: number, message: string, unprocessed?: Unprocessed): void {
    if (!this.isCompressing) super.fail(code, message, unprocessed);
  }

  protected override settle(code: number): void {
    super.settle(code);
    // etcd's metrics also count one sent message for a unary call that ends with an error.
    const route = this.head.route as Route;
    route.sent.add(1);
    if (!this.isDelivered) this.meter = route.meterOf?.(this);
    if (this.connection.options.slowUnary === null && route.observe === null && this.meter === undefined) return;
    this.endCode = code;
    this.connection.endedCalls.add(this);
  }

  reportDuration(endedMs: number): void {
    const tookMs = (this.respondedMs ?? endedMs) - this.startedMs;
    this.head.route?.observe?.(tookMs, this.endCode);
    this.meter?.ended(this.endCode, tookMs);
    this.reportIfSlow(tookMs);
  }

  private reportIfSlow(tookMs: number): void {
    const { clock, options, peer } = this.connection;
    if (tookMs <= (options.slowUnary?.ms ?? Number.POSITIVE_INFINITY)) return;
    const { path, requestBytes, responseBytes } = this;
    const startedWallMs = clock.wallMs() - tookMs;
    options.slowUnary?.answered({ path, address: peer.address, startedWallMs, tookMs, requestBytes, responseBytes });
  }

  private countSent(length: number): void {
    this.responseBytes = length;
    this.meter?.sent(length);
    this.connection.counters.sent.add(length);
  }
}
