import { readUint32BE } from '@quorate/base';
import { defaultWindowBytes, FrameFlag, FrameType, frameHeaderBytes, Http2Code, windowBytesMax } from './constants.ts';
import { FloodKind } from './flood-guard.ts';
import type { FrameReader } from './frame-reader.ts';
import { sendWindowUpdate } from './frame-writer.ts';
import type { Http2Stream } from './http2-stream.ts';
import type { ByteAccount } from './stream-bytes.ts';
import type { StreamConnection } from './stream-connection.ts';
import { isAwaited, StreamWindows } from './stream-windows.ts';

/** Receives DATA within the flow-control windows of the peer, and extends the windows (RFC 9113 section 5.2). */
export class StreamReceiver<S extends Http2Stream> {
  /**
   * The bytes of incomplete and unserved messages of all streams. They include the missing bytes for which a stream has
   * got the window.
   */
  unfinishedBytes = 0;
  /** Follows {@link unfinishedBytes}. */
  account: ByteAccount | undefined = undefined;
  /** The time on the clock at which a part of a message last arrived. */
  progressMs = 0;
  readonly windows: StreamWindows<S>;
  private readonly connection: StreamConnection<S>;
  private readonly reader: FrameReader;
  private readonly windowBytes: number;
  /** The bytes received on the whole connection for which the peer got no WINDOW_UPDATE. */
  private uncreditedBytes = 0;

  constructor(connection: StreamConnection<S>, reader: FrameReader) {
    this.connection = connection;
    this.reader = reader;
    this.windowBytes = Math.max(connection.limits.connectionWindowBytes, defaultWindowBytes);
    this.windows = new StreamWindows(connection, this);
  }

  onDataFrame(flags: number, streamId: number, source: Uint8Array, from: number, to: number): void {
    const { connection } = this;
    if (streamId === 0) {
      connection.protocolError('DATA on stream 0');
      return;
    }
    const length = to - from;
    // These bytes count for the window of the connection even if the stream is closed.
    if (!this.consumeConnectionWindow(length)) return;
    let start = from;
    let end = to;
    if ((flags & FrameFlag.padded) !== 0) {
      if (length === 0) {
        connection.frameSizeError('DATA');
        return;
      }
      start++;
      end -= source[from] as number;
      if (start > end) {
        connection.protocolError('padding exceeds the frame');
        return;
      }
    }
    const stream = connection.streams.get(streamId);
    if (stream === undefined) {
      connection.onDataForClosed(streamId);
      return;
    }
    if (stream.remoteClosed) {
      connection.streamError(streamId, stream, Http2Code.streamClosed);
      return;
    }
    stream.uncreditedBytes += length;
    if (stream.uncreditedBytes > this.windows.enforcedBytes) {
      connection.streamError(streamId, stream, Http2Code.flowControlError);
      return;
    }
    this.onStreamData(stream, (flags & FrameFlag.endStream) !== 0, source, start, end);
  }

  private consumeConnectionWindow(length: number): boolean {
    const { connection, windowBytes } = this;
    this.uncreditedBytes += length;
    if (this.uncreditedBytes > windowBytes) {
      connection.connectionError(Http2Code.flowControlError, 'connection window exceeded');
      return false;
    }
    if (this.uncreditedBytes * 2 < windowBytes) return true;
    sendWindowUpdate(connection.output, 0, this.uncreditedBytes);
    this.uncreditedBytes = 0;
    connection.scheduleFlush();
    return true;
  }

  private onStreamData(stream: S, ended: boolean, source: Uint8Array, start: number, end: number): void {
    stream.receivedBytes += end - start;
    if (ended) {
      if (stream.expectedBytes >= 0 && stream.expectedBytes !== stream.receivedBytes) {
        this.connection.streamError(stream.id, stream, Http2Code.protocolError);
        return;
      }
      stream.remoteClosed = true;
    } else if (start === end) {
      this.connection.countFlood(FloodKind.emptyData, 'empty DATA frames');
      return;
    }
    stream.onBody(source, start, end, ended);
    if (!ended && !stream.readingPaused && this.windows.isHalfUsed(stream)) this.creditStream(stream);
  }

  /**
   * If the frame after the current DATA frame is the empty DATA frame that ends the same stream, processes it as well
   * and returns true. Clients that half-close with a separate frame then cause no copy of the message.
   */
  processEmptyEnd(stream: S, source: Uint8Array): boolean {
    const position = this.reader.cursor;
    if (position + frameHeaderBytes > this.reader.chunkEnd || stream.expectedBytes >= 0) return false;
    const flags = source[position + 4] as number;
    if (
      ((source[position] as number) | (source[position + 1] as number) | (source[position + 2] as number)) !== 0 ||
      source[position + 3] !== FrameType.data ||
      flags !== FrameFlag.endStream ||
      (readUint32BE(source, position + 5) & windowBytesMax) !== stream.id
    ) {
      return false;
    }
    this.reader.cursor = position + frameHeaderBytes;
    stream.remoteClosed = true;
    return true;
  }

  addUnfinished(bytes: number): void {
    this.unfinishedBytes += bytes;
    this.account?.add(bytes);
  }

  /** Returns since when the peer has sent nothing although one of its messages is incomplete, or Infinity. */
  stalledSinceMs(): number {
    return this.connection.streams.values().some(isAwaited) ? this.progressMs : Number.POSITIVE_INFINITY;
  }

  /** Extends the window of a stream whose data was processed. */
  creditStream(stream: S): void {
    if (stream.remoteClosed || stream.uncreditedBytes <= 0 || !this.connection.isOpen) return;
    this.windows.credit(stream);
  }

  /**
   * Records how many bytes of unserved messages the stream has buffered, and how many bytes its incomplete message
   * still needs.
   */
  accountUnfinished(stream: S, bufferedBytes: number, missingBytes: number): void {
    stream.missingBytes = missingBytes;
    this.progressMs = Math.max(this.progressMs, this.connection.lastReadMs);
    if (stream.isGranted) this.windows.onProgress(stream, this.connection.lastReadMs);
    if (bufferedBytes + missingBytes === 0) this.windows.release(stream);
    const bytes = bufferedBytes + (stream.isGranted ? missingBytes : 0);
    const more = bytes - stream.unfinishedBytes;
    if (more === 0) return;
    this.addUnfinished(more);
    stream.unfinishedBytes = bytes;
    if (more < 0) this.windows.grantNext();
    else if (this.unfinishedBytes > this.windows.capacityBytes / 2) this.windows.shrink();
    if (this.unfinishedBytes > this.connection.limits.unfinishedBytesMax) {
      this.connection.exceedLimit('unfinished-requests', 'too many bytes of unfinished messages');
    }
  }
}
