import { type Counter, clearArray, memberWarnings, type Timer } from '@quorate/base';
import { type Message, MessageType } from '@quorate/raft';
import type { StreamEncoder } from '../codec/stream-codec.ts';
import type { PeerSink, PeerSinkEvents } from '../peer-http.ts';
import type { Activity } from './activity.ts';
import type { PeerContext } from './peer-context.ts';
import { newEncoder, type StreamKind, streamName } from './stream-kind.ts';

/** A connection that the peer has opened and reads from. */
interface Connection {
  readonly sink: PeerSink;
  /** The encoder has a state that belongs to the connection. */
  readonly encoder: StreamEncoder;
  /** True if the network has sent something since the last heartbeat. */
  hasFlushed: boolean;
  /** The number of consecutive heartbeats at which bytes were waiting and none had been sent. */
  stalls: number;
}

/**
 * The writing end of a stream. While the buffer of the socket is full, messages wait here without being encoded. The
 * number of waiting messages is limited, and so is the number of bytes in the buffer.
 */
export class OutgoingStream {
  private readonly context: PeerContext;
  private readonly id: bigint;
  private readonly kind: StreamKind;
  private readonly activity: Activity;
  private connection: Connection | undefined;
  private waiting: Message[] = [];
  /** The number of messages in `waiting` that are already written. */
  private head = 0;
  /** The last append message with entries: its term, the index before them, and their number. */
  private readonly lastAppend = { term: 0, index: 0, count: 0 };
  private sentBytes: Counter | undefined;
  private heartbeat: Timer | undefined;

  constructor(context: PeerContext, id: bigint, kind: StreamKind, activity: Activity) {
    this.context = context;
    this.id = id;
    this.kind = kind;
    this.activity = activity;
  }

  get isAttached(): boolean {
    return this.connection !== undefined;
  }

  /** Uses a new connection, which replaces the previous one. */
  attach(sink: PeerSink): PeerSinkEvents {
    const { logger } = this.context;
    const fields = this.fields();
    if (this.detach()) logger.warn(memberWarnings.streamClosed, fields);
    const connection: Connection = { sink, encoder: newEncoder(this.kind), hasFlushed: false, stalls: 0 };
    this.connection = connection;
    this.lastAppend.count = 0;
    this.activity.activate();
    logger.info('established TCP streaming connection with remote peer', fields);
    this.scheduleHeartbeat();
    return {
      flushed: () => {
        connection.hasFlushed = true;
        if (connection !== this.connection) return;
        this.sendWaiting(connection);
        this.flush();
      },
      closed: () => {
        if (connection === this.connection) this.onConnectionLost('the peer closed the connection');
      },
    };
  }

  /** Sends what {@link trySend} has written. */
  flush(): void {
    this.connection?.sink.flush?.();
  }

  /** Writes or queues a message. Returns false if the queue is full. There must be a connection. */
  trySend(message: Message): boolean {
    const { connection } = this;
    if (connection === undefined || this.waiting.length - this.head >= this.context.limits.streamQueueMax) return false;
    if (message.entries.length > 0 && this.isAlreadyQueued(message, connection)) return true;
    if (this.waiting.length > 0) this.sendWaiting(connection);
    if (this.waiting.length === 0 && this.hasRoom(connection)) this.write(message, connection);
    else this.waiting.push(message);
    return true;
  }

  /**
   * Returns true if the message repeats the last one with entries while bytes are still waiting. Raft sends the same
   * entries with each heartbeat until a probed peer responds. With large entries, their copies would soon occupy the
   * connection for minutes.
   */
  private isAlreadyQueued({ type, term, index, entries }: Message, { sink }: Connection): boolean {
    if (type !== MessageType.MsgApp) return false;
    const { lastAppend } = this;
    const isRepeated = lastAppend.index === index && lastAppend.term === term && lastAppend.count === entries.length;
    if (isRepeated && (this.waiting.length > this.head || sink.queuedBytes > 0)) return true;
    lastAppend.term = term;
    lastAppend.index = index;
    lastAppend.count = entries.length;
    return false;
  }

  /** Closes the connection. Returns false if there was none. */
  detach(): boolean {
    const { connection } = this;
    if (connection === undefined) return false;
    const hasUnsent = this.waiting.length > this.head || connection.sink.queuedBytes > 0;
    this.connection = undefined;
    this.heartbeat?.cancel();
    this.waiting = [];
    this.head = 0;
    connection.sink.close();
    if (hasUnsent) this.context.reports.reportUnreachable(this.id);
    return true;
  }

  private hasRoom({ sink }: Connection): boolean {
    return sink.queuedBytes < this.context.limits.streamBufferBytes;
  }

  private write(message: Message, { sink, encoder }: Connection): void {
    for (const chunk of encoder.encode(message)) {
      sink.write(chunk);
      this.countSent(chunk.length);
    }
  }

  private sendWaiting(connection: Connection): void {
    const { limits } = this.context;
    while (this.head < this.waiting.length && this.hasRoom(connection))
      this.write(this.waiting[this.head++] as Message, connection);
    if (this.head === this.waiting.length) {
      clearArray(this.waiting);
      this.head = 0;
    } else if (this.head >= limits.streamQueueMax) {
      this.waiting = this.waiting.slice(this.head);
      this.head = 0;
    }
  }

  private countSent(bytes: number): void {
    this.sentBytes ??= this.context.metrics.sentBytes(this.id);
    this.sentBytes.add(bytes);
  }

  private scheduleHeartbeat(): void {
    const { clock, limits } = this.context;
    this.heartbeat = clock.setTimer(limits.heartbeatMs, () => this.sendHeartbeat(), 'approximate');
  }

  /**
   * Sends a heartbeat if nothing is waiting, so that the reader keeps the connection open. If the reader reads nothing
   * for too long, it closes the connection.
   */
  private sendHeartbeat(): void {
    const { connection } = this;
    if (connection === undefined) return;
    const { limits } = this.context;
    const { sink, encoder } = connection;
    if (sink.queuedBytes === 0) {
      connection.stalls = 0;
      const bytes = encoder.encodeHeartbeat();
      sink.write(bytes);
      this.flush();
      this.countSent(bytes.length);
    } else if (connection.hasFlushed) connection.stalls = 0;
    else if (++connection.stalls * limits.heartbeatMs >= limits.writeStallMs) {
      this.onConnectionLost('write timeout');
      return;
    }
    connection.hasFlushed = false;
    this.scheduleHeartbeat();
  }

  private onConnectionLost(reason: string): void {
    const { logger, metrics, reports } = this.context;
    this.activity.deactivate('write', streamName(this.kind), reason);
    metrics.sentFailures(this.id).add(1);
    this.detach();
    reports.reportUnreachable(this.id);
    logger.warn(memberWarnings.streamLost, { ...this.fields(), error: reason });
  }

  private fields(): Record<string, unknown> {
    const { memberId } = this.context.local;
    return { 'stream-writer-type': streamName(this.kind), 'local-member-id': memberId, 'remote-peer-id': this.id };
  }
}
