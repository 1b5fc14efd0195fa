import assert from 'node:assert/strict';
import { X509Certificate } from 'node:crypto';
import { readFileSync, rmSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { createSecureContext } from 'node:tls';
import { silentLogger } from '@quorate/base';
import { CertificateFolder } from '../testing/authority.ts';
import { tlsSettings } from '../testing/tls-settings.ts';
import { alternativeNames } from './client-certificate.ts';
import { selfSignedFiles, withSelfSigned } from './self-signed.ts';

const files = new CertificateFolder();
after(() => files.remove());
const hosts = ['10.0.0.1', 'host.example', '::1', 'fe80::a:b'];

test('the self-signed certificate uses P-256, is valid for its hosts and for whole years, and works with TLS', async () => {
  const folder = join(files.path, 'new', 'client');
  const { certFile, keyFile } = await selfSignedFiles(silentLogger, { folder, hosts, validityYears: 2 });
  assert.deepEqual([certFile, keyFile], [join(folder, 'cert.pem'), join(folder, 'key.pem')]);
  assert.equal(statSync(keyFile).mode & 0o777, 0o600);
  const [cert, key] = [readFileSync(certFile), readFileSync(keyFile)];
  const certificate = new X509Certificate(cert);
  assert.equal(certificate.subject, 'O=etcd');
  assert.equal(certificate.ca, true);
  assert.equal(certificate.publicKey.asymmetricKeyDetails?.namedCurve, 'prime256v1');
  assert.equal(certificate.verify(certificate.publicKey), true);
  assert.deepEqual(alternativeNames(certificate), {
    addresses: ['10.0.0.1', '::1', 'fe80::a:b'],
    names: ['host.example'],
  });
  assert.equal(Date.parse(certificate.validTo) - Date.parse(certificate.validFrom), 2 * 365 * 86_400_000);
  assert.match(key.toString(), /^-----BEGIN EC PRIVATE KEY-----/);
  createSecureContext({ cert, key });
});

test('existing files are used again, unless one of them is missing', async () => {
  const options = { folder: join(files.path, 'kept'), hosts, validityYears: 1 };
  const { certFile, keyFile } = await selfSignedFiles(silentLogger, options);
  const before = readFileSync(certFile);
  await selfSignedFiles(silentLogger, { ...options, hosts: ['10.9.9.9'] });
  assert.deepEqual(readFileSync(certFile), before);
  rmSync(keyFile);
  await selfSignedFiles(silentLogger, options);
  assert.notDeepEqual(readFileSync(certFile), before);
});

test('a validity of 0 years is rejected', () =>
  assert.rejects(selfSignedFiles(silentLogger, { folder: files.path, hosts, validityYears: 0 }), {
    code: 'tls/config',
    message: 'selfSignedCertValidity is invalid,it should be greater than 0',
  }));

test('an automatic certificate keeps the CA of the clients, the versions and the cipher suites', async () => {
  const kept = { minVersion: 'TLS1.3', maxVersion: 'TLS1.3', cipherSuites: ['a'], trustedCaFile: 'ca' } as const;
  const options = { folder: join(files.path, 'automatic'), hosts: [], validityYears: 1 };
  const settings = await withSelfSigned(silentLogger, tlsSettings(kept), options);
  const pair = await selfSignedFiles(silentLogger, options);
  assert.deepEqual(settings, tlsSettings({ ...kept, ...pair, autoTls: true }));
});
