import { concatBytes, copyBytes, emptyBytes, type Reason, utf8ToBytes } from '@quorate/base';
import { formatGrpcTimeout } from '../grpc/timeout.ts';
import { HpackEncoder, writeLiteralField } from '../hpack/hpack-encoder.ts';
import type { ByteStream } from '../http2/byte-stream.ts';
import type { Http2Deps } from '../http2/connection-core.ts';
import {
  clientPrefaceText,
  defaultFrameBytesMax,
  FrameFlag,
  FrameType,
  frameHeaderBytes,
  Http2Code,
  SettingId,
  streamIdMax,
} from '../http2/constants.ts';
import { sendHeaderBlock, sendPing, writeFrameHeader } from '../http2/frame-writer.ts';
import { Http2Connection } from '../http2/http2-connection.ts';
import { copyInto } from '../http2/output.ts';
import type { ClientCall } from './client-call.ts';
import type { GrpcClientOptions, RequestMetadata } from './client-options.ts';

const clientPreface = utf8ToBytes(clientPrefaceText);
const keepalivePing = utf8ToBytes('keepaliv');

/** The number of cached request header blocks. When there are more paths, the cache starts again from empty. */
const cachedBlocksMax = 256;

interface CachedBlock {
  readonly generation: number;
  readonly metadata: RequestMetadata | undefined;
  readonly block: Uint8Array;
}

/** The events of a connection that the client handles. */
export interface ClientConnectionOwner {
  /** A stream has ended, or the server's SETTINGS have arrived. A waiting call may start now. */
  onCapacity(): void;
  /** The server has refused the call without processing it. The client sends the call again. */
  onRefused(call: ClientCall): void;
  /** The server accepts no new streams on this connection. */
  onDraining(connection: ClientConnection): void;
  onEnded(connection: ClientConnection, reason: string): void;
  /** Both ends have closed the connection. */
  onClosed(connection: ClientConnection): void;
}

export class ClientConnection extends Http2Connection<ClientCall> {
  readonly options: GrpcClientOptions;
  /** True after a GOAWAY and when the stream ids are used up. The connection then starts no new streams. */
  isDraining = false;
  readonly owner: ClientConnectionOwner;
  private readonly encoder = new HpackEncoder();
  private readonly blocks = new Map<string, CachedBlock>();
  private nextId = 1;
  private lastTimeoutMs = 0;
  private lastTimeoutField: Uint8Array = emptyBytes;
  /** Says why the connection is draining, and is empty before that. */
  private drainReason = '';
  private pingSentMs = Number.POSITIVE_INFINITY;

  constructor(deps: Http2Deps, stream: ByteStream, options: GrpcClientOptions, owner: ClientConnectionOwner) {
    super(deps, stream, options.limits);
    this.options = options;
    this.owner = owner;
    this.output.copy(clientPreface, 0, clientPreface.length);
    this.sendFirstFrames([SettingId.enablePush, 0]);
  }

  /** The reason why the connection has ended or is going to end. */
  get endReason(): string {
    return this.drainReason === '' ? this.closeReason : this.drainReason;
  }

  /** True if a call can become a stream now. The client must know the server's limits first. */
  get hasCapacity(): boolean {
    return this.hasPeerSettings && this.isOpen && !this.isDraining && this.streams.size < this.settings.streamsMax;
  }

  /** True if the server's SETTINGS have arrived. */
  get hasServerSettings(): boolean {
    return this.hasPeerSettings;
  }

  /**
   * Makes the call a stream: writes its headers and lets it send its messages. The caller checks {@link hasCapacity}
   * first.
   * @param timeoutMs the time until the deadline; `Infinity` without a deadline
   */
  start(call: ClientCall, timeoutMs: number): void {
    const id = this.nextId;
    this.nextId += 2;
    call.open(this, id);
    this.streams.set(call);
    this.sendRequestHeaders(call, timeoutMs);
    this.onSent();
    this.scheduleFlush();
    call.onOpened(this);
    if (this.nextId > streamIdMax - 2) this.drain('the stream ids are used up');
  }

  private drain(reason: string): void {
    this.isDraining = true;
    this.drainReason = reason;
    this.owner.onDraining(this);
  }

  private sendRequestHeaders(call: ClientCall, timeoutMs: number): void {
    const metadata = call.options.metadata;
    const cached = this.blocks.get(call.path);
    let block: Uint8Array;
    if (cached !== undefined && cached.generation === this.encoder.generation && cached.metadata === metadata) {
      block = cached.block;
    } else {
      block = this.encodeRequest(call.path, metadata);
    }
    const timeout = timeoutMs === Number.POSITIVE_INFINITY ? emptyBytes : this.timeoutField(timeoutMs);
    const length = block.length + timeout.length;
    if (length > defaultFrameBytesMax) {
      sendHeaderBlock(this.output, call.id, concatBytes([block, timeout]), false, this.settings.frameBytesMax);
      return;
    }
    const output = this.output;
    const position = output.reserve(frameHeaderBytes + length);
    const slab = output.slab;
    const payloadStart = writeFrameHeader(slab, position, length, FrameType.headers, FrameFlag.endHeaders, call.id);
    const fields = copyInto(slab, payloadStart, block, 0, block.length);
    output.position = copyInto(slab, fields, timeout, 0, timeout.length);
  }

