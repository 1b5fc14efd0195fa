import assert from 'node:assert/strict';
import { test } from 'node:test';
import { proxyFor } from './proxy-settings.ts';

// These tests only read settings, and open no connection.

test('the scheme of a server chooses the variable of its proxy, and this machine needs no proxy', () => {
  const env = { HTTPS_PROXY: 'https://secure.test:1', https_proxy: 'unused.test', http_proxy: 'plain.test:2' };
  for (const [server, expected] of [
    ['https://s3.test', 'https://secure.test:1/'],
    ['http://s3.test', 'http://plain.test:2/'],
    ['http://localhost.test', 'http://plain.test:2/'],
    ['http://localhost:9000', undefined],
    ['https://127.1.2.3', undefined],
    ['http://[::1]', undefined],
  ] as const) {
    assert.equal(proxyFor(new URL(server), env)?.url.href, expected, server);
  }
  assert.equal(proxyFor(new URL('https://s3.test'), { HTTP_PROXY: 'plain.test' }), undefined);
});

test('NO_PROXY exempts domains, addresses and ranges, each with or without a port', () => {
  for (const [NO_PROXY, exempt, others] of [
    ['*', ['s3.test', '192.0.2.1'], []],
    ['', [], ['s3.test', 's3.test.', '192.0.2.1']],
    ['a.test, S3.test b.test', ['s3.test', 'x.s3.test', 'b.test'], ['xs3.test', 'test', '192.0.2.1']],
    ['.a.test,*.b.test', ['a.test', 'x.a.test', 'x.b.test'], ['c.test']],
    ['a.test:443,b.test:9000', ['a.test', 'b.test:9000'], ['a.test:9000', 'b.test']],
    ['192.0.2.1,192.0.2.2:9000', ['192.0.2.1', '192.0.2.2:9000'], ['192.0.2.0', '192.0.2.2']],
    ['192.0.2.0/25', ['192.0.2.127'], ['192.0.2.128', '[2001:db8::1]']],
    ['192.0.2.1/33,2001:db8::1/129', [], ['192.0.2.1', '[2001:db8::1]']],
    ['2001:db8::1,[2001:db8::2]:443', ['[2001:db8::1]', '[2001:db8::2]'], ['[2001:db8::]', '[2001:db8::2]:1']],
    ['2001:db8::/64', ['[2001:db8::5]'], ['[2001:db8:1::5]', '192.0.2.1']],
  ] as const) {
    const isExempt = (host: string) => !proxyFor(new URL(`https://${host}`), { HTTPS_PROXY: 'proxy.test', NO_PROXY });
    assert.deepEqual([...exempt, ...others].filter(isExempt), exempt, NO_PROXY);
  }
  assert.equal(proxyFor(new URL('http://s3.test'), { HTTP_PROXY: 'proxy.test', no_proxy: 's3.test:80' }), undefined);
});

test('the login of a proxy moves from its URL into a header, and a wrong URL is rejected', () => {
  const proxyOf = (HTTP_PROXY: string) => proxyFor(new URL('http://s3.test'), { HTTP_PROXY });
  for (const [name, login, expected] of [
    ['a user and an escaped password', 'ann:a%40b@', { 'proxy-authorization': `Basic ${btoa('ann:a@b')}` }],
    ['a user without a password', 'ann@', { 'proxy-authorization': `Basic ${btoa('ann:')}` }],
    ['no login', '', {}],
  ] as const) {
    const proxy = proxyOf(`http://${login}proxy.test/path`);
    assert.deepEqual([proxy?.url.href, proxy?.headers], ['http://proxy.test/', expected], name);
  }
  for (const text of ['socks5://proxy.test', 'http://proxy.test:port'])
    assert.throws(() => proxyOf(text), { code: 'backup/target', message: /^HTTP_PROXY is not a URL/ });
});
