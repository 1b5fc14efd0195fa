import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createSecureServer, type ServerHttp2Stream } from 'node:http2';
import type { AddressInfo } from 'node:net';
import { test } from 'node:test';
import { getCACertificates, setDefaultCACertificates } from 'node:tls';
import { ExportResultCode } from '@opentelemetry/core';
import { SeededRandom, silentLogger } from '@quorate/base';
import { NodeClock } from '@quorate/base/node';
import { Authority } from '@quorate/tls/testing';
import { OtlpExporter } from './otlp-exporter.ts';

test('the exporter sends spans to an https address only if it trusts the collector', async (t) => {
  const authority = new Authority();
  const collector = createSecureServer(authority.issue()).on('stream', (stream: ServerHttp2Stream) => {
    stream.respond({ ':status': 200, 'content-type': 'application/grpc' }, { waitForTrailers: true });
    stream.on('wantTrailers', () => stream.sendTrailers({ 'grpc-status': '0' })).end(new Uint8Array(5));
    stream.resume();
  });
  await once(collector.listen(0, '127.0.0.1'), 'listening');
  const trusted = getCACertificates();
  t.after(() => {
    setDefaultCACertificates(trusted);
    collector.close();
  });
  const address = `https://127.0.0.1:${(collector.address() as AddressInfo).port}`;
  const exportOnce = async () => {
    const deps = { clock: new NodeClock(), random: new SeededRandom(1), logger: silentLogger };
    const exporter = new OtlpExporter(deps, { address, headers: [], timeoutMs: 60_000 });
    const result = new Promise((resolve) => exporter.export([], ({ code }) => resolve(code)));
    await Promise.race([result, once(collector, 'connection').then(([socket]) => once(socket, 'close'))]);
    await exporter.shutdown();
    return result;
  };
  assert.equal(await exportOnce(), ExportResultCode.FAILED);
  setDefaultCACertificates([authority.certificate]);
  assert.equal(await exportOnce(), ExportResultCode.SUCCESS);
});
