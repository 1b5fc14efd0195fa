import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Authority, CertificateFolder } from '@quorate/tls/testing';
import { makeConfig } from '../config/config.ts';
import type { V3DiscoveryConfig } from '../config/discovery-config.ts';
import { parseArguments } from '../config/parse.ts';
import { ClientRegistry } from './client-registry.ts';
import { startQuorate } from './start-quorate.ts';

const standard = makeConfig(parseArguments([])).discovery.v3;
const open = (endpoint: string, settings: Partial<V3DiscoveryConfig> = {}) =>
  ClientRegistry.open({ ...standard, endpoints: [endpoint], ...settings });

test('discovery uses TLS with a file, a secure scheme or without --discovery-insecure-transport', async (t) => {
  const [files, authority] = [new CertificateFolder(), new Authority()];
  t.after(() => files.remove());
  const pair = authority.issueFiles(files);
  const clientUrls = ['http://127.0.0.1:0', 'https://127.0.0.1:0'];
  const member = await startQuorate({ inMemory: true, quiet: true, clientUrls, clientTls: pair });
  t.after(() => member.stop());
  const [plain, secure] = member.clientUrls.map((url) => new URL(url).host) as [string, string];
  const caFile = files.write(authority.certificate);
  const unverified = { caFile: '', insecureSkipTlsVerify: true };
  for (const [name, endpoint, settings] of [
    ['plain text', plain, {}],
    ['a CA file', secure, { caFile }],
    ['a client certificate', secure, { ...pair, caFile }],
    ['a secure scheme', `https://${secure}`, unverified],
    ['no insecure transport', secure, { ...unverified, insecureTransport: false }],
  ] as const) {
    const registry = await open(endpoint, settings);
    t.after(() => registry.close());
    await registry.put('key', ` ${endpoint}\n`);
    assert.equal(await registry.get('key'), endpoint, name);
  }
  const { keyFile } = authority.issueFiles(files);
  await assert.rejects(open(secure, { certFile: pair.certFile, keyFile }), { code: 'tls/config' });
  await assert.rejects(open('ftp://127.0.0.1:0/path'), { code: 'config/start', message: /^--discovery-endpoints/ });
});

test('a registry lists its entries, and waits for a change after the revision of the list', async (t) => {
  const member = await startQuorate({ inMemory: true, quiet: true });
  const registry = await open(member.clientUrls[0] as string);
  t.after(() => registry.close().then(() => member.stop()));
  for (const key of ['other', 'members/a ']) await registry.put(key, ' url\n');
  const entries = [{ key: 'members/a', value: 'url', createRevision: 3 }];
  assert.deepEqual(await registry.list('members/'), { entries, revision: 3 });
  const events: string[] = [];
  const changed = registry.changed('members/', 3).then(() => events.push('changed'));
  await registry.changed('members/', 2);
  await registry.put('other', 'again');
  events.push('put');
  await Promise.all([registry.put('members/b', 'url'), changed]);
  assert.deepEqual(events, ['put', 'changed']);
});
