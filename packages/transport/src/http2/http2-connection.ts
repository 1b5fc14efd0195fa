import { readUint32BE, utf8FromBytes, utf8ToBytes } from '@quorate/base';
import type { HeaderField } from '../hpack/header-field.ts';
import { HpackDecoder } from '../hpack/hpack-decoder.ts';
import type { ByteStream } from './byte-stream.ts';
import { ConnectionCore, type Http2Deps } from './connection-core.ts';
import { defaultWindowBytes, FrameFlag, FrameType, Http2Code, SettingId, windowBytesMax } from './constants.ts';
import { FloodGuard, FloodKind } from './flood-guard.ts';
import { FrameReader, type FrameSink } from './frame-reader.ts';
import { sendGoaway, sendPing, sendReset, sendSettings, sendSettingsAck, sendWindowUpdate } from './frame-writer.ts';
import { HeaderBlockAssembly } from './header-block-assembly.ts';
import type { Http2Stream } from './http2-stream.ts';
import type { Http2Limits } from './limits.ts';
import { PeerSettings } from './peer-settings.ts';
import { RecentIds } from './recent-ids.ts';
import { StreamReceiver } from './stream-receiver.ts';
import { StreamSender } from './stream-sender.ts';
import { StreamTable } from './stream-table.ts';

/** Shorter header lists stay in their array, which then needs no allocation for the next list. */
const keptListBytesMax = 2048;

const noBytes = utf8ToBytes('');

/**
 * An HTTP/2 connection (RFC 9113), as far as servers and clients have it in common: frames, settings, flow control,
 * pings, errors and limits. The subclasses define what a stream is used for.
 */
export abstract class Http2Connection<S extends Http2Stream> extends ConnectionCore implements FrameSink {
  readonly streams = new StreamTable<S>();
  readonly settings = new PeerSettings();
  readonly sender: StreamSender<S>;
  readonly receiver: StreamReceiver<S>;
  protected readonly decoder: HpackDecoder;
  protected readonly fields: HeaderField[] = [];
  protected readonly reader: FrameReader;
  protected readonly guard: FloodGuard;
  private readonly assembly: HeaderBlockAssembly;
  private readonly recent = new RecentIds();

  constructor(deps: Http2Deps, stream: ByteStream, limits: Http2Limits) {
    super(deps, stream, limits);
    this.sender = new StreamSender(this, deps.streamBytes);
    this.decoder = new HpackDecoder(limits.headerTableBytes, limits.headerListBytesMax);
    this.reader = new FrameReader(this, limits.frameBytesMax);
    this.assembly = new HeaderBlockAssembly(limits);
    this.guard = new FloodGuard(deps.clock, limits.floodWindowMs, [
      limits.resetsMax,
      limits.streamErrorsMax,
      limits.settingsMax,
      limits.pingsMax,
      limits.prioritiesMax,
      limits.windowUpdatesMax,
      limits.emptyDataMax,
      limits.unknownFramesMax,
    ]);
    this.receiver = new StreamReceiver(this, this.reader);
  }

  /**
   * Receives a complete header block. The subclass always decodes it, since it may change the HPACK table. If
   * `malformed` is true, the subclass then sends a stream error.
   */
  protected abstract onHeaderBlock(
    streamId: number,
    endStream: boolean,
    malformed: boolean,
    source: Uint8Array,
    start: number,
    end: number,
  ): void;

  /** Sends the trailers that end a queue. Only a server has them. */
  abstract sendQueuedTrailers(stream: S): void;

  /** The connection has sent END_STREAM on the stream, after everything that was queued. */
  abstract onLocalEnd(stream: S): void;

  /** Queued data was sent or discarded. */
  onQueueShrunk(): void {}

  /** Returns true if the peer has not used this id yet. Frames for such a stream are protocol errors. */
  protected abstract isIdle(streamId: number): boolean;

  /** Acknowledges the PING whose payload begins at `source[start]`. */
  protected onPing(source: Uint8Array, start: number): void {
    sendPing(this.output, true, source, start);
    this.scheduleFlush();
  }

  protected abstract onPingAck(): void;
  protected abstract onGoaway(lastStreamId: number, code: number, debug: string): void;
  /** The peer's SETTINGS have arrived, for the first time or again. */
  protected abstract onSettings(): void;
  /** The stream was removed from the table. */
  protected abstract onStreamRemoved(stream: S): void;

  /** Receives the bytes after the client's preface. */
  override onData(chunk: Uint8Array): void {
    this.receive(chunk, 0);
  }

