import { errorSymbolOf, etcdserverpb, GrpcStatus, services } from '@quorate/api';
import { backoffMs, type Clock, Fifo, type Timer } from '@quorate/base';
import type { Caller } from '../connection/caller.ts';
import { failureOf, isOutage } from '../connection/failure.ts';
import type { StreamCall } from '../connection/stream-call.ts';
import { ClusterReplacedError, CompactedError, type EtcdError, errorOfStatus } from '../errors.ts';
import { decodeWatchResponse } from '../keys/key-value-spans.ts';
import { ProgressRequests } from './progress-requests.ts';

const { WatchRequest, WatchResponse, WatchCancelRequest } = etcdserverpb;
type WatchCreateRequest = etcdserverpb.WatchCreateRequest;
type WatchResponse = etcdserverpb.WatchResponse;
const { path } = services.Watch.methods.Watch;

/** A watch on the gRPC stream that several watches share. */
export interface MultiplexedWatch {
  /**
   * Finds out whether the cluster still has the history that the watch has reported so far.
   * @returns undefined if no check is needed
   */
  checkHistory(): Promise<boolean> | undefined;
  /**
   * Returns the request that creates the watch. After an interruption, the request resumes the watch after the last
   * received event.
   */
  createRequest(): WatchCreateRequest;
  /** The server has created the watch. All later changes will be reported. */
  onCreated(revision: number, header?: etcdserverpb.ResponseHeader): void;
  /**
   * Receives a response with events. The bytes of the response are valid only during this call. `size` is the length of
   * the response in bytes.
   */
  onEvents(response: WatchResponse, size: number): void;
  /** All events up to this revision have been received. */
  onProgress(revision: number): void;
  /** The watch has ended with an error. */
  onFailed(error: EtcdError): void;
  /** The stream has ended. The watch continues on the next stream. */
  onInterrupted(): void;
}

/** The state of a watch on the stream. */
interface Attachment {
  readonly watch: MultiplexedWatch;
  state: 'unsent' | 'creating' | 'created' | 'removed';
  /** The id on the current stream. */
  id: number;
  /** The number of tokens that the servers have rejected since the watch was created last. */
  rejectedTokens: number;
}

/** The number of unconfirmed creations, if the server accepts the ids of the client. */
const creationsMax = 1_000;
/** The number of watches that check their history at once. More reads would delay the other calls after a failover. */
const checksMax = 250;
const reopenMsMin = 50;
const reopenMsMax = 1_000;
/** A watch fails if the servers reject this number of tokens. */
const tokensMax = 2;
/** The client warns when its watches have had no connection for this time. */
const outageMs = 5_000;
/** A shorter response has so few events that the generated decoder is faster. */
const spansBytesMin = 1024;
const statusText = /^rpc error: code = \w+ desc = /;

/**
 * Carries all watches of a client on one stream. If the stream ends, the client opens another one, possibly at another
 * member, and every watch continues after its last event.
 */
export class WatchMultiplexer {
  private readonly caller: Caller;
  private readonly clock: Clock;
  private readonly attachments = new Map<MultiplexedWatch, Attachment>();
  private readonly byId = new Map<number, Attachment>();
  private readonly unchecked = new Fifo<Attachment>();
  private activeChecks = 0;
  private readonly unsent = new Set<Attachment>();
  /** The creations that the server has not confirmed, in the order of the requests. */
  private readonly creations = new Fifo<Attachment>();
  private readonly progress: ProgressRequests;
  private stream: StreamCall | undefined;
  private isOpen = false;
  private isClosed = false;
  private nextId = 1;
  /** Servers let the client choose the ids, but some proxies do not. Undefined until the first watch is created. */
  private acceptsIds: boolean | undefined;
  private reopenTimer: Timer | undefined;
  private reopenings = 0;
  /** It is set from the first attempt to open a stream until a server creates a watch. */
  private outage: { readonly timer: Timer; problem: string; isReported: boolean } | undefined;

  constructor(clock: Clock, caller: Caller) {
    this.clock = clock;
    this.caller = caller;
    this.progress = new ProgressRequests(clock, caller);
  }

  /** Creates the watch at the server. */
  add(watch: MultiplexedWatch): void {
    if (this.isClosed) return;
    const attachment: Attachment = { watch, state: 'unsent', id: 0, rejectedTokens: 0 };
    this.attachments.set(watch, attachment);
    if (this.isOpen) this.admit(attachment);
    else if (this.stream === undefined && this.reopenTimer === undefined) this.open();
  }

