import type { Socket } from 'node:net';
import { usesSocketInternals } from '@quorate/base/node';

export const readBytesMax = 256 * 1024;

/** The bytes of a read are used before the next read begins, so all sockets of a thread share this memory. */
let memory: Uint8Array | undefined;

/** The private parts of a socket behind its option `onread`, which an accepted socket cannot get. */
interface SocketInternals {
  readonly _handle?: { useUserBuffer?(buffer: Uint8Array): void } | null;
  [field: symbol]: unknown;
}

/**
 * Lets a flowing socket lend its bytes to `onData`. Otherwise Node.js
 * allocates memory for each read and passes it through its stream layer. The socket still emits `data` for bytes that
 * it has buffered or reads while it is paused, and for all bytes if Node.js has changed its private parts.
 */
export function readIntoSharedBuffer(socket: Socket, bytesMax: number, onData: (bytes: Uint8Array) => void): void {
  const internals = socket as unknown as SocketInternals;
  const fields = Object.getOwnPropertySymbols(socket);
  const bufferField = fields.find(({ description }) => description === 'kBuffer');
  const callbackField = fields.find(({ description }) => description === 'kBufferCb');
  if (!usesSocketInternals || !bufferField || !callbackField || internals._handle?.useUserBuffer === undefined) return;
  memory ??= new Uint8Array(readBytesMax);
  const buffer = memory.subarray(0, bytesMax);
  internals[bufferField] = buffer;
  // The result tells Node.js whether to go on reading.
  internals[callbackField] = (length: number): boolean => {
    if (socket.isPaused() || socket.readableLength > 0) return socket.push(buffer.slice(0, length));
    onData(buffer.subarray(0, length));
    return true;
  };
  internals._handle.useUserBuffer(buffer);
}