  protected receive(chunk: Uint8Array, start: number): void {
    if (!this.isOpen) return;
    this.lastReadMs = this.clock.nowMs();
    this.reader.push(chunk, start);
    this.throttleReading();
  }

  protected override sendWaiting(): void {
    this.sender.sendWaiting();
  }

  protected override abortStreams(): void {
    for (const stream of this.streams.values()) {
      stream.localClosed = true;
      stream.remoteClosed = true;
      this.streams.delete(stream.id);
      this.sender.discard(stream);
      stream.onAborted(-1);
    }
  }

  /** Sends RST_STREAM and removes the stream. The caller notifies the code that uses the stream. */
  resetStream(stream: S, code: number): void {
    if (!this.isOpen || (stream.localClosed && stream.remoteClosed)) return;
    stream.localClosed = true;
    stream.remoteClosed = true;
    this.recent.add(stream.id, true);
    sendReset(this.output, stream.id, code);
    this.scheduleFlush();
    this.deleteStream(stream);
  }

  override housekeep(nowMs: number): void {
    super.housekeep(nowMs);
    if (this.isOpen) this.receiver.windows.housekeep();
  }

  /** Removes a stream that is closed in both directions. */
  remove(stream: S): void {
    this.recent.add(stream.id, false);
    this.deleteStream(stream);
  }

  private deleteStream(stream: S): void {
    this.streams.delete(stream.id);
    this.sender.discard(stream);
    this.receiver.accountUnfinished(stream, 0, 0);
    this.onStreamRemoved(stream);
  }

  onOversizedFrame(length: number): void {
    // The bytes "HTT" of an HTTP/1 response give this length.
    if (length === 0x485454) this.closeKind = 'connection/http1';
    this.connectionError(Http2Code.frameSizeError, `frame of ${length} bytes`);
  }

  onFrame(type: number, flags: number, streamId: number, source: Uint8Array, start: number, end: number): boolean {
    if (this.assembly.streamId !== 0 && (type !== FrameType.continuation || streamId !== this.assembly.streamId)) {
      return this.protocolError('expected CONTINUATION');
    }
    if (!this.hasPeerSettings && (type !== FrameType.settings || (flags & FrameFlag.ack) !== 0)) {
      return this.protocolError('expected SETTINGS');
    }
    switch (type) {
      case FrameType.data:
        this.receiver.onDataFrame(flags, streamId, source, start, end);
        break;
      case FrameType.headers:
        this.onHeadersFrame(flags, streamId, source, start, end);
        break;
      case FrameType.priority:
        this.onPriorityFrame(streamId, source, start, end);
        break;
      case FrameType.rstStream:
        this.onResetFrame(streamId, source, start, end);
        break;
      case FrameType.settings:
        this.onSettingsFrame(flags, streamId, source, start, end);
        break;
      case FrameType.pushPromise:
        return this.protocolError('PUSH_PROMISE is not enabled');
      case FrameType.ping:
        this.onPingFrame(flags, streamId, source, start, end);
        break;
      case FrameType.goaway:
        if (streamId !== 0) return this.protocolError('GOAWAY on a stream');
        if (end - start < 8) return this.frameSizeError('GOAWAY');
        this.onGoaway(
          readUint32BE(source, start) & windowBytesMax,
          readUint32BE(source, start + 4),
          utf8FromBytes(source.subarray(start + 8, end)),
        );
        break;
      case FrameType.windowUpdate:
        this.onWindowUpdateFrame(streamId, source, start, end);
        break;
      case FrameType.continuation:
        this.onContinuationFrame(flags, source, start, end);
        break;
      default:
        // Unknown types are ignored (RFC 9113 section 5.5).
        this.countFlood(FloodKind.unknown, 'unknown frames');
    }
    return this.isOpen;
  }

  protocolError(reason: string): boolean {
    this.connectionError(Http2Code.protocolError, reason);
    return false;
  }

  frameSizeError(what: string): boolean {
    this.connectionError(Http2Code.frameSizeError, `${what} has a wrong size`);
    return false;
  }

  /** Counts a frame that is cheap to send. If there are too many, it ends the connection and returns false. */
  countFlood(kind: number, what: string): boolean {
    if (!this.guard.exceeds(kind)) return true;
    this.exceedLimit('control-frames', `too many ${what}`);
    return false;
  }

  /** Sends RST_STREAM after a stream error of the peer. `stream` is undefined if the stream is not open. */
  streamError(streamId: number, stream: S | undefined, code: number): void {
    if (!this.countFlood(FloodKind.streamError, 'stream errors')) return;
    if (stream === undefined) {
      this.recent.add(streamId, true);
      sendReset(this.output, streamId, code);
      this.scheduleFlush();
      return;
    }
    this.resetStream(stream, code);
    stream.onAborted(code);
  }

