import type { DeadlineEntry } from '../grpc/deadline-wheel.ts';
import { MessageReader, ReadResult } from '../grpc/message-reader.ts';
import { emptyMetadata, Metadata } from '../grpc/metadata.ts';
import { decodeGrpcMessage } from '../grpc/percent.ts';
import { GrpcStatus, statusOfHttp, statusOfReset } from '../grpc/status.ts';
import { parseUnprocessed, type Unprocessed, unprocessedTrailer } from '../grpc/unprocessed.ts';
import { FieldKind, type HeaderField } from '../hpack/header-field.ts';
import { Http2Code } from '../http2/constants.ts';
import type { Http2Connection } from '../http2/http2-connection.ts';
import { Http2Stream } from '../http2/http2-stream.ts';
import type { CallOptions, GrpcClientOptions } from './client-options.ts';

/** Describes the part of `ClientConnection` that its calls use. */
export interface CallConnection extends Http2Connection<ClientCall> {
  readonly owner: { onRefused(call: ClientCall): void };
  readonly options: GrpcClientOptions;
  readonly endReason: string;
  onRemoteEnd(call: ClientCall): void;
}

/** If servers refuse a call more often than this, it fails. */
const refusalsMax = 3;

/** A call of the client. It may wait for a connection first, and then becomes a stream of this connection. */
export abstract class ClientCall extends Http2Stream implements DeadlineEntry {
  readonly path: string;
  readonly options: CallOptions;
  deadlineMs: number;
  wheelNext: DeadlineEntry | null = null;
  wheelPrevious: DeadlineEntry | null = null;
  wheelBucket = -1;
  /** It is set when the call becomes a stream. */
  connection: CallConnection | null = null;
  finished = false;
  /** The number of times that a server has refused the call without processing it (REFUSED_STREAM). */
  private refusals = 0;
  private readonly onFinished: (call: ClientCall) => void;
  private reader: MessageReader | null = null;
  private hasHeaders = false;
  private gzip = false;

  /**
   * @param onFinished is called when the call has finished, and removes it from the deadlines and from the waiting
   * calls
   */
  constructor(path: string, options: CallOptions, deadlineMs: number, onFinished: (call: ClientCall) => void) {
    super(0, 0, true);
    this.path = path;
    this.options = options;
    this.deadlineMs = deadlineMs;
    this.onFinished = onFinished;
  }

  /** Makes the call a stream of the connection. */
  open(connection: CallConnection, id: number): void {
    this.connection = connection;
    this.id = id;
    this.sendWindow = connection.settings.initialWindowBytes;
  }

  /** The stream is open and its headers are written. The call now sends the messages that it has. */
  abstract onOpened(connection: CallConnection): void;
  /** Receives a message. If `owned` is false, `message` is borrowed. */
  protected abstract onMessageBytes(message: Uint8Array, owned: boolean): void;
  protected abstract onHeaders(metadata: Metadata): void;
  /** Receives the final status of the call, exactly once. */
  protected abstract onStatus(code: number, message: string, trailers: Metadata, unprocessed?: Unprocessed): void;

  /** Fails the call: resets its stream, if it has one, and reports the status to the caller. */
  abandon(code: number, message: string): void {
    if (this.finished) return;
    this.connection?.resetStream(this, Http2Code.cancel);
    this.complete(code, message, emptyMetadata);
  }

  /** Fails a call that waits for a connection, because the client cannot connect. */
  failUnsent(reason: string): void {
    this.complete(GrpcStatus.unavailable, `connection error: ${reason}`, emptyMetadata, 'unsent');
  }

  complete(code: number, message: string, trailers: Metadata, unprocessed?: Unprocessed): void {
    if (this.finished) return;
    this.finished = true;
    this.onFinished(this);
    this.onStatus(code, message, trailers, unprocessed);
  }

  onDeadline(): void {
    this.abandon(GrpcStatus.deadlineExceeded, 'context deadline exceeded');
  }

  /** Returns true if the call still has everything that it sent, so that it can be sent again. */
  protected abstract isRetryable(): boolean;

  /**
   * Sends the call again. This is safe, since the server has certainly not processed it (RFC 9113 section 8.7).
   * @returns false if the call cannot be sent again
   */
  private retry(): boolean {
    const connection = this.connection;
    if (connection === null || this.hasHeaders || !this.isRetryable() || ++this.refusals > refusalsMax) return false;
    this.connection = null;
    this.id = 0;
    this.localClosed = false;
    this.remoteClosed = false;
    connection.owner.onRefused(this);
    return true;
  }

  onAborted(code: number): void {
    if (this.finished || (code === Http2Code.refusedStream && this.retry())) return;
    if (code < 0) this.complete(GrpcStatus.unavailable, this.connection?.endReason ?? 'connection lost', emptyMetadata);
    else if (code === Http2Code.refusedStream && this.hasHeaders)
      // A server that has responded may have processed the call.
      this.complete(GrpcStatus.unavailable, 'stream refused after its response has begun', emptyMetadata);
    else if (code === Http2Code.noError)
      this.complete(GrpcStatus.internal, 'stream ended without a status', emptyMetadata);
    else {
      const isExpired = code === Http2Code.cancel && (this.connection?.clock.nowMs() ?? 0) >= this.deadlineMs;
      const status = isExpired ? GrpcStatus.deadlineExceeded : statusOfReset(code);
      const unprocessed = code === Http2Code.refusedStream ? 'refused' : undefined;
      this.complete(status, `stream terminated by RST_STREAM with error code: ${code}`, emptyMetadata, unprocessed);
    }
  }

