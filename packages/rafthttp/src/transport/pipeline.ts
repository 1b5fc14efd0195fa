import { messageOf } from '@quorate/base';
import { type Message, MessageType } from '@quorate/raft';
import { encodeMessage } from '../codec/message-codec.ts';
import type { PeerExchange, PeerResponse } from '../peer-http.ts';
import { raftRequestHeaders } from '../protocol/headers.ts';
import { errorText } from '../protocol/responses.ts';
import type { Activity } from './activity.ts';
import type { PeerContext } from './peer-context.ts';
import type { UrlPicker } from './url-picker.ts';

/**
 * Sends messages by POST, a few at the same time. It is used while no stream is open, and for remotes, which have no
 * streams.
 */
export class Pipeline {
  private readonly context: PeerContext;
  private readonly id: bigint;
  private readonly activity: Activity;
  private readonly picker: UrlPicker;
  private readonly waiting: Message[] = [];
  private readonly inflight = new Set<PeerExchange>();
  private respondedMs = Number.NEGATIVE_INFINITY;
  private isStopped = false;

  constructor(context: PeerContext, id: bigint, activity: Activity, picker: UrlPicker) {
    this.context = context;
    this.id = id;
    this.activity = activity;
    this.picker = picker;
  }

  /** Sends or queues a message. Returns false if the queue is full. */
  trySend(message: Message): boolean {
    const outdated = this.waiting.findLastIndex((earlier) => supersedes(message, earlier));
    // Appends keep their order. Any other message keeps the place in the queue, or it might never reach the front.
    if (outdated >= 0 && message.type !== MessageType.MsgApp) {
      this.waiting[outdated] = message;
      return true;
    }
    if (outdated >= 0) this.waiting.splice(outdated, 1);
    if (this.waiting.length >= this.context.limits.pipelineQueueMax) return false;
    this.waiting.push(message);
    this.postWaiting();
    return true;
  }

  stop(): void {
    this.isStopped = true;
    this.waiting.length = 0;
    for (const exchange of this.inflight) exchange.cancel();
    this.inflight.clear();
  }

  /** A peer that does not respond gets one POST at a time, because each one holds a connection of a proxy before it. */
  private postWaiting(): void {
    const { clock, limits } = this.context;
    // Each failed attempt to open a stream makes the peer inactive, although it may respond to every POST.
    const responds = this.activity.sinceMs !== undefined || clock.nowMs() - this.respondedMs < limits.stallMs;
    const workers = responds ? limits.pipelineWorkers : 1;
    for (const message of this.waiting.splice(0, Math.max(0, workers - this.inflight.size))) this.post(message);
  }

  private post(message: Message): void {
    const { dialer, local } = this.context;
    const url = this.picker.pick();
    const body = encodeMessage(message);
    const headers = { ...raftRequestHeaders(local), 'Content-Type': 'application/protobuf' };
    // The request is not repeatable: a leader would append a forwarded proposal twice.
    const exchange = dialer.request({ method: 'POST', url, path: '/raft', headers, body });
    this.inflight.add(exchange);
    exchange.reply.then(
      (reply) => this.onEnd(exchange, url, body.length, failureOf(this.context, this.id, reply)),
      (error: unknown) => this.onEnd(exchange, url, body.length, messageOf(error)),
    );
  }

  private onEnd(exchange: PeerExchange, url: string, bytes: number, failure: string | undefined): void {
    if (this.isStopped) return;
    this.inflight.delete(exchange);
    const { metrics, reports } = this.context;
    if (failure === undefined) {
      this.respondedMs = this.context.clock.nowMs();
      this.activity.activate();
      metrics.sentBytes(this.id).add(bytes);
    } else {
      this.picker.onFailure(url);
      this.activity.requestFailed('write', 'pipeline', failure);
      metrics.sentFailures(this.id).add(1);
      reports.reportUnreachable(this.id);
    }
    this.postWaiting();
  }
}

/**
 * Tells whether a message says all that an earlier one says. Each POST costs a request, so a queue of heartbeats and
 * acknowledgements would delay the entries.
 */
function supersedes(later: Message, earlier: Message): boolean {
  if (later.type !== earlier.type || later.term !== earlier.term) return false;
  switch (later.type) {
    // The confirmation of a read also confirms all earlier reads.
    case MessageType.MsgHeartbeat:
    case MessageType.MsgHeartbeatResp:
      return later.context.length > 0 || earlier.context.length === 0;
    case MessageType.MsgApp:
      return earlier.entries.length === 0;
    case MessageType.MsgAppResp:
      return !later.reject && !earlier.reject && later.index >= earlier.index;
    default:
      return false;
  }
}

/**
 * Returns the reason why a POST has failed, or undefined if it was successful. Reports it if the peer says that this
 * member was removed.
 */
export function failureOf(context: PeerContext, id: bigint, reply: PeerResponse): string | undefined {
  const text = errorText(reply.body);
  switch (reply.status) {
    case 204:
      return undefined;
    case 403:
      context.onRemoved();
      return 'the member has been permanently removed from the cluster';
    case 412:
      context.warnings.warn(`${id} ${text}`, 'request sent was ignored by peer', { 'remote-peer-id': id, error: text });
      return text;
    default:
      context.onRejected((name) => reply.header(name));
      return `unexpected http status ${reply.status}: ${text}`;
  }
}
