import assert from 'node:assert/strict';
import { test } from 'node:test';
import { makeProfilePages } from 'quorate/parts';
import { listenOnLoopback, statusOf } from '../testing/servers.ts';
import { makePages } from './pages.ts';
import { readProxyFlags } from './proxy-flags.ts';

test('the proxy shows its pages to programs and listed origins only, and none has its arguments', async (t) => {
  const config = readProxyFlags(['start', '--cors=https://App.example:443']);
  assert.ok(!('text' in config));
  const deps = { endpoints: () => [], tls: undefined, ownMetrics: () => '', profiles: makeProfilePages() };
  const url = `http://127.0.0.1:${await listenOnLoopback(t, makePages(deps, config.pageRules))}`;
  for (const path of ['/proxy/health', '/debug/pprof/cmdline']) {
    assert.equal(await statusOf(url + path, { host: 'service' }), 200, path);
    assert.equal(await statusOf(url + path, { origin: 'http://evil.example' }), 403, path);
  }
  const listed = await fetch(`${url}/debug/pprof/cmdline`, { headers: { origin: 'https://app.example' } });
  assert.equal(listed.headers.get('access-control-allow-origin'), 'https://app.example');
  assert.equal(await listed.text(), 'quorate');
});

test('the proxy rejects a value of --cors that is no origin', () => {
  assert.throws(() => readProxyFlags(['start', '--cors=app.example']), /"app.example" is not a valid value for --cors/);
});
