import assert from 'node:assert/strict';
import { createPrivateKey, X509Certificate } from 'node:crypto';
import { mkdirSync, rmSync } from 'node:fs';
import { type TestContext, test } from 'node:test';
import { type LogFields, silentLogger } from '@quorate/base';
import { Authority, CertificateFolder } from '../testing/authority.ts';
import { authority, leaf } from '../testing/shape-builder.ts';
import { tlsSettings } from '../testing/tls-settings.ts';
import { problemWithVersions, type TlsSettings } from '../tls-settings.ts';
import { pem, writeRevocationList } from './certificate-writer.ts';
import { problemOfPair } from './pem-problems.ts';
import { problemText } from './problems.ts';
import { TlsMaterial } from './tls-material.ts';

const issuer = new Authority();
const own = issuer.issue({ commonName: 'own' });
const daysFromNow = (days: number) => new Date(Date.now() + days * 86_400_000);

function setUp(t: TestContext) {
  const files = new CertificateFolder();
  t.after(() => files.remove());
  const warnings: string[] = [];
  const warn = (_: string, fields?: LogFields) => void warnings.push(String(fields?.error ?? fields?.lines));
  const pair = { certFile: files.write(own.cert, 'cert'), keyFile: files.write(own.key, 'key') };
  const open = (settings: Partial<TlsSettings> = {}, dials = false) =>
    TlsMaterial.open({ ...silentLogger, warn }, tlsSettings({ ...pair, ...settings }), { dials });
  return { files, pair, warnings, open, trustedCaFile: files.write(issuer.certificate, 'ca') };
}

test('settings that conflict, and files that cannot be used, are rejected with the text of etcd', async (t) => {
  const { files, pair, open } = setUp(t);
  const damaged = pem('CERTIFICATE', Buffer.of(0x30, 0));
  const cases: [name: string, Partial<TlsSettings>, RegExp][] = [
    ['a certificate without a key', { keyFile: '' }, /^KeyFile and CertFile must both be present/],
    ['a key without a certificate', { certFile: '' }, /^KeyFile and CertFile must both be present/],
    [
      'a client certificate without a key',
      { clientCertFile: pair.certFile },
      /^ClientKeyFile and ClientCertFile must both/,
    ],
    [
      'a client key without a certificate',
      { clientKeyFile: pair.keyFile },
      /^ClientKeyFile and ClientCertFile must both/,
    ],
    [
      'allowed common names and hostnames',
      { allowedCommonNames: ['a'], allowedHostnames: ['b'] },
      /mutually exclusive \(cns=\["a"\], hostnames=\["b"\]\)/,
    ],
    ['an unknown cipher suite', { cipherSuites: ['TLS_NONE'] }, /^unexpected TLS cipher suite "TLS_NONE"$/],
    ['a missing file', { certFile: `${files.path}/missing` }, /^open .*missing: no such file or directory$/],
    ['a directory', { keyFile: files.path }, /^read .*: is a directory$/],
    [
      'the key of another certificate',
      { keyFile: files.write(issuer.issue().key) },
      /^tls: private key does not match public key: .* is not the key/,
    ],
    [
      'a key as the client certificate',
      { clientCertFile: pair.keyFile, clientKeyFile: pair.keyFile },
      /but did find a private key/,
    ],
    ['a CA file without a certificate', { trustedCaFile: files.write('text') }, /^no certificate in /],
    [
      'a damaged certificate in the CA file',
      { trustedCaFile: files.write(damaged + issuer.certificate) },
      /^certificate 1 of 2 in .* is damaged$/,
    ],
  ];
  for (const [name, settings, message] of cases)
    await assert.rejects(open(settings), { code: 'tls/config', message }, name);
});

test('the problem of a certificate and its key names the file and what it contains', () => {
  const problem = (cert: string | Buffer, key: string | Buffer) =>
    problemOfPair({ path: 'C', content: Buffer.from(cert) }, { path: 'K', content: Buffer.from(key) }) ?? 'none';
  const key = createPrivateKey(own.key);
  const rsaPair = (kind: 'RSA-512' | 'RSA-1024') => {
    const { pem: cert, privateKey } = leaf(undefined, { key: kind });
    return [cert, privateKey.export({ type: 'pkcs8', format: 'pem' })] as const;
  };
  for (const [name, cert, content, expected] of [
    ['a valid pair', own.cert, own.key, /^none$/],
    ['the shortest valid RSA key', ...rsaPair('RSA-1024'), /^none$/],
    ['a short RSA key', ...rsaPair('RSA-512'), /key in K has 512 bits/],
    ['an empty certificate file', '', own.key, /C is empty$/],
    ['a text as the certificate', 'text', own.key, /C holds no certificate$/],
    ['a DER certificate', new X509Certificate(own.cert).raw, own.key, /C is in DER form; convert it by: openssl x509/],
    ['a damaged certificate', pem('CERTIFICATE', Buffer.of(1)), own.key, /certificate in C is cut or damaged$/],
    ['a text as the key', own.cert, 'text', /K holds no private key$/],
    ['a certificate as the key', own.cert, own.cert, /K holds a certificate instead/],
    [
      'a DER key',
      own.cert,
      key.export({ type: 'pkcs8', format: 'der' }),
      /K is in DER form; convert it by: openssl pkey/,
    ],
    ['an encrypted key', own.cert, pem('ENCRYPTED PRIVATE KEY', Buffer.of(1)), /K is encrypted with a passphrase/],
    ['a damaged key', own.cert, pem('PRIVATE KEY', Buffer.of(1)), /key in K is cut or damaged$/],
  ] as const)
    assert.match(problem(cert, content), expected, name);
});

