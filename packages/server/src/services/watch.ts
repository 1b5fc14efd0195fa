import { AnyIdWatchRequest, type ErrorSymbol, errors, grpcStatusName, services, type WatchId } from '@quorate/api';
import { copyBytes, type Steps } from '@quorate/base';
import type { Identity, WatchCreate, WatchHub, WatchStream } from '@quorate/state-machine';
import type { GrpcServer, StreamCall } from '@quorate/transport';
import { reportRefusal } from '../calls/call-refusals.ts';
import { type RequestSpan, type RequestSpans, watchAttributes } from '../calls/request-spans.ts';
import { decodeRequest, failCall } from '../calls/responses.ts';
import type { MemberContext } from './member-context.ts';
import { needsLeader, refuseStream } from './preconditions.ts';
import { watchOutputOf } from './watch-output.ts';

/**
 * Serves etcdserverpb.Watch: passes the client's requests to the watch hub and sends the hub's messages to the client.
 */
export function registerWatch(server: GrpcServer, member: MemberContext, hub: WatchHub): void {
  server.registerStream(services.Watch.methods.Watch.path, (call) => {
    if (!refuseStream(call, member)) new WatchCall({ member, hub, server }, call).serve();
  });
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

interface WatchCallDeps {
  readonly member: MemberContext;
  readonly hub: WatchHub;
  readonly server: GrpcServer;
}

/** Serves one stream. Each request passes the wait for the caller's token, the decoder, and then the hub's stream. */
class WatchCall {
  private readonly member: MemberContext;
  private readonly call: StreamCall;
  private readonly stream: WatchStream;
  private readonly spans: WatchSpans | undefined;
  private readonly removeStream: () => void;
  private releaseGuard: (() => void) | undefined;
  /** Holds the requests that wait until the entry of the caller's token is applied. */
  private queued: Uint8Array[] | undefined;

  constructor({ member, hub, server }: WatchCallDeps, call: StreamCall) {
    this.member = member;
    this.call = call;
    this.spans = member.spans && new WatchSpans(member.spans, call);
    const onResume = () => this.resumeReading();
    this.stream = hub.openStream(watchOutputOf({ member, server, onResume, onEnd: () => this.end() }, call), {
      authorize: (key, rangeEnd) => this.authorize(key, rangeEnd),
      endsAtDamage: () => this.endsAtDamage(),
      onCreated: (id, request) => this.spans?.created(id, request),
      onNoMemory: () => reportRefusal(call, 'watches'),
      onResume,
    });
    this.removeStream = member.streams.add(this.fail, needsLeader(call));
  }

  serve(): void {
    const { call } = this;
    call.onMessage((bytes) => this.receive(bytes));
    // A client that has half-closed the stream still receives events until it cancels the call
    // (docs/spec/semantics.md#end-of-a-watch).
    call.onEnd(() => {});
    call.onCancel(() => this.end());
    call.sendHeaders();
  }

  private receive(bytes: Uint8Array): void {
    if (this.queued === undefined && this.member.access.waitForToken(this.call, this.handleQueued, this.fail)) {
      this.queued = [];
      this.call.pause();
    }
    if (this.queued === undefined) this.handle(bytes);
    else this.queued.push(copyBytes(bytes));
  }

  private readonly handleQueued = (): void => {
    for (const bytes of this.queued ?? []) this.handle(bytes);
    this.queued = undefined;
    this.resumeReading();
  };

  private handle(bytes: Uint8Array): void {
    const request = decodeRequest(this.call, AnyIdWatchRequest, bytes);
    if (request === undefined) this.end();
    else if (!this.apply(request)) this.call.pause();
  }

  /** Returns whether the client may send more requests. */
  private apply({ createRequest, cancelRequest, progressRequest }: AnyIdWatchRequest): boolean {
    if (createRequest !== undefined) return this.stream.create(createRequest);
    if (cancelRequest !== undefined) {
      this.spans?.cancelled(cancelRequest.watchId);
      return this.stream.cancel(cancelRequest.watchId);
    }
    return progressRequest === undefined || this.stream.requestProgress();
  }

  /** The transport delivers its buffered requests within `resume`, so all earlier requests must be handled before. */
  private resumeReading(): void {
    if (this.queued === undefined && !this.stream.isBacklogged) this.call.resume();
  }

  /** The check uses the range end as the client sent it (GHSA-xg4h-6gfc-h4m8). */
  private authorize(key: Uint8Array, rangeEnd: Uint8Array): string | undefined {
    const { access } = this.member;
    const error = access.authorize(this.call, (identity) => access.permissions.checkRange(identity, key, rangeEnd));
    if (error === undefined)
      this.releaseGuard ??= access.guardParts(this.call, this.fail, (user) => this.recheck(user));
    return cancelReasonOf(error);
  }

  /** Cancels the watchers whose keys the user may no longer read. */
  private recheck(identity: Identity): Steps<void> {
    const { access } = this.member;
    return this.stream.cancelUnauthorized((key, rangeEnd) =>
      cancelReasonOf(access.permissions.checkRange(identity, key, rangeEnd)),
    );
  }

  /** If a repair may follow, the client can continue from its last event afterwards, or at another member. */
  private endsAtDamage(): boolean {
    if (this.member.serving.keepsDamage) return false;
    this.member.clock.defer(() => this.fail('MemberStalled'));
    return true;
  }

  private readonly fail = (symbol: ErrorSymbol): void => {
    this.end();
    failCall(this.call, symbol);
  };

  private end(): void {
    this.queued = undefined;
    this.stream.close();
    this.removeStream();
    this.releaseGuard?.();
  }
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