  onDrained(_bytes: number): void {}

  /**
   * Processes a header block of the response: informational headers, headers, trailers, or headers and trailers in one.
   */
  onResponse(fields: readonly HeaderField[], count: number, endStream: boolean): void {
    if (this.finished) return;
    let httpStatus = 0;
    let grpcStatus = -1;
    let message = '';
    let grpcContent = false;
    for (let i = 0; i < count; i++) {
      const field = fields[i] as HeaderField;
      switch (field.kind) {
        case FieldKind.status:
          httpStatus = Number(field.value);
          break;
        case FieldKind.contentType:
          grpcContent = field.value.startsWith('application/grpc');
          break;
        case FieldKind.grpcStatus:
          grpcStatus = /^\d{1,9}$/.test(field.value) ? Number(field.value) : GrpcStatus.unknown;
          break;
        case FieldKind.grpcMessage:
          message = decodeGrpcMessage(field.value);
          break;
        case FieldKind.grpcEncoding:
          this.gzip = field.value === 'gzip';
          break;
        default:
      }
    }
    if (!this.hasHeaders && httpStatus >= 100 && httpStatus < 200 && !endStream) return;
    const first = !this.hasHeaders;
    this.hasHeaders = true;
    if (first && (httpStatus !== 200 || !grpcContent) && grpcStatus < 0) {
      this.abandon(statusOfHttp(httpStatus), `unexpected HTTP status code received from server: ${httpStatus}`);
      return;
    }
    if (!endStream) {
      if (first) this.onHeaders(new Metadata(fields.slice(0, count)));
      else this.abandon(GrpcStatus.internal, 'headers in the middle of the response');
      return;
    }
    const trailers = count > 2 ? new Metadata(fields.slice(0, count)) : emptyMetadata;
    if (grpcStatus < 0)
      this.finishRemote(GrpcStatus.internal, 'server closed the stream without sending trailers', trailers);
    else if (first && grpcStatus === GrpcStatus.unavailable)
      this.finishRemote(grpcStatus, message, trailers, parseUnprocessed(trailers.get(unprocessedTrailer)));
    else this.finishRemote(grpcStatus, message, trailers);
  }

  /** Finishes the call when the server has ended the stream. */
  private finishRemote(code: number, message: string, trailers: Metadata, unprocessed?: Unprocessed): void {
    this.connection?.onRemoteEnd(this);
    if (code === GrpcStatus.ok && this.reader !== null && !this.reader.isIdle) {
      this.complete(GrpcStatus.internal, 'unexpected EOF', trailers);
    } else {
      this.complete(code, message, trailers, unprocessed);
    }
  }

  onBody(source: Uint8Array, start: number, end: number, ended: boolean): void {
    const connection = this.connection;
    if (this.finished || connection === null) return;
    if (start < end) {
      this.readMessages(connection, source, start, end);
      const { reader } = this;
      if (!this.finished && reader !== null)
        connection.receiver.accountUnfinished(this, reader.bufferedBytes, reader.missingBytes);
    }
    if (ended)
      this.finishRemote(GrpcStatus.internal, 'server closed the stream without sending trailers', emptyMetadata);
  }

  private readMessages(connection: CallConnection, source: Uint8Array, start: number, end: number): void {
    this.reader ??= new MessageReader(this.messageBytesMax(connection));
    const reader = this.reader;
    let position = start;
    while (position < end && !this.finished) {
      const result = reader.read(source, position, end);
      position = reader.position;
      if (result === ReadResult.needMore) break;
      if (result === ReadResult.tooLarge) {
        const limit = this.messageBytesMax(connection);
        this.abandon(
          GrpcStatus.resourceExhausted,
          `grpc: received message larger than max (${reader.length} vs. ${limit})`,
        );
      } else if (result === ReadResult.badFlag) {
        this.abandon(GrpcStatus.internal, 'grpc: received unexpected payload format');
      } else {
        this.processMessage(connection, reader);
      }
    }
  }

  private messageBytesMax({ limits }: CallConnection): number {
    return Math.min(limits.messageBytesMax, this.options.messageBytesMax ?? limits.messageBytesMax);
  }

  private processMessage(connection: CallConnection, reader: MessageReader): void {
    if (!reader.compressed) {
      this.onMessageBytes(reader.message, reader.owned);
      return;
    }
    const gunzip = connection.options.gunzip;
    const result = this.gzip && gunzip !== null ? gunzip(reader.message, this.messageBytesMax(connection)) : 'corrupt';
    if (ArrayBuffer.isView(result)) this.onMessageBytes(result, true);
    else this.abandon(GrpcStatus.internal, `grpc: cannot decompress the response: ${result}`);
  }
}
