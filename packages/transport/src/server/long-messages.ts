import { type ByteSource, copyBytes, JoinedSource, messageOf, type Slice } from '@quorate/base';
import { GrpcStatus, GrpcStatusError } from '../grpc/status.ts';
import type { Http2Connection } from '../http2/http2-connection.ts';
import type { Http2Stream } from '../http2/http2-stream.ts';
import { messagePrefixBytes, writeMessagePrefix } from '../http2/stream-sender.ts';
import type { Call } from './calls.ts';
import { metered } from './metered.ts';

/** The part of a call that sends a long message. */
interface SendingCall extends Http2Stream, Pick<Call, 'meter'> {
  /** The last byte of the message is sent or queued. */
  onSourceSent(): void;
  abandon(code: number, message: string): void;
}

/** What the long messages of all connections share. */
export interface LongMessageBudget {
  /** The memory that is left for bytes which the system has not accepted yet. It can be negative. */
  freeBytes: number;
}

interface Message {
  readonly source: ByteSource;
  /** The prefix and the source. */
  readonly bytes: JoinedSource;
}

/** One write has a quarter of the free memory, within these limits. The smaller one fits into one TLS record. */
const writeBytes = { min: 15 * 1024, max: 1024 * 1024 };
/** A call sends this much before the next call of its connection gets its turn. */
const turnBytesMax = 256 * 1024;
/** One piece of this size may wait for the connection's window, so that other streams do not get all of that window. */
const queuedBytesMax = 16 * 1024;
/** This limit ends a slice in a simulation, where the clock does not advance. */
const readsPerSliceMax = 1024;

/**
 * Sends the long messages of a connection. It reads a source only as far as the client's windows allow, and only when
 * the system has accepted the last write. So a slow client holds no memory but that write.
 */
export class LongMessages<C extends SendingCall> {
  private readonly connection: Http2Connection<C>;
  private readonly budget: LongMessageBudget;
  private readonly messages = new Map<C, Message>();
  /** The calls that may have a window, in the order of their turns. */
  private readonly ready = new Set<C>();
  /** The calls whose sources wait for the disk. */
  private readonly loading = new Set<C>();
  private queuedCall: C | undefined;
  private writingBytes = 0;
  private hasProgress = false;
  private isScheduled = false;

  constructor(connection: Http2Connection<C>, budget: LongMessageBudget) {
    this.connection = connection;
    this.budget = budget;
  }

  add(call: C, source: ByteSource): void {
    const prefix = new Uint8Array(messagePrefixBytes);
    writeMessagePrefix(prefix, 0, source.length);
    this.messages.set(call, { source, bytes: new JoinedSource([prefix, source]) });
    this.resume(call);
  }

  /** Closes the source of a call. */
  remove(call: C): void {
    const message = this.messages.get(call);
    this.messages.delete(call);
    this.ready.delete(call);
    this.loading.delete(call);
    message?.source.close?.();
  }

  /** The call has got a window, or has sent queued data. */
  resume(call: C): void {
    if (this.messages.has(call) && !this.loading.has(call)) this.ready.add(call);
    this.schedule();
  }

  /** A call that only waits for its turn on a slow connection must not look like one whose client has stopped. */
  housekeep(): void {
    for (const call of [...(this.hasProgress ? this.ready : []), ...this.loading])
      this.read(call, (this.messages.get(call) as Message).source, 0);
    this.hasProgress = false;
    this.schedule();
  }

  /** The system has accepted the last write, or the connection has ended. */
  readonly releaseWrite = (): void => {
    this.budget.freeBytes += this.writingBytes;
    this.writingBytes = 0;
    this.schedule();
  };

  /** Continues in a later turn, if that is possible. */
  schedule(): void {
    if (this.isScheduled || this.ready.size === 0 || this.writingBytes > 0 || this.isWaitingForWindow) return;
    this.isScheduled = true;
    this.connection.slices.defer((slice) => {
      this.sendReady(slice);
      this.isScheduled = false;
      this.schedule();
    });
  }

  private get isWaitingForWindow(): boolean {
    const call = this.queuedCall;
    return call !== undefined && (call.queue?.bytes ?? 0) > 0 && call.sendWindow > 0;
  }

  private sendReady(slice: Slice): void {
    const { connection, budget, ready } = this;
    const { output, limits } = connection;
    const share = Math.min(Math.max(Math.floor(budget.freeBytes / 4), writeBytes.min), writeBytes.max);
    // More output behind a pending write would stop the reading of requests.
    const bytesMax = output.writing ? Math.min(share, limits.outputBytesMax / 2 - output.bufferedBytes) : share;
    let [sent, reads] = [0, 0];
    for (const call of ready) {
      ready.delete(call);
      if (call.sendWindow <= 0 || (call.queue?.bytes ?? 0) > 0) continue;
      sent += this.sendPart(call, bytesMax - sent);
      if (sent >= bytesMax || this.isWaitingForWindow || ++reads === readsPerSliceMax || slice.isOver()) break;
    }
    if (!connection.isOpen || output.isEmpty || sent === 0) return;
    this.hasProgress = true;
    this.writingBytes = sent;
    budget.freeBytes -= sent;
    output.whenWritten(this.releaseWrite);
    connection.flush();
  }

  /** @returns the number of bytes that it has sent or queued */
  private sendPart(call: C, bytesMax: number): number {
    const { sender } = this.connection;
    const { source, bytes } = this.messages.get(call) as Message;
    const room = Math.min(bytesMax, sender.window, turnBytesMax);
    const part = this.read(call, bytes, Math.min(room > 0 ? room : queuedBytesMax, call.sendWindow));
    if (part === undefined) return 0;
    const loaded = part.length === 0 ? source.whenLoaded?.() : undefined;
    if (loaded !== undefined) {
      this.loading.add(call);
      void loaded.then(() => this.loading.delete(call) && this.resume(call));
      return 0;
    }
    if (room > 0) sender.sendCopy(call, part);
    else {
      this.queuedCall = call;
      sender.sendBody(call, copyBytes(part));
    }
    if (bytes.isDone) call.onSourceSent();
    else this.ready.add(call);
    return part.length;
  }

  private read(call: C, source: ByteSource, bytesMax: number): Uint8Array | undefined {
    try {
      return metered(call, () => source.read(bytesMax));
    } catch (error) {
      this.remove(call);
      if (error instanceof GrpcStatusError) call.abandon(error.code, error.details);
      else call.abandon(GrpcStatus.unknown, messageOf(error));
      return undefined;
    }
  }
}