  /**
   * Records a stream that this end has refused, or has finished before the peer, so that late frames for it are no
   * errors.
   */
  protected recordReset(streamId: number): void {
    this.recent.add(streamId, true);
  }

  protected recordClosed(streamId: number): void {
    this.recent.add(streamId, false);
  }

  protected wasReset(streamId: number): boolean {
    return this.recent.wasReset(streamId);
  }

  protected wasOpen(streamId: number): boolean {
    return this.recent.has(streamId);
  }

  /** Removes a stream that this end has reset. */
  protected removeReset(stream: S): void {
    this.recent.add(stream.id, true);
    this.deleteStream(stream);
  }

  /** Handles DATA for a stream that is not in the table. The connection's window has already counted the data. */
  onDataForClosed(streamId: number): void {
    if (this.isIdle(streamId)) {
      this.protocolError('DATA on an idle stream');
    } else if (this.recent.has(streamId) && !this.recent.wasReset(streamId)) {
      this.streamError(streamId, undefined, Http2Code.streamClosed);
    }
    // Otherwise this end has reset the stream, recently or long ago, and the peer did not know that yet.
  }

  private onHeadersFrame(flags: number, streamId: number, source: Uint8Array, from: number, to: number): void {
    if (streamId === 0) {
      this.protocolError('HEADERS on stream 0');
      return;
    }
    let start = from;
    let end = to;
    let malformed = false;
    if ((flags & (FrameFlag.padded | FrameFlag.priority)) !== 0) {
      if ((flags & FrameFlag.padded) !== 0) end -= source[start++] ?? 0;
      if ((flags & FrameFlag.priority) !== 0) {
        // A stream must not depend on itself (RFC 7540 section 5.3.1).
        if (to - start >= 5) malformed = (readUint32BE(source, start) & windowBytesMax) === streamId;
        start += 5;
      }
      if (start > to) {
        this.frameSizeError('HEADERS');
        return;
      }
      if (start > end) {
        this.protocolError('padding exceeds the frame');
        return;
      }
    }
    const endStream = (flags & FrameFlag.endStream) !== 0;
    if ((flags & FrameFlag.endHeaders) !== 0) {
      this.onHeaderBlock(streamId, endStream, malformed, source, start, end);
    } else if (!this.assembly.begin(streamId, endStream, malformed, source, start, end)) {
      this.exceedLimit('header-size', 'header block too large');
    }
  }

  private onContinuationFrame(flags: number, source: Uint8Array, start: number, end: number): void {
    const assembly = this.assembly;
    if (assembly.streamId === 0) {
      this.protocolError('unexpected CONTINUATION');
      return;
    }
    if (!assembly.append(source, start, end)) {
      this.exceedLimit('header-size', 'header block too large');
      return;
    }
    if ((flags & FrameFlag.endHeaders) === 0) return;
    const streamId = assembly.streamId;
    const block = assembly.finish();
    this.onHeaderBlock(streamId, assembly.endStream, assembly.malformed, block, 0, block.length);
  }

  private onPriorityFrame(streamId: number, source: Uint8Array, start: number, end: number): void {
    if (streamId === 0) {
      this.protocolError('PRIORITY on stream 0');
      return;
    }
    if (!this.countFlood(FloodKind.priority, 'PRIORITY frames')) return;
    let code: number;
    if (end - start !== 5) code = Http2Code.frameSizeError;
    else if ((readUint32BE(source, start) & windowBytesMax) === streamId) code = Http2Code.protocolError;
    else return;
    // An idle stream cannot be reset (RFC 9113 section 6.4).
    if (this.isIdle(streamId)) this.connectionError(code, 'malformed PRIORITY on an idle stream');
    else this.streamError(streamId, this.streams.get(streamId), code);
  }

  private onResetFrame(streamId: number, source: Uint8Array, start: number, end: number): void {
    if (end - start !== 4) {
      this.frameSizeError('RST_STREAM');
      return;
    }
    if (streamId === 0 || this.isIdle(streamId)) {
      this.protocolError('RST_STREAM on an idle stream');
      return;
    }
    const stream = this.streams.get(streamId);
    if (stream === undefined) {
      // Usually the peer sent it before it received our response.
      this.countFlood(FloodKind.unknown, 'RST_STREAM frames');
      return;
    }
    if (this.isRapidReset(stream) && !this.countFlood(FloodKind.reset, 'RST_STREAM frames')) return;
    stream.localClosed = true;
    stream.remoteClosed = true;
    this.remove(stream);
    stream.onAborted(readUint32BE(source, start));
  }

