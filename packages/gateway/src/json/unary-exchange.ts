import { toJson } from '@quorate/api';
import { ByteQueue, type ByteSource, JoinedSource } from '@quorate/base';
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
import { sendMessage, sendStatus } from './json-responses.ts';
import { PacedResponse } from './paced-response.ts';
import { unslicedBytesMax } from './sliced-json.ts';

/** Reads the request message in a body. If the body is invalid, it sends an error instead. */
export function readRequest(
  call: GatewayCall,
  { body, headers }: HttpRequest,
  response: HttpResponse,
  onRequest: (message: Uint8Array) => void,
): void {
  const { jsonBytesMax } = call;
  // The allocator gives one long buffer back to the system, but not a thousand short chunks.
  const text = new ByteQueue();
  const declaredBytes = Math.min(Number(headers.get('content-length')), jsonBytesMax);
  let bytes = 0;
  body.onData((chunk) => {
    if (bytes > jsonBytesMax) return;
    bytes += chunk.length;
    if (bytes <= jsonBytesMax) {
      text.append(chunk, 0, chunk.length);
      addToBudget(response.budget, body, bytes, declaredBytes >= bytes ? declaredBytes - bytes : undefined);
      return;
    }
    text.clear();
    call.reportRefusal('request-size');
    sendStatus(response, GrpcStatus.resourceExhausted, `the request is larger than ${jsonBytesMax} bytes`);
  });
  const onParsed = (parsed: ParsedRequest) => {
    if (parsed instanceof GrpcStatusError) sendStatus(response, parsed.code, parsed.details);
    else onRequest(parsed);
  };
  body.onEnd(() => {
    if (bytes > jsonBytesMax) return;
    const parsed = parseRequest(call, text.take());
    if (parsed instanceof Promise) void parsed.then(onParsed);
    else onParsed(parsed);
  });
}

/** Counts the received bytes against the budget of the connection. If it is used up, the rest of the body waits. */
function addToBudget(
  budget: CallBudget | undefined,
  body: RequestBody,
  bytes: number,
  restBytes: number | undefined,
): void {
  budget?.reserve(bytes);
  const capacity = whenCapacity(budget, restBytes);
  if (capacity === undefined) return;
  body.pause();
  void capacity.then(() => body.resume());
}

/** Serves a method with one request and one response. */
export function serveUnary(call: GatewayCall, request: HttpRequest, response: HttpResponse): void {
  const cancellation = new Cancellation();
  response.onClose(() => cancellation.cancel());
  readRequest(call, request, response, (message) => {
    whenAvailable(response.budget, () => void callMethod(call, message, cancellation, response), 0);
  });
}

async function callMethod(
  call: GatewayCall,
  message: Uint8Array,
  cancellation: Cancellation,
  response: HttpResponse,
): Promise<void> {
  const { method, client, metadata, peer, timeoutMs } = call;
  const { budget } = response;
  let isLong = false;
  const sendLong = (source: ByteSource, heldBytes = 0) => {
    const output = new PacedResponse(response, call.slices, budget);
    isLong = true;
    cancellation.onCancel(() => output.close());
    output.writeLong(method.response, source, heldBytes).then(
      () => response.end(),
      (error: unknown) => (output.hasBegun ? response.abort() : sendFailure(response, error)),
    );
  };
  try {
    const reply = await client.unary(method.path, message, {
      metadata,
      peer,
      timeoutMs,
      cancellation,
      budget,
      onSource: sendLong,
    });
    if (isLong) return;
    if (method.isJson) sendMessage(response, reply);
    else if (reply.length > unslicedBytesMax) sendLong(new JoinedSource([reply]), reply.length);
    else sendMessage(response, JSON.stringify(toJson(method.response, method.response.decode(reply))));
  } catch (error) {
    if (isLong) response.abort();
    else sendFailure(response, error);
  }
}

function sendFailure(response: HttpResponse, error: unknown): void {
  const { code, details } =
    error instanceof GrpcStatusError ? error : { code: GrpcStatus.internal, details: String(error) };
  sendStatus(response, code, details);
}
