import type { MetricsRegistry } from '@quorate/telemetry';

const counters: readonly (readonly [name: string, help: string])[] = [
  ['etcd_debugging_store_expires_total', 'Total number of expired keys.'],
  ['etcd_debugging_store_watch_requests_total', 'Total number of incoming watch requests (new or reestablished).'],
  ['etcd_grpc_proxy_events_coalescing_total', 'Total number of events coalescing'],
];

const gauges: readonly (readonly [name: string, help: string])[] = [
  ['etcd_debugging_store_watchers', 'Count of currently active watchers.'],
  // A slow watcher reads its events from the database, so there are no pending events.
  ['etcd_debugging_mvcc_pending_events_total', 'Total number of pending events to be sent.'],
  // The gRPC proxy is a separate process. etcd's server exposes these metrics nevertheless.
  ['etcd_grpc_proxy_cache_hits_total', 'Total number of cache hits'],
  ['etcd_grpc_proxy_cache_keys_total', 'Total number of keys/ranges cached'],
  ['etcd_grpc_proxy_cache_misses_total', 'Total number of cache misses'],
  ['etcd_grpc_proxy_watchers_coalescing_total', 'Total number of current watchers coalescing'],
];

/**
 * Registers metrics of etcd features that a Quorate member does not have: the v2 store, pending events and the gRPC
 * proxy. Dashboards and alerts that use them read 0.
 */
export function registerAbsentParts(metrics: MetricsRegistry): void {
  for (const [name, help] of counters) metrics.counter(name, help);
  for (const [name, help] of gauges) metrics.gauge(name, help);
}
