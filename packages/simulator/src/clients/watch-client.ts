import { etcdserverpb, services } from '@quorate/api';
import { nextBelow, type Random, utf8ToBytes } from '@quorate/base';
import { chance, exponential, pick } from '@quorate/simulated-io';
import type { WatchRecord } from '../history/history.ts';
import { allKeys, keyPrefix, keyPrefixEnd } from '../key-space.ts';
import type { SimulatedNode } from '../member/simulated-node.ts';
import type { ClientDeps } from './client-deps.ts';
import { ClientStream, type StreamHandlers } from './client-stream.ts';

export interface WatchClientDeps extends ClientDeps<WatchRecord> {
  readonly nextId: () => number;
}

/** An open watch with what it has received. */
interface OpenWatch {
  readonly record: { -readonly [Field in keyof WatchRecord]: WatchRecord[Field] };
  readonly responses: { readonly atMs: number; readonly message: etcdserverpb.WatchResponse }[];
  readonly stream: ClientStream<etcdserverpb.WatchRequest, etcdserverpb.WatchResponse>;
}

/** The mean times before a client cancels its watch and before it requests progress. */
const watchMs = 2_000;
const progressMs = 300;
const retryMs = 100;
/** The probability that a client stops reading after a message, and the mean time that it does. */
const slowRate = 0.03;
const slowMs = 800;
/** The mean delay before a client opens a new watch after a cancellation. */
const reopenMs = 50;

const { WatchCreateRequest, WatchRequest } = etcdserverpb;

/** Watches keys. When a stream ends, the client resumes the watch at any member. */
export class WatchClient {
  private readonly deps: WatchClientDeps;
  private readonly number: number;
  private readonly name: string;
  private current: OpenWatch | undefined;
  private isStopped = false;
  private keepsWatch = false;

  constructor(deps: WatchClientDeps, number: number) {
    this.deps = deps;
    this.number = number;
    this.name = `w${number}`;
  }

  start(): void {
    this.open(drawWatchRequest(this.deps.random, 0));
  }

  /** From now on the client keeps its watch open. */
  keepWatchOpen(): void {
    this.keepsWatch = true;
  }

  /** Stops the client. Its open watch must have received all events up to this revision. */
  stop(completeRevision: number): void {
    this.isStopped = true;
    const { current } = this;
    if (current === undefined) return;
    current.record.completeTo = completeRevision;
    this.close(current);
    current.stream.cancel();
  }

  /**
   * Returns whether the open watch has received all events up to this revision. A watch with a later start revision
   * receives no progress notice, so it counts as complete.
   */
  hasReceived(revision: number): boolean {
    const { current } = this;
    const last = current?.responses.at(-1)?.message;
    if (current === undefined || last === undefined) return false;
    return completeRevisionOf(last) >= revision || current.record.request.startRevision > revision;
  }

  requestProgress(): void {
    this.current?.stream.send(WatchRequest.create({ progressRequest: etcdserverpb.WatchProgressRequest.create({}) }));
  }

  private open(request: etcdserverpb.WatchCreateRequest): void {
    const { rpc, random, nodes } = this.deps;
    const node = pick(random, nodes);
    void rpc.tokenAt(node).then((token) => {
      if (token === undefined && rpc.login !== undefined) this.runAfter(retryMs, () => this.open(request));
      else if (!this.isStopped) this.openAt(node, request, token);
    });
  }

  private openAt(node: SimulatedNode, request: etcdserverpb.WatchCreateRequest, token: string | undefined): void {
    const { network, nextId, rpc } = this.deps;
    const { scheduler } = network;
    const responses: OpenWatch['responses'] = [];
    const handlers: StreamHandlers<etcdserverpb.WatchResponse> = {
      message: (message) => {
        // The stream stays open, and no other call would detect that the member rejects its token.
        if (message.canceled && message.compactRevision === 0) rpc.forgetToken(node);
        this.receive(open, message);
      },
      end: (code, text) => {
        network.trace.add(this.name, `watch at ${node.name} ends: ${code} ${text}`);
        this.close(open);
        rpc.forgetToken(node);
        this.runAfter(retryMs, () => this.open(this.nextRequest(open)));
      },
    };
    const stream = new ClientStream(network, this.name, node, services.Watch.methods.Watch, handlers, token);
    const open: OpenWatch = {
      record: {
        id: nextId(),
        client: this.number,
        member: node.name,
        request,
        responses,
        invokedMs: scheduler.nowMs,
        completeTo: 0,
      },
      responses,
      stream,
    };
    this.current = open;
    network.trace.add(this.name, `watches at ${node.name} from ${request.startRevision}`);
    stream.send(WatchRequest.create({ createRequest: request }));
    this.scheduleProgressRequests(open);
    this.runAfter(watchMs, () => {
      if (this.current !== open || this.keepsWatch) return;
      this.close(open);
      stream.cancel();
      this.open(this.nextRequest(open));
    });
  }

