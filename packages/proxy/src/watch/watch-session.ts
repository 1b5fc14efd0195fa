import { type AnyIdWatchRequest, AnyIdWatchResponse, type etcdserverpb, type WatchId } from '@quorate/api';
import { assert } from '@quorate/base';
import type { RequestMetadata, StreamCall } from '@quorate/transport';
import { ClientWatcher, type WatcherStart } from './client-watcher.ts';
import type { SharedWatch, WatchParameters } from './shared-watch.ts';
import type { WatchPool } from './watch-pool.ts';

type WatchCreateRequest = NonNullable<AnyIdWatchRequest['createRequest']>;
type ResponseHeader = etcdserverpb.ResponseHeader;

/** When this number of requests waits on a stream, the client is paused. */
const queuedMax = 64;
/**
 * A full stream still gets this much, and all full streams together get `all`. So a client that is briefly behind stays
 * on its watches, where no compaction takes its events. etcd's proxy buffers 1,024 responses of any size.
 */
const lagBytesMax = { one: 64 * 1024 * 1024, all: 256 * 1024 * 1024 };

/**
 * Serves the watch stream of one client. It handles the requests one by one, so that the responses have the same order.
 * When the client is far behind, its watchers leave the shared watches. Later they continue on private watches after
 * the last revision that they sent.
 */
export class WatchSession {
  readonly call: StreamCall;
  readonly metadata: RequestMetadata;
  private readonly pool: WatchPool;
  private readonly watchers = new Map<WatchId, ClientWatcher>();
  private readonly queue: AnyIdWatchRequest[] = [];
  private lastAutomaticId = -1;
  private isBusy = false;
  private isClosed = false;
  private lagBytes = 0;
  isBlocked = false;

  constructor(pool: WatchPool, call: StreamCall, metadata: RequestMetadata) {
    this.pool = pool;
    this.call = call;
    this.metadata = metadata;
    call.onDrain(() => this.drained());
  }

  /** @param request belongs to the session afterwards */
  handle(request: AnyIdWatchRequest): void {
    this.queue.push(request);
    if (this.queue.length >= queuedMax) this.call.pause();
    this.handleNext();
  }

  close(): void {
    this.isClosed = true;
    for (const watcher of this.watchers.values()) watcher.detach();
    this.watchers.clear();
    this.queue.length = 0;
    this.addLag(-this.lagBytes);
  }

  fail(code: number, message: string): void {
    this.close();
    this.call.fail(code, message);
  }

  /** Sends a response. Other sessions may send the same body. */
  send(watchIdField: Uint8Array, body: Uint8Array): void {
    if (!this.call.writeShared(watchIdField, body)) this.addLag(body.length);
  }

  private addLag(bytes: number): void {
    if (this.isClosed && bytes > 0) return;
    this.lagBytes += bytes;
    this.pool.lagBytes += bytes;
    this.isBlocked = this.lagBytes > 0 && (this.lagBytes > lagBytesMax.one || this.pool.lagBytes > lagBytesMax.all);
  }

  remove(watcher: ClientWatcher): void {
    watcher.detach();
    this.watchers.delete(watcher.id);
  }

  /** Opens a watch for a single watcher. */
  openPrivate(parameters: WatchParameters, startRevision: number): SharedWatch {
    return this.pool.openPrivate(parameters, startRevision);
  }

  /** Returns the shared watch that a watcher with a private one may join. */
  findShared(parameters: WatchParameters): SharedWatch | undefined {
    return this.pool.find(parameters);
  }

  private handleNext(): void {
    while (!this.isBusy && !this.isClosed) {
      const request = this.queue.shift();
      if (request === undefined) return;
      if (request.createRequest !== undefined) this.create(request.createRequest);
      else if (request.cancelRequest !== undefined) this.cancel(request.cancelRequest.watchId);
      else if (request.progressRequest !== undefined) this.progress();
      // The transport delivers its buffered requests within `resume`, so this request must have started before.
      if (this.queue.length < queuedMax) this.call.resume();
    }
  }

