import {
  type BufferPool,
  type Clock,
  type LimitName,
  type Logger,
  type Reason,
  type Refusals,
  type SliceScheduler,
  utf8ToBytes,
} from '@quorate/base';
import type { ByteStream, ByteStreamHandler, Peer } from './byte-stream.ts';
import { Http2Code } from './constants.ts';
import type { Flushable, FlushScheduler } from './flush-scheduler.ts';
import { sendGoaway } from './frame-writer.ts';
import type { Http2Limits } from './limits.ts';
import { Output } from './output.ts';
import type { StreamBytes } from './stream-bytes.ts';

export interface Http2Deps {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly refusals?: Refusals | undefined;
  /** Provides the slabs of the output, and the memory of messages that arrive in parts. */
  readonly buffers: BufferPool;
  readonly flusher: FlushScheduler;
  readonly slices: SliceScheduler;
  /** The queued bytes of all connections together. */
  readonly streamBytes: StreamBytes;
}

/** After a shorter write, a connection continues at once, since even many such writes take little time. */
const longWriteBytes = 16 * 1024;

/**
 * The life cycle of a connection: it buffers and flushes the output, stops reading while the peer does not read, and
 * closes the connection. `isOpen` becomes false once, when the connection starts to close. `isClosed` becomes true when
 * the byte stream is closed, too.
 */
export abstract class ConnectionCore implements ByteStreamHandler, Flushable {
  readonly peer: Peer;
  readonly clock: Clock;
  readonly slices: SliceScheduler;
  readonly buffers: BufferPool;
  readonly limits: Http2Limits;
  readonly output: Output;
  /** The time on the clock at which bytes last arrived. */
  lastReadMs: number;
  /** True until one of the ends closes the connection. */
  isOpen = true;
  /** The reason why the connection has ended. */
  closeReason = 'connection lost';
  closeKind: Reason | undefined;
  protected readonly logger: Logger;
  protected readonly startedMs: number;
  /** True if the peer's SETTINGS have arrived. */
  protected hasPeerSettings = false;
  /** The highest id with which the peer has opened a stream. */
  protected lastPeerStreamId = 0;
  private readonly stream: ByteStream;
  private readonly flusher: FlushScheduler;
  private isFlushScheduled = false;
  /** True while the peer leaves too much of the output unread. */
  private readingPaused = false;
  readonly refusals: Refusals | undefined;
  private writeStartedMs = 0;
  private endedMs = Number.POSITIVE_INFINITY;
  private lingerMs: number;
  private streamClosed = false;

  constructor(deps: Http2Deps, stream: ByteStream, limits: Http2Limits) {
    this.clock = deps.clock;
    this.slices = deps.slices;
    this.buffers = deps.buffers;
    this.logger = deps.logger;
    this.refusals = deps.refusals;
    this.flusher = deps.flusher;
    this.limits = limits;
    this.stream = stream;
    this.peer = stream.peer;
    this.output = new Output(deps.buffers);
    this.lingerMs = limits.lingerMs;
    this.startedMs = deps.clock.nowMs();
    this.lastReadMs = this.startedMs;
    stream.setHandler(this);
  }

  abstract onData(chunk: Uint8Array): void;
  /** Sends queued data for which the output had no capacity. */
  protected abstract sendWaiting(): void;
  /** Aborts every stream. */
  protected abstract abortStreams(): void;
  /** The connection has ended, and all its streams are aborted. */
  protected abstract onConnectionEnd(): void;

  /** Stops reading while the peer leaves too much of the output unread. */
  protected throttleReading(): void {
    if (!this.output.writing || this.readingPaused || this.output.bufferedBytes <= this.limits.outputBytesMax) return;
    this.readingPaused = true;
    this.stream.pauseReading();
  }

  /**
   * Node.js reports a write that the system accepts completely in the same turn. If the peer reads as fast as the
   * connection writes, such writes would block the event loop.
   */
  onWritten(): void {
    if (this.output.inFlightBytes < longWriteBytes) this.continueWriting();
    else this.slices.runSoon(() => this.continueWriting(), 'output');
  }

