import { getNumberFromEnv, getStringFromEnv, parseKeyPairsIntoRecord } from '@opentelemetry/core';
import { detectResources, envDetector, type Resource, resourceFromAttributes } from '@opentelemetry/resources';
import {
  AlwaysOffSampler,
  ParentBasedSampler,
  TraceIdRatioBasedSampler,
  TracerProvider,
} from '@opentelemetry/sdk-trace';
import type { Clock, Logger, Metrics, Random } from '@quorate/base';
import type { RequestMetadata } from '@quorate/transport';
import type { TracingConfig } from '../../config/tracing-config.ts';
import { quorateVersion } from '../../version.ts';
import { CallSpans } from './call-spans.ts';
import { OtlpExporter } from './otlp-exporter.ts';
import { spanQueue } from './span-queue.ts';

export interface TracingDeps {
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
  readonly metrics: Metrics;
}

export interface Tracing {
  readonly spans: CallSpans;
  /** Sends the remaining spans, up to a time limit. */
  close(): Promise<void>;
}

/** A member that stops waits for the collector up to this time. */
const closeTimeoutMs = 5_000;

/**
 * Sets up tracing like etcd, with its flags and with OpenTelemetry's environment variables for batches, headers,
 * timeouts and resources. This module loads OpenTelemetry's libraries, so it is imported only if tracing is on.
 */
export function openTracing(deps: TracingDeps, config: TracingConfig): Tracing {
  const exporter = new OtlpExporter(deps, {
    address: config.address,
    headers: headersFromEnv(),
    timeoutMs: readExporterSetting('OTLP_TRACES_TIMEOUT', 'OTLP_TIMEOUT', getNumberFromEnv) ?? 10_000,
  });
  const ratio = config.samplesPerMillion / 1_000_000;
  const provider = new TracerProvider({
    resource: resourceOf(config),
    // The decision of the caller takes precedence for its own trace.
    sampler: new ParentBasedSampler({
      root: ratio === 0 ? new AlwaysOffSampler() : new TraceIdRatioBasedSampler(ratio),
    }),
    spanProcessors: [spanQueue(deps.metrics, exporter, batchingFromEnv())],
  });
  const { clock, logger } = deps;
  logger.info('distributed tracing setup enabled');
  return {
    spans: new CallSpans({ tracer: provider.getTracer('quorate', quorateVersion), clock }),
    close: () =>
      new Promise((resolve) => {
        const timer = clock.setTimer(closeTimeoutMs, () => {
          logger.warn('gave up sending the last spans', { after: `${closeTimeoutMs}ms` });
          exporter.shutdown().then(resolve, resolve);
        });
        const finish = () => {
          timer.cancel();
          resolve();
        };
        // The exporter has logged the spans that it could not send.
        provider.shutdown().then(finish, () => exporter.shutdown().then(finish, finish));
      }),
  };
}

function resourceOf({ serviceName, instanceId }: TracingConfig): Resource {
  const named = resourceFromAttributes({
    'service.name': serviceName,
    ...(instanceId === '' ? {} : { 'service.instance.id': instanceId }),
  });
  return detectResources({ detectors: [envDetector] }).merge(named);
}

function batchingFromEnv() {
  const delayMs = getNumberFromEnv('OTEL_BSP_SCHEDULE_DELAY');
  const timeoutMs = getNumberFromEnv('OTEL_BSP_EXPORT_TIMEOUT');
  const queueMax = getNumberFromEnv('OTEL_BSP_MAX_QUEUE_SIZE');
  const batchMax = getNumberFromEnv('OTEL_BSP_MAX_EXPORT_BATCH_SIZE');
  return {
    ...(delayMs === undefined ? {} : { scheduledDelayMillis: delayMs }),
    ...(timeoutMs === undefined ? {} : { exportTimeoutMillis: timeoutMs }),
    ...(queueMax === undefined ? {} : { maxQueueSize: queueMax }),
    ...(batchMax === undefined ? {} : { maxExportBatchSize: batchMax }),
  };
}

function headersFromEnv(): RequestMetadata {
  const pairs = parseKeyPairsIntoRecord(readExporterSetting('OTLP_TRACES_HEADERS', 'OTLP_HEADERS', getStringFromEnv));
  return Object.entries(pairs).map(([name, value]) => [name.toLowerCase(), value] as const);
}

/** Reads the variable for traces, or else the one for all kinds of data. */
function readExporterSetting<T>(own: string, common: string, read: (name: string) => T | undefined): T | undefined {
  return read(`OTEL_EXPORTER_${own}`) ?? read(`OTEL_EXPORTER_${common}`);
}
