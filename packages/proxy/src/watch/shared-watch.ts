import { errors, etcdserverpb, type mvccpb, services } from '@quorate/api';
import { backoffMs, type Clock, type Timer } from '@quorate/base';
import { GrpcStatus, type RequestMetadata, type StreamStatus } from '@quorate/transport';
import type { Namespace } from '../namespace.ts';
import type { Cancellable, Upstream, UpstreamStream } from '../upstream.ts';

const { RangeRequest, WatchRequest, WatchResponse } = etcdserverpb;
const path = services.Watch.methods.Watch.path;
const pauseMinMs = 100;
const pauseMaxMs = 3000;

/**
 * Watchers can share a watch if they have the same parameters and the same metadata. Each field of the request is a
 * parameter unless this type omits it, so the compiler points to the code that a new field needs.
 */
export interface WatchParameters
  extends Readonly<Omit<etcdserverpb.WatchCreateRequest, 'startRevision' | 'watchId' | 'unknown'>> {
  readonly metadata: RequestMetadata;
}

/** Receives the events of a shared watch. The callbacks have the order of the server's messages. */
export interface Receiver {
  /** The receiver does not need events before this revision. */
  readonly fromRevision: number;
  /** `body` is the encoded response with all its events, but without the watch id. */
  onEvents(response: etcdserverpb.WatchResponse, body: Uint8Array): void;
  /** All events up to the revision of the header have been delivered. */
  onProgress(header: etcdserverpb.ResponseHeader): void;
  /** The watch has ended. The response has the reason. */
  onCancelled(response: etcdserverpb.WatchResponse): void;
  /** A server has refused to continue the watch on a new stream. */
  onRejected(response: etcdserverpb.WatchResponse): void;
  /** The stream has failed with an error that would occur again on a new stream. */
  onFailed(status: StreamStatus): void;
}

export interface SharedWatchDeps {
  readonly upstream: Upstream;
  readonly clock: Clock;
  readonly namespace: Namespace;
  /** The watch calls this when it has ended. No receiver may join it then. */
  readonly onEnded: (watch: SharedWatch) => void;
}

/** The servers either create a watch or reject it. */
export type Created =
  { readonly header: etcdserverpb.ResponseHeader } | { readonly rejection: etcdserverpb.WatchResponse };

/**
 * Distributes the events of one watch at the servers to any number of receivers. If its stream fails, it continues on a
 * new stream after the last delivered revision, possibly on another server.
 */
export class SharedWatch {
  readonly parameters: WatchParameters;
  private readonly deps: SharedWatchDeps;
  private readonly receivers = new Set<Receiver>();
  private readonly progressCallbacks: ((header: etcdserverpb.ResponseHeader) => void)[] = [];
  private readonly creationCallbacks: ((created: Created) => void)[] = [];
  private stream: UpstreamStream | undefined;
  private timer: Timer | undefined;
  private failures = 0;
  private header: etcdserverpb.ResponseHeader | undefined;
  private hasEnded = false;
  /** It is true while only some fragments of a response have arrived. */
  isBetweenFragments = false;
  /** Counts the events after {@link deliveredRevision} that fragments have delivered. */
  private fragmentEvents = 0;
  /** A new stream begins with this many of those events again. */
  private repeatedEvents = 0;
  /** All events up to this revision have been delivered. It is -1 until the watch is created. */
  deliveredRevision = -1;
  private nextRevision: number;
  /**
   * A server first creates a watch that starts in the gap of a restore, and then cancels it. The start is `accepted`
   * when it is known that this will not happen.
   */
  private start: 'unknown' | 'checked' | 'accepted' = 'unknown';
  private startCheck: Cancellable | undefined;

  /** @param startRevision 0 means the current revision */
  constructor(deps: SharedWatchDeps, parameters: WatchParameters, startRevision: number) {
    this.deps = deps;
    this.parameters = parameters;
    this.nextRevision = startRevision;
    this.open();
  }

  /** Calls `callback` when the servers have created or rejected the watch, or at once if they have created it. */
  whenCreated(callback: (created: Created) => void): void {
    if (this.header !== undefined) callback({ header: this.header });
    else this.creationCallbacks.push(callback);
  }

  join(receiver: Receiver): void {
    this.receivers.add(receiver);
  }

  /** The watch ends when the last receiver leaves. */
  leave(receiver: Receiver): void {
    this.receivers.delete(receiver);
    this.endIfUnused();
  }

  endIfUnused(): void {
    if (this.receivers.size === 0 && this.creationCallbacks.length === 0) this.end();
  }

  /** Calls `callback` if the servers ever confirm that they have sent all events up to a revision. */
  requestProgress(callback: (header: etcdserverpb.ResponseHeader) => void): void {
    this.progressCallbacks.push(callback);
    this.stream?.write(WatchRequest.encode(WatchRequest.create({ progressRequest: {} })));
  }

  /**
   * Tells whether the servers accept the start revision. If that is unknown, it asks them once, and calls `callback`
   * if they do. Otherwise the first event shows it.
   */
  isStartAccepted(callback: () => void): boolean {
    if (this.start === 'unknown' && this.header !== undefined) {
      this.start = 'checked';
      this.checkStart([this.nextRevision, this.nextRevision - 1], callback);
    }
    return this.start === 'accepted';
  }

