import assert from 'node:assert/strict';
import { test } from 'node:test';
import { reservePorts } from '@quorate/testing/network';
import { Authority, CertificateFolder } from '@quorate/tls/testing';
import { startQuorate } from 'quorate';
import { connect, type TlsOptions } from './connect.ts';

test('endpoints are URLs or addresses, in a list or in one text', async () => {
  const client = connect(' http://127.0.0.1:1 , 127.0.0.1:2,');
  assert.equal(client.endpoints.length, 2);
  await client.close();
  for (const wrong of ['', [], 'localhost', 'http://', 'ftp//x:1']) {
    assert.throws(() => connect(wrong), TypeError, JSON.stringify(wrong));
  }
  // @ts-expect-error
  for (const wrong of [undefined, [7]]) assert.throws(() => connect(wrong), /a string or an array of strings/);
});

test('a server that does not run is reported at once, with its address', { timeout: 60_000 }, async (t) => {
  const { ports, release } = await reservePorts(1);
  t.after(release);
  const url = `http://127.0.0.1:${ports[0]}`;
  const client = connect(url);
  // The test would end long before the timeout of this call.
  const got = client.get('a', { timeoutMs: 3_600_000 });
  await assert.rejects(got, new RegExp(`no endpoint can be reached: ${url}: .*ECONNREFUSED`));
  await client.close();
});

test('TLS with a client certificate, from files that may change and from text', { timeout: 30_000 }, async (t) => {
  const files = new CertificateFolder();
  const authority = new Authority();
  const ca = files.write(authority.certificate);
  const member = await startQuorate({
    inMemory: true,
    clientUrls: ['https://127.0.0.1:0'],
    clientTls: { ...authority.issueFiles(files), trustedCaFile: ca, clientCertAuth: true },
  });
  t.after(async () => {
    await member.stop();
    files.remove();
  });
  const url = member.clientUrls[0] as string;
  const user = authority.issue({ commonName: 'user' });
  const tryWith = async (tls: TlsOptions, endpoint = url) => {
    await using client = connect(endpoint, { tls, timeoutMs: 3_000 });
    return (await client.put('a', '1')).revision > 0;
  };
  assert.equal(await tryWith({ ca, ...user }), true);
  assert.equal(await tryWith({ ca: [authority.certificate], ...user }, url.replace('https://', '')), true);
  assert.equal(await tryWith({ ...user, skipVerification: true }), true);
  await assert.rejects(tryWith({ ...user }), { name: 'UnavailableError' });
  await assert.rejects(tryWith({ ca }), { name: 'UnavailableError' });
  assert.throws(() => connect(url, { tls: { ca: '/no/such/file' } }), /ENOENT/);

  // The client reads its certificate again when it connects again.
  const stranger = new Authority().issue();
  const [cert, key] = [files.write(stranger.cert, 'client.pem'), files.write(stranger.key, 'client-key.pem')];
  const client = connect(url, { tls: { ca, cert, key }, timeoutMs: 3_000 });
  await assert.rejects(client.put('a', '2'), { name: 'UnavailableError' });
  files.write(user.cert, 'client.pem');
  files.write(user.key, 'client-key.pem');
  await client.put('a', '2');
  await client.close();
});

test('a wildcard before a single label matches one label', async (t) => {
  const files = new CertificateFolder();
  t.after(() => files.remove());
  const authority = new Authority();
  const clientTls = authority.issueFiles(files, { hosts: ['*.members'] });
  const member = await startQuorate({ inMemory: true, clientUrls: ['https://127.0.0.1:0'], clientTls });
  t.after(() => member.stop());
  const read = async (serverName: string, ca = authority.certificate) => {
    await using client = connect(member.clientUrls, { tls: { ca, serverName } });
    await client.get('a');
  };
  await read('etcd-0.members');
  for (const name of ['members', 'a.b.members', 'etcd-0.others']) await assert.rejects(read(name), /altnames/);
  await assert.rejects(read('etcd-0.members', new Authority().certificate), { name: 'UnavailableError' });
});

test('a client finds its server with the option `lookup`, and limits the size of responses', async (t) => {
  const member = await startQuorate({ inMemory: true, clientUrls: ['http://127.0.0.1:0'] });
  t.after(() => member.stop());
  const url = `http://member.test:${new URL(member.clientUrls[0] as string).port}`;
  const hosts: string[] = [];
  await using client = connect(url, {
    responseBytesMax: 1_000,
    lookup(host, { all }, callback) {
      hosts.push(`${host} ${all}`);
      callback(null, [{ address: '127.0.0.1', family: 4 }]);
    },
  });
  await client.put('a', 'v'.repeat(1_000));
  await assert.rejects(client.get('a'), /larger than max \(\d+ vs\. 1000\)/);
  assert.equal(hosts[0], 'member.test true');
  await using unknown = connect(url, {
    lookup: (_host, _options, callback) => callback(new Error('no such name'), []),
  });
  await assert.rejects(unknown.get('a'), /no such name/);
});
