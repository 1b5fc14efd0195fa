import { toJson } from '@quorate/api';
import { ByteQueue, type ByteSource, JoinedSource, type SliceScheduler } from '@quorate/base';
import { GrpcStatus, GrpcStatusError, whenAvailable, whenCapacity } from '@quorate/transport';
import type { HttpRequest, HttpResponse, RequestBody } from '../http-types.ts';
import type { GatewayCall } from './gateway-call.ts';
import { longJsonBytes, type ParsedRequest, parseRequest } from './json-requests.ts';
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
      const append = () => text.append(chunk, 0, chunk.length);
      // A turn of the event loop would read up to 2 MB from each connection.
      const turn = bytes > longJsonBytes ? runAndCharge(call.slices, append) : void append();
      response.budget?.reserve(bytes);
      const capacity = () => whenCapacity(response.budget, declaredBytes >= bytes ? declaredBytes - bytes : undefined);
      pauseFor(body, turn?.then(capacity) ?? capacity());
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

/** Runs the work at once. Returns the next turn if long texts have used up their time. */
function runAndCharge(slices: SliceScheduler, work: () => void): Promise<void> | undefined {
  const hasTime = slices.hasTime('parse');
  slices.runNow(work, 'parse');
  return hasTime ? undefined : slices.run(() => {}, 'parse');
}

function pauseFor(body: RequestBody, pause: Promise<unknown> | undefined): void {
  if (pause === undefined) return;
  body.pause();
  void pause.then(() => body.resume());
}

/** Serves a method with one request and one response. */
export function serveUnary(call: GatewayCall, request: HttpRequest, response: HttpResponse): void {
  readRequest(call, request, response, (message) => {
    whenAvailable(response.budget, () => void callMethod(call, message, response), 0);
  });
}

async function callMethod(call: GatewayCall, message: Uint8Array, response: HttpResponse): Promise<void> {
  const { method, client, metadata, peer, timeoutMs, closed: cancellation } = call;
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
