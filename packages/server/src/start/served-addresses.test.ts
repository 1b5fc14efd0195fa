import assert from 'node:assert/strict';
import { once } from 'node:events';
import { existsSync, writeFileSync } from 'node:fs';
import { get, type IncomingMessage, type RequestOptions } from 'node:http';
import { connect as connectHttp2 } from 'node:http2';
import { connect } from 'node:net';
import { type TestContext, test } from 'node:test';
import { services } from '@quorate/api';
import { removeScratchDir, scratchDir } from '@quorate/harness';
import { Authority, CertificateFolder } from '@quorate/tls/testing';
import { makeConfig } from '../config/config.ts';
import { parseArguments } from '../config/parse.ts';
import { call, clientOf } from '../testing/member-client.ts';
import type { QuorateOptions } from './quorate-options.ts';
import { startMember } from './start-member.ts';
import { startQuorate } from './start-quorate.ts';
import { RecordedLog } from './testing/observations.ts';

const anyPort = 'http://127.0.0.1:0';
const skip = process.platform === 'win32' && 'this test needs unix sockets';

async function start(t: TestContext, options: QuorateOptions) {
  const logger = new RecordedLog();
  const member = await startQuorate({ inMemory: true, logger, ...options });
  t.after(() => member.stop());
  /** Returns the `host:port` that serves this traffic. */
  const addressOf = (traffic: string) =>
    String(logger.fieldsOf('serving client traffic').find((fields) => fields.traffic === traffic)?.address);
  return { member, logger, addressOf, url: member.clientUrls[0] as string };
}

async function statusOf(url: string, options: RequestOptions = {}): Promise<number | undefined> {
  const [response] = (await once(get(url, { agent: false, ...options }), 'response')) as [IncomingMessage];
  return response.resume().statusCode;
}

test('with --listen-client-http-urls, one address serves only gRPC, and the other only HTTP', async (t) => {
  const flags = { 'listen-client-http-urls': anyPort, 'listen-metrics-urls': anyPort };
  const { member, logger, addressOf, url } = await start(t, { flags });
  assert.deepEqual([member.clientUrls, logger.fieldsOf('ready to serve').length], [[`http://${addressOf('grpc')}`], 2]);
  const [httpUrl, metricsUrl] = [`http://${addressOf('http')}`, String(logger.fieldsOf('serving metrics')[0]?.address)];
  const statuses = [`${httpUrl}/version`, `${metricsUrl}/version`, `${metricsUrl}/health`].map((one) => statusOf(one));
  assert.deepEqual(await Promise.all(statuses), [200, 404, 200]);
  await assert.rejects(statusOf(`${url}/version`));
  const servesGrpc = (one: string) => {
    const client = clientOf({ ...member, clientUrls: [one] });
    t.after(() => client.close());
    return call(client, services.KV.methods.Range, { key: Uint8Array.of(1) }).then(Boolean, () => false);
  };
  assert.deepEqual(await Promise.all([url, httpUrl, metricsUrl].map(servesGrpc)), [true, false, false]);
});

test('gRPC and HTTP cannot have the same address in separate flags', async (t) => {
  const { url } = await start(t, {});
  await assert.rejects(start(t, { clientUrls: [anyPort, url], flags: { 'listen-client-http-urls': url } }), {
    code: 'config/start',
    message: /cannot bind both/,
  });
});

test('a member serves several unix sockets, and replaces the file that a killed member has left', {
  skip,
}, async (t) => {
  const directory = scratchDir('sockets');
  t.after(() => removeScratchDir(directory));
  const paths = [`${directory}/a`, `${directory}/b`];
  writeFileSync(`${directory}/a`, '');
  const clientUrls = paths.map((path) => `unix://${path}`);
  const { member } = await start(t, { clientUrls });
  assert.deepEqual(member.clientUrls, clientUrls);
  for (const socketPath of paths) assert.equal(await statusOf('http://localhost/version', { socketPath }), 200);
  await member.stop();
  assert.deepEqual(paths.map(existsSync), [false, false]);
});

test('the flags decide whether a member serves the gateway, the dashboard and the debug pages', async (t) => {
  const paths = ['v3/kv/range', 'dashboard', 'debug/pprof/', 'debug/requests'];
  for (const [flags, expected] of [
    [{ 'log-level': 'debug', 'enable-dashboard': false }, ['v3/kv/range', 'debug/pprof/', 'debug/requests']],
    [{ 'enable-grpc-gateway': false }, []],
  ] as const) {
    const { url } = await start(t, { flags });
    const statuses = await Promise.all(paths.map((path) => statusOf(`${url}/${path}`)));
    assert.deepEqual(
      paths.filter((_, i) => statuses[i] !== 404),
      expected,
    );
  }
});

test('a member under a memory limit announces smaller windows and headers to its clients', async (t) => {
  const { url, logger } = await start(t, { memoryLimit: '128MiB', flags: { 'max-concurrent-streams': 7 } });
  const session = connectHttp2(url);
  t.after(() => session.destroy());
  const [{ maxConcurrentStreams, initialWindowSize, maxHeaderListSize }] = await once(session, 'remoteSettings');
  await new Promise((resolve) => session.ping(resolve));
  const found = [maxConcurrentStreams, initialWindowSize, maxHeaderListSize, session.state.remoteWindowSize];
  assert.deepEqual(found, [7, 16_384, 65_536, 16 * 16_384]);
  assert.deepEqual(logger.fieldsOf('keeping to a memory limit'), [{ 'memory-limit-bytes': 128 * 1024 * 1024 }]);
});

test('a listener closes the connections above the limit of its program', async (t) => {
  const settings = parseArguments([`--listen-client-urls=${anyPort}`, `--advertise-client-urls=${anyPort}`]);
  const options = { logger: new RecordedLog(), onFatal: assert.ifError, connectionsMax: 1 };
  const member = await startMember(makeConfig(settings, { inMemory: true, withoutPeers: true }), options);
  t.after(() => member.stop());
  const url = member.clientUrls[0] as string;
  const first = connect(Number(new URL(url).port), '127.0.0.1');
  t.after(() => first.destroy());
  first.write('GET /version HTTP/1.1\r\nHost: a\r\n\r\n');
  await once(first, 'data');
  await assert.rejects(statusOf(`${url}/version`));
});

test('a member serves HTTP/2 over TLS, and its own clients trust its certificate', async (t) => {
  const files = new CertificateFolder();
  t.after(() => files.remove());
  const authority = new Authority();
  const { member, url } = await start(t, { clientTls: authority.issueFiles(files) });
  const session = connectHttp2(url, { ca: authority.certificate });
  t.after(() => session.destroy());
  const [headers] = await once(session.request({ ':path': '/version' }).resume(), 'response');
  assert.equal(headers[':status'], 200);
  await member.client({ tls: { ca: authority.certificate } }).put('key', 'value');
  assert.equal((await member.client().get('key'))?.value, 'value');
});