test('an error without a text of etcd keeps its message or its code', () => {
  assert.equal(problemText({ code: 'ENOENT', message: 'without a path' }), 'without a path');
  assert.equal(problemText({ code: 'EIO', path: 'a', message: 'failed' }), 'failed');
  assert.equal(problemText({ code: 'CERT_REVOKED' }), 'tls: failed to verify certificate: CERT_REVOKED');
});

test('the versions must be known and in order, and only TLS 1.2 has cipher suites', () => {
  const cases: [name: string, object, RegExp][] = [
    ['the defaults', {}, /^none$/],
    ['only TLS 1.3', { minVersion: 'TLS1.3' }, /^none$/],
    ['cipher suites with TLS 1.2', { maxVersion: 'TLS1.2', cipherSuites: ['a'] }, /^none$/],
    ['an unknown minimum', { minVersion: 'TLS1.1' }, /^unexpected TLS version "TLS1.1"/],
    ['an unknown maximum', { maxVersion: 'TLS1.4' }, /^unexpected TLS version "TLS1.4"/],
    [
      'a minimum above the maximum',
      { minVersion: 'TLS1.3', maxVersion: 'TLS1.2' },
      /^min version \(TLS1.3\) is greater/,
    ],
    [
      'cipher suites with only TLS 1.3',
      { minVersion: 'TLS1.3', cipherSuites: ['a'] },
      /^cipher suites cannot be configured/,
    ],
  ];
  for (const [name, settings, expected] of cases)
    assert.match(problemWithVersions(tlsSettings(settings)) ?? 'none', expected, name);
});

test('a server has the configured versions and cipher suites, and demands certificates only with a CA', async (t) => {
  const { open, trustedCaFile, warnings } = setUp(t);
  const summary = async (settings: Partial<TlsSettings>) => {
    const { minVersion, maxVersion, requestCert, rejectUnauthorized, ca } = (await open(settings)).serverOptions;
    return [minVersion, maxVersion, requestCert, rejectUnauthorized, ca !== undefined];
  };
  assert.deepEqual(await summary({}), ['TLSv1.2', undefined, false, false, false]);
  assert.deepEqual(await summary({ trustedCaFile, minVersion: 'TLS1.3' }), ['TLSv1.3', undefined, true, true, true]);
  const cipherSuites = ['TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384'];
  const { ciphers, honorCipherOrder, maxVersion } = (await open({ cipherSuites, maxVersion: 'TLS1.2' })).serverOptions;
  assert.deepEqual(
    [ciphers?.match(/ECDHE[\w-]+/g), honorCipherOrder, maxVersion],
    [['ECDHE-ECDSA-AES256-GCM-SHA384'], true, 'TLSv1.2'],
  );
  assert.deepEqual([warnings, (await open({ certFile: '', keyFile: '' })).serverContext], [[], undefined]);
});

test('a server never trusts the CAs of the system with its clients', async (t) => {
  await assert.rejects(setUp(t).open({ clientCertAuth: true }), { code: 'tls/config', message: /needs a CA/ });
});

test('a CA file shares an authority with another one that has the same CA, or a CA below it', async (t) => {
  const { files, open } = setUp(t);
  const root = authority(undefined, { name: 'root' });
  const [first, second, namesake] = [authority(root), authority(root), authority(undefined, { name: 'root' })];
  const trusting = (...all: { pem: string }[]) =>
    open({ trustedCaFile: all.length === 0 ? '' : files.write(all.map(({ pem }) => pem).join('')) });
  for (const [name, peers, clients, isShared] of [
    ['the same root', [root], [namesake, root], true],
    ['the same intermediate', [first], [first], true],
    ['a CA below', [root], [first], true],
    ['a CA above', [first], [root], false],
    ['two intermediates of one root', [first], [second], false],
    ['another key with the same name', [root], [namesake], false],
    ['no CA for clients', [root], [], false],
  ] as const)
    assert.equal((await trusting(...peers)).sharesAuthorityWith(await trusting(...clients)), isShared, name);
});

