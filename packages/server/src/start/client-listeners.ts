import { rmSync } from 'node:fs';
import type { Server } from 'node:net';
import type { Server as TlsServer } from 'node:tls';
import { addressText, type Clock, CodedError, type Logger, type Refusals } from '@quorate/base';
import type { HttpHandler } from '@quorate/gateway';
import { isSecure, type MemberUrl } from '@quorate/text-formats';
import { guardServer, type TlsMaterial } from '@quorate/tls/node';
import { createGrpcServer, type GrpcServer } from '@quorate/transport';
import {
  feedingServer,
  type IdleConnections,
  type ListenAddress,
  type ListenOptions,
  silentConnections,
  splitTls,
} from '@quorate/transport/node';
import type { MemberConfig } from '../config/config.ts';
import type { MemoryBudget } from '../config/memory-budget.ts';
import { createHttp1Server, type Http1Server } from './http/http1-server.ts';
import { http2Handler } from './http/http2-handler.ts';
import { PageGuard } from './http/page-guard.ts';
import type { MessageLimits } from './http/web-socket.ts';
import { PendingListener } from './pending-listener.ts';

export interface ClientListenerDeps {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly refusals?: Refusals;
  /** It is undefined if no address uses TLS. */
  readonly tls: TlsMaterial | undefined;
  /** Each listener accepts up to this number of connections, and closes further ones immediately. */
  readonly connectionsMax: number;
  readonly memory: Pick<MemoryBudget, 'headerBytes' | 'tlsConnections' | 'tlsWriteBytes'>;
}

type Traffic = 'grpc+http' | 'grpc' | 'http' | 'metrics';

/** All addresses together keep up to this number of idle HTTP/1 connections. */
const idleHttpConnectionsMax = 4096;

interface BoundAddress {
  /**
   * An address has one URL, or a plain and a secure one. The first byte of a connection then tells whether it uses TLS.
   */
  readonly urls: readonly MemberUrl[];
  readonly traffic: Traffic;
  readonly listener: PendingListener;
}

interface HttpEndpoint {
  readonly handler: HttpHandler;
  readonly http: Http1Server;
}

/** Listens for clients. The addresses are bound before the member can serve, and early connections wait, as in etcd. */
export class ClientListeners {
  private readonly deps: ClientListenerDeps;
  private readonly guard: PageGuard;
  private readonly tlsWriteMemory: ListenOptions['tlsWriteMemory'];
  private readonly bound: BoundAddress[] = [];
  private readonly http: Http1Server[] = [];
  private readonly silent: IdleConnections;
  /** Handles the HTTP/2 connections of addresses that do not serve gRPC. It has no methods. */
  private readonly emptyGrpcServer: GrpcServer;
  /** Clients can use these URLs. The URLs contain the ports that were actually bound. */
  readonly urls: string[] = [];

  private constructor(deps: ClientListenerDeps, config: MemberConfig) {
    this.deps = deps;
    this.guard = new PageGuard(deps, config);
    this.tlsWriteMemory = { freeBytes: deps.memory.tlsWriteBytes };
    this.silent = silentConnections(deps.refusals);
    const headBytes = deps.memory.headerBytes;
    this.emptyGrpcServer = createGrpcServer(deps, {
      limits: { headerListBytesMax: headBytes, headerBlockBytesMax: headBytes },
    });
  }

  /** Binds all addresses for clients. If one cannot be bound, it closes the others. @throws CodedError config/start */
  static async open(deps: ClientListenerDeps, config: MemberConfig): Promise<ClientListeners> {
    const { listenClientUrls, listenClientHttpUrls } = config;
    deps.logger.info('configuring client listeners', {
      'listen-client-urls': listenClientUrls.map(({ href }) => href),
    });
    checkClientAddresses(config);
    const listeners = new ClientListeners(deps, config);
    const traffic: Traffic = listenClientHttpUrls.length > 0 ? 'grpc' : 'grpc+http';
    const siblings = [...listenClientUrls, ...listenClientHttpUrls];
    try {
      for (const urls of groupByAddress(listenClientUrls)) {
        const { listener } = await listeners.bind(urls, traffic, siblings);
        listeners.urls.push(...urls.map((url) => boundUrl(url, listener)));
      }
      for (const urls of groupByAddress(listenClientHttpUrls)) await listeners.bind(urls, 'http', siblings);
      return listeners;
    } catch (error) {
      await listeners.close();
      throw error;
    }
  }

  private async bind(
    urls: readonly MemberUrl[],
    traffic: Traffic,
    siblings: readonly MemberUrl[],
  ): Promise<BoundAddress> {
    const [url] = urls as [MemberUrl];
    // The socket file of a member that was killed still exists, and binding would fail.
    if (isUnix(url)) rmSync(url.host, { force: true });
    const { logger, refusals } = this.deps;
    const connectionsMax = this.connectionsMax(urls.some(isSecure));
    const listener = await PendingListener.bind(addressOf(url), { connectionsMax }, refusals, siblings.map(addressOf));
    // Without a listener for this event the process would end.
    listener.onError((error) => logger.warn('failed to accept a connection', { error: error.message }));
    const address = { urls, traffic, listener };
    this.bound.push(address);
    return address;
  }

  private connectionsMax(hasTls: boolean): number {
    const { connectionsMax, memory } = this.deps;
    return hasTls ? Math.min(connectionsMax, memory.tlsConnections) : connectionsMax;
  }

  /** Serves metrics and health on separate addresses, even before the member knows a leader. */
  async serveMetrics(urls: readonly MemberUrl[], handler: HttpHandler): Promise<void> {
    if (urls.length === 0) return;
    const http = this.makeHttpServer(handler);
    for (const shared of groupByAddress(urls)) {
      const address = await this.bind(shared, 'metrics', urls);
      this.serveOn(address, this.emptyGrpcServer, { handler, http });
      for (const url of shared) this.deps.logger.info('serving metrics', { address: boundUrl(url, address.listener) });
    }
  }

