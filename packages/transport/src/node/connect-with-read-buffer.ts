import { createConnection, type NetConnectOpts, type Socket } from 'node:net';

const readBytesMax = 256 * 1024;

/**
 * Creates a socket that reads into the same memory again and again. Otherwise Node.js allocates memory for each read, and reads at most
 * 64 KiB. A listener for `data` may keep the bytes only if it pauses the socket.
 */
export function connectWithReadBuffer(options: NetConnectOpts): Socket {
  // This relies on how Node.js itself combines `onread` with streams.
  if ('bun' in process.versions || 'deno' in process.versions) return createConnection(options);
  let buffer = Buffer.allocUnsafe(readBytesMax);
  const callback = (length: number): boolean => {
    socket.push(buffer.subarray(0, length));
    if (socket.isPaused() || socket.readableLength > 0) buffer = Buffer.allocUnsafe(readBytesMax);
    return !socket.isPaused();
  };
  const socket = createConnection({ ...options, onread: { buffer: () => buffer, callback } });
  return socket;
}
