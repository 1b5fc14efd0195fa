import type { SliceScheduler } from '@quorate/base';
import { type CallBudget, GrpcStatusError, type LocalStream, whenAvailable, whenCapacity } from '@quorate/transport';
import type { HttpRequest, HttpResponse, RequestBody } from '../http-types.ts';
import type { GatewayCall } from './gateway-call.ts';
import { parseRequest, shortJsonBytes } from './json-requests.ts';
import { ResponseLines } from './response-lines.ts';
import { readRequest } from './unary-exchange.ts';
import { type SplitValues, ValueSplitter } from './value-splitter.ts';

/** A frame of a WebSocket can have millions of requests. */
const partBytes = 64 * 1024;
const requestsPerTurn = 256;

/** Serves a method with a stream of responses. Each message is sent immediately as one line. */
export function serveStream(call: GatewayCall, request: HttpRequest, response: HttpResponse): void {
  const [input, output] = splitBudget(response.budget);
  if (call.method.clientStreaming) {
    const stream = openStream(call, response, output);
    if (stream !== undefined) sendRequests(call, request.body, stream, input);
    return;
  }
  readRequest(call, request, response, (message) => {
    const stream = openStream(call, response, output);
    stream?.write(message);
    stream?.end();
  });
}

/** Returns two budgets whose reservations add up. */
function splitBudget(budget: CallBudget | undefined): [CallBudget, CallBudget] {
  let totalBytes = 0;
  const part = (): CallBudget => {
    let ownBytes = 0;
    return {
      reserve(bytes) {
        totalBytes += bytes - ownBytes;
        ownBytes = bytes;
        budget?.reserve(totalBytes);
      },
      whenAvailable: (callback, restBytes) =>
        ownBytes === 0 && restBytes === undefined ? callback() : whenAvailable(budget, callback, restBytes),
    };
  };
  return [part(), part()];
}

/** Opens the call and sends its messages or its error as the response. Returns undefined if it fails at once. */
function openStream(call: GatewayCall, response: HttpResponse, budget: CallBudget): LocalStream | undefined {
  const { method, client, metadata, peer, timeoutMs } = call;
  const lines = new ResponseLines(call, response, budget);
  try {
    const stream = client.stream(method.path, { metadata, peer, timeoutMs });
    lines.follow(stream);
    return stream;
  } catch (error) {
    if (!(error instanceof GrpcStatusError)) throw error;
    lines.end(error.code, error.details);
    return undefined;
  }
}

/** A turn of the event loop would read up to 2 MB from each connection, so long texts share a limited time. */
function split(slices: SliceScheduler, splitter: ValueSplitter, part: Uint8Array): SplitValues | Promise<SplitValues> {
  const push = () => splitter.push(part);
  if (splitter.bytes + part.length <= shortJsonBytes) return push();
  return slices.hasTime('parse') ? slices.runNow(push, 'parse') : slices.run(push, 'parse');
}

/**
 * Sends each JSON object of the body to the call when it is complete. A malformed one ends the requests without an
 * error, as in etcd.
 */
function sendRequests(call: GatewayCall, body: RequestBody, stream: LocalStream, budget: CallBudget): void {
  const splitter = new ValueSplitter(call.jsonBytesMax);
  const chunks: Uint8Array[] = [];
  let isBodyOver = false;
  let state: 'idle' | 'reading' | 'ended' = 'idle';
  let isPaused = false;
  let requests = 0;
  const pauseFor = <Result>(promise: Promise<Result>) => {
    if (!isPaused) body.pause();
    isPaused = true;
    return promise;
  };
  const sendChunks = async () => {
    for (let chunk = chunks.shift(); chunk !== undefined; chunk = chunks.shift()) {
      for (let start = 0; start < chunk.length; start += partBytes) {
        const splitting = split(call.slices, splitter, chunk.subarray(start, start + partBytes));
        const { values, isInvalid } = splitting instanceof Promise ? await pauseFor(splitting) : splitting;
        for (const value of values) {
          if (++requests % requestsPerTurn === 0) await pauseFor(call.slices.next());
          const parsing = parseRequest(call, value);
          const parsed = parsing instanceof Promise ? await pauseFor(parsing) : parsing;
          if (parsed instanceof GrpcStatusError) return finish();
          if (!stream.write(parsed)) await pauseFor(new Promise<void>((resolve) => stream.onDrain(resolve)));
        }
        if (splitter.bytes > call.jsonBytesMax) call.reportRefusal('request-size');
        if (isInvalid) return finish();
        budget.reserve(splitter.bytes + (start + partBytes < chunk.length ? chunk.length : 0));
        const capacity = whenCapacity(budget);
        if (capacity !== undefined) await pauseFor(capacity);
      }
    }
    if (isBodyOver) finish();
    else stopReading('idle');
  };
  const finish = () => {
    chunks.length = 0;
    budget.reserve(0);
    stream.end();
    stopReading('ended');
  };
  const stopReading = (next: typeof state) => {
    state = next;
    if (!isPaused) return;
    isPaused = false;
    body.resume();
  };
  const read = () => {
    if (state !== 'idle') return;
    state = 'reading';
    void sendChunks();
  };
  body.onData((chunk) => {
    if (state !== 'ended') chunks.push(chunk);
    read();
  });
  body.onEnd(() => {
    isBodyOver = true;
    read();
  });
}