  /** A start lies in no gap if the servers can read it or the revision before it. */
  private checkStart([revision, ...others]: readonly number[], callback: () => void): void {
    if (revision === undefined) return;
    const { parameters, deps } = this;
    const { key } = deps.namespace.prefixWatch(parameters);
    const request = RangeRequest.encode(RangeRequest.create({ key, revision, countOnly: true, serializable: true }));
    const options = { metadata: parameters.metadata };
    this.startCheck = deps.upstream.unary(services.KV.methods.Range.path, request, options, (_, message, response) => {
      if (this.hasEnded) return;
      if (response !== null) {
        this.start = 'accepted';
        callback();
      } else if (message === errors.ErrGRPCCompacted.message) this.checkStart(others, callback);
    });
  }

  private open(): void {
    const { parameters, deps } = this;
    const { key, rangeEnd } = deps.namespace.prefixWatch(parameters);
    const stream = deps.upstream.stream(path, { metadata: parameters.metadata });
    this.stream = stream;
    this.repeatedEvents = this.fragmentEvents;
    stream.onMessage((bytes) => this.handle(WatchResponse.decode(bytes)));
    stream.onEnd((status) => this.streamEnded(status));
    const createRequest = etcdserverpb.WatchCreateRequest.create({
      ...parameters,
      key,
      rangeEnd,
      startRevision: this.nextRevision,
    });
    stream.write(WatchRequest.encode(WatchRequest.create({ createRequest })));
  }

  private handle(response: etcdserverpb.WatchResponse): void {
    if (this.hasEnded) return;
    const { header } = response;
    if (response.canceled) this.cancelled(response);
    else if (header === undefined) return;
    else if (response.created) this.created(header);
    else if (response.events.length > 0) this.deliver(response, header);
    else this.progressed(response.watchId, header);
  }

  private created(header: etcdserverpb.ResponseHeader): void {
    this.failures = 0;
    if (this.header === undefined) {
      this.deliveredRevision = this.nextRevision > 0 ? this.nextRevision - 1 : header.revision;
      this.nextRevision = this.deliveredRevision + 1;
      if (this.nextRevision >= header.revision) this.start = 'accepted';
    }
    this.header = header;
    for (const callback of this.creationCallbacks.splice(0)) callback({ header });
  }

  private deliver(
    { events: all, fragment }: etcdserverpb.WatchResponse,
    serverHeader: etcdserverpb.ResponseHeader,
  ): void {
    const { namespace } = this.deps;
    const added = all.slice(this.repeatedEvents);
    this.repeatedEvents -= all.length - added.length;
    if (added.length === 0) return;
    // When etcd divides a backlog, its header covers events that are still to come. A client may resume after it.
    const header = fragment ? serverHeader : { ...serverHeader, revision: revisionOf(added.at(-1)) };
    const events = namespace.isEmpty ? added : added.map((event) => namespace.unprefixEvent(event));
    const outer = WatchResponse.create({ header, events, fragment });
    const body = WatchResponse.encode(outer);
    this.isBetweenFragments = fragment;
    this.fragmentEvents = fragment ? this.fragmentEvents + added.length : 0;
    if (!fragment) this.advance(header.revision);
    for (const receiver of [...this.receivers]) {
      // Another receiver may have removed this one.
      if (this.receivers.has(receiver)) receiver.onEvents(outer, body);
    }
  }

  private progressed(watchId: number, header: etcdserverpb.ResponseHeader): void {
    this.advance(header.revision);
    if (watchId === -1) {
      for (const callback of this.progressCallbacks.splice(0)) callback(header);
      return;
    }
    for (const receiver of [...this.receivers]) receiver.onProgress(header);
  }

  private advance(revision: number): void {
    if (revision <= this.deliveredRevision) return;
    this.start = 'accepted';
    this.deliveredRevision = revision;
    this.nextRevision = revision + 1;
  }

  private cancelled(response: etcdserverpb.WatchResponse): void {
    this.end();
    if (this.header === undefined)
      for (const callback of this.creationCallbacks.splice(0)) callback({ rejection: response });
    else if (response.created) for (const receiver of [...this.receivers]) receiver.onRejected(response);
    else for (const receiver of [...this.receivers]) receiver.onCancelled(response);
  }

  private streamEnded(status: StreamStatus): void {
    if (this.hasEnded) return;
    this.stream = undefined;
    if (isFinal(status, this.parameters.metadata)) {
      this.end();
      const rejection = WatchResponse.create({
        created: true,
        canceled: true,
        watchId: -1,
        cancelReason: status.message,
      });
      for (const callback of this.creationCallbacks.splice(0)) callback({ rejection });
      for (const receiver of [...this.receivers]) receiver.onFailed(status);
      return;
    }
    this.timer = this.deps.clock.setTimer(backoffMs(pauseMinMs, ++this.failures, pauseMaxMs), () => this.open());
  }

  private end(): void {
    if (this.hasEnded) return;
    this.hasEnded = true;
    this.timer?.cancel();
    this.startCheck?.cancel();
    this.stream?.cancel();
    this.deps.onEnded(this);
  }
}

export function revisionOf(event: mvccpb.Event | undefined): number {
  return event?.kv?.modRevision ?? 0;
}

/** Tells whether the stream must not be opened again, because it would fail again or the caller needs a leader. */
function isFinal(status: StreamStatus, metadata: RequestMetadata): boolean {
  const { code } = status;
  if (code === GrpcStatus.unauthenticated || code === GrpcStatus.permissionDenied) return true;
  if (code === GrpcStatus.unimplemented || code === GrpcStatus.invalidArgument) return true;
  const needsLeader = metadata.some(([name, value]) => name === 'hasleader' && value === 'true');
  return needsLeader && status.message === 'etcdserver: no leader';
}
