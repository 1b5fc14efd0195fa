import { type Clock, hasCode } from '@quorate/base';
import type { HandlerResponse, IncomingPeerRequest } from '../peer-http.ts';
import { plainError } from '../protocol/responses.ts';
import { readWhole, withStallTimeout } from './body.ts';

const bodyBytesMax = 64 * 1024;

/** Returns the body of a request that is not for raft, or the response to a failure. */
export async function readSmallBody(
  clock: Clock,
  request: IncomingPeerRequest,
  stallMs: number,
): Promise<Uint8Array | HandlerResponse> {
  try {
    return await readWhole(withStallTimeout(clock, request.body, stallMs), bodyBytesMax);
  } catch (error) {
    const response = hasCode(error, 'peer/too-large')
      ? plainError(413, 'request body too large')
      : plainError(400, 'error reading body');
    return { ...response, isLast: true };
  }
}
