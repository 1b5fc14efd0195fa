import { GrpcStatus } from '../grpc/status.ts';
import type { Unprocessed } from '../grpc/unprocessed.ts';
import { FrameType } from '../http2/constants.ts';
import { writeFrameHeader } from '../http2/frame-writer.ts';
import type { Http2Connection } from '../http2/http2-connection.ts';
import type { Http2Stream } from '../http2/http2-stream.ts';
import { copyInto } from '../http2/output.ts';
import { messagePrefixBytes, writeMessagePrefix } from '../http2/stream-sender.ts';
import {
  indexedHeadersBytes,
  indexedTrailersBytes,
  ResponseHeaders,
  writeIndexedHeaders,
  writeIndexedTrailers,
} from './response-headers.ts';

/** The bytes around the message of a response: the other frames, and the prefixes of the message. */
const replyOverheadBytes = indexedHeadersBytes + 9 + messagePrefixBytes + indexedTrailersBytes + 13;

/** Writes the frames of the responses of a connection. */
export class ResponseWriter<C extends Http2Stream & { readonly compress: unknown }> {
  readonly headers = new ResponseHeaders();
  private readonly connection: Http2Connection<C>;

  constructor(connection: Http2Connection<C>) {
    this.connection = connection;
  }

  /** Sends the whole response of a unary call with status 0. The message is copied. */
  replyUnary(call: C, source: Uint8Array, start: number, end: number): void {
    if (!this.connection.isOpen) return;
    const length = end - start;
    if (!this.headers.isIndexed || !this.connection.sender.fits(call, length)) {
      this.sendHeaders(call);
      this.connection.sender.sendMessage(call, source, start, end, false);
      this.finishCall(call, true, GrpcStatus.ok, '');
      return;
    }
    const output = this.connection.output;
    const id = call.id;
    const payload = length + messagePrefixBytes;
    let position = output.reserve(replyOverheadBytes + length);
    const slab = output.slab;
    position = writeIndexedHeaders(slab, position, id);
    position = writeFrameHeader(slab, position, payload, FrameType.data, 0, id);
    position = writeMessagePrefix(slab, position, length);
    position = copyInto(slab, position, source, start, end);
    output.position = writeIndexedTrailers(slab, position, id);
    this.connection.sender.window -= payload;
    this.connection.onSent();
    this.connection.onLocalEnd(call);
    this.connection.scheduleFlush();
  }

  /** Does the same for a message in chunks that the transport owns. */
  replyUnaryChunks(call: C, chunks: readonly Uint8Array[], isCompressed: boolean, onSent?: () => void): void {
    if (!this.connection.isOpen) return;
    this.sendHeaders(call);
    this.connection.sender.sendOwnedMessage(call, chunks, isCompressed, onSent);
    this.finishCall(call, true, GrpcStatus.ok, '');
  }

  sendHeaders(call: C): void {
    if (!this.connection.isOpen) return;
    if (call.compress === null) this.headers.sendHeaders(this.connection.output, call.id);
    else this.headers.sendGzipHeaders(this.connection.output, call.id);
    this.connection.onSent();
    this.connection.scheduleFlush();
  }

  /** Ends the call with a status, after its queued data. */
  finishCall(call: C, headersSent: boolean, code: number, message: string, unprocessed?: Unprocessed): void {
    if (!this.connection.isOpen || call.localClosed || this.connection.sender.queueTrailers(call, code, message))
      return;
    if (headersSent) this.headers.sendTrailers(this.connection.output, call.id, code, message);
    else this.headers.sendTrailersOnly(this.connection.output, call.id, 200, code, message, '', unprocessed);
    this.connection.onSent();
    this.connection.onLocalEnd(call);
    this.connection.scheduleFlush();
  }

  sendQueuedTrailers(call: C): void {
    const queue = call.queue;
    if (queue === null || call.localClosed) return;
    this.headers.sendTrailers(this.connection.output, call.id, queue.trailerCode, queue.trailerMessage);
    this.connection.onLocalEnd(call);
  }

  /** Sends the headers of a response that is not gRPC. */
  sendHttpHeaders(call: C, status: number, headers: readonly (readonly [string, string])[], endStream: boolean): void {
    if (!this.connection.isOpen || call.localClosed) return;
    this.headers.sendHttpHeaders(this.connection.output, call.id, status, headers, endStream);
    this.connection.onSent();
    this.connection.scheduleFlush();
  }

  /** Sends a whole response that is not gRPC. */
  sendHttpResponse(
    call: C,
    status: number,
    headers: readonly (readonly [string, string])[],
    body: Uint8Array | null,
  ): void {
    if (!this.connection.isOpen || call.localClosed) return;
    const empty = body === null || body.length === 0;
    this.sendHttpHeaders(call, status, headers, empty);
    if (empty) {
      this.connection.onLocalEnd(call);
      return;
    }
    this.connection.sender.sendFinalBody(call, body);
  }
}
