import { writeSync, writevSync } from 'node:fs';
import { usesSocketInternals } from './socket-internals.ts';

/** The parts of a `net.Socket` that matter here. */
export interface WritableSocket {
  readonly writable: boolean;
  readonly writableLength: number;
  readonly timeout?: number | undefined;
  readonly encrypted?: boolean;
  /** Node.js has no public way to get the descriptor. It is negative on Windows. */
  readonly _handle?: { readonly fd?: number } | null;
}

/**
 * Writes as much of `bytes[0, length)` as the system takes at once, without Node's stream layer, which costs more than
 * a short write. It writes nothing to a socket that has TLS, a timeout or queued data.
 * @returns the number of written bytes. The caller passes the rest to `socket.write`, which also reports any error.
 */
export function tryWrite(socket: WritableSocket, bytes: Uint8Array, length = bytes.length): number {
  const fd = idleDescriptor(socket);
  if (fd < 0) return 0;
  try {
    return writeSync(fd, bytes, 0, length);
  } catch {
    return 0;
  }
}

/** Does the same as {@link tryWrite} for several chunks. */
export function tryWriteChunks(socket: WritableSocket, chunks: readonly Uint8Array[]): number {
  if (chunks.length === 1) return tryWrite(socket, chunks[0] as Uint8Array);
  const fd = idleDescriptor(socket);
  try {
    return fd < 0 ? 0 : writevSync(fd, chunks);
  } catch {
    return 0;
  }
}

function idleDescriptor(socket: WritableSocket): number {
  const isPlain = usesSocketInternals && socket.encrypted !== true && !socket.timeout;
  return isPlain && socket.writableLength === 0 && socket.writable ? (socket._handle?.fd ?? -1) : -1;
}
