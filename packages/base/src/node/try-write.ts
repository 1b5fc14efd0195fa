import { writeSync } from 'node:fs';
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
  if (
    !usesSocketInternals ||
    socket.encrypted === true ||
    socket.timeout ||
    socket.writableLength > 0 ||
    !socket.writable
  )
    return 0;
  const fd = socket._handle?.fd ?? -1;
  if (fd < 0) return 0;
  try {
    return writeSync(fd, bytes, 0, length);
  } catch {
    return 0;
  }
}
