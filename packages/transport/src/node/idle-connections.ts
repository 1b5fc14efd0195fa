import type { Socket } from 'node:net';
import { performance } from 'node:perf_hooks';
import type { Refusals } from '@quorate/base';
import { addressOrUnix } from './net-byte-stream.ts';

/**
 * A connection is not closed before it has been idle for this time, even if there are too many. When thousands of
 * clients connect at once, for example after a restart, the server accepts them faster than it reads their requests.
 */
const keptMsDefault = 10_000;

/**
 * The connections of an HTTP/1 server that have no active request. They may stay open forever, as in etcd, since a
 * proxy with a connection pool treats a closed connection as a failure. If there are too many, those that have been
 * idle for the longest time are closed.
 */
export class IdleConnections {
  private readonly max: number;
  private readonly keptMs: number;
  private readonly refusals: Refusals | undefined;
  /** The time since which each connection is idle. The one that has been idle for the longest time comes first. */
  private readonly idle = new Map<Socket, number>();
  /** The number of active requests of each other connection. */
  private readonly requests = new WeakMap<Socket, number>();

  constructor(max: number, keptMs: number = keptMsDefault, refusals?: Refusals) {
    this.refusals = refusals;
    this.max = max;
    this.keptMs = keptMs;
  }

  opened(socket: Socket): void {
    this.add(socket);
    socket.once('close', () => this.idle.delete(socket));
  }

  requestBegan(socket: Socket): void {
    this.idle.delete(socket);
    this.requests.set(socket, this.requestsOf(socket) + 1);
  }

  requestEnded(socket: Socket): void {
    const left = this.requestsOf(socket) - 1;
    this.requests.set(socket, left);
    if (left === 0 && !socket.destroyed) this.add(socket);
  }

  /** Returns all connections and forgets them. */
  takeAll(): Socket[] {
    const sockets = [...this.idle.keys()];
    this.idle.clear();
    return sockets;
  }

  closeAll(): void {
    for (const socket of this.idle.keys()) this.close(socket);
  }

  private requestsOf(socket: Socket): number {
    return this.requests.get(socket) ?? 0;
  }

  private add(socket: Socket): void {
    const nowMs = performance.now();
    this.idle.set(socket, nowMs);
    for (const [oldest, sinceMs] of this.idle) {
      if (this.idle.size <= this.max || nowMs - sinceMs < this.keptMs) return;
      this.refusals?.report('idle-connections', addressOrUnix(oldest.remoteAddress, oldest.remotePort));
      this.close(oldest);
    }
  }

  private close(socket: Socket): void {
    this.idle.delete(socket);
    socket.destroySoon();
  }
}

const silentConnectionsMax = 1024;

/**
 * Creates the list of connections that have not sent a byte yet. Proxies and browsers connect before they have a
 * request.
 */
export function silentConnections(refusals?: Refusals): IdleConnections {
  return new IdleConnections(silentConnectionsMax, keptMsDefault, refusals);
}