  private scheduleProgressRequests(open: OpenWatch): void {
    this.runAfter(progressMs, () => {
      if (this.current !== open) return;
      this.requestProgress();
      this.scheduleProgressRequests(open);
    });
  }

  private receive(open: OpenWatch, message: etcdserverpb.WatchResponse): void {
    if (this.current !== open) return;
    const { trace, scheduler } = this.deps.network;
    open.responses.push({ atMs: scheduler.nowMs, message });
    const { header, events, canceled, compactRevision } = message;
    trace.add(this.name, `revision ${header?.revision} events ${events.length}${canceled ? ' canceled' : ''}`);
    if (chance(this.deps.random, slowRate)) open.stream.pauseReading(exponential(this.deps.random, slowMs));
    if (!canceled) return;
    this.close(open);
    open.stream.cancel();
    const next = compactRevision > 0 ? drawWatchRequest(this.deps.random, compactRevision + 1) : this.nextRequest(open);
    this.runAfter(reopenMs, () => this.open(next));
  }

  /** Returns the next watch of the client: it resumes after the last received revision, or is a new one. */
  private nextRequest({ responses, record }: OpenWatch): etcdserverpb.WatchCreateRequest {
    const { random } = this.deps;
    const resumesAfter = this.number % 2 === 0 ? completeHeaderOf : completeRevisionOf;
    let complete = 0;
    for (const { message } of responses) complete = Math.max(complete, resumesAfter(message));
    if (complete === 0 || chance(random, 0.2))
      return chance(random, 0.5) ? drawWatchRequest(random, complete) : record.request;
    return WatchCreateRequest.create({ ...record.request, startRevision: complete + 1 });
  }

  private close(open: OpenWatch): void {
    if (this.current !== open) return;
    this.current = undefined;
    this.deps.record(open.record);
  }

  private runAfter(meanMs: number, action: () => void): void {
    const { network, random } = this.deps;
    network.scheduler.after(exponential(random, meanMs), () => {
      if (!this.isStopped) action();
    });
  }
}

export function drawWatchRequest(random: Random, startRevision: number): etcdserverpb.WatchCreateRequest {
  const isPrefix = chance(random, 0.7);
  return WatchCreateRequest.create({
    key: isPrefix ? keyPrefix : utf8ToBytes(pick(random, allKeys)),
    rangeEnd: isPrefix ? keyPrefixEnd : new Uint8Array(0),
    startRevision: chance(random, 0.1) ? startRevision + nextBelow(random, 40) : startRevision,
    prevKv: chance(random, 0.5),
    progressNotify: chance(random, 0.3),
    fragment: chance(random, 0.2),
    filters: chance(random, 0.1) ? [nextBelow(random, 2)] : [],
  });
}

/** Returns the revision up to which a response is complete for a client that trusts the header, like `etcd3`. */
function completeHeaderOf(response: etcdserverpb.WatchResponse): number {
  const { header, events, fragment } = response;
  return events.length > 0 && !fragment ? (header?.revision ?? 0) : completeRevisionOf(response);
}

/** Returns the revision up to which a response is complete, by the rules of clientv3. */
function completeRevisionOf({ header, created, canceled, events, fragment }: etcdserverpb.WatchResponse): number {
  const last = events.at(-1)?.kv?.modRevision;
  // A fragmented revision is complete only with its last fragment.
  if (last !== undefined) return fragment ? last - 1 : last;
  return created || canceled ? 0 : (header?.revision ?? 0);
}
