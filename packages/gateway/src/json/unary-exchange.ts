import { toJson } from '@quorate/api';
import { concatBytes } from '@quorate/base';
import {
  type CallBudget,
  Cancellation,
  GrpcStatus,
  GrpcStatusError,
  whenAvailable,
  whenCapacity,
} from '@quorate/transport';
import type { HttpRequest, HttpResponse, RequestBody } from '../http-types.ts';
import type { GatewayCall } from './gateway-call.ts';
import { type ParsedRequest, parseRequest } from './json-requests.ts';
import { messageHeaders, sendStatus } from './json-responses.ts';
import { unslicedBytesMax, writeJson } from './sliced-json.ts';

/** A response is in memory as the chunks of its handler, as one message, and as JSON. */
const sizeFactor = 3;

/** Reads the request message in a body. If the body is invalid, it sends an error instead. */
export function readRequest(
  call: GatewayCall,
  body: RequestBody,
  response: HttpResponse,
  onRequest: (message: Uint8Array) => void,
): void {
  const { jsonBytesMax } = call;
  const chunks: Uint8Array[] = [];
  let bytes = 0;
  body.onData((chunk) => {
    if (bytes > jsonBytesMax) return;
    bytes += chunk.length;
    if (bytes <= jsonBytesMax) {
      chunks.push(chunk);
      addToBudget(response.budget, bytes, body);
      return;
    }
    chunks.length = 0;
    sendStatus(response, GrpcStatus.resourceExhausted, `the request is larger than ${jsonBytesMax} bytes`);
  });
  const onParsed = (parsed: ParsedRequest) => {
    if (parsed instanceof GrpcStatusError) sendStatus(response, parsed.code, parsed.details);
    else onRequest(parsed);
  };
  body.onEnd(() => {
    if (bytes > jsonBytesMax) return;
    const parsed = parseRequest(call, concatBytes(chunks.splice(0)));
    if (parsed instanceof Promise) void parsed.then(onParsed);
    else onParsed(parsed);
  });
}

/** Counts the received bytes against the budget of the connection. If it is used up, the rest of the body waits. */
function addToBudget(budget: CallBudget | undefined, bytes: number, body: RequestBody): void {
  budget?.reserve(bytes);
  const capacity = whenCapacity(budget);
  if (capacity === undefined) return;
  body.pause();
  void capacity.then(() => body.resume());
}

/** Serves a method with one request and one response. */
export function serveUnary(call: GatewayCall, request: HttpRequest, response: HttpResponse): void {
  const cancellation = new Cancellation();
  response.onClose(() => cancellation.cancel());
  readRequest(call, request.body, response, (message) => {
    whenAvailable(response.budget, () => void callMethod(call, message, cancellation, response));
  });
}

function scaled(budget: CallBudget | undefined): CallBudget {
  return {
    sizeFactor,
    reserve: (bytes) => budget?.reserve(bytes * sizeFactor),
    whenAvailable: (callback) => whenAvailable(budget, callback),
  };
}

async function callMethod(
  call: GatewayCall,
  message: Uint8Array,
  cancellation: Cancellation,
  response: HttpResponse,
): Promise<void> {
  const { method, client, metadata, peer, timeoutMs } = call;
  try {
    const reply = await client.unary(method.path, message, {
      metadata,
      peer,
      timeoutMs,
      cancellation,
      budget: scaled(response.budget),
    });
    const responseType = method.response;
    if (method.isJson) response.send(200, messageHeaders, reply);
    else if (reply.length > unslicedBytesMax) {
      response.budget?.reserve(reply.length * sizeFactor);
      const pieces: Uint8Array[] = [];
      let bytes = 0;
      const write = (piece: Uint8Array) => {
        pieces.push(piece);
        bytes += piece.length;
        // The JSON of short keys is several times as long as their message.
        response.budget?.reserve(Math.max(reply.length * sizeFactor, reply.length + bytes));
        return undefined;
      };
      await writeJson(responseType, reply, call.slices, { write });
      response.budget?.reserve(bytes);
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
