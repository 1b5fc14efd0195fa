import { X509Certificate } from 'node:crypto';
import { readFile } from 'node:fs/promises';
import type { Server as HttpServer } from 'node:http';
import { join } from 'node:path';
import type { ConnectionOptions, Server as TlsServer } from 'node:tls';
import { etcdserverpb, services } from '@quorate/api';
import { type Logger, utf8ToBytes } from '@quorate/base';
import { NodeClock, NodeRandom, sharedResolver, sleep } from '@quorate/base/node';
import { Client } from '@quorate/client';
import { EndpointPool, OrderedUpstream, registerProxy } from '@quorate/proxy';
import { exportDroppedLines, MetricsRegistry } from '@quorate/telemetry';
import {
  guardServer,
  halfPairError,
  keyPairOptions,
  normalizeCertificates,
  problemOfPair,
  readSystemAuthorities,
  TlsMaterial,
  verifyServerOptions,
  withSelfSigned,
} from '@quorate/tls/node';
import { type ConnectionObserver, createGrpcServer, type GrpcServer } from '@quorate/transport';
import { bindServer, createGrpcClient, gunzip, gzip, type Listener, listen } from '@quorate/transport/node';
import { makeProfilePages, type ProfilePages } from 'quorate/parts';
import { findEndpoints, syncEndpoints } from './endpoints.ts';
import { makePages } from './pages.ts';
import type { ProxyConfig } from './proxy-flags.ts';
import { ProxyRegistry } from './registry.ts';

/** The proxy serves clients until it is stopped. */
export interface RunningProxy {
  /** It has the form `host:port`, with the bound port. */
  readonly address: string;
  stop(): Promise<void>;
}

const grpcExtraBytes = 512 * 1024;
const drainMs = 7_000;
const recoveryPauseMs = 1_000;
const { RangeRequest } = etcdserverpb;

/** Starts a proxy in this process. Resolves when it serves clients, and rejects if the configuration is invalid. */
export async function startProxy(config: ProxyConfig, logger: Logger): Promise<RunningProxy> {
  const clock = new NodeClock();
  const dialTls = await readDialTls(config);
  const clientTls = await openClientTls(config, logger);
  const endpoints = await findEndpoints(config, logger);
  const upstream = new EndpointPool((address) => openClient(address, config, dialTls, logger), endpoints);
  const metrics = new MetricsRegistry();
  exportDroppedLines(metrics, 'main', logger);
  const grpc = createGrpcServer({ clock, logger, metrics }, { ...serverSettings(config), gunzip, gzip });
  const registry = registryOf(config, endpoints, dialTls, logger);
  const ordered = config.isOrdered ? new OrderedUpstream(upstream, () => upstream.endpoints.length) : undefined;
  if (ordered !== undefined) await recoverOrder(ordered, logger);
  const own = [{ name: config.hostname, address: config.advertiseAddress }];
  registerProxy(
    grpc,
    { upstream, clock, ...(ordered === undefined ? {} : { ordered }) },
    {
      namespace: utf8ToBytes(config.namespace),
      proxies: () => registry?.proxies ?? own,
    },
  );
  const pagesOf = (profiles?: ProfilePages) =>
    makePages(
      { endpoints: () => upstream.endpoints, tls: dialTls, ownMetrics: () => metrics.expose(), profiles },
      config.pageRules,
    );
  const pages = pagesOf(config.servesProfiles ? makeProfilePages() : undefined);
  const listener = await open(config.listenAddress, grpc, pages, clientTls, logger);
  logger.info('listening for gRPC proxy client requests', { address: listener.address });
  const metricsServers = await openMetrics(config, pagesOf, logger);
  registry?.start();
  const sync = syncEndpoints(clock, upstream, logger, config.syncIntervalMs);
  logger.info('started gRPC proxy', { address: listener.address });
  return {
    address: listener.address,
    stop: async () => {
      sync?.stop();
      await registry?.stop();
      await listener.close();
      for (const server of [...metricsServers, pages]) {
        server.close();
        server.closeAllConnections();
      }
      await grpc.drain(drainMs);
      upstream.close();
    },
  };
}

function serverSettings(config: ProxyConfig) {
  return {
    limits: { streamsMax: config.streamsMax, messageBytesMax: config.requestBytesMax + grpcExtraBytes },
    keepalive: {
      minTimeMs: config.keepaliveMinTimeMs,
      intervalMs: config.keepaliveIntervalMs || Number.POSITIVE_INFINITY,
      timeoutMs: config.keepaliveTimeoutMs || Number.POSITIVE_INFINITY,
    },
  };
}

/** Opens the certificates for clients. Returns undefined without TLS. */
async function openClientTls(config: ProxyConfig, logger: Logger): Promise<TlsMaterial | undefined> {
  const { clientTls, selfSignedValidityYears: validityYears } = config;
  if (clientTls.certFile !== '' || clientTls.keyFile !== '') {
    return TlsMaterial.open(logger, { ...clientTls, autoTls: false });
  }
  if (!clientTls.autoTls) return undefined;
  const folder = join(config.dataDir, 'fixtures', 'proxy');
  const hosts = [hostAndPort(config.listenAddress).host];
  return TlsMaterial.open(logger, await withSelfSigned(logger, clientTls, { folder, hosts, validityYears }));
}

