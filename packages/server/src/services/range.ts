import { etcdserverpb, GrpcStatus, services } from '@quorate/api';
import { copyBytes, latin1FromBytes, messageOf, type Steps } from '@quorate/base';
import {
  checkRangeRequest,
  checkRangeStreamRequest,
  isPlainGet,
  type MvccStore,
  type RangeReader,
  ResponseSize,
} from '@quorate/state-machine';
import { type Call, type GrpcServer, metered, type StreamCall, type UnaryCall, whenCapacity } from '@quorate/transport';
import type { LinearizableReads } from '../replica/member-replica.ts';
import type { Recheck } from './access.ts';
import { failAtDamage, failOrThrow } from './damaged-pages.ts';
import type { HeaderBytes } from './header-bytes.ts';
import { finishResponse, responseBytesMax } from './long-response.ts';
import type { MemberContext } from './member-context.ts';
import { refuseCall } from './preconditions.ts';
import { EncodedKeyValues, replyEncoded, replyGet, replyShortRange } from './range-response.ts';
import { rangeAttributes, streamedRangeAttributes } from './request-spans.ts';
import { decodeRequest, failCall, shortRequestBytes, writeMessage } from './responses.ts';
import { serveLinearizableRead } from './serve-linearizable-read.ts';

/** The dependencies of range requests, besides the member. */
export interface RangeSource {
  readonly store: MvccStore;
  readonly reads: LinearizableReads;
  readonly header: HeaderBytes;
  readonly requestBytesMax: number;
}

/** The number of keys that are read between two checks of the time and of the memory. */
const keysPerStep = 256;
const methods = services.KV.methods;

/** Serves KV.Range and KV.RangeStream. */
export function registerRange(server: GrpcServer, member: MemberContext, source: RangeSource): void {
  server.registerUnary(methods.Range.path, (call, bytes) => serveRange(call, bytes, member, source));
  server.registerStream(
    methods.RangeStream.path,
    (call) => {
      // A stream serves only its first request.
      let isServed = false;
      call.onMessage((bytes) => {
        if (!isServed) serveRangeStream(call, copyBytes(bytes), member, source);
        isServed = true;
      });
      call.onEnd(() => {});
    },
    'server_stream',
  );
}

/**
 * `etcdctl endpoint health` reads this key. A read would succeed, but the caller wants to know whether a write would.
 */
function failsHealthProbe({ key, rangeEnd, serializable }: etcdserverpb.RangeRequest, member: MemberContext): boolean {
  const isProbe = !serializable && rangeEnd.length === 0 && key.length === 6 && latin1FromBytes(key) === 'health';
  return isProbe && member.serving.problem !== undefined;
}

function serveRange(call: UnaryCall, bytes: Uint8Array, member: MemberContext, source: RangeSource): void {
  const request = decodeRequest(call, etcdserverpb.RangeRequest, bytes);
  if (request === undefined || refuseCall(call, member, request.serializable)) return;
  const symbol =
    member.serving.kind !== 'serving' && failsHealthProbe(request, member)
      ? 'ErrGRPCUnhealthy'
      : checkRangeRequest(request);
  if (symbol !== undefined) {
    failCall(call, symbol);
    return;
  }
  member.spans?.begin(call, 'range', request, rangeAttributes);
  const mayReadNow = request.serializable || source.reads.isReadable();
  const { access } = member;
  if (mayReadNow && !access.isAuthEnabled && isPlainGet(request)) {
    readKey(call, request.key, member, source);
    return;
  }
  // A read that continues in later turns needs its own copy, because the bytes are a view on the socket's buffer.
  const owned = etcdserverpb.RangeRequest.decode(copyBytes(bytes));
  const readAndReply = () => {
    admitRange(call, owned, member, (recheck) => readRange(call, owned, member, source, recheck));
  };
  if (mayReadNow) readAndReply();
  else serveLinearizableRead(source.reads, call, readAndReply);
}

function admitRange(
  call: Call,
  { key, rangeEnd }: etcdserverpb.RangeRequest,
  { access }: MemberContext,
  serve: (recheck?: Recheck) => void,
): void {
  access.admit(call, (identity) => access.permissions.checkRange(identity, key, rangeEnd), serve);
}

function readKey(call: UnaryCall, key: Uint8Array, member: MemberContext, { header, store }: RangeSource): void {
  try {
    replyGet(call, header, store.currentRevision, store.get(key));
  } catch (error) {
    failOrThrow(call, member, error);
  }
}

function readRange(
  call: UnaryCall,
  request: etcdserverpb.RangeRequest,
  member: MemberContext,
  source: RangeSource,
  recheck: Recheck | undefined,
): void {
  const { store, header } = source;
  if (isPlainGet(request)) {
    readKey(call, request.key, member, source);
    return;
  }
  const reader = store.openRange(request);
  if (typeof reader === 'string') {
    failCall(call, reader);
    return;
  }
  let isDone: boolean;
  try {
    isDone = reader.step(keysPerStep);
  } catch (error) {
    reader.close();
    failOrThrow(call, member, error);
    return;
  }
  if (isDone && replyShortRange(call, header, reader.result)) return;
  const encoded = new EncodedKeyValues();
  const size = new ResponseSize(responseBytesMax(call, member));
  const encodeNext = () => {
    encoded.add(reader.drainKeyValues(), (keyValue) => store.keepable(keyValue));
    size.bytes = encoded.bytes + reader.sortedBytes;
  };
  const reply = () => {
    reader.close();
    const error = recheck?.() ?? reader.error ?? (size.isDiscarded ? 'ResponseTooLarge' : undefined);
    if (error !== undefined) failCall(call, error);
    else if (!call.cancelled) replyEncoded(call, header, encoded, reader.result);
  };
  encodeNext();
  if (isDone) reply();
  else {
    finishResponse(call, member.slices, readRest(reader, size, encodeNext), size).then(reply, (error: unknown) => {
      reader.close();
      failRange(call, member, error);
    });
  }
}