  /** Cancels the watch. None of its methods is called afterwards. */
  remove(watch: MultiplexedWatch): void {
    const attachment = this.attachments.get(watch);
    if (attachment === undefined) return;
    this.attachments.delete(watch);
    this.unsent.delete(attachment);
    if (attachment.state === 'created') {
      this.byId.delete(attachment.id);
      this.cancel(attachment.id);
    }
    attachment.state = 'removed';
    if (this.attachments.size === 0) this.endStream();
  }

  /**
   * Asks the server to confirm the current revision. The watches receive it like other progress.
   * @returns false if this is not possible
   */
  requestProgress(): boolean {
    return this.progress.send();
  }

  /** Ends the stream for good. */
  close(): void {
    this.isClosed = true;
    this.attachments.clear();
    this.endStream();
  }

  private endStream(): void {
    this.endOutage();
    this.reopenTimer?.cancel();
    this.reopenTimer = undefined;
    this.stream?.cancel();
    this.reset();
  }

  /** Forgets everything about the last stream. */
  private reset(): void {
    this.progress.stop();
    this.stream = undefined;
    this.isOpen = false;
    this.acceptsIds = undefined;
    this.byId.clear();
    this.creations.clear();
    this.unsent.clear();
    this.unchecked.clear();
  }

  private open(): void {
    this.outage ??= { timer: this.clock.setTimer(outageMs, () => this.reportOutage()), problem: '', isReported: false };
    this.reopenTimer = undefined;
    this.stream = this.caller.stream(path, {
      isResumed: true,
      needsLeader: true,
      onOpen: () => {
        this.isOpen = true;
        this.progress.start((request) => this.stream?.write(request));
        for (const attachment of this.attachments.values()) this.unchecked.push(attachment);
        this.admitWaiting();
      },
      onMessage: (bytes) =>
        this.onResponse(
          bytes.length < spansBytesMin ? WatchResponse.decode(bytes) : decodeWatchResponse(bytes),
          bytes.length,
        ),
      onEnd: (code, message) => this.onEnd(code, message),
    });
    this.stream.start();
  }

  /** Describes why the watches have no connection. */
  describeProblem(): string {
    return this.outage?.problem || this.caller.parts.balancer.describeProblems().problem;
  }

  private reportOutage(): void {
    if (this.outage === undefined || this.outage.isReported) return;
    this.outage.isReported = true;
    this.caller.parts.warnings.report(`a watch cannot connect, and keeps trying: ${this.describeProblem()}`);
  }

  private endOutage(): void {
    this.outage?.timer.cancel();
    this.outage = undefined;
  }

  private admitWaiting(): void {
    while (this.activeChecks < checksMax) {
      const attachment = this.unchecked.shift();
      if (attachment === undefined) return;
      if (attachment.state === 'unsent') this.admit(attachment);
    }
  }

  /**
   * Creates a watch after the check of its history. The result is valid only for the stream that was open during the
   * whole check.
   */
  private admit(attachment: Attachment): void {
    const { stream } = this;
    const isCurrent = () => this.stream === stream && attachment.state === 'unsent';
    const onChecked = (isSame: boolean) => {
      if (!isCurrent()) return;
      if (isSame) this.unsent.add(attachment);
      else this.fail(attachment.watch, new ClusterReplacedError());
      this.sendCreations();
    };
    const onError = (error: unknown) => {
      // The creation reports lasting errors, such as a missing permission.
      if (!isOutage(error)) onChecked(true);
      else if (isCurrent()) this.clock.setTimer(reopenMsMin, () => isCurrent() && this.admit(attachment));
    };
    const check = attachment.watch.checkHistory();
    if (check === undefined) {
      onChecked(true);
      return;
    }
    this.activeChecks++;
    void check.then(onChecked, onError).finally(() => {
      this.activeChecks--;
      this.admitWaiting();
    });
  }

  private sendCreations(): void {
    for (const attachment of this.unsent) {
      if (this.creations.length >= (this.acceptsIds ? creationsMax : 1)) return;
      this.unsent.delete(attachment);
      const createRequest = attachment.watch.createRequest();
      attachment.id = createRequest.watchId = this.nextId++;
      attachment.state = 'creating';
      this.creations.push(attachment);
      this.stream?.write(WatchRequest.encode(WatchRequest.create({ createRequest })));
    }
  }