test('a member uses an own certificate that is weak or outside its validity, and warns of the latter', async (t) => {
  const { files, open, warnings } = setUp(t);
  await assert.doesNotReject(open(issuer.issueFiles(files, { digest: 'sha1' })));
  assert.doesNotMatch((await open()).serverOptions.ciphers ?? '', /@SECLEVEL=0/);
  await open(issuer.issueFiles(files, { notAfter: daysFromNow(-0.5) }));
  await open(issuer.issueFiles(files, { notBefore: daysFromNow(1) }));
  assert.match(warnings.join('\n'), /^[^\n]* expired on [^\n]*\n[^\n]* is not valid before [^\n]*$/);
});

test('a member accepts a peer only by its alternative names, its usage and the allowed names', async (t) => {
  const { open, trustedCaFile } = setUp(t);
  const problem = async (settings: Partial<TlsSettings>, host: string, cert = own.cert) => {
    const { clientOptions } = await open({ trustedCaFile, ...settings }, true);
    assert.deepEqual([clientOptions.rejectUnauthorized, clientOptions.servername], [true, settings.serverName]);
    return clientOptions.checkServerIdentity?.(host, new X509Certificate(cert).toLegacyObject())?.message;
  };
  assert.equal(await problem({ allowedCommonNames: ['own'], serverName: 'etcd' }, '127.0.0.1'), undefined);
  assert.equal(await problem({}, 'own'), 'x509: certificate is not valid for own');
  assert.equal(await problem({ allowedHostnames: ['other'] }, '127.0.0.1'), 'client certificate authentication failed');
  assert.match(
    (await problem({}, '127.0.0.1', issuer.issue({ usages: ['client'] }).cert)) ?? '',
    /incompatible key usage/,
  );
  const automatic = await open({ autoTls: true }, true);
  assert.deepEqual([automatic.clientOptions.rejectUnauthorized, automatic.serverOptions.ca], [false, undefined]);
});

test('changed files are read once, and the previous files stay in use while the new ones do not match', async (t) => {
  const { files, open, warnings, trustedCaFile } = setUp(t);
  // With a revocation list, a refresh has no timeout.
  const material = await open({ trustedCaFile, crlFile: files.write(issuer.revoke()) });
  let changes = 0;
  const stop = material.onChange(() => changes++);
  const refreshed = async () => {
    const refresh = material.refresh();
    assert.equal(material.refresh(), refresh);
    await refresh;
    await material.refresh();
    return [material.listCertificates(Date.now())[0]?.subject, changes, warnings.length];
  };
  assert.deepEqual(await refreshed(), ['CN=own', 0, 0]);
  const next = issuer.issue({ commonName: 'the next name' });
  files.write(next.cert, 'cert');
  assert.deepEqual(await refreshed(), ['CN=own', 0, 1]);
  files.write(`\n${next.key}`, 'key');
  assert.deepEqual(await refreshed(), ['CN=the next name', 1, 1]);
  stop();
  files.write(`${next.cert}-----BEGIN cut`, 'cert');
  assert.deepEqual(await refreshed(), ['CN=the next name', 1, 2]);
});

test('a revocation list rejects its certificates and its intermediates, and all clients while it is unreadable', async (t) => {
  const { files, open, warnings } = setUp(t);
  const root = authority(undefined, { name: 'root' });
  const intermediate = authority(root);
  const client = leaf(intermediate);
  const crlFile = `${files.path}/crl`;
  const material = await open({ trustedCaFile: files.write(intermediate.pem), crlFile });
  const chain = [new X509Certificate(client.pem)];
  const problem = async () => {
    await material.refresh();
    await material.refresh();
    return material.chainProblem(chain) ?? material.revocationProblem(chain) ?? 'none';
  };
  const revoke = (...serials: Buffer[]) =>
    files.write(writeRevocationList(serials, { ...root, name: { commonName: 'root' } }, new Date()), 'crl');
  assert.notEqual(material.revocationProblem(chain), undefined);
  assert.match(await problem(), /no such file/);
  mkdirSync(crlFile);
  assert.match(await problem(), /directory/);
  rmSync(crlFile, { recursive: true });
  revoke();
  assert.equal(await problem(), 'none');
  revoke(intermediate.serial);
  assert.equal(await problem(), `transport: certificate serial ${intermediate.serial.toString('hex')} revoked`);
  revoke(Buffer.of(7), client.serial);
  assert.equal(await problem(), `transport: certificate serial ${client.serial.toString('hex')} revoked`);
  files.write('no list', 'crl');
  assert.deepEqual([await problem(), warnings.length], ['x509: malformed crl', 3]);
});