  /** Encodes grpc-timeout as a literal without indexing. Callers mostly use one timeout, so the last one is cached. */
  private timeoutField(timeoutMs: number): Uint8Array {
    if (timeoutMs !== this.lastTimeoutMs) {
      const field = new Uint8Array(48);
      const end = writeLiteralField('grpc-timeout', formatGrpcTimeout(timeoutMs), field, 0);
      this.lastTimeoutMs = timeoutMs;
      this.lastTimeoutField = field.subarray(0, end);
    }
    return this.lastTimeoutField;
  }

  private encodeRequest(path: string, metadata: RequestMetadata | undefined): Uint8Array {
    const encoder = this.encoder;
    const generation = encoder.generation;
    const options = this.options;
    encoder.begin();
    encoder.addIndexed(':method', 'POST');
    encoder.addIndexed(':scheme', options.scheme);
    encoder.addIndexed(':path', path);
    encoder.addIndexed(':authority', options.authority);
    encoder.addIndexed('content-type', 'application/grpc');
    encoder.addIndexed('te', 'trailers');
    encoder.addIndexed('user-agent', options.userAgent);
    if (options.gunzip !== null) encoder.addIndexed('grpc-accept-encoding', 'identity,gzip');
    if (metadata !== undefined) for (const [name, value] of metadata) encoder.addIndexed(name, value);
    const block = encoder.end();
    // A block that has changed the dynamic table is not valid a second time.
    if (encoder.generation !== generation) return block;
    // The proxy forwards the metadata of its callers, which the cache must not keep at any size.
    if (block.length > defaultFrameBytesMax) return block;
    if (this.blocks.size >= cachedBlocksMax) this.blocks.clear();
    const owned = copyBytes(block);
    this.blocks.set(path, { generation, metadata, block: owned });
    return owned;
  }

  protected override onHeaderBlock(
    streamId: number,
    endStream: boolean,
    _malformed: boolean,
    source: Uint8Array,
    start: number,
    end: number,
  ): void {
    const count = this.decoder.decode(source, start, end, this.fields);
    if (count < 0) {
      this.connectionError(Http2Code.compressionError, 'bad header block');
      return;
    }
    if (this.isIdle(streamId)) {
      this.connectionError(Http2Code.protocolError, 'HEADERS on an idle stream');
      return;
    }
    this.streams.get(streamId)?.onResponse(this.fields, count, endStream);
    this.releaseFields();
  }

  /** The server has sent END_STREAM. */
  onRemoteEnd(call: ClientCall): void {
    if (call.localClosed) {
      call.remoteClosed = true;
      this.remove(call);
    } else {
      // The response is complete before the request, so the server does not need the rest of the request.
      this.resetStream(call, Http2Code.cancel);
    }
  }

  override onLocalEnd(call: ClientCall): void {
    call.localClosed = true;
    if (call.remoteClosed) this.remove(call);
  }

  override sendQueuedTrailers(_call: ClientCall): void {
    // Requests have no trailers, so nothing queues them.
  }

  protected override isIdle(streamId: number): boolean {
    return (streamId & 1) === 0 || streamId >= this.nextId;
  }

  protected override onPingAck(): void {
    this.pingSentMs = Number.POSITIVE_INFINITY;
  }

  protected override onGoaway(lastStreamId: number, code: number, debug: string): void {
    this.drain(`server sent GOAWAY with code ${code}${debug === '' ? '' : `: ${debug}`}`);
    for (const call of this.streams.values()) {
      if (call.id <= lastStreamId) continue;
      call.localClosed = true;
      call.remoteClosed = true;
      this.remove(call);
      call.onAborted(Http2Code.refusedStream);
    }
    if (this.isOpen && this.streams.size === 0) this.end(this.endReason);
  }

  protected override onSettings(): void {
    this.encoder.setPeerTableSize(this.settings.headerTableBytes);
    this.owner.onCapacity();
  }

  protected override onStreamRemoved(): void {
    if (this.isDraining && this.streams.size === 0) this.end(this.endReason);
    else this.owner.onCapacity();
  }

  protected override onConnectionEnd(): void {
    this.owner.onEnded(this, this.endReason);
  }

  override onClose(reason: string, kind?: Reason): void {
    super.onClose(reason, kind);
    this.owner.onClosed(this);
  }

  override housekeep(nowMs: number): void {
    super.housekeep(nowMs);
    if (!this.isOpen) return;
    const options = this.options;
    if (this.pingSentMs !== Number.POSITIVE_INFINITY) {
      if (this.lastReadMs >= this.pingSentMs) this.pingSentMs = Number.POSITIVE_INFINITY;
      else if (nowMs - this.pingSentMs >= options.keepaliveTimeoutMs) this.destroy('keepalive ping not answered');
      return;
    }
    if (nowMs - this.lastReadMs < options.keepaliveMs) return;
    if (this.streams.size === 0 && !options.keepaliveWithoutStream) return;
    this.pingSentMs = nowMs;
    sendPing(this.output, false, keepalivePing, 0);
    this.scheduleFlush();
  }
}