  private continueWriting(): void {
    this.output.onWritten();
    if (this.streamClosed) return;
    this.sendWaiting();
    this.flush();
    if (!this.isOpen && !this.output.writing) {
      this.endedMs = this.clock.nowMs();
      this.lingerMs = this.limits.lingerMs;
      this.stream.end();
      return;
    }
    if (this.readingPaused && this.output.bufferedBytes <= this.limits.outputBytesMax / 2) {
      this.readingPaused = false;
      this.stream.resumeReading();
    }
  }

  onEnd(): void {
    this.terminate('the peer closed the connection', 'connection/closed');
    if (!this.streamClosed) this.stream.end();
  }

  onClose(reason: string, kind?: Reason): void {
    if (this.streamClosed) return;
    this.streamClosed = true;
    this.terminate(reason, kind);
  }

  /** Schedules a flush at the end of the turn. It must be called after every write to `output`. */
  scheduleFlush(): void {
    if (this.isFlushScheduled) return;
    this.isFlushScheduled = true;
    this.flusher.add(this);
  }

  flush(): void {
    this.isFlushScheduled = false;
    if (this.streamClosed || this.output.writing || this.output.isEmpty) return;
    this.writeStartedMs = this.clock.nowMs();
    this.output.flush(this.stream);
  }

  /** Ends the connection after a protocol error or an exceeded limit: sends GOAWAY, then closes. */
  connectionError(code: number, reason: string): void {
    if (!this.isOpen) return;
    sendGoaway(this.output, this.lastPeerStreamId, code, utf8ToBytes(reason.slice(0, 200)));
    this.logger.debug('http2 connection error', { peer: this.peer.address, code, reason });
    this.end(reason);
  }

  reportRefusal(limit: LimitName): void {
    if (this.isOpen) this.refusals?.report(limit, this.peer.address);
  }

  /** Ends the connection of a peer that has exceeded a limit. */
  exceedLimit(limit: LimitName, reason: string): void {
    this.reportRefusal(limit);
    this.connectionError(Http2Code.enhanceYourCalm, reason);
  }

  /** Sends the buffered output and closes the connection. */
  end(reason: string): void {
    if (!this.isOpen) return;
    this.terminate(reason, 'connection/closed');
    this.flush();
    if (!this.output.writing) this.stream.end();
    // The connection still reads, and drops the data. Otherwise the close could cause a TCP reset, and the peer would
    // not receive the GOAWAY.
    if (this.readingPaused) this.stream.resumeReading();
  }

  /** Ends the connection gracefully: the last responses have as much time to be sent as any others. */
  protected endGracefully(reason: string): void {
    this.lingerMs = this.limits.stallMs;
    this.end(reason);
    if (!this.output.writing) this.lingerMs = this.limits.lingerMs;
  }

  /** Closes the connection at once. */
  destroy(reason: string): void {
    this.terminate(reason);
    this.streamClosed = true;
    this.stream.destroy();
  }

  private terminate(reason: string, kind?: Reason): void {
    if (!this.isOpen) return;
    this.isOpen = false;
    this.closeReason = reason;
    this.closeKind ??= kind;
    this.endedMs = this.clock.nowMs();
    this.abortStreams();
    this.onConnectionEnd();
  }

  /** True if the byte stream is closed and the connection can be removed. */
  get isClosed(): boolean {
    return this.streamClosed;
  }

  /** Enforces the time limits. It is called about once a second. */
  housekeep(nowMs: number): void {
    if (!this.isOpen) {
      if (!this.streamClosed && nowMs - this.endedMs >= this.lingerMs) this.destroy('lingered');
    } else if (!this.hasPeerSettings && nowMs - this.startedMs >= this.limits.prefaceMs) {
      this.destroy('no HTTP/2 preface in time');
    } else if (this.output.writing && nowMs - this.writeStartedMs >= this.limits.stallMs) {
      this.reportRefusal('unread-responses');
      this.destroy('the peer does not read');
    }
  }
}
