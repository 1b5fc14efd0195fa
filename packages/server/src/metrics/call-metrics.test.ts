import assert from 'node:assert/strict';
import { test } from 'node:test';
import { services } from '@quorate/api';
import { emptyBytes, silentLogger } from '@quorate/base';
import { NodeClock } from '@quorate/base/node';
import { MetricsRegistry } from '@quorate/telemetry';
import { createGrpcServer } from '@quorate/transport';
import { clientRequests } from './call-metrics.ts';

test('client versions that are too long or too many count as unknown', async () => {
  const metrics = new MetricsRegistry();
  const server = createGrpcServer(
    { clock: new NodeClock(), logger: silentLogger },
    { counterOf: clientRequests(metrics) },
  );
  const { path } = services.KV.methods.Range;
  server.registerUnary(path, (call) => call.replyChunks([]));
  const versions = ['v'.repeat(10_000), ...Array.from({ length: 70 }, (_, i) => `3.${i}`), '3.0'];
  for (const version of versions)
    await server.local.unary(path, emptyBytes, { metadata: [['client-api-version', version]] });
  const series = metrics.expose().matchAll(/client_api_version="(.*)",type="unary"\} (\d+)/g);
  const counts = new Map([...series].map(([, version, count]) => [version, Number(count)]));
  assert.deepEqual([counts.size, counts.get('unknown'), counts.get('3.0')], [64, 8, 2]);
});