  private cancel(watchId: number): void {
    const cancelRequest = WatchCancelRequest.create({ watchId });
    this.stream?.write(WatchRequest.encode(WatchRequest.create({ cancelRequest })));
  }

  private onResponse(response: WatchResponse, size: number): void {
    if (response.created) {
      this.onCreated(response);
      return;
    }
    const revision = response.header?.revision ?? 0;
    if (response.watchId === -1) {
      // This is the response to a progress request, for all watches.
      for (const { watch } of [...this.byId.values()]) watch.onProgress(revision);
      return;
    }
    const attachment = this.byId.get(response.watchId);
    if (attachment === undefined) return;
    const { watch } = attachment;
    if (response.canceled) this.fail(watch, cancelError(response));
    else if (response.events.length > 0) watch.onEvents(response, size);
    else watch.onProgress(revision);
  }

  private onCreated(response: WatchResponse): void {
    const attachment = this.creations.shift();
    if (attachment === undefined) return;
    const { watchId, canceled } = response;
    if (attachment.state === 'removed') {
      if (!canceled) this.cancel(watchId);
    } else if (canceled) {
      this.onRejected(attachment, response);
    } else {
      this.reopenings = 0;
      this.endOutage();
      this.acceptsIds = watchId === attachment.id;
      attachment.state = 'created';
      attachment.id = watchId;
      attachment.rejectedTokens = 0;
      this.byId.set(watchId, attachment);
      attachment.watch.onCreated(response.header?.revision ?? 0, response.header);
    }
    if (this.isOpen) this.sendCreations();
  }

  private onRejected(attachment: Attachment, response: WatchResponse): void {
    const error = cancelError(response);
    // etcd 3.4 reports an expired token as a missing permission.
    const isTokenProblem =
      failureOf(error.code, error.message) === 'token' || error.code === GrpcStatus.PermissionDenied;
    if (!isTokenProblem || attachment.rejectedTokens >= tokensMax || !this.stream?.rejectToken()) {
      this.fail(attachment.watch, error);
      return;
    }
    attachment.rejectedTokens++;
    this.stream.cancel();
    this.reopen(0);
  }

  private fail(watch: MultiplexedWatch, error: EtcdError): void {
    this.remove(watch);
    watch.onFailed(error);
  }

  private onEnd(code: number, message: string): void {
    const failure = failureOf(code, message);
    if (failure !== 'final') {
      this.reopen(failure === 'token' ? 0 : backoffMs(reopenMsMin, this.reopenings + 1, reopenMsMax));
      if (this.outage !== undefined) this.outage.problem = message;
      // The endpoints are probably wrong.
      if (!this.caller.parts.balancer.wasConnected) this.reportOutage();
      return;
    }
    const watches = [...this.attachments.keys()];
    this.attachments.clear();
    this.endStream();
    for (const watch of watches) watch.onFailed(errorOfStatus(code, message));
  }

  /** Creates all watches again on a new stream. */
  private reopen(delayMs: number): void {
    this.reset();
    for (const attachment of this.attachments.values()) {
      attachment.state = 'unsent';
      attachment.watch.onInterrupted();
    }
    if (this.attachments.size === 0) return;
    this.reopenTimer = this.clock.setTimer(delayMs, () => this.open());
    this.reopenings++;
  }
}

function cancelError({ compactRevision, cancelReason }: WatchResponse): EtcdError {
  const message = cancelReason.replace(statusText, '');
  if (compactRevision > 0 || errorSymbolOf(message) === 'ErrGRPCCompacted') {
    return new CompactedError('the revision from which the watch continues has been compacted', compactRevision);
  }
  return errorOfStatus(codeOfReason(cancelReason), message === '' ? 'the server has cancelled the watch' : message);
}

function codeOfReason(reason: string): number {
  const [, name = ''] = /^rpc error: code = (\w+) /.exec(reason) ?? [];
  const code = (GrpcStatus as Readonly<Record<string, number>>)[name];
  return (
    code ?? (errorSymbolOf(reason) === 'ErrGRPCPermissionDenied' ? GrpcStatus.PermissionDenied : GrpcStatus.Unknown)
  );
}
