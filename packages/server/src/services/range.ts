import { etcdserverpb, services } from '@quorate/api';
import { copyBytes, latin1FromBytes } from '@quorate/base';
import {
  checkRangeRequest,
  checkRangeStreamRequest,
  finishRange,
  inlineBytesMax,
  isPlainGet,
  KeyValueList,
  type MvccStore,
} from '@quorate/state-machine';
import type { Call, GrpcServer, StreamCall, UnaryCall } from '@quorate/transport';
import type { PermissionCheck } from '../auth/access.ts';
import { failOrThrow } from '../calls/damaged-pages.ts';
import { rangeAttributes, streamedRangeAttributes } from '../calls/request-spans.ts';
import { decodeRequest, failCall } from '../calls/responses.ts';
import type { LinearizableReads } from '../replica/member-replica.ts';
import type { HeaderBytes } from './header-bytes.ts';
import { LongResponse, type LongResponseDeps } from './long-response.ts';
import type { MemberContext } from './member-context.ts';
import { refuseUnlessServing } from './preconditions.ts';
import { rangeParts, replyGet, replyShortRange } from './range-response.ts';
import { streamRange } from './range-stream.ts';
import { serveLinearizableRead } from './serve-linearizable-read.ts';

/** The dependencies of range requests, besides the member. */
export interface RangeSource {
  readonly store: MvccStore;
  readonly reads: LinearizableReads;
  readonly header: HeaderBytes;
  readonly requestBytesMax: number;
  readonly responses: LongResponseDeps;
}

/** The number of keys that a range visits before it continues in slices. */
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
  if (request === undefined || refuseUnlessServing(call, member, request.serializable)) return;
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
  if (mayReadNow && !access.isAuthEnabled && isPlainGet(request) && readKey(call, request.key, member, source)) return;
  // A read that continues in later turns needs its own copy, because the bytes are a view on the socket's buffer.
  const owned = etcdserverpb.RangeRequest.decode(copyBytes(bytes));
  const readAndReply = () => {
    admitRange(call, owned, member, (check) => readRange(call, owned, member, source, check));
  };
  if (mayReadNow) readAndReply();
  else serveLinearizableRead(source.reads, call, readAndReply);
}

function admitRange(
  call: Call,
  { key, rangeEnd }: etcdserverpb.RangeRequest,
  { access }: MemberContext,
  serve: (check: PermissionCheck) => void,
): void {
  const check: PermissionCheck = (identity) => access.permissions.checkRange(identity, key, rangeEnd);
  access.admit(call, check, () => serve(check));
}

/** @returns false if the value is long, and the call has no response yet */
function readKey(call: UnaryCall, key: Uint8Array, member: MemberContext, { header, store }: RangeSource): boolean {
  try {
    const record = store.getShort(key, inlineBytesMax);
    if (record === 'long') return false;
    replyGet(call, header, store.currentRevision, record);
  } catch (error) {
    failOrThrow(call, member, error);
  }
  return true;
}

function readRange(
  call: UnaryCall,
  request: etcdserverpb.RangeRequest,
  member: MemberContext,
  source: RangeSource,
  check: PermissionCheck,
): void {
  const { store, header } = source;
  if (isPlainGet(request) && readKey(call, request.key, member, source)) return;
  const response = new LongResponse(source.responses, call);
  const { size } = response.draft;
  size.heldBytes = request.key.length + request.rangeEnd.length;
  const list = new KeyValueList(store, 2, response.draft, request);
  const reader = store.openRange(request, list);
  if (typeof reader === 'string') {
    failCall(call, reader);
    return;
  }
  const reply = () => {
    const error = reader.error ?? (size.isDiscarded ? 'ResponseTooLarge' : undefined);
    if (error !== undefined) response.fail(error);
    else if (list.inline === undefined) {
      response.guard(check);
      response.reply(rangeParts(header, reader.result, list.finish()));
    } else {
      replyShortRange(call, header, reader.result, list.inline);
      response.close();
    }
  };
  try {
    if (reader.step(keysPerStep)) {
      reply();
      return;
    }
  } catch (error) {
    reader.close();
    response.failWith(error);
    return;
  }
  const share = request.sortTarget === etcdserverpb.SortTarget.KEY ? 'other' : 'sort';
  const revision = request.revision > 0 ? request.revision : store.currentRevision;
  const isInWay = () => share === 'sort' && store.compactRevision > revision;
  response.guard(check);
  void response.prepare(finishRange(reader, size), share, isInWay).then((prepared) => {
    reader.close();
    if (prepared !== undefined) reply();
  });
}

function serveRangeStream(call: StreamCall, bytes: Uint8Array, member: MemberContext, source: RangeSource): void {
  const request = decodeRequest(call, etcdserverpb.RangeRequest, bytes);
  if (request === undefined || refuseUnlessServing(call, member, false)) return;
  const symbol = checkRangeRequest(request) ?? checkRangeStreamRequest(request);
  if (symbol !== undefined) {
    failCall(call, symbol);
    return;
  }
  member.spans?.begin(call, 'range_streaming', request, streamedRangeAttributes);
  const stream = () => {
    admitRange(call, request, member, (check) => void streamRange(source, call, request, bytes.length, check));
  };
  if (request.serializable) stream();
  else serveLinearizableRead(source.reads, call, stream);
}
