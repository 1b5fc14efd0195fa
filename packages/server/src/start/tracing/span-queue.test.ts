import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ExportResultCode } from '@opentelemetry/core';
import { type SpanExporter, TracerProvider } from '@opentelemetry/sdk-trace';
import { etcdserverpb } from '@quorate/api';
import { MetricsRegistry } from '@quorate/telemetry';
import { rangeAttributes, spanTextLengthMax } from '../../calls/request-spans.ts';
import { spanQueue } from './span-queue.ts';

test('spans that do not fit into the queue and spans of a failed batch are counted', async () => {
  const metrics = new MetricsRegistry();
  const dropped = () => Number(/^quorate_tracing_dropped_spans_total (\d+)/m.exec(metrics.expose())?.[1]);
  const batches: Parameters<SpanExporter['export']>[1][] = [];
  const exporter: SpanExporter = { export: (_, done) => void batches.push(done), shutdown: async () => {} };
  const queue = spanQueue(metrics, exporter, { maxQueueSize: 4, maxExportBatchSize: 4 });
  const tracer = new TracerProvider({ spanProcessors: [queue] }).getTracer('test');
  for (let i = 0; i < 11; i++) tracer.startSpan('span').end();
  assert.equal(dropped(), 3);
  const closed = queue.shutdown();
  batches[0]?.({ code: ExportResultCode.FAILED });
  await new Promise(setImmediate);
  batches[1]?.({ code: ExportResultCode.SUCCESS });
  await closed;
  assert.equal(dropped(), 7);
});

test('a span has only the start of a long key', () => {
  const request = etcdserverpb.RangeRequest.create({ key: new Uint8Array(100_000).fill(0x6b) });
  assert.equal(rangeAttributes(request).range_begin, `${'k'.repeat(spanTextLengthMax - 1)}…`);
});
