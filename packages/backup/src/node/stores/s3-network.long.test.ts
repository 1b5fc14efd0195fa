import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import fs from 'node:fs';
import { describe, it, type TestContext } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { inspect } from 'node:util';
import { Deferred } from '@quorate/base';
import { proxyFor } from './proxy-settings.ts';
import type { S3Limits } from './s3-limits.ts';
import { findSendQueue } from './send-queue.ts';
import { issueCertificate, openOnMock, readAll, startMock, testPartBytes } from './testing/fixtures.ts';
import { type Link, startLink, startProxy } from './testing/mock-network.ts';

const KiB = 1024;
const timedOut = { code: 'backup/store', message: /has not responded/ };
/** Each transfer takes several timeouts, and no retry hides one. */
const strictLimits = { timeoutMs: 400, attemptsMax: 1, patientAttemptsMax: 1, partBytes: 2 ** 24 };
const named = (url: string): string => url.replace('127.0.0.1', 's3.test');

async function openOverLink(t: TestContext, link: Link, limits: Partial<S3Limits> = {}) {
  const { tls, AWS_CA_BUNDLE } = issueCertificate(t);
  const s3 = await startMock(t, tls);
  const env = { AWS_CA_BUNDLE, AWS_ENDPOINT_URL: await startLink(t, s3.url, link) };
  return { s3, store: await openOnMock(t, s3, { env, limits: { ...strictLimits, ...limits } }) };
}

async function openOverProxy(t: TestContext, link: Link = {}, limits: Partial<S3Limits> = {}) {
  const { tls, AWS_CA_BUNDLE } = issueCertificate(t);
  const [s3, proxy] = [await startMock(t, tls), await startProxy(t, link)];
  const HTTPS_PROXY = proxy.url.replace('//', '//user:hunter%402@');
  const env = { AWS_CA_BUNDLE, AWS_ENDPOINT_URL: named(s3.url), HTTPS_PROXY };
  return { s3, proxy, store: await openOnMock(t, s3, { env, limits }) };
}

describe('a slow link with TLS', () => {
  it('carries the parts of an upload', async (t) => {
    const { s3, store } = await openOverLink(t, { up: { bytes: 16 * KiB } }, { partBytes: 2048 * KiB });
    const content = randomBytes(4096 * KiB);
    await store.write('a', content);
    assert.ok(s3.files.get('a')?.equals(content));
  });

  const skip = process.platform !== 'linux' && 'only Linux shows the buffer of a socket';
  it('carries a single PUT while the buffer of its socket drains, but not if the peer is away', { skip }, async (t) => {
    const { s3, store } = await openOverLink(t, {}, { timeoutMs: 200, bytesPerTimeout: 1 });
    // The buffers of loopback have no fixed size, so the test edits the kernel's table instead.
    const queue = { bytes: 1016, retransmissions: 0, drained: new Deferred() };
    t.mock.method(fs.promises, 'readFile', async (file: string) => {
      if (queue.retransmissions === 0 && --queue.bytes === 1000) queue.drained.resolve();
      const fields = ` 01 ${queue.bytes.toString(16)}:0 01:0 ${queue.retransmissions} `;
      return fs.readFileSync(file, 'latin1').replace(/ 01 \S+ \S+ \w+ /g, fields);
    });
    // The queue is larger than the body, so only its progress delays the timeout.
    s3.inject('PutObject', (serve) => queue.drained.promise.then(serve));
    await store.write('a', Buffer.alloc(10));
    queue.retransmissions = 3;
    s3.inject('PutObject', 'silence');
    await assert.rejects(store.write('a', Buffer.alloc(64 * KiB)), /has not responded for 0.2 s/);
  });

  it('carries a PUT that a proxy accepts at once and forwards slowly', async (t) => {
    const { s3, proxy, store } = await openOverProxy(t, { up: { bytes: 16 * KiB, isBuffered: true } }, strictLimits);
    await store.write('a', Buffer.alloc(2048 * KiB));
    assert.deepEqual([s3.files.get('a')?.length, proxy.requests.length], [2048 * KiB, 1]);
  });

  it('gets more time after each timeout', async (t) => {
    const limits = { timeoutMs: 100, attemptsMax: 6, bytesPerTimeout: 128 * KiB };
    const { s3, store } = await openOverLink(t, { up: { bytes: 4 * KiB, isBuffered: true } }, limits);
    await store.write('a', Buffer.alloc(256 * KiB));
    assert.equal(s3.files.get('a')?.length, 256 * KiB);
  });

  it('carries a download in which one record of TLS takes longer than the timeout', async (t) => {
    const { s3, store } = await openOverLink(t, { down: { bytes: 160 } });
    s3.files.set('a', randomBytes(18 * KiB));
    assert.deepEqual(await readAll(store, 'a'), s3.files.get('a'));
  });

  it('times out if it stops, or if the server does not respond to a whole upload', async (t) => {
    const limits = { timeoutMs: 100, bytesPerTimeout: 1024 * KiB };
    const pace = { bytes: 64 * KiB, bytesMax: 200 * KiB };
    const content = Buffer.alloc(1024 * KiB);
    await assert.rejects((await openOverLink(t, { up: pace }, limits)).store.write('a', content), timedOut);
    const { s3, store } = await openOverLink(t, { down: pace }, limits);
    s3.files.set('a', content);
    await assert.rejects(readAll(store, 'a'), timedOut);
    s3.inject('PutObject', 'silence');
    await assert.rejects(store.write('a', content), timedOut);
  });
});

