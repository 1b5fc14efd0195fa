import { GrpcStatus, services } from '@quorate/api';
import { boundedText, type Counter, type Metrics } from '@quorate/base';
import type { CallObserver, GrpcType, Metadata } from '@quorate/transport';
import { executionBounds, requestHistogram } from './request-metrics.ts';

const rangePath = services.KV.methods.Range.path;
const handlingBounds = [0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10];
/** The limit of client versions with a counter of their own. Clients with other versions count as unknown. */
const versionsMax = 64;
/** A longer text is no version, and counts as unknown too. */
const versionLengthMax = 64;

/**
 * Measures the duration of calls: of all methods if `isExtensive`, otherwise only of ranges, which are never proposed.
 */
export function callObserver(
  metrics: Metrics,
  isExtensive: boolean,
): (path: string, type: GrpcType) => CallObserver | null {
  return (path, type) => {
    const observers: CallObserver[] = [];
    if (isExtensive) observers.push(handlingObserver(metrics, path, type));
    if (path === rangePath) observers.push(rangeObserver(metrics));
    const [first, ...others] = observers;
    if (first === undefined || others.length === 0) return first ?? null;
    return (tookMs, code) => {
      for (const observe of observers) observe(tookMs, code);
    };
  };
}

function handlingObserver(metrics: Metrics, path: string, type: GrpcType): CallObserver {
  const slash = path.lastIndexOf('/');
  const handling = metrics.histogram(
    'grpc_server_handling_seconds',
    'The time in seconds that the server takes to handle a gRPC call.',
    handlingBounds,
    { grpc_type: type, grpc_service: path.slice(1, slash), grpc_method: path.slice(slash + 1) },
  );
  return (tookMs) => handling.observe(tookMs / 1000);
}

/** Measures the whole call as the duration of the range, because the rest of the call takes little time. */
export function rangeObserver(metrics: Metrics): CallObserver {
  const make = (success: string) => [
    requestHistogram(metrics, 'Range', success),
    metrics.histogram(
      'etcd_server_range_duration_seconds',
      'The latency distributions of range called by the server.',
      executionBounds,
      { success },
    ),
  ];
  let succeeded: ReturnType<typeof make> | undefined;
  let failed: ReturnType<typeof make> | undefined;
  return (tookMs, code) => {
    if (code === GrpcStatus.OK) succeeded ??= make('true');
    else failed ??= make('false');
    for (const histogram of (code === GrpcStatus.OK ? succeeded : failed) ?? []) histogram.observe(tookMs / 1000);
  };
}

/** Counts calls by the version that the client reports. */
export function clientRequests(metrics: Metrics): (metadata: Metadata, isStream: boolean) => Counter {
  const counters = { unary: new Map<string, Counter>(), stream: new Map<string, Counter>() };
  const versions = new Set<string>(['unknown']);
  return (metadata, isStream) => {
    const type = isStream ? 'stream' : 'unary';
    const given = metadata.get('client-api-version') ?? 'unknown';
    const hasOwnCounter = given.length <= versionLengthMax && (versions.size < versionsMax || versions.has(given));
    let counter = counters[type].get(hasOwnCounter ? given : 'unknown');
    if (counter === undefined) {
      const version = hasOwnCounter ? boundedText(given, versionLengthMax) : 'unknown';
      const help = 'The total number of client requests per client version.';
      counter = metrics.counter('etcd_server_client_requests_total', help, { type, client_api_version: version });
      versions.add(version);
      counters[type].set(version, counter);
    }
    return counter;
  };
}