  private create(request: WatchCreateRequest): void {
    if (request.watchId !== 0 && this.watchers.has(request.watchId)) {
      this.refuse('mvcc: duplicate watch ID provided on the WatchStream');
      return;
    }
    const { key, rangeEnd, prevKv, progressNotify, fragment, filters } = request;
    const parameters = { key, rangeEnd, prevKv, progressNotify, fragment, filters, metadata: this.metadata };
    this.isBusy = true;
    const { pool } = this;
    const { startRevision } = request;
    // Only a server knows whether the caller may still watch these keys. So each watcher begins on a new watch, and
    // joins the shared watch after the server has accepted the new one.
    const isFirst = pool.find(parameters) === undefined;
    this.join(isFirst ? pool.open(parameters, startRevision) : pool.openPrivate(parameters, startRevision), request);
  }

  /** Sends the response when the watch has been created. */
  private join(watch: SharedWatch, request: WatchCreateRequest): void {
    const { startRevision } = request;
    watch.whenCreated((created) => {
      if (this.isClosed) watch.endIfUnused();
      else if ('rejection' in created) {
        this.sendResponse({ ...created.rejection, watchId: -1 });
        this.done();
      } else {
        const { header } = created;
        this.startWatcher(
          watch,
          { fromRevision: startRevision > 0 ? startRevision : header.revision + 1, header },
          request,
        );
      }
    });
  }

  private startWatcher(watch: SharedWatch, start: WatcherStart, request: WatchCreateRequest): void {
    const watchId = request.watchId === 0 ? this.nextId() : request.watchId;
    this.sendResponse(AnyIdWatchResponse.create({ header: start.header, watchId, created: true }));
    const watcher = new ClientWatcher(this, watchId, watch, start);
    this.watchers.set(watchId, watcher);
    watcher.attach();
    if (this.isBlocked) watcher.pause();
    this.done();
  }

  private done(): void {
    this.isBusy = false;
    this.handleNext();
  }

  private nextId(): number {
    do this.lastAutomaticId++;
    while (this.watchers.has(this.lastAutomaticId));
    return this.lastAutomaticId;
  }

  private refuse(cancelReason: string): void {
    this.sendResponse(AnyIdWatchResponse.create({ created: true, canceled: true, watchId: -1, cancelReason }));
  }

  private cancel(watchId: WatchId): void {
    const watcher = this.watchers.get(watchId);
    if (watcher === undefined) return;
    const { header } = watcher;
    this.remove(watcher);
    this.sendResponse(AnyIdWatchResponse.create({ header, watchId, canceled: true }));
  }

  /** Sends one response for all watchers of the stream, after all earlier events. */
  private progress(): void {
    const watches = new Set<SharedWatch>();
    for (const watcher of this.watchers.values()) {
      if (watcher.watch === undefined) return;
      watches.add(watcher.watch);
    }
    let minHeader: ResponseHeader | undefined;
    let pendingCount = watches.size;
    for (const watch of watches) {
      watch.requestProgress((header) => {
        if (minHeader === undefined || header.revision < minHeader.revision) minHeader = header;
        if (--pendingCount > 0 || this.isClosed || this.isBlocked) return;
        assert(minHeader !== undefined, 'a progress notice has a header');
        // Meanwhile a watcher may have got later events, or a new one may have begun in the past.
        for (const watcher of this.watchers.values()) if (!watcher.isAt(minHeader.revision)) return;
        this.sendResponse(AnyIdWatchResponse.create({ header: minHeader, watchId: -1 }));
      });
    }
  }

  private sendResponse(response: AnyIdWatchResponse): void {
    const encoded = AnyIdWatchResponse.encode(response);
    if (!this.call.write(encoded)) this.addLag(encoded.length);
    if (this.isBlocked) this.pauseAll();
  }

  /** Pauses all watchers, because the client does not read fast enough. */
  pauseAll(): void {
    for (const watcher of this.watchers.values()) watcher.pause();
  }

  private drained(): void {
    this.addLag(-this.lagBytes);
    for (const watcher of this.watchers.values()) watcher.resume();
  }
}
