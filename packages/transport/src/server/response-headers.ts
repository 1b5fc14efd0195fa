import { allocateUnsafe } from '@quorate/base';
import { encodeGrpcMessage } from '../grpc/percent.ts';
import { GrpcStatus } from '../grpc/status.ts';
import { type Unprocessed, unprocessedTrailer } from '../grpc/unprocessed.ts';
import { writeHpackText, writeLiteralField } from '../hpack/hpack-encoder.ts';
import { FrameFlag, FrameType, frameHeaderBytes } from '../http2/constants.ts';
import { sendHeaderBlock, writeFrameHeader } from '../http2/frame-writer.ts';
import type { Output } from '../http2/output.ts';

/** The field `:status: 200` of the static table. */
const status200 = 0x88;
/** The newest entry of the dynamic table (index 62), and the one before it. */
const newest = 0xbe;
const secondNewest = 0xbf;

function build(write: (target: Uint8Array) => number): Uint8Array {
  const scratch = allocateUnsafe(128);
  return scratch.slice(0, write(scratch));
}

/** `:status: 200`, and content-type with incremental indexing (RFC 7541 section 6.2.1; static name index 31). */
const headersAdding = build((target) => {
  target[0] = status200;
  target[1] = 0x40 | 31;
  return writeHpackText('application/grpc', target, 2);
});
/** The same fields without indexing. */
const headersLiteral = build((target) => {
  target[0] = status200;
  return writeLiteralField('content-type', 'application/grpc', target, 1);
});
/** `grpc-status: 0` with incremental indexing. */
const trailersAdding = build((target) => {
  target[0] = 0x40;
  return writeHpackText('0', target, writeHpackText('grpc-status', target, 1));
});
const headersGzip = build((target) => {
  target.set(headersLiteral);
  return writeLiteralField('grpc-encoding', 'gzip', target, headersLiteral.length);
});
const trailersLiteral = build((target) => writeLiteralField('grpc-status', '0', target, 0));
const headersSecond = new Uint8Array([status200, secondNewest]);
const headersNewest = new Uint8Array([status200, newest]);
const trailersNewest = new Uint8Array([newest]);
/** A dynamic table size update to 0 (RFC 7541 section 6.3). */
const tableToZero = new Uint8Array([0x20]);

/** The states of the two table entries that the encoder uses. */
const TableState = { empty: 0, contentType: 1, both: 2, unused: 3 } as const;

/**
 * If the peer sets a smaller table, the encoder would have to announce its size (RFC 7541 section 4.2). It then does
 * not use the table.
 */
const tableBytesNeeded = 4096;

/** The length of a HEADERS frame with indexed headers, and of one with indexed trailers. */
export const indexedHeadersBytes = frameHeaderBytes + 2;
export const indexedTrailersBytes = frameHeaderBytes + 1;

/**
 * Encodes response headers and trailers. All successful responses have the same two header blocks, so the encoder needs
 * only two table entries. The first response of a connection adds them. From then on the blocks are three constant
 * bytes, which are cheap for the client to decode, too. All other headers are literals without indexing.
 */
export class ResponseHeaders {
  private state: number = TableState.empty;
  private mustAnnounceZero = false;

  /**
   * True if both blocks are constant, so that {@link writeIndexedHeaders} and {@link writeIndexedTrailers} can be used.
   */
  get isIndexed(): boolean {
    return this.state === TableState.both;
  }

  /**
   * Applies the smallest table size that the peer has ever set. If it is below the default, the encoder empties the
   * table and never uses it again.
   */
  limitTable(bytes: number): void {
    if (bytes >= tableBytesNeeded || this.state === TableState.unused) return;
    this.mustAnnounceZero = true;
    this.state = TableState.unused;
  }

  sendHeaders(output: Output, streamId: number): void {
    let block = headersLiteral;
    if (this.state === TableState.empty) {
      this.state = TableState.contentType;
      block = headersAdding;
    } else if (this.state === TableState.contentType) {
      block = headersNewest;
    } else if (this.state === TableState.both) {
      block = headersSecond;
    }
    this.send(output, streamId, block, false);
  }

