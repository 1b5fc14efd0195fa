import { AnyIdWatchRequest, type ErrorSymbol, errors, grpcStatusName, services, type WatchId } from '@quorate/api';
import { copyBytes } from '@quorate/base';
import type { Identity, WatchCreate, WatchHub, WatchOutput, WatchStream } from '@quorate/state-machine';
import type { GrpcServer, StreamCall } from '@quorate/transport';
import { reportRefusal } from '../calls/call-refusals.ts';
import { type RequestSpan, type RequestSpans, watchAttributes } from '../calls/request-spans.ts';
import { decodeRequest, failCall } from '../calls/responses.ts';
import { meterOf } from '../load/request-meter.ts';
import { LongResponse } from './long-response.ts';
import type { MemberContext } from './member-context.ts';
import { needsLeader, refuseStream } from './preconditions.ts';

/**
 * Serves etcdserverpb.Watch: passes the client's requests to the watch hub and sends the hub's messages to the client.
 */
export function registerWatch(server: GrpcServer, member: MemberContext, hub: WatchHub): void {
  server.registerStream(services.Watch.methods.Watch.path, (call) => {
    if (!refuseStream(call, member)) serveWatch(call, member, hub, server);
  });
}

function outputOf(call: StreamCall): Required<Omit<WatchOutput, 'long'>> {
  const meter = meterOf(call);
  return {
    send: (head, body, watchedKey) => {
      if (watchedKey !== undefined) meter?.selectWatcher(watchedKey);
      return call.writeShared(head, body);
    },
    sendCopy: (response, watchedKey) => {
      meter?.selectWatcher(watchedKey);
      return call.write(response);
    },
    hasCapacity: () => call.hasCapacity(),
    onDrain: (callback) => call.onDrain(callback),
  };
}

/** Errors whose texts Go clients recognize. Any other error is sent as a denied permission. */
const knownErrors: ReadonlySet<ErrorSymbol> = new Set([
  'ErrGRPCInvalidAuthToken',
  'ErrGRPCAuthOldRevision',
  'ErrGRPCUserEmpty',
]);

/** Returns the `cancel_reason` for the error of a permission check. */
function cancelReasonOf(error: ErrorSymbol | undefined): string | undefined {
  if (error === undefined) return undefined;
  const { sentCode, message } = errors[knownErrors.has(error) ? error : 'ErrGRPCPermissionDenied'];
  return `rpc error: code = ${grpcStatusName(sentCode)} desc = ${message}`;
}

function serveWatch(call: StreamCall, member: MemberContext, hub: WatchHub, server: GrpcServer): void {
  const output = outputOf(call);
  /** Requests that wait until the entry of the caller's token is applied. */
  let queued: Uint8Array[] | undefined;
  /** The transport delivers its buffered requests within `resume`, so all earlier requests must be handled before. */
  const resumeReading = () => {
    if (queued === undefined && !stream.isBacklogged) call.resume();
  };
  const { access } = member;
  let releaseGuard: (() => void) | undefined;
  const recheck = (identity: Identity) =>
    stream.cancelUnauthorized((key, rangeEnd) =>
      cancelReasonOf(access.permissions.checkRange(identity, key, rangeEnd)),
    );
  // The check uses the range end as the client sent it (GHSA-xg4h-6gfc-h4m8).
  const authorize = (key: Uint8Array, rangeEnd: Uint8Array) => {
    const error = access.authorize(call, (identity) => access.permissions.checkRange(identity, key, rangeEnd));
    if (error === undefined) releaseGuard ??= access.guardParts(call, fail, recheck);
    return cancelReasonOf(error);
  };
  const spans = member.spans === undefined ? undefined : new WatchSpans(member.spans, call);
  // If a repair may follow, the client can continue from its last event afterwards, or at another member.
  const endsAtDamage = () => {
    if (member.serving.keepsDamage) return false;
    member.clock.defer(() => fail('MemberStalled'));
    return true;
  };
  const response = () => new LongResponse({ member, memory: server.responseMemory }, call);
  const end = () => {
    queued = undefined;
    stream.close();
    removeStream();
    releaseGuard?.();
  };
  const fail = (symbol: ErrorSymbol) => {
    end();
    failCall(call, symbol);
  };
  const long: WatchOutput['long'] = {
    lacksMemory: () => server.lacksStreamMemory,
    async send(source, watchedKey) {
      meterOf(call)?.selectWatcher(watchedKey);
      const isOpen = await response().write(source);
      if (!isOpen) end();
      return isOpen;
    },
    fail(error) {
      response().failWith(error);
      end();
    },
  };
  const stream = hub.openStream(
    {
      long,
      send: output.send,
      sendCopy: output.sendCopy,
      hasCapacity: output.hasCapacity,
      onDrain: (callback) =>
        output.onDrain(() => {
          callback();
          resumeReading();
        }),
    },
    {
      authorize,
      endsAtDamage,
      onNoMemory: () => reportRefusal(call, 'watches'),
      onResume: resumeReading,
      ...(spans === undefined ? {} : { onCreated: (id, request) => spans.created(id, request) }),
    },
  );
  const removeStream = member.streams.add(fail, needsLeader(call));
  const handleRequest = (bytes: Uint8Array) => {
    const request = decodeRequest(call, AnyIdWatchRequest, bytes);
    if (request === undefined) end();
    else if (!serveRequest(stream, request, spans)) call.pause();
  };
  const handleQueued = () => {
    queued?.forEach(handleRequest);
    queued = undefined;
    resumeReading();
  };
  call.onMessage((bytes) => {
    if (queued === undefined && access.waitForToken(call, handleQueued, fail)) {
      queued = [];
      call.pause();
    }
    if (queued === undefined) handleRequest(bytes);
    else queued.push(copyBytes(bytes));
  });
  // A client that has half-closed the stream still receives events until it cancels the call
  // (docs/spec/semantics.md#end-of-a-watch).
  call.onEnd(() => {});
  call.onCancel(end);
  call.sendHeaders();
}

/** Returns whether the client may send more requests. */
function serveRequest(
  stream: WatchStream,
  { createRequest, cancelRequest, progressRequest }: AnyIdWatchRequest,
  spans: WatchSpans | undefined,
): boolean {
  if (createRequest !== undefined) return stream.create(createRequest);
  if (cancelRequest !== undefined) {
    spans?.cancelled(cancelRequest.watchId);
    return stream.cancel(cancelRequest.watchId);
  }
  return progressRequest === undefined || stream.requestProgress();
}

/**
 * Records a tracing span for each watch of a stream, from its creation until the client cancels it or the stream ends.
 */
class WatchSpans {
  private readonly spans: RequestSpans;
  private readonly call: StreamCall;
  private readonly open = new Map<WatchId, RequestSpan>();

  constructor(spans: RequestSpans, call: StreamCall) {
    this.spans = spans;
    this.call = call;
  }

  created(id: WatchId, request: WatchCreate): void {
    const span = this.spans.begin(this.call, 'watch', request, watchAttributes);
    if (span !== undefined) this.open.set(id, span);
  }

  cancelled(id: WatchId): void {
    this.open.get(id)?.end();
    this.open.delete(id);
  }
}
