import type { Socket } from 'node:net';
import { allocateUnsafe, concatBytes, copyBytes, hasCode } from '@quorate/base';
import type { PeerExchange, PeerRequest, PeerResponse } from '../peer-http.ts';
import type { ReadHeader } from '../protocol/headers.ts';
import { type ResponseEvents, ResponseParser } from '../protocol/response-parser.ts';
import { connectPeer, type PeerSocketOptions, type PeerTarget, peerTarget, requestHead } from './peer-target.ts';
import { watchProbeConnection } from './probe-connection.ts';
import { cancelled, unreachable } from './unreachable.ts';

/** Idle connections are closed before etcd closes them, which it does after 5 to 10 s. */
const idleMs = 4_000;
/** The connection of the probes must outlast their interval. */
const probeIdleMs = 8_000;

/** The maximum size of a response that is read completely. */
export const responseBytesMax = 16 * 1024 * 1024;

/** All connections read into this buffer, because each part is processed before the next one arrives. */
const readBuffer = allocateUnsafe(64 * 1024);

/**
 * Sends short requests to other members, one at a time on each connection, and uses the connections again. Node's HTTP
 * client would take several times as long for each request.
 */
export class RequestPool {
  private readonly options: PeerSocketOptions;
  private readonly connections = new Set<PooledConnection>();
  /** The idle connections by URL. The last one that became idle is used first. */
  private readonly idle = new Map<string, PooledConnection[]>();
  /** The idle connection of the fresh probes of each URL. */
  private readonly idleProbes = new Map<string, ProbeConnection>();

  constructor(options: PeerSocketOptions) {
    this.options = options;
  }

  close(): void {
    for (const connection of this.connections) connection.fail(cancelled());
  }

  /** @param fresh sends the request on a new connection, which is closed after the response unless it is a probe */
  request(request: PeerRequest, fresh = false): PeerExchange {
    const isRepeatable = request.method === 'GET' || request.isRepeatable === true;
    const isFreshProbe = fresh && request.isProbe === true;
    let cancel = (): void => {};
    const reply = new Promise<PeerResponse>((resolve, reject) => {
      const target = peerTarget(request.url);
      const send = (idle: PooledConnection | undefined): void => {
        const connection =
          idle ?? (isFreshProbe ? this.openForProbes(request.url, target) : this.open(request.url, target, fresh));
        const exchange: Exchange = {
          resolve,
          reject: (error, isStale) => {
            // The other end may have closed the idle connection just before the request arrived. But it may also have
            // handled the request.
            if (isStale && idle !== undefined && isRepeatable) send(undefined);
            else reject(unreachable(error));
          },
        };
        cancel = () => connection.cancel(exchange);
        connection.send(requestHead(target, request), request.body, exchange);
      };
      if (isFreshProbe) send(this.takeProbeConnection(request.url));
      else send(fresh ? undefined : this.idle.get(request.url)?.pop());
    });
    return { reply, cancel: () => cancel() };
  }

  private open(url: string, target: PeerTarget, fresh: boolean): PooledConnection {
    const connection: PooledConnection = new PooledConnection(target, this.options, idleMs, {
      idle: () => {
        const idle = this.idle.get(url);
        if (fresh) connection.fail(cancelled());
        else if (idle === undefined) this.idle.set(url, [connection]);
        else idle.push(connection);
      },
      closed: () => {
        this.connections.delete(connection);
        const idle = this.idle.get(url)?.filter((other) => other !== connection) ?? [];
        if (idle.length > 0) this.idle.set(url, idle);
        else this.idle.delete(url);
      },
    });
    this.connections.add(connection);
    return connection;
  }

  private openForProbes(url: string, target: PeerTarget): PooledConnection {
    const connection: PooledConnection = new PooledConnection(target, this.options, probeIdleMs, {
      idle: () => this.idleProbes.set(url, { connection, isReusable }),
      closed: () => {
        this.connections.delete(connection);
        if (this.idleProbes.get(url)?.connection === connection) this.idleProbes.delete(url);
      },
    });
    const isReusable = watchProbeConnection(connection.socket, target, this.options);
    this.connections.add(connection);
    return connection;
  }

