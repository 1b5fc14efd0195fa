import { AnyIdWatchResponse, etcdserverpb, type WatchId } from '@quorate/api';
import { emptyBytes } from '@quorate/base';
import { GrpcStatus, type StreamStatus } from '@quorate/transport';
import { type Receiver, revisionOf, type SharedWatch, type WatchParameters } from './shared-watch.ts';

/** Describes the part of a session that its watchers use. */
export interface WatcherSession {
  readonly isBlocked: boolean;
  send(watchIdField: Uint8Array, body: Uint8Array): void;
  fail(code: number, message: string): void;
  findShared(parameters: WatchParameters): SharedWatch | undefined;
  openPrivate(parameters: WatchParameters, startRevision: number): SharedWatch;
  pauseAll(): void;
  remove(watcher: ClientWatcher): void;
}

const { WatchResponse } = etcdserverpb;

/** A watcher starts with the revision `fromRevision`, and its first response has `header`. */
export interface WatcherStart {
  readonly fromRevision: number;
  readonly header: etcdserverpb.ResponseHeader;
}

/** Sends the events of a shared or a private watch to a client. */
export class ClientWatcher implements Receiver {
  readonly id: WatchId;
  /** It is undefined while the client does not read fast enough. */
  watch: SharedWatch | undefined;
  /** The watcher needs the events from this revision on. */
  fromRevision: number;
  /** The last response had this header. */
  header: etcdserverpb.ResponseHeader | undefined;
  private readonly session: WatcherSession;
  private readonly parameters: WatchParameters;
  private readonly watchIdField: Uint8Array;
  /** The watch ends a response before all its receivers have the last fragment, so each keeps its own state. */
  private isBetweenFragments = false;

  constructor(session: WatcherSession, id: WatchId, watch: SharedWatch, start: WatcherStart) {
    this.session = session;
    this.id = id;
    this.watch = watch;
    this.parameters = watch.parameters;
    this.fromRevision = start.fromRevision;
    this.header = start.header;
    // This field precedes the encoded shared response, which has no watch id. The fields of a message may have any
    // order.
    this.watchIdField = AnyIdWatchResponse.encode(AnyIdWatchResponse.create({ watchId: id }));
  }

  attach(): void {
    this.watch?.join(this);
    this.joinIfCaughtUp();
  }

  detach(): void {
    this.watch?.leave(this);
    this.watch = undefined;
  }

  /** Tells whether the client has all events up to this revision, and no later event. */
  isAt(revision: number): boolean {
    const { fromRevision, watch } = this;
    return fromRevision === revision + 1 || (fromRevision <= revision && (watch?.deliveredRevision ?? -1) >= revision);
  }

  onEvents(response: etcdserverpb.WatchResponse, body: Uint8Array): void {
    const { fromRevision, session } = this;
    this.header = response.header;
    this.isBetweenFragments = response.fragment;
    const includesAll = revisionOf(response.events[0]) >= fromRevision;
    const events = includesAll ? response.events : response.events.filter((event) => revisionOf(event) >= fromRevision);
    if (includesAll) session.send(this.watchIdField, body);
    else if (events.length > 0) session.send(this.watchIdField, WatchResponse.encode({ ...response, events }));
    if (!response.fragment) this.advance();
  }

  onProgress(header: etcdserverpb.ResponseHeader): void {
    this.header = header;
    if (header.revision + 1 < this.fromRevision) return;
    this.session.send(this.watchIdField, WatchResponse.encode(WatchResponse.create({ header })));
    this.advance();
  }

  onCancelled(response: etcdserverpb.WatchResponse): void {
    const { session, id, fromRevision, watch } = this;
    const { compactRevision } = response;
    const startsLater = watch !== undefined && fromRevision > watch.deliveredRevision + 1 && !this.isBetweenFragments;
    if (startsLater && compactRevision > 0 && fromRevision >= compactRevision) {
      // This watcher needs none of the compacted revisions.
      this.detach();
      if (!session.isBlocked) this.resume();
      return;
    }
    session.remove(this);
    session.send(emptyBytes, AnyIdWatchResponse.encode({ ...response, watchId: id }));
  }

  /** Only the client can get a new token. It resumes its watches, and then learns of any that remain refused. */
  onRejected({ cancelReason }: etcdserverpb.WatchResponse): void {
    this.session.fail(GrpcStatus.unavailable, `the proxy cannot continue a watch: ${cancelReason}`);
  }

  onFailed(status: StreamStatus): void {
    this.session.fail(status.code, status.message);
  }

  /** Leaves the watch while the client does not read, because its events would only be buffered here. */
  pause(): void {
    if (this.watch === undefined || this.isBetweenFragments) return;
    this.detach();
  }

  resume(): void {
    if (this.watch !== undefined) return;
    const watch = this.session.openPrivate(this.parameters, this.fromRevision);
    this.watch = watch;
    watch.join(this);
    watch.whenCreated((created) => {
      // The watcher may have left meanwhile, and this callback has kept the watch open.
      if (this.watch !== watch) watch.endIfUnused();
      else if ('rejection' in created) this.onRejected(created.rejection);
      else this.joinIfCaughtUp();
    });
  }

  private advance(): void {
    const { watch, session } = this;
    if (watch !== undefined && watch.deliveredRevision >= this.fromRevision)
      this.fromRevision = watch.deliveredRevision + 1;
    if (session.isBlocked) session.pauseAll();
    else this.joinIfCaughtUp();
  }

  /** Leaves a private watch for the shared one when both have delivered the same events. */
  private joinIfCaughtUp(): void {
    const { watch } = this;
    if (watch === undefined || this.isBetweenFragments) return;
    const shared = this.session.findShared(this.parameters);
    if (shared === undefined || shared === watch || shared.isBetweenFragments || shared.deliveredRevision < 0) return;
    if (this.fromRevision <= shared.deliveredRevision) return;
    // The shared watch starts earlier, so it goes on even if this watcher starts in the gap of a restore.
    const startsLater = this.fromRevision > shared.deliveredRevision + 1;
    if (startsLater && !watch.isStartAccepted(() => this.joinIfCaughtUp())) return;
    watch.leave(this);
    this.watch = shared;
    shared.join(this);
  }
}
