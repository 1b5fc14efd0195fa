import { etcdserverpb, GrpcStatus, mvccpb, services } from '@quorate/api';
import { compareBytes, copyBytes, SeededRandom, silentLogger } from '@quorate/base';
import { NodeClock } from '@quorate/base/node';
import { createGrpcServer, type GrpcServer, type StreamCall } from '@quorate/transport';
import type { Upstream } from '../upstream.ts';

const { RangeRequest, RangeResponse, PutRequest, PutResponse, ResponseHeader, WatchRequest, WatchResponse } =
  etcdserverpb;

interface FakeWatcher {
  readonly call: StreamCall;
  readonly key: Uint8Array;
  readonly rangeEnd: Uint8Array;
}

function covers(range: { key: Uint8Array; rangeEnd: Uint8Array }, key: Uint8Array): boolean {
  const { rangeEnd } = range;
  const order = compareBytes(range.key, key);
  if (rangeEnd.length === 0) return order === 0;
  return order <= 0 && ((rangeEnd.length === 1 && rangeEnd[0] === 0) || compareBytes(key, rangeEnd) < 0);
}

/** Simulates a server that supports puts, ranges and watches with history, and counts requests. */
export class FakeEtcd {
  readonly server: GrpcServer;
  readonly clock = new NodeClock();
  readonly random = new SeededRandom(1);
  readonly history: mvccpb.KeyValue[] = [];
  historyReads = 0;
  private readonly watchers = new Set<FakeWatcher>();
  revision = 1;
  ranges = 0;
  /** If this is set, the server rejects new ranges and new watches. A call of UserDelete sets it. */
  isUserDeleted = false;
  /** A response has at most this many events. As in etcd, all responses have the current revision in their header. */
  eventsMax = Number.POSITIVE_INFINITY;
  /** If this is set, those responses are fragments. With `fails`, the stream fails once after the first one. */
  fragments: 'whole' | 'fails' | undefined;
  /** If this is set, responses to ranges wait here until the test sends them. */
  delayedReplies: (() => void)[] | undefined;

  constructor() {
    this.server = createGrpcServer({ clock: this.clock, logger: silentLogger }, {});
    this.server.registerUnary(services.KV.methods.Put.path, (call, bytes) => {
      const { key, value } = PutRequest.decode(copyBytes(bytes));
      this.put(key, value);
      const response = PutResponse.encode(PutResponse.create({ header: this.header() }));
      call.replyChunks([response]);
    });
    this.server.registerUnary(services.KV.methods.Range.path, (call, bytes) => {
      if (this.isUserDeleted) {
        call.fail(GrpcStatus.PermissionDenied, 'permission denied');
        return;
      }
      this.ranges++;
      const request = RangeRequest.decode(copyBytes(bytes));
      const kvs = this.latest().filter((kv) => covers(request, kv.key));
      const response = RangeResponse.create({ header: this.header(), kvs, count: kvs.length });
      const reply = () => call.replyChunks([RangeResponse.encode(response)]);
      if (this.delayedReplies === undefined) reply();
      else this.delayedReplies.push(reply);
    });
    this.server.registerUnary(services.Auth.methods.UserDelete.path, (call) => {
      this.isUserDeleted = true;
      call.replyChunks([]);
    });
    this.server.registerStream(services.Watch.methods.Watch.path, (call) => this.serveWatch(call));
  }

  /** Returns the number of open watch streams. */
  get watches(): number {
    return this.watchers.size;
  }

  put(key: Uint8Array, value: Uint8Array): void {
    this.revision++;
    const kv = mvccpb.KeyValue.create({ key, value, modRevision: this.revision });
    this.history.push(kv);
    for (const watcher of this.watchers) this.sendEvents(watcher, [kv]);
  }

  /** Ends all watch streams, like a server that stops. */
  failWatches(): void {
    for (const { call } of this.watchers) call.fail(GrpcStatus.Unavailable, 'etcdserver: server stopped');
    this.watchers.clear();
  }

  private latest(): mvccpb.KeyValue[] {
    const byKey = new Map<string, mvccpb.KeyValue>();
    for (const kv of this.history) byKey.set(kv.key.join(), kv);
    return [...byKey.values()];
  }

  private header(): etcdserverpb.ResponseHeader {
    return ResponseHeader.create({ clusterId: 1n, memberId: 2n, revision: this.revision, raftTerm: 2 });
  }

  private serveWatch(call: StreamCall): void {
    let watcher: FakeWatcher | undefined;
    call.onMessage((bytes) => {
      const { createRequest, progressRequest } = WatchRequest.decode(copyBytes(bytes));
      const header = this.header();
      if (progressRequest !== undefined)
        call.write(WatchResponse.encode(WatchResponse.create({ header, watchId: -1 })));
      if (createRequest === undefined) return;
      if (this.isUserDeleted) {
        const rejection = { header, watchId: -1, created: true, canceled: true, cancelReason: 'permission denied' };
        call.write(WatchResponse.encode(WatchResponse.create(rejection)));
        return;
      }
      const { key, rangeEnd, startRevision } = createRequest;
      watcher = { call, key, rangeEnd };
      this.watchers.add(watcher);
      call.write(WatchResponse.encode(WatchResponse.create({ header, created: true })));
      const missed = this.history.filter((kv) => kv.modRevision >= startRevision);
      if (startRevision === 0) return;
      this.historyReads++;
      this.sendEvents(watcher, missed);
    });
    call.onCancel(() => {
      if (watcher !== undefined) this.watchers.delete(watcher);
    });
  }

  private sendEvents(watcher: FakeWatcher, kvs: readonly mvccpb.KeyValue[]): void {
    const events = kvs.filter((kv) => covers(watcher, kv.key)).map((kv) => mvccpb.Event.create({ kv }));
    while (events.length > 0) {
      const part = events.splice(0, this.eventsMax);
      const fragment = this.fragments !== undefined && events.length > 0;
      watcher.call.write(WatchResponse.encode(WatchResponse.create({ header: this.header(), events: part, fragment })));
      if (this.fragments !== 'fails') continue;
      this.fragments = 'whole';
      this.failWatches();
      return;
    }
  }
}

/** Returns the fake server as the upstream of a proxy. */
export function upstreamOf({ server }: FakeEtcd): Upstream {
  return {
    unary: (path, request, options, callback) => {
      server.local.unary(path, request, options).then(
        (response) => callback(0, '', response),
        (error: { code: number; message: string }) => callback(error.code, error.message, null),
      );
      return { cancel: () => {} };
    },
    stream: (path, options) => server.local.stream(path, options),
  };
}
