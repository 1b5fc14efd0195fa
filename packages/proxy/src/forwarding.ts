import type { AnyMethod } from '@quorate/api';
import { copyBytes } from '@quorate/base';
import { type Call, type GrpcServer, GrpcStatus, type StreamCall } from '@quorate/transport';
import type { CallerMetadata } from './caller-metadata.ts';
import type { Upstream, UpstreamOptions } from './upstream.ts';

/** The objects that all services of the proxy share. */
export interface ProxyContext {
  readonly upstream: Upstream;
  readonly callers: CallerMetadata;
  nowMs(): number;
}

/** Returns the metadata and the remaining time of a call. */
export function optionsOf(call: Call, { callers, nowMs }: ProxyContext): UpstreamOptions {
  const metadata = callers.forwardedMetadata(call.metadata);
  if (call.deadlineMs === Number.POSITIVE_INFINITY) return { metadata };
  return { metadata, timeoutMs: Math.max(call.deadlineMs - nowMs(), 1) };
}

const unchanged = (message: Uint8Array): Uint8Array => message;

/** Forwards unary calls. The caller gets an error unchanged, and otherwise what `convert` returns for the response. */
export function forwardUnary(server: GrpcServer, context: ProxyContext, path: string, convert = unchanged): void {
  server.registerUnary(path, (call, request) => {
    const options = optionsOf(call, context);
    const upstreamCall = context.upstream.unary(
      path,
      copyBytes(request),
      options,
      (code, message, response, unprocessed) => {
        if (response === null) call.fail(code, message, unprocessed);
        else call.replyChunks([convert(response)]);
      },
    );
    call.onCancel(() => upstreamCall.cancel());
  });
}

/** Forwards the messages of stream calls unchanged, with flow control in both directions. */
export function forwardStream(server: GrpcServer, context: ProxyContext, method: AnyMethod): void {
  const type = method.clientStreaming ? 'bidi_stream' : 'server_stream';
  server.registerStream(method.path, (call) => relay(call, context), type);
}

/** Connects a stream call to the servers. `convertRequest` returns undefined if it has failed the call. */
export function relay(
  call: StreamCall,
  context: ProxyContext,
  convertRequest: (message: Uint8Array) => Uint8Array | undefined = unchanged,
  convertResponse = unchanged,
): void {
  const upstream = context.upstream.stream(call.path, optionsOf(call, context));
  call.onMessage((message) => {
    const request = convertRequest(message);
    if (request === undefined) upstream.cancel();
    else if (!upstream.write(request)) call.pause();
  });
  upstream.onDrain(() => call.resume());
  call.onEnd(() => upstream.end());
  call.onCancel(() => upstream.cancel());
  upstream.onMessage((message) => {
    if (!call.write(convertResponse(message))) upstream.pause();
  });
  call.onDrain(() => upstream.resume());
  upstream.onEnd(({ code, message }) => {
    if (code === GrpcStatus.ok) call.end();
    else call.fail(code, message);
  });
}
