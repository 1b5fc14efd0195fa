import assert from 'node:assert/strict';
import { test } from 'node:test';
import { isSafePeerUrl } from './safe-peer-url.ts';

test('URLs that Go cannot parse are not safe', () => {
  const hosts = [
    'a^b:1',
    'a%41:1',
    '[a]:1',
    '[1:2]:1',
    'a:1#%zz',
    'a:1?\u0001',
    'a:b',
    '/a%',
    `${'a'.repeat(5_000)}:1`,
  ];
  for (const url of [...hosts.map((host) => `unix://${host}`), '\ufeffhttp://a:1']) {
    assert.equal(isSafePeerUrl(url, false), false, url);
  }
});

test('URLs that Go can parse are safe, but old releases need a port for a socket', () => {
  for (const url of [' HTTP://a:1\n', 'http://user:pass@bücher_1:1?%', 'http://[fe80::1%25eth0]:1', 'unix://a:1']) {
    assert.equal(isSafePeerUrl(url, true), true, url);
  }
  for (const url of ['unix:///tmp/x', 'unix://a', 'unixs://a:1/x']) {
    assert.deepEqual([isSafePeerUrl(url, false), isSafePeerUrl(url, true)], [true, false], url);
  }
});
