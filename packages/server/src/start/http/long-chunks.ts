import type { ServerResponse } from 'node:http';
import type { Socket } from 'node:net';
import { assert } from '@quorate/base';
import type { HttpResponse } from '@quorate/gateway';

/**
 * Adds `beginChunk` to a response. Node.js would make a chunk of each write, so the pieces of a long chunk go to the
 * socket. The earlier responses of the socket must have ended.
 */
export function withLongChunks(plain: HttpResponse, response: ServerResponse, socket: Socket): HttpResponse {
  let restBytes = 0;
  let onDrain = () => {};
  const isOver = () => response.writableEnded || response.destroyed;
  return {
    ...plain,
    beginChunk(bytes) {
      assert(restBytes === 0, 'the last chunk is complete');
      if (isOver()) return;
      response.flushHeaders();
      restBytes = bytes;
      socket.write(`${bytes.toString(16)}\r\n`);
    },
    write(text) {
      if (restBytes === 0 || isOver()) return plain.write(text);
      restBytes -= Buffer.byteLength(text);
      assert(restBytes >= 0, 'a chunk has the announced size');
      socket.write(text);
      if (restBytes === 0) socket.write('\r\n');
      if (!socket.writableNeedDrain) return true;
      socket.once('drain', () => onDrain());
      return false;
    },
    onDrain(callback) {
      onDrain = callback;
      plain.onDrain(callback);
    },
  };
}