/** A generator function inside another function gets a new prototype each time, which keeps its variables in memory. */
function* readRest(reader: RangeReader, size: ResponseSize, afterStep: () => void): Steps<void> {
  for (; !reader.isDone && !size.isDiscarded; yield) {
    reader.step(keysPerStep);
    afterStep();
  }
}

function failRange(call: UnaryCall | StreamCall, member: MemberContext, error: unknown): void {
  if (failAtDamage(call, member, error)) return;
  const text = messageOf(error);
  member.logger.error('range failed', { error: text });
  call.fail(GrpcStatus.Unknown, text);
}

function serveRangeStream(call: StreamCall, bytes: Uint8Array, member: MemberContext, source: RangeSource): void {
  const request = decodeRequest(call, etcdserverpb.RangeRequest, bytes);
  if (request === undefined || refuseCall(call, member, false)) return;
  const symbol = checkRangeRequest(request) ?? checkRangeStreamRequest(request);
  if (symbol !== undefined) {
    failCall(call, symbol);
    return;
  }
  member.spans?.begin(call, 'range_streaming', request, streamedRangeAttributes);
  const heldBytes = bytes.length > shortRequestBytes ? bytes.length : 0;
  const stream = () => {
    admitRange(call, request, member, (recheck) => {
      streamRange(call, request, heldBytes, source, member, recheck).catch((error: unknown) =>
        failRange(call, member, error),
      );
    });
  };
  if (request.serializable) stream();
  else serveLinearizableRead(source.reads, call, stream);
}

/** The number of keys in the first chunk. It doubles while chunks are small, and halves when they are large. */
const firstChunkKeys = 10;
/** The number of keys that are read in one slice. */
const keysPerSlice = 1024;

/**
 * Sends the range in chunks, divided as in etcd. Only the last chunk has a header, count and more; it may have
 * key-values too. So one key more than a chunk needs must be read before the chunk is sent.
 * @param heldBytes the size of a long request, which stays in memory until the client has read the range
 */
async function streamRange(
  call: StreamCall,
  request: etcdserverpb.RangeRequest,
  heldBytes: number,
  source: RangeSource,
  member: MemberContext,
  recheck: Recheck | undefined,
): Promise<void> {
  const reader = source.store.openRange(request);
  if (typeof reader === 'string') {
    failCall(call, reader);
    return;
  }
  let chunkKeys = firstChunkKeys;
  let pending: Uint8Array[] = [];
  let pendingBytes = 0;
  // After many short values, the number of keys alone would allow a chunk of any size.
  const chunkBytesMax = Math.min(16 * source.requestBytesMax, member.memory.responseBytes / 8);
  for (let done = false; ; ) {
    while (!done && pending.length <= chunkKeys && (pending.length < 2 || pendingBytes < chunkBytesMax)) {
      call.budget?.reserve(heldBytes + call.queuedBytes + pendingBytes + reader.sortedBytes);
      await whenCapacity(call.budget);
      const keys = reader.isPreparing ? keysPerSlice : Math.min(keysPerSlice, chunkKeys + 1 - pending.length);
      done = await member.slices
        .run(() => metered(call, () => reader.step(keys)))
        .catch((error: unknown) => {
          reader.close();
          throw error;
        });
      for (const keyValue of reader.drainKeyValues()) {
        pending.push(source.store.keepable(keyValue));
        pendingBytes += keyValue.length;
      }
      if (reader.sortedBytes > responseBytesMax(call, member)) {
        reader.close();
        failCall(call, 'ResponseTooLarge');
        return;
      }
      if (call.cancelled) {
        reader.close();
        return;
      }
    }
    if (reader.error !== undefined) {
      failCall(call, reader.error);
      return;
    }
    if (done && pending.length <= chunkKeys) break;
    chunkKeys = Math.min(chunkKeys, pending.length - 1);
    const kvs = pending.slice(0, chunkKeys);
    pending = pending.slice(chunkKeys);
    const size = kvs.reduce((sum, kv) => sum + kv.length, 0);
    pendingBytes -= size;
    if (size < source.requestBytesMax / 2) chunkKeys *= 2;
    else if (size > source.requestBytesMax * 2) chunkKeys = Math.max(1, chunkKeys >> 1);
    const isOpen = await sendChunk(call, { header: undefined, kvs, more: false, count: 0 }, heldBytes, member);
    if (!isOpen) {
      reader.close();
      return;
    }
  }
  const error = recheck?.();
  if (error !== undefined) {
    failCall(call, error);
    return;
  }
  const { more, count, revision } = reader.result;
  const last = { header: source.header.encode(revision), kvs: pending, more, count };
  if (await sendChunk(call, last, heldBytes, member)) call.end();
}

/** Sends a chunk and waits until the stream accepts the next one. Returns false when the call was cancelled. */
async function sendChunk(
  call: StreamCall,
  chunk: etcdserverpb.RangeResponseRaw,
  heldBytes: number,
  member: MemberContext,
): Promise<boolean> {
  const canWrite = metered(call, () => {
    const rangeResponse = etcdserverpb.RangeResponseRaw.encode(chunk);
    return writeMessage(call, etcdserverpb.RangeStreamResponseRaw, { rangeResponse });
  });
  call.budget?.reserve(heldBytes + call.queuedBytes);
  await new Promise<void>((resolve) => {
    call.onCancel(resolve);
    if (canWrite) member.clock.defer(resolve);
    else call.onDrain(resolve);
  });
  call.budget?.reserve(heldBytes + call.queuedBytes);
  return !call.cancelled;
}
