import type { Socket } from 'node:net';
import { copyBytes } from '@quorate/base';

/** The memory that is left for the write buffers of TLS connections, beyond the buffer that each has anyway. */
export interface TlsWriteMemory {
  freeBytes: number;
}

/** A write of this size fits into the first buffer of a connection. */
export const tlsPieceBytesMin = 16_000;
/** One connection takes at most this share of the free memory. */
const shareMax = 1 / 32;

/**
 * Node.js encrypts a write into one buffer, and keeps that buffer until the connection closes. A thousand idle clients
 * that have once read a long list would so hold a thousand lists. This class writes in pieces when memory is short.
 */
export class TlsWriter {
  /** A longer write must go through {@link write}. */
  pieceBytes = tlsPieceBytesMin;
  private readonly socket: Socket;
  private readonly memory: TlsWriteMemory;
  private takenBytes = 0;
  /** The chunks that the socket has not got yet, the next one last. */
  private rest: Uint8Array[] = [];

  constructor(socket: Socket, memory: TlsWriteMemory) {
    this.socket = socket;
    this.memory = memory;
    socket.once('close', () => {
      memory.freeBytes += this.takenBytes;
    });
  }

  /** Only one write may be pending. */
  write(chunks: readonly Uint8Array[], totalBytes: number, onWritten: () => void): void {
    const { memory, socket } = this;
    const bytes = Math.min(Math.max(totalBytes, 2 * this.pieceBytes), Math.floor(memory.freeBytes * shareMax));
    if (bytes >= 2 * this.pieceBytes && !socket.destroyed) {
      this.pieceBytes = bytes;
      // The smaller buffer may stay too.
      this.takenBytes += bytes;
      memory.freeBytes -= bytes;
    }
    this.rest = chunks.toReversed();
    const next = () => (this.rest.length === 0 || socket.destroyed ? onWritten() : this.writePiece(next));
    this.writePiece(next);
  }

  /** Passes the rest of the pending write to the socket, which is about to end. */
  flush(): void {
    // The caller reuses its chunks when the current piece is written.
    for (const chunk of this.rest.splice(0).reverse()) this.socket.write(copyBytes(chunk));
  }

  private writePiece(onWritten: () => void): void {
    const { socket, rest } = this;
    socket.cork();
    for (let room = this.pieceBytes; room > 0 && rest.length > 0;) {
      const chunk = rest.pop() as Uint8Array;
      if (chunk.length > room) rest.push(chunk.subarray(room));
      const part = chunk.subarray(0, room);
      room -= part.length;
      socket.write(part, room === 0 || rest.length === 0 ? onWritten : undefined);
    }
    socket.uncork();
  }
}
