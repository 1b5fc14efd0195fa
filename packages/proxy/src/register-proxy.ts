import { type AnyMethod, services } from '@quorate/api';
import type { Clock } from '@quorate/base';
import type { GrpcServer } from '@quorate/transport';
import { registerAuth } from './auth-service.ts';
import { CallerMetadata } from './caller-metadata.ts';
import { type ProxyAddress, registerCluster } from './cluster-service.ts';
import { registerConcurrency } from './concurrency-service.ts';
import { forwardStream, forwardUnary, type ProxyContext } from './forwarding.ts';
import { registerKeyValue } from './kv-service.ts';
import { registerLease } from './lease-service.ts';
import { Namespace } from './namespace.ts';
import type { OrderedUpstream } from './ordered-upstream.ts';
import { RangeCache } from './range-cache.ts';
import type { Upstream } from './upstream.ts';
import { WatchPool } from './watch/watch-pool.ts';
import { registerWatch } from './watch/watch-service.ts';

export interface ProxyDeps {
  readonly upstream: Upstream;
  readonly clock: Clock;
  /** The same servers with ordered reads, for the KV service. */
  readonly ordered?: OrderedUpstream;
}

export interface ProxyOptions {
  /** All keys get this prefix. It is empty if there is none. */
  readonly namespace: Uint8Array;
  /** Returns the proxies for the member list. If there are none, clients see the servers. */
  readonly proxies: () => readonly ProxyAddress[];
}

/** Returns statistics of a proxy. */
export interface ProxyState {
  /** Returns the number of watches at the servers. Several watchers may share one. */
  watches(): number;
  cachedRanges(): number;
}

/** Serves the complete v3 API on a gRPC server, with the servers of `upstream`. */
export function registerProxy(server: GrpcServer, deps: ProxyDeps, options: ProxyOptions): ProxyState {
  const { upstream, clock, ordered } = deps;
  const cache = new RangeCache();
  const namespace = new Namespace(options.namespace);
  const context = contextOf(deps);
  const keyValues = { ...context, namespace, cache, isOrdered: false };
  const pool = new WatchPool({ upstream, clock, namespace });
  registerKeyValue(server, ordered === undefined ? keyValues : { ...keyValues, upstream: ordered, isOrdered: true });
  registerWatch(server, pool);
  registerAuth(server, keyValues);
  registerLease(server, keyValues);
  registerCluster(server, context, options.proxies);
  registerConcurrency(server, keyValues);
  forwardMethods(server, deps, Object.values(services.Maintenance.methods));
  return { watches: () => pool.size, cachedRanges: () => cache.size };
}

/** Forwards the calls of these methods without changes. */
export function forwardMethods(server: GrpcServer, deps: ProxyDeps, methods: readonly AnyMethod[]): void {
  const context = contextOf(deps);
  for (const method of methods) {
    if (method.serverStreaming || method.clientStreaming) forwardStream(server, context, method);
    else forwardUnary(server, context, method.path);
  }
}

function contextOf({ upstream, clock }: ProxyDeps): ProxyContext {
  return { upstream, callers: new CallerMetadata(), nowMs: () => clock.nowMs() };
}