  private onSettingsFrame(flags: number, streamId: number, source: Uint8Array, start: number, end: number): void {
    if (streamId !== 0) {
      this.protocolError('SETTINGS on a stream');
      return;
    }
    if ((flags & FrameFlag.ack) !== 0) {
      if (start !== end) this.frameSizeError('SETTINGS');
      else this.receiver.windows.onSettingsAck();
      return;
    }
    if ((end - start) % 6 !== 0) {
      this.frameSizeError('SETTINGS');
      return;
    }
    if (!this.countFlood(FloodKind.settings, 'SETTINGS frames')) return;
    const oldWindow = this.settings.initialWindowBytes;
    const error = this.settings.apply(source, start, end);
    if (error !== Http2Code.noError) {
      this.connectionError(error, 'a setting has a wrong value');
      return;
    }
    this.hasPeerSettings = true;
    // The acknowledgement precedes all frames that the new values allow.
    sendSettingsAck(this.output);
    this.scheduleFlush();
    const delta = this.settings.initialWindowBytes - oldWindow;
    if (delta !== 0 && !this.sender.adjustWindows(this.streams.values(), delta)) {
      this.connectionError(Http2Code.flowControlError, 'stream window too large');
      return;
    }
    this.onSettings();
  }

  private onPingFrame(flags: number, streamId: number, source: Uint8Array, start: number, end: number): void {
    if (streamId !== 0) {
      this.protocolError('PING on a stream');
    } else if (end - start !== 8) {
      this.frameSizeError('PING');
    } else if ((flags & FrameFlag.ack) !== 0) {
      this.onPingAck();
    } else if (this.countFlood(FloodKind.ping, 'PING frames')) {
      this.onPing(source, start);
    }
  }

  private onWindowUpdateFrame(streamId: number, source: Uint8Array, start: number, end: number): void {
    if (end - start !== 4) {
      this.frameSizeError('WINDOW_UPDATE');
      return;
    }
    const increment = readUint32BE(source, start) & windowBytesMax;
    if (streamId === 0) {
      if (increment === 0) this.protocolError('WINDOW_UPDATE of 0');
      else if (!this.countFlood(FloodKind.windowUpdate, 'WINDOW_UPDATE frames')) return;
      else if (!this.sender.creditConnection(increment)) {
        this.connectionError(Http2Code.flowControlError, 'connection window too large');
      }
      return;
    }
    if (this.isIdle(streamId)) {
      this.protocolError('WINDOW_UPDATE on an idle stream');
      return;
    }
    if (!this.countFlood(FloodKind.windowUpdate, 'WINDOW_UPDATE frames')) return;
    const stream = this.streams.get(streamId);
    if (stream === undefined) return;
    if (increment === 0) this.streamError(streamId, stream, Http2Code.protocolError);
    else if (!this.sender.creditStream(stream, increment)) {
      this.streamError(streamId, stream, Http2Code.flowControlError);
    }
  }

  /** Sends the first frames: SETTINGS, and a WINDOW_UPDATE if the connection's window is larger than the default. */
  protected sendFirstFrames(settings: readonly number[]): void {
    const limits = this.limits;
    const all = [...settings, SettingId.initialWindowSize, limits.streamWindowBytes];
    if (limits.frameBytesMax !== 16_384) all.push(SettingId.maxFrameSize, limits.frameBytesMax);
    if (limits.headerTableBytes !== 4096) all.push(SettingId.headerTableSize, limits.headerTableBytes);
    all.push(SettingId.maxHeaderListSize, limits.headerListBytesMax);
    sendSettings(this.output, all);
    const more = limits.connectionWindowBytes - defaultWindowBytes;
    if (more > 0) sendWindowUpdate(this.output, 0, more);
    this.scheduleFlush();
  }

  /** Sends a GOAWAY and keeps the connection open. */
  protected sendGoaway(lastStreamId: number, code: number): void {
    sendGoaway(this.output, lastStreamId, code, noBytes);
    this.scheduleFlush();
  }

  /** The connection has sent headers or data. */
  onSent(): void {
    this.guard.usefulFrames++;
  }

  /**
   * Returns true if the peer has reset the stream so early that it cannot have used it. This counts as an attack (rapid
   * reset).
   */
  protected isRapidReset(_stream: S): boolean {
    return false;
  }

  /** Call this after the use of `fields`, so that an idle connection does not keep a long header list. */
  protected releaseFields(): void {
    if (this.decoder.listBytes > keptListBytesMax) this.fields.length = 0;
  }
}
