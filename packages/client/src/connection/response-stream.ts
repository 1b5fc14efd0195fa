import { GrpcStatus, type Method } from '@quorate/api';
import { copyBytes, Fifo } from '@quorate/base';
import type { Cancellation } from '@quorate/transport';
import { encodeRequest } from '../arguments.ts';
import { withCallerStack } from '../caller-stack.ts';
import { type CancelSignal, whenAborted } from '../cancel-signal.ts';
import { ClosedError, errorOfStatus } from '../errors.ts';
import { withJson } from '../with-json.ts';
import type { Caller } from './caller.ts';
import { failureOf } from './failure.ts';
import type { StreamCall, StreamHandlers } from './stream-call.ts';

/** The options of `stream`. */
export interface ResponseStreamOptions {
  readonly signal?: CancelSignal | undefined;
  /** If true, only a member that has a leader accepts the call. */
  readonly needsLeader?: boolean | undefined;
  /**
   * If true, the client does not close its side of the stream after the request. etcd's gRPC proxy ends a watch when
   * the client closes its side.
   */
  readonly staysOpen?: boolean | undefined;
  /**
   * A larger response ends the stream with the status ResourceExhausted. The client does not allocate memory for such a
   * response.
   */
  readonly responseBytesMax?: number | undefined;
}

/** When the program has not taken this number or this size of responses, the server pauses. */
const responsesMax = 32;
const queuedBytesMax = 4 * 1024 * 1024;

/** Sends one request and returns the responses of the stream. A lost connection ends it with an error. */
export async function* responseStream<Request, Response>(
  caller: Caller,
  method: Method<Request, Response>,
  request: Request,
  ending: Cancellation,
  { signal, needsLeader = false, staysOpen = false, responseBytesMax }: ResponseStreamOptions = {},
): AsyncGenerator<Response, void, undefined> {
  const encoded = encodeRequest(method, request);
  const responses = new Fifo<Uint8Array>();
  let queuedBytes = 0;
  let end: { readonly error: unknown } | undefined;
  let wake = () => {};
  const finish = (error?: unknown) => {
    end ??= { error };
    wake();
  };
  // The token may have expired while the client was idle. The server then rejects the call before its first response.
  let canRestart = true;
  const handlers: StreamHandlers = {
    needsLeader,
    responseBytesMax,
    onOpen() {
      stream.write(encoded);
      if (!staysOpen) stream.finishRequests();
    },
    onMessage(bytes) {
      canRestart = false;
      responses.push(copyBytes(bytes));
      queuedBytes += bytes.length;
      if (responses.length >= responsesMax || queuedBytes >= queuedBytesMax) stream.pause();
      wake();
    },
    onEnd(code, message, outage) {
      if (code === GrpcStatus.OK) finish();
      else if (canRestart && failureOf(code, message) === 'token') {
        canRestart = false;
        stream = caller.stream(method.path, handlers);
        stream.start();
      } else finish(code === GrpcStatus.Canceled ? new ClosedError() : errorOfStatus(code, message, outage));
    },
  };
  let stream: StreamCall = caller.stream(method.path, handlers);
  const removeAbort = whenAborted(signal, finish);
  ending.onCancel(finish);
  stream.start();
  try {
    while (!ending.cancelled) {
      if (signal?.aborted) throw signal.reason;
      const bytes = responses.shift();
      if (bytes !== undefined) {
        queuedBytes -= bytes.length;
        if (responses.length < responsesMax / 2 && queuedBytes < queuedBytesMax / 2) stream.resume();
        yield withJson(method.response.decode(bytes));
      } else if (end !== undefined) {
        if (end.error !== undefined) throw withCallerStack(end.error);
        return;
      } else {
        await new Promise<void>((resolve) => {
          wake = resolve;
        });
      }
    }
  } finally {
    removeAbort();
    stream.cancel();
  }
}
