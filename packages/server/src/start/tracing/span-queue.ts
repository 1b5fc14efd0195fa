import { ExportResultCode } from '@opentelemetry/core';
import { BatchSpanProcessor, type SpanExporter, type SpanProcessor } from '@opentelemetry/sdk-trace';
import type { Metrics } from '@quorate/base';

type Batching = Omit<ConstructorParameters<typeof BatchSpanProcessor>[0], 'exporter'>;

/** This is the default of OpenTelemetry. */
const queuedSpansMax = 2048;

/** Returns OpenTelemetry's queue of spans, and counts the spans that do not fit into it or that the collector lacks. */
export function spanQueue(metrics: Metrics, exporter: SpanExporter, batching: Batching): SpanProcessor {
  const help = 'The number of spans that were dropped, because the collector failed or was too slow.';
  const dropped = metrics.counter('quorate_tracing_dropped_spans_total', help);
  const { maxQueueSize = queuedSpansMax } = batching;
  let queued = 0;
  const counting: SpanExporter = {
    export: (spans, done) => {
      queued -= spans.length;
      exporter.export(spans, (result) => {
        if (result.code !== ExportResultCode.SUCCESS) dropped.add(spans.length);
        done(result);
      });
    },
    shutdown: () => exporter.shutdown(),
  };
  const inner = new BatchSpanProcessor({ ...batching, maxQueueSize, exporter: counting });
  return {
    onStart: () => {},
    onEnd: (span) => {
      if (queued >= maxQueueSize) {
        dropped.add(1);
        return;
      }
      queued++;
      inner.onEnd(span);
    },
    forceFlush: () => inner.forceFlush(),
    shutdown: () => inner.shutdown(),
  };
}
