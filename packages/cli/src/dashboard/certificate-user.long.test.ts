import assert from 'node:assert/strict';
import { request as requestHttps } from 'node:https';
import { text } from 'node:stream/consumers';
import { type TestContext, test } from 'node:test';
import { connect } from '@quorate/client';
import { Authority, CertificateFolder } from '@quorate/tls/testing';
import { startQuorate } from 'quorate';
import { listenOnLoopback } from '../testing/servers.ts';
import { Site } from './site.ts';

const authority = new Authority();
const identity = (commonName: string) => ({ ca: authority.certificate, ...authority.issue({ commonName }) });
const range = { path: '/v3/kv/range', body: JSON.stringify({ key: btoa('k') }) };

/** Starts a member with the users `root` and `ann`. The certificate of the member itself has the name `root`. */
async function startMember(t: TestContext): Promise<URL> {
  const files = new CertificateFolder();
  t.after(() => files.remove());
  const trustedCaFile = files.write(authority.certificate);
  const clientTls = { ...authority.issueFiles(files, { commonName: 'root' }), trustedCaFile, clientCertAuth: true };
  const member = await startQuorate({ inMemory: true, clientUrls: ['https://127.0.0.1:0'], clientTls });
  t.after(() => member.stop());
  await using client = connect(member.clientUrls, { tls: identity('root') });
  await client.put('k', 'v');
  for (const name of ['root', 'ann']) await client.auth.addUser(name);
  await client.auth.grantRole('root', 'root');
  await client.auth.enable();
  return new URL(member.clientUrls[0] ?? '');
}

test('a member serves its page as the user of the certificate of the browser, and of no other', async (t) => {
  const member = await startMember(t);
  const post = (commonName: string, headers: Record<string, string>) =>
    new Promise<string>((resolve, reject) => {
      const options = { ...identity(commonName), method: 'POST', agent: false, headers: { accept: '*/*', ...headers } };
      requestHttps(new URL(range.path, member), options, (response) => {
        const result = `${response.statusCode} ${response.headers['quorate-certificate-user'] ?? ''}`.trim();
        resolve(text(response).then(() => result));
      })
        .on('error', reject)
        .end(range.body);
    });
  const asks = { 'quorate-certificate': 'use' };
  assert.equal(await post('root', { ...asks, origin: member.origin }), '200 root');
  assert.equal(await post('ann', asks), '403 ann');
  assert.equal(await post('', asks), '400');
  assert.equal(await post('root', {}), '400');
  assert.equal(await post('root', { ...asks, origin: 'https://other.example' }), '403');
  assert.equal(await post('root', { ...asks, 'x-forwarded-for': '10.0.0.1' }), '400');
});

test('the command makes calls as the user of its certificate only for a page that knows the secret', async (t) => {
  const options = { endpoints: [await startMember(t)], tls: identity('root'), pageRules: {} };
  const site = new Site({ dashboard: { respond: () => assert.fail() }, log: assert.fail }, options);
  const secret = site.link?.secret ?? '';
  const url = `http://127.0.0.1:${await listenOnLoopback(t, site.server)}${range.path}`;
  const post = async (given: string) => {
    const response = await fetch(url, { method: 'POST', body: range.body, headers: { 'quorate-certificate': given } });
    return `${response.status} ${await response.text()}`;
  };
  assert.match(await post(secret), /^200 .*"value":"dg=="/);
  for (const wrong of ['use', '', 'x'.repeat(secret.length)]) assert.match(await post(wrong), /^403 .*secret link/);
});
