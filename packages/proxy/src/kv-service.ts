import { cursor, decodeRequest, etcdserverpb, type KeyRange, readTag, services, skipField } from '@quorate/api';
import { copyBytes, latin1FromBytes } from '@quorate/base';
import { type GrpcServer, GrpcStatus, type StreamCall, type UnaryCall } from '@quorate/transport';
import { forwardStream, forwardUnary, optionsOf, type ProxyContext, relay } from './forwarding.ts';
import type { Namespace } from './namespace.ts';
import type { RangeCache } from './range-cache.ts';

const { RangeRequest, RangeResponse, PutRequest, PutResponse, DeleteRangeRequest, DeleteRangeResponse } = etcdserverpb;
const { TxnRequest, TxnResponse, RangeStreamResponse } = etcdserverpb;
const methods = services.KV.methods;

export interface KeyValueContext extends ProxyContext {
  readonly namespace: Namespace;
  readonly cache: RangeCache;
  /** A read never returns an older revision than an earlier read. Reads then bypass the cache, which may be older. */
  readonly isOrdered: boolean;
}

/** Serves etcdserverpb.KV. Serializable ranges may come from the cache, and the servers handle everything else. */
export function registerKeyValue(server: GrpcServer, context: KeyValueContext): void {
  server.registerUnary(methods.Range.path, (call, bytes) => serveRange(call, bytes, context));
  server.registerUnary(methods.Put.path, (call, bytes) => servePut(call, bytes, context));
  server.registerUnary(methods.DeleteRange.path, (call, bytes) => serveDeleteRange(call, bytes, context));
  server.registerUnary(methods.Txn.path, (call, bytes) => serveTxn(call, bytes, context));
  forwardUnary(server, context, methods.Compact.path, (response) => {
    // The cached revisions may be compacted now.
    context.cache.clear();
    return response;
  });
  registerRangeStream(server, context);
}

/**
 * Returns the cache key of a range: the token of the caller, and the request as a serializable one. So no user gets the
 * response for another user.
 */
function cacheKeyOf(call: UnaryCall, request: etcdserverpb.RangeRequest, bytes: Uint8Array): string {
  const user = call.metadata.get('token') ?? call.metadata.get('authorization') ?? '';
  return `${user}\n${request.serializable ? latin1FromBytes(bytes) : asSerializable(bytes)}`;
}

/**
 * Returns an encoded request with `serializable` (field 7) set. All clients write fields in ascending order, so it goes
 * between fields 6 and 8.
 */
function asSerializable(bytes: Uint8Array): string {
  let position = 0;
  while (position < bytes.length) {
    const tag = readTag(bytes, position, bytes.length);
    if (tag >>> 3 > 7) break;
    position = skipField(bytes, cursor.position, bytes.length, tag);
  }
  return `${latin1FromBytes(bytes, 0, position)}\x38\x01${latin1FromBytes(bytes, position)}`;
}

function serveRange(call: UnaryCall, bytes: Uint8Array, context: KeyValueContext): void {
  const { cache, namespace } = context;
  const requestBytes = copyBytes(bytes);
  const request = decodeRequest(call, RangeRequest, requestBytes);
  if (request === undefined) return;
  // A later serializable range may use a linearizable response too.
  const cacheKey = cacheKeyOf(call, request, requestBytes);
  const mayBeStale = request.serializable && !context.isOrdered;
  const cached = mayBeStale ? cache.get(cacheKey, context.nowMs()) : undefined;
  if (cached !== undefined) {
    call.reply(cached, 0, cached.length);
    return;
  }
  const prefixed = namespace.prefixRange(request);
  const pending = cache.begin(cacheKey, prefixed);
  const upstreamCall = context.upstream.unary(
    call.path,
    namespace.isEmpty ? requestBytes : RangeRequest.encode(prefixed),
    optionsOf(call, context),
    (code, message, response, unprocessed) => {
      if (response === null) {
        cache.discard(pending);
        call.fail(code, message, unprocessed);
        return;
      }
      const unprefixed = namespace.isEmpty
        ? response
        : RangeResponse.encode(namespace.unprefixRange(RangeResponse.decode(response)));
      cache.store(pending, unprefixed, context.nowMs());
      call.replyChunks([unprefixed]);
    },
  );
  call.onCancel(() => upstreamCall.cancel());
}

