import { utf8ToBytes } from '@quorate/base';
import { GrpcStatus } from '../grpc/status.ts';
import { sendPing } from '../http2/frame-writer.ts';
import type { Http2Connection } from '../http2/http2-connection.ts';
import type { ServerCall } from './server-call.ts';
import type { ServerKeepalive } from './server-options.ts';

const keepalivePing = utf8ToBytes('keepaliv');

/** Ends the connection or the calls of a client that no longer answers, reads or sends. */
export class ConnectionTimeouts {
  private readonly connection: Http2Connection<ServerCall>;
  private readonly keepalive: ServerKeepalive;
  private pingSentMs = Number.POSITIVE_INFINITY;
  private nextReceiveCheckMs: number;

  constructor(connection: Http2Connection<ServerCall>, keepalive: ServerKeepalive) {
    this.connection = connection;
    this.keepalive = keepalive;
    this.nextReceiveCheckMs = connection.lastReadMs + connection.limits.unaryReceiveMs / 4;
  }

  check(nowMs: number): void {
    this.keepAlive(nowMs);
    this.checkCalls(nowMs);
  }

  onPingAck(): void {
    this.pingSentMs = Number.POSITIVE_INFINITY;
  }

  private keepAlive(nowMs: number): void {
    const { keepalive } = this;
    if (this.pingSentMs !== Number.POSITIVE_INFINITY) {
      if (this.connection.lastReadMs >= this.pingSentMs) this.pingSentMs = Number.POSITIVE_INFINITY;
      else if (nowMs - this.pingSentMs >= keepalive.timeoutMs) this.connection.destroy('keepalive ping not answered');
      return;
    }
    if (nowMs - this.connection.lastReadMs < keepalive.intervalMs) return;
    this.pingSentMs = nowMs;
    sendPing(this.connection.output, false, keepalivePing, 0);
    this.connection.scheduleFlush();
  }

  private checkCalls(nowMs: number): void {
    // A client may stop reading a watch for any time, and the handler limits what is queued for it. But a client always
    // reads some of its unary responses.
    if (
      this.connection.sender.queuedBytes > 0 &&
      nowMs - this.connection.sender.progressMs >= this.connection.limits.stallMs
    ) {
      this.connection.exceedLimit('unread-responses', 'responses are not read');
      return;
    }
    if (nowMs < this.nextReceiveCheckMs) return;
    this.nextReceiveCheckMs = nowMs + this.connection.limits.unaryReceiveMs / 4;
    // While parts of other messages arrive, a request may have to wait for its window.
    if (nowMs - this.connection.receiver.progressMs < this.connection.limits.unaryReceiveMs) return;
    for (const call of this.connection.streams.values()) {
      if (call.hasBackpressure || call.remoteClosed || nowMs - call.startedMs < this.connection.limits.unaryReceiveMs)
        continue;
      if (call.awaitsWindow) continue;
      this.connection.reportRefusal('unfinished-requests');
      call.fail(GrpcStatus.deadlineExceeded, 'request not received in time');
    }
  }
}
