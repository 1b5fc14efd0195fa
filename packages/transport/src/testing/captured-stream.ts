import { concatBytes, copyBytes } from '@quorate/base';
import type { ManualClock } from '@quorate/base/testing';
import type { ByteStream, ByteStreamHandler, Peer } from '../http2/byte-stream.ts';

/** A byte stream whose other end is the test. It records the written data and delivers what the test feeds. */
export class CapturedStream implements ByteStream {
  readonly peer: Peer;
  /** If it is false, writes stay pending until {@link finishWrite}, as for a peer that does not read. */
  drains = true;
  readingPaused = false;
  ended = false;
  destroyed = false;
  writes = 0;
  pendingBytes = 0;
  private readonly clock: ManualClock;
  private handler: ByteStreamHandler | null = null;
  private output: Uint8Array[] = [];
  private writing = false;

  constructor(clock: ManualClock, address = '192.0.2.1:4711') {
    this.peer = { address, secure: false, certificate: null };
    this.clock = clock;
  }

  setHandler(handler: ByteStreamHandler): void {
    this.handler = handler;
  }

  write(chunks: readonly Uint8Array[]): void {
    if (this.writing) throw new Error('write while one is pending');
    this.writing = true;
    this.writes++;
    for (const chunk of chunks) {
      this.output.push(copyBytes(chunk));
      this.pendingBytes += chunk.length;
    }
    if (this.drains) this.clock.defer(() => this.finishWrite());
  }

  /** Completes the pending write. */
  finishWrite(): void {
    if (!this.writing) return;
    this.writing = false;
    this.pendingBytes = 0;
    if (!this.destroyed) this.handler?.onWritten();
  }

  pauseReading(): void {
    this.readingPaused = true;
  }

  resumeReading(): void {
    this.readingPaused = false;
  }

  end(): void {
    this.ended = true;
  }

  destroy(): void {
    this.destroyed = true;
  }

  /** True if the connection was closed, gracefully or not. */
  get closed(): boolean {
    return this.ended || this.destroyed;
  }

  /** Delivers these bytes to the connection, in memory that changes afterwards, as that of a socket does. */
  feed(bytes: Uint8Array): void {
    const received = copyBytes(bytes);
    this.handler?.onData(received);
    received.fill(0xaa);
  }

  /** The other end sends no more data. */
  halfClose(): void {
    this.handler?.onEnd();
  }

  /** Closes the stream at its other end. */
  close(): void {
    this.handler?.onClose('peer gone');
  }

  /** Returns everything that was written since the last call. */
  takeOutput(): Uint8Array {
    const all = concatBytes(this.output);
    this.output = [];
    return all;
  }
}