  /** Starts to serve clients, first those that are waiting. */
  serve(grpc: GrpcServer, handler: HttpHandler): void {
    const { logger } = this.deps;
    // Without a limit, counting would only take time.
    const { responseMemory: memory, slices } = grpc;
    const http = this.makeHttpServer(
      handler,
      Number.isFinite(memory.limits.fullBytes) ? { memory, slices } : undefined,
    );
    for (const address of this.bound) {
      const { urls, traffic, listener } = address;
      if (traffic === 'metrics') continue;
      logger.info('ready to serve client requests');
      this.serveOn(
        address,
        traffic === 'http' ? this.emptyGrpcServer : grpc,
        traffic === 'grpc' ? undefined : { handler, http },
      );
      for (const url of urls) {
        const message = isSecure(url)
          ? 'serving client traffic securely'
          : 'serving client traffic insecurely; this is strongly discouraged!';
        logger.info(message, { traffic, address: boundUrl(url, listener).replace(/^[a-z]+:\/\//, '') });
      }
    }
  }

  private makeHttpServer(handler: HttpHandler, messages?: MessageLimits): Http1Server {
    // The other connections are free for gRPC.
    const idleMax = Math.min(idleHttpConnectionsMax, Math.ceil(this.connectionsMax(this.deps.tls !== undefined) / 2));
    const { refusals } = this.deps;
    const limits = { idleConnectionsMax: idleMax, headBytesMax: this.deps.memory.headerBytes, messages, refusals };
    const http = createHttp1Server(handler, this.guard, limits);
    this.http.push(http);
    return http;
  }

  private serveOn({ urls, listener }: BoundAddress, grpc: GrpcServer, httpEndpoint: HttpEndpoint | undefined): void {
    const [first, second] = urls.map((url) => this.makeServer(isSecure(url), grpc, httpEndpoint)) as [Server, Server?];
    if (second === undefined) listener.serve(first, urls.every(isSecure));
    else listener.serve(splitTls(first, second, this.silent), false);
  }

  /** Without TLS only gRPC uses HTTP/2, because browsers and curl then use HTTP/1. */
  private makeServer(secure: boolean, grpc: GrpcServer, httpEndpoint: HttpEndpoint | undefined): Server {
    const { logger, refusals } = this.deps;
    const material = secure ? this.deps.tls : undefined;
    const options: ListenOptions = {
      silent: this.silent,
      tlsWriteMemory: this.tlsWriteMemory,
      ...(material === undefined ? {} : { tls: material.serverOptions }),
      ...(httpEndpoint === undefined ? {} : { httpServer: httpEndpoint.http.server }),
      ...(httpEndpoint === undefined || material === undefined
        ? {}
        : { onHttpRequest: http2Handler(this.guard.before(httpEndpoint.handler)) }),
    };
    const server = feedingServer(grpc, options);
    if (material !== undefined) guardServer(server as TlsServer, material, { logger, refusals, endpoint: 'client' });
    return server;
  }

  /** Stops accepting connections and HTTP requests. Active requests continue. */
  async stopAccepting(): Promise<void> {
    for (const { listener } of this.bound) await listener.close();
    this.silent.closeAll();
    for (const http of this.http) http.finish();
  }

  /** Closes the listeners and all HTTP connections. */
  async close(): Promise<void> {
    await this.stopAccepting();
    for (const http of this.http) http.close();
    this.emptyGrpcServer.close();
  }
}

/** @throws CodedError config/start */
export function checkClientAddresses({ listenClientUrls, listenClientHttpUrls }: MemberConfig): void {
  const shared = listenClientHttpUrls.find((url) => listenClientUrls.some((other) => isSameAddress(url, other)));
  if (shared === undefined) return;
  const text = 'cannot bind both --listen-client-urls and --listen-client-http-urls on the same url';
  throw new CodedError('config/start', `${text} ${shared.href}`);
}

/** Returns the addresses that these URLs bind. */
export const addressesOf = (urls: readonly MemberUrl[]): ListenAddress[] =>
  groupByAddress(urls).map(([url]) => addressOf(url as MemberUrl));

function isUnix(url: MemberUrl): boolean {
  return url.scheme === 'unix' || url.scheme === 'unixs';
}

/**
 * Groups URLs by address: one URL, or a plain and a secure one in this order. A URL that is listed twice counts once,
 * as in etcd.
 */
function groupByAddress(urls: readonly MemberUrl[]): MemberUrl[][] {
  const groups: MemberUrl[][] = [];
  for (const url of new Map(urls.map((one) => [one.href, one])).values()) {
    const shared = groups.find(([other]) => other !== undefined && isSameAddress(url, other));
    if (shared === undefined) groups.push([url]);
    else if (shared.some((other) => isSecure(other) === isSecure(url))) continue;
    else if (isSecure(url)) shared.push(url);
    else shared.unshift(url);
  }
  return groups;
}

/** Two URLs with port 0 have different addresses, because each gets a free port. */
function isSameAddress(a: MemberUrl, b: MemberUrl): boolean {
  return isUnix(a) === isUnix(b) && a.host === b.host && a.port === b.port && (isUnix(a) || a.port !== 0);
}

export function addressOf(url: MemberUrl): ListenAddress {
  return isUnix(url) ? { path: url.host } : { host: url.host, port: url.port };
}

function boundUrl(url: MemberUrl, listener: PendingListener): string {
  if (url.port !== 0 || isUnix(url)) return url.href;
  return `${url.scheme}://${addressText(url.host, listener.port)}`;
}
