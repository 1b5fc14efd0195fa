import assert from 'node:assert/strict';
import { once } from 'node:events';
import { type IncomingMessage, request } from 'node:http';
import { connect } from 'node:http2';
import { hostname } from 'node:os';
import { text } from 'node:stream/consumers';
import { test } from 'node:test';
import { freePorts } from '@quorate/harness';
import { Authority, CertificateFolder } from '@quorate/tls/testing';
import { startQuorate } from '../start-quorate.ts';

const upgrade = {
  connection: 'Upgrade',
  upgrade: 'websocket',
  'sec-websocket-version': '13',
  'sec-websocket-key': btoa('sixteen letters!'),
};
const pageOf = (host: string) => ({ host, origin: `http://${host}`, 'accept-language': 'en' });

/** Returns the status of a GET request, and the flag that the response names. */
async function get(url: string, headers: Record<string, string>): Promise<string> {
  const sent = request(url, { agent: false, headers }).end();
  const [response] = (await Promise.race([once(sent, 'response'), once(sent, 'upgrade')])) as [IncomingMessage];
  const body = response.statusCode === 101 ? '' : await text(response);
  sent.socket?.destroy();
  return [response.statusCode, ...(/--[a-z-]+/.exec(body) ?? [])].join(' ');
}

test('every listener of a member refuses a foreign page before the route and before the upgrade', async (t) => {
  const files = new CertificateFolder();
  t.after(() => files.remove());
  const [client, secure, metrics] = (await freePorts(3)).map((port) => `127.0.0.1:${port}`);
  const authority = new Authority();
  await using _member = await startQuorate({
    inMemory: true,
    clientUrls: [`http://${client}`, `https://${secure}`],
    clientTls: authority.issueFiles(files),
    flags: {
      cors: 'https://App.example:443/',
      'advertise-client-urls': 'http://member.example:2379',
      'listen-metrics-urls': `http://${metrics}`,
    },
  });
  const session = connect(`https://${secure}`, { ca: authority.certificate });
  for (const [origin, status, upgraded] of [
    ['http://evil.example', '403 --cors', '403 --cors'],
    ['https://app.example', '200', '101'],
  ] as const) {
    assert.equal(await get(`http://${client}/version`, { origin }), status);
    assert.equal(await get(`http://${metrics}/health`, { origin }), status);
    assert.equal(await get(`http://${client}/v3/watch`, { origin, ...upgrade }), upgraded);
    const [headers] = await once(session.request({ ':path': '/version', origin }).resume(), 'response');
    assert.equal(headers[':status'], Number.parseInt(status, 10));
  }
  session.destroy();
  const watch = (headers: Record<string, string>) => get(`http://${client}/v3/watch`, { ...upgrade, ...headers });
  assert.equal(await watch(pageOf('member.example:1')), '101');
  assert.equal(await watch(pageOf(`${hostname().toLowerCase()}:1`)), '101');
  assert.equal(await watch(pageOf('evil.example:1')), '403 --cors');
  assert.equal(await watch(pageOf('*')), '403 --cors');
  assert.equal(await watch({ host: 'service:1', origin: 'http://service:1' }), '101');
});

test('a name in the whitelist is a name of the member, but other pages stay foreign', async () => {
  await using member = await startQuorate({ inMemory: true, flags: { 'host-whitelist': 'listed.example' } });
  const url = `${member.clientUrls[0]}/version`;
  assert.equal(await get(url, pageOf('listed.example:1')), '200');
  assert.equal(await get(url, { host: 'listed.example:1', origin: 'http://listed.example:2' }), '403 --cors');
});
