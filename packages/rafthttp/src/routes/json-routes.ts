import { checkPeerUrls } from '@quorate/api';
import { type Clock, CodedError, utf8FromBytes } from '@quorate/base';
import type { HandlerResponse, IncomingPeerRequest, PeerHandler } from '../peer-http.ts';
import { defaultPeerLimits } from '../peer-limits.ts';
import type { WaitingPeerSource } from '../peer-source.ts';
import { senderOf } from '../protocol/headers.ts';
import { autopilotPath } from '../protocol/paths.ts';
import {
  internalError,
  jsonResponse,
  methodNotAllowed,
  noMemberYet,
  notFound,
  plainError,
} from '../protocol/responses.ts';
import { readSmallBody } from './small-body.ts';

/** Serves a POST with JSON in both directions. Only Quorate has such paths. */
export async function serveJson(
  clock: Clock,
  request: IncomingPeerRequest,
  handler: ((request: string) => Promise<string> | string) | undefined,
): Promise<HandlerResponse> {
  if (handler === undefined) return notFound();
  if (request.method !== 'POST') return methodNotAllowed('POST');
  const body = await readSmallBody(clock, request, defaultPeerLimits.stallMs);
  if (!ArrayBuffer.isView(body)) return body;
  try {
    return jsonResponse(await handler(utf8FromBytes(body)));
  } catch (error) {
    return error instanceof CodedError ? plainError(400, error.message) : internalError();
  }
}

/**
 * Creates the handler of the peer port for the time before a process is a member. Others repeat the requests that it
 * refuses.
 */
export function makeWaitingHandler(clock: Clock, source: WaitingPeerSource): PeerHandler {
  return {
    async handle(request) {
      if (request.path === autopilotPath) return serveJson(clock, request, (text) => source.autopilot(text));
      source.contacted(checkPeerUrls(senderOf((name) => request.header(name))?.urls ?? []) ?? []);
      return noMemberYet;
    },
  };
}