  /** Sends the headers of a response whose messages are compressed with gzip. */
  sendGzipHeaders(output: Output, streamId: number): void {
    this.send(output, streamId, headersGzip, false);
  }

  /** Sends the trailers for status 0, after the headers. */
  sendOkTrailers(output: Output, streamId: number): void {
    let block = trailersLiteral;
    if (this.state === TableState.contentType) {
      this.state = TableState.both;
      block = trailersAdding;
    } else if (this.state === TableState.both) {
      block = trailersNewest;
    }
    this.send(output, streamId, block, true);
  }

  sendTrailers(output: Output, streamId: number, code: number, message: string): void {
    if (code === GrpcStatus.ok) {
      this.sendOkTrailers(output, streamId);
      return;
    }
    const target = allocateUnsafe(64 + message.length * 9);
    this.send(output, streamId, target.subarray(0, writeStatus(code, message, target, 0)), true);
  }

  /** Sends a response without a message: headers and status in one block (Trailers-Only). */
  sendTrailersOnly(
    output: Output,
    streamId: number,
    httpStatus: number,
    code: number,
    message: string,
    acceptEncoding: string,
    unprocessed?: Unprocessed,
  ): void {
    const target = allocateUnsafe(224 + acceptEncoding.length + message.length * 9);
    let position = 0;
    if (httpStatus === 200) target[position++] = status200;
    else position = writeLiteralField(':status', String(httpStatus), target, position);
    position = writeLiteralField('content-type', 'application/grpc', target, position);
    if (acceptEncoding !== '') position = writeLiteralField('grpc-accept-encoding', acceptEncoding, target, position);
    position = writeStatus(code, message, target, position);
    if (unprocessed !== undefined) position = writeLiteralField(unprocessedTrailer, unprocessed, target, position);
    this.send(output, streamId, target.subarray(0, position), true);
  }

  /** Sends the headers of a response that is not gRPC. */
  sendHttpHeaders(
    output: Output,
    streamId: number,
    status: number,
    headers: readonly (readonly [string, string])[],
    endStream: boolean,
  ): void {
    let size = 32;
    for (const [name, value] of headers) size += name.length + value.length + 16;
    const target = allocateUnsafe(size);
    let position = writeLiteralField(':status', String(status), target, 0);
    for (const [name, value] of headers) position = writeLiteralField(name, value, target, position);
    this.send(output, streamId, target.subarray(0, position), endStream);
  }

  private send(output: Output, streamId: number, block: Uint8Array, endStream: boolean): void {
    let whole = block;
    if (this.mustAnnounceZero) {
      this.mustAnnounceZero = false;
      whole = new Uint8Array(block.length + 1);
      whole.set(tableToZero);
      whole.set(block, 1);
    }
    sendHeaderBlock(output, streamId, whole, endStream, 16_384);
  }
}

function writeStatus(code: number, message: string, target: Uint8Array, start: number): number {
  const position = writeLiteralField('grpc-status', String(code), target, start);
  return message === '' ? position : writeLiteralField('grpc-message', encodeGrpcMessage(message), target, position);
}

/** Writes the headers of a successful response, if they are indexed. Returns the position after them. */
export function writeIndexedHeaders(target: Uint8Array, start: number, streamId: number): number {
  const position = writeFrameHeader(target, start, 2, FrameType.headers, FrameFlag.endHeaders, streamId);
  target[position] = status200;
  target[position + 1] = secondNewest;
  return position + 2;
}

/** Writes the trailers for status 0, if they are indexed. Returns the position after them. */
export function writeIndexedTrailers(target: Uint8Array, start: number, streamId: number): number {
  const flags = FrameFlag.endHeaders | FrameFlag.endStream;
  const position = writeFrameHeader(target, start, 1, FrameType.headers, flags, streamId);
  target[position] = newest;
  return position + 1;
}