  private takeProbeConnection(url: string): PooledConnection | undefined {
    const idle = this.idleProbes.get(url);
    this.idleProbes.delete(url);
    if (idle?.isReusable()) return idle.connection;
    idle?.connection.fail(cancelled());
    return undefined;
  }
}

interface ProbeConnection {
  readonly connection: PooledConnection;
  isReusable(): boolean;
}

interface Exchange {
  resolve(response: PeerResponse): void;
  /** `isStale` is true if the connection was lost before a part of the response arrived. */
  reject(error: Error, isStale: boolean): void;
}

interface PooledConnectionEvents {
  idle(): void;
  closed(): void;
}

class PooledConnection implements ResponseEvents {
  readonly socket: Socket;
  private readonly events: PooledConnectionEvents;
  private isOver = false;
  /** The active request, and what has arrived of its response. */
  private exchange: Exchange | undefined;
  private parser = new ResponseParser(this);
  private hasResponse = false;
  private status = 0;
  private header: ReadHeader = () => undefined;
  private chunks: Uint8Array[] = [];
  private length = 0;

  constructor(target: PeerTarget, options: PeerSocketOptions, idleTimeoutMs: number, events: PooledConnectionEvents) {
    this.events = events;
    const onread = { buffer: readBuffer, callback: (length: number) => this.read(readBuffer.subarray(0, length)) };
    const lost = (error: Error) => this.fail(error, !this.hasResponse);
    this.socket = connectPeer(target, onread, options, lost);
    this.socket.on('error', lost);
    this.socket.on('close', () => {
      if (this.hasResponse && this.parser.mayEnd) this.end();
      lost(new Error('the connection was closed'));
    });
    this.socket.setTimeout(idleTimeoutMs, () => {
      if (this.exchange === undefined) this.fail(cancelled());
    });
  }

  send(head: string, body: Uint8Array | undefined, exchange: Exchange): void {
    this.exchange = exchange;
    this.parser = new ResponseParser(this);
    this.hasResponse = false;
    this.chunks = [];
    this.length = 0;
    const { socket } = this;
    socket.cork();
    socket.write(head, 'latin1');
    if (body !== undefined) socket.write(body);
    socket.uncork();
  }

  /** Cancels the request, unless it has ended. */
  cancel(exchange: Exchange): void {
    if (this.exchange === exchange) this.fail(cancelled());
  }

  /** Closes the connection. The active request fails. */
  fail(error: Error, isStale = false): void {
    if (this.isOver) return;
    this.isOver = true;
    this.socket.destroy();
    this.events.closed();
    const { exchange } = this;
    this.exchange = undefined;
    exchange?.reject(error, isStale);
  }

  private read(bytes: Uint8Array): boolean {
    this.hasResponse = true;
    try {
      if (this.exchange === undefined) this.fail(new Error('a response without a request'));
      else this.parser.parse(bytes);
    } catch (error) {
      if (!hasCode(error, 'peer/bad-message')) throw error;
      this.fail(error as Error);
    }
    return !this.isOver;
  }

  head(status: number, header: ReadHeader): void {
    this.status = status;
    this.header = header;
  }

  data(bytes: Uint8Array): void {
    if (this.isOver) return;
    this.length += bytes.length;
    if (this.length > responseBytesMax) this.fail(new Error(`response of more than ${responseBytesMax} bytes`));
    else this.chunks.push(copyBytes(bytes));
  }

  end(): void {
    const { exchange, status, header, chunks } = this;
    if (exchange === undefined) return;
    this.exchange = undefined;
    if (/\bclose\b/i.test(header('connection') ?? '')) this.fail(cancelled());
    else if (!this.socket.destroyed) this.events.idle();
    exchange.resolve({ status, header, body: chunks.length === 1 ? (chunks[0] as Uint8Array) : concatBytes(chunks) });
  }
}
