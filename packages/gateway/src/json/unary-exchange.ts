import { JsonError, toJson } from '@quorate/api';
import { concatBytes } from '@quorate/base';
import { type CallBudget, Cancellation, GrpcStatus, GrpcStatusError, whenAvailable } from '@quorate/transport';
import type { HttpRequest, HttpResponse, RequestBody } from '../http-types.ts';
import type { GatewayCall } from './gateway-call.ts';
import { requestFromJson } from './json-requests.ts';
import { messageHeaders, sendStatus } from './json-responses.ts';
import { jsonPieces, unslicedBytesMax } from './sliced-json.ts';

/** Reads a whole body, and pauses it while the budget of the connection is used up. */
export function readBody(
  body: RequestBody,
  budget: HttpResponse['budget'],
  bytesMax: number,
  onBody: (content: Uint8Array | undefined) => void,
): void {
  const chunks: Uint8Array[] = [];
  let bytes = 0;
  body.onData((chunk) => {
    const isTooLarge = bytes > bytesMax;
    bytes += chunk.length;
    if (isTooLarge) return;
    if (bytes > bytesMax) {
      onBody(undefined);
      return;
    }
    chunks.push(chunk);
    if (budget !== undefined) addToBudget(budget, bytes, body);
  });
  body.onEnd(() => {
    if (bytes <= bytesMax) onBody(concatBytes(chunks));
  });
}

/** Counts the received bytes against the budget of the connection. If it is used up, the rest of the body waits. */
function addToBudget(budget: CallBudget, bytes: number, body: RequestBody): void {
  budget.reserve(bytes);
  let isResumed = false;
  budget.whenAvailable(() => {
    isResumed = true;
    body.resume();
  });
  if (!isResumed) body.pause();
}

/** Encodes the request message in a body. If the body is invalid, it sends an error and returns undefined. */
export function parseRequest(
  call: GatewayCall,
  body: Uint8Array | undefined,
  response: HttpResponse,
): Uint8Array | undefined {
  if (body === undefined) {
    sendStatus(response, GrpcStatus.resourceExhausted, `the request is larger than ${call.jsonBytesMax} bytes`);
    return undefined;
  }
  if (call.method.isJson) return body;
  try {
    return requestFromJson(call.method.request, body);
  } catch (error) {
    if (!(error instanceof JsonError)) throw error;
    sendStatus(response, GrpcStatus.invalidArgument, error.message);
    return undefined;
  }
}

/** Serves a method with one request and one response. */
export function serveUnary(call: GatewayCall, request: HttpRequest, response: HttpResponse): void {
  const cancellation = new Cancellation();
  response.onClose(() => cancellation.cancel());
  readBody(request.body, response.budget, call.jsonBytesMax, (body) => {
    const message = parseRequest(call, body, response);
    if (message === undefined) return;
    const begin = () => void callMethod(call, message, cancellation, response);
    whenAvailable(response.budget, begin);
  });
}

async function callMethod(
  call: GatewayCall,
  message: Uint8Array,
  cancellation: Cancellation,
  response: HttpResponse,
): Promise<void> {
  const { method, client, metadata, timeoutMs } = call;
  try {
    const reply = await client.unary(method.path, message, {
      metadata,
      timeoutMs,
      cancellation,
      budget: response.budget,
    });
    const responseType = method.response;
    if (method.isJson) response.send(200, messageHeaders, reply);
    else if (reply.length > unslicedBytesMax) {
      const pieces = await jsonPieces(responseType, reply, call.slices);
      response.budget?.reserve(pieces.reduce((sum, piece) => sum + piece.length, 0));
      response.sendPieces(200, messageHeaders, pieces);
    } else {
      response.send(200, messageHeaders, JSON.stringify(toJson(responseType, responseType.decode(reply))));
    }
  } catch (error) {
    const { code, details } =
      error instanceof GrpcStatusError ? error : { code: GrpcStatus.internal, details: String(error) };
    sendStatus(response, code, details);
  }
}
