import type { OnReadOpts } from 'node:net';
import { allocateUnsafe, hasCode } from '@quorate/base';
import type { PeerRequest, PeerStreamEvents } from '../peer-http.ts';
import { ResponseParser } from '../protocol/response-parser.ts';
import { connectPeer, type PeerSocketOptions, peerTarget, requestHead } from './peer-target.ts';

const readBytes = 128 * 1024;

/**
 * Sends a GET and reads its response, which does not end soon, into the same buffer again and again.
 * @throws TypeError for an invalid URL; errors of invalid certificates
 */
export function openResponseStream(
  request: PeerRequest,
  events: PeerStreamEvents,
  options: PeerSocketOptions,
): { cancel(): void } {
  let isOver = false;
  const end = (error: Error | undefined): void => {
    if (isOver) return;
    isOver = true;
    socket.destroy();
    events.ended(error);
  };
  const parser = new ResponseParser({
    head: (status, header) => events.answered(status, header),
    data: (bytes) => {
      // The receiver may have cancelled the request after an earlier part.
      if (!isOver) events.data(bytes);
    },
    end: () => end(undefined),
  });
  const onread: OnReadOpts = {
    buffer: allocateUnsafe(readBytes),
    callback: (length, buffer) => {
      if (isOver) return false;
      try {
        parser.parse(buffer.subarray(0, length));
      } catch (error) {
        if (!hasCode(error, 'peer/bad-message')) throw error;
        end(error as Error);
      }
      return !isOver;
    },
  };
  const target = peerTarget(request.url);
  const socket = connectPeer(target, onread, options, end);
  socket.on('error', end);
  socket.on('close', () => end(parser.mayEnd ? undefined : new Error('the connection was closed')));
  socket.write(requestHead(target, request), 'latin1');
  return {
    cancel: () => {
      isOver = true;
      socket.destroy();
    },
  };
}