describe('findSendQueue', () => {
  it('tells a peer that does not acknowledge from a peer without room', () => {
    const table = [
      '0: 0100007F:01BB 0100007F:C350 01 00000000:00000100 00:00000000 00000000',
      '1: 0100007F:C350 0100007F:01BB 01 00000200:00000000 01:00000014 00000003',
      '2: 0100007F:C351 0100007F:01BB 01 00000300:00000000 04:00000014 00000000',
    ].join('\n');
    assert.deepEqual(
      [50_000, 50_001, 50_002].map((localPort) => findSendQueue(table, { localPort, remotePort: 443 })),
      [{ bytes: 512, isPeerAway: true }, { bytes: 768, isPeerAway: false }, undefined],
    );
  });
});

describe('a proxy', () => {
  const content = randomBytes(testPartBytes / 2);
  const login = `Basic ${btoa('user:hunter@2')}`;

  it('carries all requests in one tunnel, and alone gets its password', async (t) => {
    const { s3, proxy, store } = await openOverProxy(t);
    await store.write('a', content);
    assert.deepEqual(await readAll(store, 'a'), content);
    const seen = proxy.requests.map(({ method, url, headers }) => [method, url, headers['proxy-authorization']]);
    assert.deepEqual(seen, [['CONNECT', new URL(named(s3.url)).host, login]]);
    assert.ok(s3.requests.every(({ headers }) => headers['proxy-authorization'] === undefined));
  });

  it('may use TLS itself, and forwards plain HTTP without a tunnel', async (t) => {
    const { tls, AWS_CA_BUNDLE } = issueCertificate(t);
    for (const [name, proxyTls, serverTls, method] of [
      ['HTTPS through a proxy with TLS', { tls }, tls, 'CONNECT'],
      ['HTTP through a proxy with TLS', { tls }, undefined, 'PUT'],
      ['HTTP through a proxy without TLS', {}, undefined, 'PUT'],
    ] as const) {
      const [s3, proxy] = [await startMock(t, serverTls), await startProxy(t, proxyTls)];
      const url = proxy.url.replace('//', '//user:hunter%402@');
      const env = { AWS_CA_BUNDLE, AWS_ENDPOINT_URL: named(s3.url), [serverTls ? 'https_proxy' : 'http_proxy']: url };
      await (await openOnMock(t, s3, { env })).write('a', content);
      assert.deepEqual(
        [proxy.requests[0]?.method, proxy.requests[0]?.headers['proxy-authorization']],
        [method, login],
        name,
      );
      assert.deepEqual([s3.files.get('a'), s3.requests[0]?.headers.host], [content, new URL(named(s3.url)).host], name);
    }
  });

  it('does not weaken the check of the name in the certificate', async (t) => {
    const { tls, AWS_CA_BUNDLE } = issueCertificate(t, ['127.0.0.1']);
    const [s3, proxy] = [await startMock(t, tls), await startProxy(t)];
    const env = { AWS_CA_BUNDLE, AWS_ENDPOINT_URL: named(s3.url), HTTPS_PROXY: proxy.url };
    const message = /certificate of .* through the proxy .* is rejected/;
    await assert.rejects((await openOnMock(t, s3, { env })).list(''), { code: 'backup/target', message });
  });

  it('is asked again after a failure, and is named without its password after a refusal', async (t) => {
    const { proxy, store } = await openOverProxy(t);
    proxy.refusals.push(502, 407);
    const error = await store.list('').then(String, inspect);
    assert.match(error, /the proxy http:\/\/127.0.0.1:\d+ has refused .* 407.*backup\/target/s);
    assert.doesNotMatch(error, /hunter/);
  });

  it('loses its connection if it stays silent or the store closes', async (t) => {
    for (const timeoutMs of [200, 1e6]) {
      const { proxy, store } = await openOverProxy(t, {}, { timeoutMs, attemptsMax: 1 });
      proxy.refusals.push('silence');
      const failed = assert.rejects(
        store.list(''),
        timeoutMs === 200 ? /through the proxy .* not responded/ : /closed/,
      );
      while (proxy.requests[0] === undefined) await Promise.race([failed, setImmediate()]);
      const ended = once(proxy.requests[0].socket, 'end');
      if (timeoutMs > 200) store.close();
      await Promise.all([failed, ended]);
    }
  });

  it('is not used for this machine and for the servers in NO_PROXY', () => {
    const usesProxy = (url: string, NO_PROXY: string) => proxyFor(new URL(url), { HTTPS_PROXY: 'proxy:1', NO_PROXY });
    for (const [url, direct, proxied] of [
      [
        'https://b.s3.test',
        ['*', 'x, S3.test', '.s3.test', '*.s3.test', 'b.s3.test:443'],
        ['', '3.test', 's3.test:80'],
      ],
      [
        'https://10.1.2.3:9000',
        ['10.1.2.3', '10.0.0.0/8', '10.1.2.3:9000'],
        ['2.3', '10.0.0.0/16', '10.0.0.0/99', '::/0'],
      ],
      ['https://[fd01::1]', ['fd01:0::1', '[fd01::1]:443', 'fd00::/8'], ['fd01::2', '0.0.0.0/0']],
      ['https://localhost', [''], []],
      ['http://s3.test', [''], []],
    ] as const) {
      for (const each of direct) assert.equal(usesProxy(url, each), undefined, `${url} ${each}`);
      for (const each of proxied) assert.equal(usesProxy(url, each)?.url.href, 'http://proxy:1/', `${url} ${each}`);
    }
    const message = 'HTTPS_PROXY is not a URL that starts with http:// or https://';
    assert.throws(() => proxyFor(new URL('https://s3.test'), { HTTPS_PROXY: 'socks5://a:b@proxy' }), { message });
  });
});