function servePut(call: UnaryCall, bytes: Uint8Array, context: KeyValueContext): void {
  const { namespace } = context;
  const requestBytes = copyBytes(bytes);
  const request = decodeRequest(call, PutRequest, requestBytes);
  if (request === undefined) return;
  const prefixed = { ...request, key: namespace.prefixKey(request.key) };
  const writtenRanges = [{ key: prefixed.key, rangeEnd: emptyEnd }];
  if (namespace.isEmpty) forwardWrite(context, call, requestBytes, writtenRanges, (response) => response);
  else {
    const unprefix = (response: Uint8Array) => PutResponse.encode(namespace.unprefixPut(PutResponse.decode(response)));
    forwardWrite(context, call, PutRequest.encode(prefixed), writtenRanges, unprefix);
  }
}

const emptyEnd = new Uint8Array(0);

function serveDeleteRange(call: UnaryCall, bytes: Uint8Array, context: KeyValueContext): void {
  const { namespace } = context;
  const requestBytes = copyBytes(bytes);
  const request = decodeRequest(call, DeleteRangeRequest, requestBytes);
  if (request === undefined) return;
  const prefixed = namespace.prefixRange(request);
  if (namespace.isEmpty) forwardWrite(context, call, requestBytes, [prefixed], (response) => response);
  else {
    const unprefix = (response: Uint8Array) =>
      DeleteRangeResponse.encode(namespace.unprefixDeleteRange(DeleteRangeResponse.decode(response)));
    forwardWrite(context, call, DeleteRangeRequest.encode(prefixed), [prefixed], unprefix);
  }
}

function serveTxn(call: UnaryCall, bytes: Uint8Array, context: KeyValueContext): void {
  const { namespace } = context;
  const requestBytes = copyBytes(bytes);
  const request = decodeRequest(call, TxnRequest, requestBytes);
  if (request === undefined) return;
  const prefixed = namespace.isEmpty ? request : namespace.prefixTxn(request);
  const writtenRanges: KeyRange[] = [];
  collectWritten(prefixed, writtenRanges);
  if (namespace.isEmpty) forwardWrite(context, call, requestBytes, writtenRanges, (response) => response);
  else {
    const unprefix = (response: Uint8Array) => TxnResponse.encode(namespace.unprefixTxn(TxnResponse.decode(response)));
    forwardWrite(context, call, TxnRequest.encode(prefixed), writtenRanges, unprefix);
  }
}

/** Collects the keys that a transaction may change in any of its branches. */
function collectWritten(request: etcdserverpb.TxnRequest, into: KeyRange[]): void {
  for (const op of [...request.success, ...request.failure]) {
    if (op.requestPut !== undefined) into.push({ key: op.requestPut.key, rangeEnd: emptyEnd });
    else if (op.requestDeleteRange !== undefined) into.push(op.requestDeleteRange);
    else if (op.requestTxn !== undefined) collectWritten(op.requestTxn, into);
  }
}

/**
 * Sends a write. The cache drops the written ranges before the caller gets the response. It also does that after an
 * error, because the servers may have applied the write.
 */
export function forwardWrite(
  context: KeyValueContext,
  call: UnaryCall,
  request: Uint8Array,
  writtenRanges: readonly KeyRange[],
  unprefix: (response: Uint8Array) => Uint8Array,
): void {
  const options = optionsOf(call, context);
  const upstreamCall = context.upstream.unary(call.path, request, options, (code, message, response, unprocessed) => {
    for (const range of writtenRanges) context.cache.invalidate(range);
    if (response === null) call.fail(code, message, unprocessed);
    else call.replyChunks([unprefix(response)]);
  });
  call.onCancel(() => upstreamCall.cancel());
}

/**
 * Ordered reads do not support range streams, and etcd's proxy never does. Without a namespace the messages are
 * forwarded unread.
 */
function registerRangeStream(server: GrpcServer, context: KeyValueContext): void {
  const { path } = methods.RangeStream;
  if (context.isOrdered) {
    const refuse = (call: StreamCall) =>
      call.fail(GrpcStatus.unimplemented, 'RangeStream is not supported by the gRPC proxy');
    server.registerStream(path, refuse, 'server_stream');
  } else if (context.namespace.isEmpty) forwardStream(server, context, methods.RangeStream);
  else server.registerStream(path, (call) => serveRangeStream(call, context), 'server_stream');
}

function serveRangeStream(call: StreamCall, context: KeyValueContext): void {
  const { namespace } = context;
  const prefix = (bytes: Uint8Array) => {
    const request = decodeRequest(call, RangeRequest, bytes);
    return request && RangeRequest.encode(namespace.prefixRange(request));
  };
  relay(call, context, prefix, (bytes) => {
    const { rangeResponse, ...rest } = RangeStreamResponse.decode(bytes);
    const unprefixed = rangeResponse && namespace.unprefixRange(rangeResponse);
    return RangeStreamResponse.encode({ ...rest, rangeResponse: unprefixed });
  });
}
