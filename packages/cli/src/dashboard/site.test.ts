import assert from 'node:assert/strict';
import { createServer } from 'node:http';
import { type TestContext, test } from 'node:test';
import { Authority } from '@quorate/tls/testing';
import { listenOnLoopback, statusOf } from '../testing/servers.ts';
import { Site, type Tls } from './site.ts';

/** Serves the site in front of a server that records the names of the headers of each request. */
async function open(t: TestContext, tls: Tls) {
  const seen: string[][] = [];
  const member = createServer(({ headers }, response) => {
    seen.push(Object.keys(headers).sort());
    response.end();
  });
  const endpoints = [new URL(`http://127.0.0.1:${await listenOnLoopback(t, member)}`)];
  const dashboard = { respond: () => ({ status: 200, headers: [], body: '' }) };
  const pageRules = { origins: ['http://front.example'] };
  const site = new Site({ dashboard, log: assert.fail }, { endpoints, tls, pageRules });
  return { site, seen, url: `http://127.0.0.1:${await listenOnLoopback(t, site.server)}` };
}

test('only the own page and listed origins reach the cluster, and the member sees no page', async (t) => {
  const { url, seen } = await open(t, {});
  const language = { 'accept-language': 'en' };
  for (const path of ['/dashboard/', '/metrics', '/v3/kv/range']) {
    assert.equal(await statusOf(url + path, { origin: 'http://evil.example' }), 403, path);
    assert.equal(await statusOf(url + path, { host: 'evil.example', ...language }), 403, path);
  }
  assert.deepEqual(seen, []);
  for (const origin of [url, 'http://front.example']) {
    assert.equal(
      await statusOf(`${url}/v3/kv/range`, { origin, 'user-agent': 'Gecko/1', authorization: 'a' }),
      200,
      origin,
    );
    assert.deepEqual(seen.pop(), ['authorization', 'connection', 'host']);
  }
});

for (const commonName of ['root', '']) {
  test(`a certificate with the common name "${commonName}" serves only visitors with the secret`, async (t) => {
    const { site, url, seen } = await open(t, new Authority().issue({ commonName }));
    const secret = site.link?.secret ?? assert.fail('the site has no link');
    for (const path of ['/v3/kv/range', '/metrics']) {
      assert.equal(await statusOf(url + path, {}), 403, path);
      for (const wrong of ['use', 'x'.repeat(secret.length)])
        assert.equal(await statusOf(url + path, { 'quorate-certificate': wrong }), 403, path);
    }
    assert.deepEqual(seen, []);
    assert.equal(await statusOf(`${url}/dashboard/`, {}), 200);
    assert.equal(await statusOf(`${url}/metrics`, { 'quorate-certificate': secret }), 200);
    assert.deepEqual(seen, [['connection', 'host']]);
  });
}
