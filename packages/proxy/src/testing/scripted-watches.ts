import { etcdserverpb, GrpcStatus, mvccpb } from '@quorate/api';
import { compareBytes } from '@quorate/base';
import type { StreamStatus } from '@quorate/transport';
import type { UpstreamStream } from '../upstream.ts';

const { ResponseHeader, WatchRequest, WatchResponse } = etcdserverpb;

/** The keys and values of all revisions. A revision can have several. */
export class History {
  readonly kvs: mvccpb.KeyValue[] = [];
  revision = 1;

  write(keys: readonly Uint8Array[]): void {
    this.revision++;
    for (const key of keys) {
      const value = Uint8Array.of(this.kvs.length >> 8, this.kvs.length);
      this.kvs.push(mvccpb.KeyValue.create({ key, value, modRevision: this.revision }));
    }
  }

  of(key: Uint8Array, fromRevision: number, toRevision = this.revision): mvccpb.KeyValue[] {
    return this.kvs.filter(
      (kv) => compareBytes(kv.key, key) === 0 && kv.modRevision >= fromRevision && kv.modRevision <= toRevision,
    );
  }
}

/** A watch of one key at etcd. It sends a message only when the test calls `step`. */
export class ScriptedWatch implements UpstreamStream {
  isOpen = true;
  private readonly history: History;
  private request: etcdserverpb.WatchCreateRequest | undefined;
  /** It is undefined until the watch is created. */
  private nextRevision: number | undefined;
  /** The events that the fragments of a response still lack. */
  private unsent: mvccpb.KeyValue[] = [];
  private wantsProgress = false;
  private receive: (message: Uint8Array) => void = () => {};
  private ended: (status: StreamStatus) => void = () => {};

  constructor(history: History) {
    this.history = history;
  }

  /**
   * Sends the next message, with the events of at most this many revisions. As in etcd, its header has the current
   * revision, even if further events wait. Returns false if the watch has sent all events.
   */
  step(revisionsMax: number): boolean {
    const { request, history } = this;
    if (request === undefined || !this.isOpen) return false;
    if (this.nextRevision === undefined) {
      this.nextRevision = request.startRevision || history.revision + 1;
      return this.send({ created: true });
    }
    if (this.unsent.length === 0) {
      const first = history.of(request.key, this.nextRevision)[0]?.modRevision;
      if (first === undefined) return this.sendProgress(request);
      this.nextRevision = Math.min(first + revisionsMax, history.revision + 1);
      this.unsent = history.of(request.key, first, this.nextRevision - 1);
    }
    const events = this.unsent.splice(0, request.fragment ? 2 : Infinity).map((kv) => mvccpb.Event.create({ kv }));
    return this.send({ events, fragment: this.unsent.length > 0 });
  }

  fail(): void {
    if (!this.isOpen) return;
    this.isOpen = false;
    this.ended({ code: GrpcStatus.Unavailable, message: 'etcdserver: server stopped' } as StreamStatus);
  }

  write(message: Uint8Array): boolean {
    const { createRequest, progressRequest } = WatchRequest.decode(message);
    this.request ??= createRequest;
    this.wantsProgress ||= progressRequest !== undefined;
    return true;
  }

  onMessage(callback: (message: Uint8Array) => void): void {
    this.receive = callback;
  }

  onEnd(callback: (status: StreamStatus) => void): void {
    this.ended = callback;
  }

  cancel(): void {
    this.isOpen = false;
  }

  onDrain(): void {}
  end(): void {}
  pause(): void {}
  resume(): void {}

  private sendProgress({ startRevision, progressNotify }: etcdserverpb.WatchCreateRequest): false {
    if (startRevision > this.history.revision) return false;
    if (this.wantsProgress || progressNotify) this.send({ watchId: this.wantsProgress ? -1 : 0 });
    this.wantsProgress = false;
    return false;
  }

  private send(fields: Partial<etcdserverpb.WatchResponse>): true {
    const header = ResponseHeader.create({ revision: this.history.revision });
    this.receive(WatchResponse.encode(WatchResponse.create({ header, ...fields })));
    return true;
  }
}