/** Waits for a linearizable read, so that no later read is older than what a proxy returned before its restart. */
async function recoverOrder(ordered: OrderedUpstream, logger: Logger): Promise<void> {
  logger.info('waiting for linearized read from cluster to recover ordering');
  const request = RangeRequest.encode(RangeRequest.create({ key: utf8ToBytes('_'), keysOnly: true }));
  for (;;) {
    const problem = await new Promise<string | undefined>((resolve) => {
      ordered.unary(services.KV.methods.Range.path, request, { metadata: [] }, (_code, message, response) =>
        resolve(response === null ? message : undefined),
      );
    });
    if (problem === undefined) return;
    logger.warn('ordering recovery failed, retrying in 1s', { error: problem });
    await sleep(recoveryPauseMs);
  }
}

/** Returns the TLS options for connections to the servers, if an endpoint begins with https or a TLS flag is set. */
async function readDialTls(config: ProxyConfig): Promise<ConnectionOptions | undefined> {
  const { certFile, keyFile, caFile, skipsVerification, isUpstreamSecure } = config;
  if (certFile === '' && caFile === '' && !skipsVerification && !isUpstreamSecure) return undefined;
  const halfPair = halfPairError(certFile, keyFile);
  if (halfPair !== undefined) throw halfPair;
  const [cert, key] = await Promise.all([certFile, keyFile].map((path) => (path === '' ? undefined : readFile(path))));
  const ca = caFile === '' ? await readSystemAuthorities() : await readFile(caFile);
  if (cert !== undefined && key !== undefined) {
    const problem = problemOfPair({ path: certFile, content: cert }, { path: keyFile, content: key });
    if (problem !== undefined) throw new Error(problem);
    refuseCommonName(certFile, cert);
  }
  return {
    ...keyPairOptions(cert, key),
    ...verifyServerOptions(ca),
    rejectUnauthorized: !skipsVerification,
  };
}

/** The servers would authenticate all clients of the proxy as the user with that name. */
function refuseCommonName(path: string, pem: Buffer): void {
  const [, name] = /(?:^|\n)CN=([^\n]*)/.exec(new X509Certificate(normalizeCertificates(pem)).subject) ?? [];
  if (name !== undefined && name !== '') throw new Error(`cert has non empty Common Name (${name}): ${path}`);
}

function openClient(
  address: string,
  config: ProxyConfig,
  tls: ConnectionOptions | undefined,
  logger: Logger,
  observer?: ConnectionObserver,
) {
  return createGrpcClient(
    { clock: new NodeClock(), random: new NodeRandom(), logger, ...(observer === undefined ? {} : { observer }) },
    {
      address,
      lookup: sharedResolver.lookup,
      keepaliveMs: config.dialKeepaliveMs || Number.POSITIVE_INFINITY,
      keepaliveTimeoutMs: config.dialKeepaliveTimeoutMs,
      keepaliveWithoutStream: config.dialWithoutStream,
      limits: { messageBytesMax: config.responseBytesMax },
      ...(tls === undefined ? {} : { tls }),
    },
  );
}

function registryOf(
  config: ProxyConfig,
  endpoints: readonly string[],
  tls: ConnectionOptions | undefined,
  logger: Logger,
): ProxyRegistry | undefined {
  const { resolverPrefix: prefix, resolverTtlSeconds: ttlSeconds, hostname: name, advertiseAddress: address } = config;
  if (prefix === '') return undefined;
  const client = new Client(
    {
      clock: new NodeClock(),
      random: new NodeRandom(),
      openChannel: (endpoint, observer) => openClient(endpoint, config, tls, logger, observer),
    },
    endpoints,
  );
  return new ProxyRegistry(client, logger, { prefix, ttlSeconds, name, address });
}

function hostAndPort(address: string): { host: string; port: number } {
  const colon = address.lastIndexOf(':');
  return { host: address.slice(0, colon).replace(/^\[(.*)\]$/, '$1'), port: Number(address.slice(colon + 1)) };
}

async function open(
  address: string,
  grpc: GrpcServer,
  httpServer: HttpServer,
  tls: TlsMaterial | undefined,
  logger: Logger,
): Promise<Listener> {
  const secure = tls === undefined ? {} : { tls: tls.serverOptions };
  const listener = await listen(grpc, { ...hostAndPort(address), httpServer, ...secure });
  if (tls !== undefined) guardServer(listener.server as TlsServer, tls, { logger, endpoint: 'client' });
  listener.server.on('error', (error) => logger.warn('failed to accept a connection', { error: error.message }));
  return listener;
}

/** Starts the listeners that serve only metrics and health, without TLS. */
async function openMetrics(config: ProxyConfig, pagesOf: () => HttpServer, logger: Logger): Promise<HttpServer[]> {
  const servers: HttpServer[] = [];
  for (const url of config.metricsUrls) {
    const [, address] = /^http:\/\/([^/]+)\/?$/.exec(url) ?? [];
    if (address === undefined) throw new Error(`metrics-addr must be of the form http://host:port, not "${url}"`);
    const server = pagesOf();
    // A URL escapes the percent sign before the zone of an IPv6 address.
    await bindServer(server, hostAndPort(address.replace('%25', '%')));
    server.on('error', (error) => logger.warn('failed to accept a connection', { error: error.message }));
    logger.info('gRPC proxy listening for metrics', { address });
    servers.push(server);
  }
  return servers;
}
