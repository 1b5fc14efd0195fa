import { httpStatusOf } from '@quorate/api';
import { type CallBudget, GrpcStatus, GrpcStatusError, type LocalStream, whenAvailable } from '@quorate/transport';
import type { HttpRequest, HttpResponse, RequestBody } from '../http-types.ts';
import type { GatewayCall } from './gateway-call.ts';
import { type ParsedRequest, parseRequest } from './json-requests.ts';
import { errorHeaders, errorLine, largeResultLine, messageHeaders, resultLine } from './json-responses.ts';
import { unslicedBytesMax } from './sliced-json.ts';
import { addToBudget, readRequest, sizeFactor } from './unary-exchange.ts';
import { ValueSplitter } from './value-splitter.ts';

/** Serves a method with a stream of responses. Each message is sent immediately as one line. */
export function serveStream(call: GatewayCall, request: HttpRequest, response: HttpResponse): void {
  const [input, output] = splitBudget(response.budget);
  if (call.method.clientStreaming) {
    const stream = openStream(call, response, output);
    if (stream !== undefined) sendRequests(call, request.body, stream, input);
    return;
  }
  readRequest(call, request.body, response, (message) => {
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
      whenAvailable: (callback) => (ownBytes === 0 ? callback() : whenAvailable(budget, callback)),
    };
  };
  return [part(), part()];
}

/** Opens the call and sends its messages or its error as the response. Returns undefined if it fails at once. */
function openStream(call: GatewayCall, response: HttpResponse, budget: CallBudget): LocalStream | undefined {
  const { method, client, slices, metadata, timeoutMs } = call;
  const lines = new ResponseLines(response);
  let stream: LocalStream;
  try {
    stream = client.stream(method.path, { metadata, timeoutMs });
  } catch (error) {
    if (!(error instanceof GrpcStatusError)) throw error;
    lines.end(error.code, error.details);
    return undefined;
  }
  const resume = () => {
    budget.reserve(0);
    stream.resume();
  };
  stream.onMessage((message) => {
    if (message.length <= unslicedBytesMax) {
      if (!lines.write(resultLine(method.response, message))) stream.pause();
      return;
    }
    stream.pause();
    budget.reserve(message.length);
    budget.whenAvailable(() => {
      budget.reserve(message.length * sizeFactor);
      largeResultLine(method.response, message, slices).then(
        (line) => {
          budget.reserve(line.length);
          if (lines.write(line)) resume();
        },
        () => stream.cancel(),
      );
    });
  });
  stream.onEnd(({ code, message }) => lines.end(code, message));
  response.onDrain(resume);
  response.onClose(() => stream.cancel());
  return stream;
}

/** Sends the lines of a response. The first line also sends the headers. */
class ResponseLines {
  private readonly response: HttpResponse;
  private headersSent = false;

  constructor(response: HttpResponse) {
    this.response = response;
  }

  write(line: string | Uint8Array): boolean {
    if (!this.headersSent) this.response.begin(200, messageHeaders);
    this.headersSent = true;
    return this.response.write(line);
  }

  end(code: number, message: string): void {
    if (code !== GrpcStatus.ok) {
      if (!this.headersSent) this.response.begin(httpStatusOf(code), errorHeaders(code, message));
      this.response.write(errorLine(code, message));
    } else if (!this.headersSent) {
      this.response.begin(200, []);
    }
    this.response.end();
  }
}

/**
 * Sends each JSON object of the body to the call when it is complete. A malformed one ends the requests without an
 * error, as in etcd.
 */
function sendRequests(call: GatewayCall, body: RequestBody, stream: LocalStream, budget: CallBudget): void {
  const splitter = new ValueSplitter(call.jsonBytesMax);
  /** The reasons for which the body is paused. */
  const pauses = new Set<string>();
  const pausable = (reason: string) => ({
    pause: () => {
      pauses.add(reason);
      body.pause();
    },
    resume: () => {
      if (pauses.delete(reason) && pauses.size === 0) body.resume();
    },
  });
  const [forStream, forMemory, forParser] = [pausable('stream'), pausable('memory'), pausable('parser')];
  /** Undefined stands for the end of the requests. */
  let queue: (Uint8Array | undefined)[] = [];
  let hasEnded = false;
  const send = (parsed: ParsedRequest | undefined) => {
    hasEnded = !(parsed instanceof Uint8Array);
    if (!(parsed instanceof Uint8Array)) stream.end();
    else if (!stream.write(parsed)) forStream.pause();
  };
  const sendAll = (values: (Uint8Array | undefined)[]) => {
    if (pauses.has('parser')) {
      queue = queue.concat(values);
      return;
    }
    for (const [at, value] of values.entries()) {
      if (hasEnded) return;
      const parsed = value && parseRequest(call, value);
      if (!(parsed instanceof Promise)) {
        send(parsed);
        continue;
      }
      queue = values.slice(at + 1);
      forParser.pause();
      void parsed.then((late) => {
        pauses.delete('parser');
        send(late);
        sendAll(queue.splice(0));
        addToBudget(budget, splitter.bytes, forMemory);
        if (pauses.size === 0) body.resume();
      });
      return;
    }
  };
  stream.onDrain(forStream.resume);
  body.onData((chunk) => {
    if (hasEnded) return;
    const { values, isInvalid } = splitter.push(chunk);
    sendAll(isInvalid ? [...values, undefined] : [...values]);
    if (pauses.has('parser') || pauses.has('memory')) return;
    addToBudget(budget, hasEnded ? 0 : splitter.bytes, forMemory);
  });
  body.onEnd(() => sendAll([undefined]));
}
