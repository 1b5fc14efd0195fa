import { httpStatusOf, JsonError } from '@quorate/api';
import { GrpcStatus, GrpcStatusError, type LocalStream } from '@quorate/transport';
import type { HttpRequest, HttpResponse, RequestBody } from '../http-types.ts';
import type { GatewayCall } from './gateway-call.ts';
import { requestFromJson } from './json-requests.ts';
import { errorHeaders, errorLine, largeResultLine, messageHeaders, resultLine } from './json-responses.ts';
import { unslicedBytesMax } from './sliced-json.ts';
import { parseRequest, readBody } from './unary-exchange.ts';
import { ValueSplitter } from './value-splitter.ts';

/** Serves a method with a stream of responses. Each message is sent immediately as one line. */
export function serveStream(call: GatewayCall, request: HttpRequest, response: HttpResponse): void {
  if (call.method.clientStreaming) {
    const stream = openStream(call, response);
    if (stream !== undefined) sendRequests(call, request.body, stream);
    return;
  }
  readBody(request.body, response.budget, call.jsonBytesMax, (body) => {
    const message = parseRequest(call, body, response);
    if (message === undefined) return;
    const stream = openStream(call, response);
    stream?.write(message);
    stream?.end();
  });
}

/** Opens the call and sends its messages or its error as the response. Returns undefined if it fails at once. */
function openStream(call: GatewayCall, response: HttpResponse): LocalStream | undefined {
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
  stream.onMessage((message) => {
    if (message.length <= unslicedBytesMax) {
      if (!lines.write(resultLine(method.response, message))) stream.pause();
      return;
    }
    stream.pause();
    largeResultLine(method.response, message, slices).then(
      (line) => {
        if (lines.write(line)) stream.resume();
      },
      () => stream.cancel(),
    );
  });
  stream.onEnd(({ code, message }) => lines.end(code, message));
  response.onDrain(() => stream.resume());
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
function sendRequests(call: GatewayCall, body: RequestBody, stream: LocalStream): void {
  const splitter = new ValueSplitter(call.jsonBytesMax);
  let hasEnded = false;
  const finish = (): void => {
    hasEnded = true;
    stream.end();
  };
  stream.onDrain(() => body.resume());
  body.onData((chunk) => {
    if (hasEnded) return;
    const { values, isInvalid } = splitter.push(chunk);
    for (const value of values) {
      const message = tryParseRequest(call, value);
      if (message === undefined) {
        finish();
        return;
      }
      if (!stream.write(message)) body.pause();
    }
    if (isInvalid) finish();
  });
  body.onEnd(finish);
}

function tryParseRequest(call: GatewayCall, json: Uint8Array): Uint8Array | undefined {
  try {
    return requestFromJson(call.method.request, json);
  } catch (error) {
    if (!(error instanceof JsonError)) throw error;
    return undefined;
  }
}
