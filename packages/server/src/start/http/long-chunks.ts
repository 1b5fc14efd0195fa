import type { ServerResponse } from 'node:http';
import type { Socket } from 'node:net';
import { assert } from '@quorate/base';
import type { HttpResponse } from '@quorate/gateway';

/**
 * Makes each line of a stream one chunk, and adds `beginChunk` to a response. Node.js would make a chunk of each piece
 * of a long line, and some of its versions join the writes of one turn. So these chunks go to the socket. The earlier
 * responses of the socket must have ended.
 */
export function withLongChunks(plain: HttpResponse, response: ServerResponse, socket: Socket): HttpResponse {
  let restBytes = 0;
  let onDrain = () => {};
  let awaitsDrain = false;
  const isOver = () => response.writableEnded || response.destroyed;
  const beginChunk = (bytes: number) => {
    assert(restBytes === 0, 'the last chunk is complete');
    if (isOver()) return;
    // The short chunks of one turn share a system call.
    socket.cork();
    process.nextTick(() => socket.uncork());
    response.flushHeaders();
    restBytes = bytes;
    socket.write(`${bytes.toString(16)}\r\n`);
  };
  return {
    ...plain,
    beginChunk,
    write(text, endsLine) {
      if (isOver() || (restBytes === 0 && endsLine !== true)) return plain.write(text);
      const bytes = Buffer.byteLength(text);
      if (restBytes === 0 && bytes > 0) beginChunk(bytes);
      restBytes -= bytes;
      assert(restBytes >= 0, 'a chunk has the announced size');
      socket.write(text);
      if (restBytes === 0 && bytes > 0) socket.write('\r\n');
      if (!socket.writableNeedDrain) return true;
      if (!awaitsDrain)
        socket.once('drain', () => {
          awaitsDrain = false;
          onDrain();
        });
      awaitsDrain = true;
      return false;
    },
    onDrain(callback) {
      onDrain = callback;
      plain.onDrain(callback);
    },
  };
}
