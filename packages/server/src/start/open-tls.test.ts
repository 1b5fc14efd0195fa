import assert from 'node:assert/strict';
import { createPrivateKey, generateKeyPairSync, X509Certificate } from 'node:crypto';
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { CodedError, type LogFields, type Logger, silentLogger } from '@quorate/base';
import { parseMemberUrls } from '@quorate/text-formats';
import type { TlsMaterial } from '@quorate/tls/node';
import { Authority, CertificateFolder } from '@quorate/tls/testing';
import { makeConfig } from '../config/config.ts';
import { settingsFromFile } from '../config/config-file.ts';
import { parseArguments } from '../config/parse.ts';
import { openClientTls, openPeerTls } from './open-tls.ts';

const files = new CertificateFolder();
after(() => files.remove());
const { certFile, keyFile } = new Authority().issueFiles(files);
const other = new Authority().issueFiles(files);

const secureClients = ['--listen-client-urls=https://127.0.0.1:0', '--advertise-client-urls=https://127.0.0.1:0'];
const securePeers = ['--listen-peer-urls=https://127.0.0.1:0'];
const keyPair = [`--cert-file=${certFile}`, `--key-file=${keyFile}`];

function openClients(args: readonly string[], logger: Logger = silentLogger): Promise<TlsMaterial | undefined> {
  const config = makeConfig(parseArguments([...secureClients, ...args]));
  return openClientTls(logger, config, config.listenClientUrls);
}

function openPeers(args: readonly string[], logger: Logger = silentLogger): Promise<TlsMaterial | undefined> {
  return openPeerTls(logger, makeConfig(parseArguments([...securePeers, ...args])));
}

const refusal = (opened: Promise<unknown>) =>
  opened.then(
    () => 'was accepted',
    (error: Error) => error.message,
  );

/** Returns a logger that records messages with their error or URL. */
function recording(): { readonly logger: Logger; readonly logged: string[] } {
  const logged: string[] = [];
  const record = (message: string, fields: LogFields = {}) =>
    void logged.push([message, fields.error, fields['client-url'], fields['peer-url']].filter(Boolean).join(': '));
  return { logger: { debug() {}, info: record, warn: record, error: record }, logged };
}

test('invalid certificate settings are rejected with the messages of etcd', async () => {
  const none = join(files.path, 'none');
  for (const [name, args, text] of [
    [
      'no certificate',
      [],
      'TLS key/cert (--cert-file, --key-file) must be provided for client url https://127.0.0.1:0 with HTTPS scheme',
    ],
    ['a certificate without a key', ['--cert-file=c'], 'KeyFile and CertFile must both be present[key: , cert: c]'],
    ['a key without a certificate', ['--key-file=k'], 'KeyFile and CertFile must both be present[key: k, cert: ]'],
    [
      'a client certificate without a key',
      [...keyPair, '--client-cert-file=c'],
      'ClientKeyFile and ClientCertFile must both be present or both absent: key: , cert: c]',
    ],
    [
      'a missing certificate file',
      [`--cert-file=${none}`, `--key-file=${keyFile}`],
      `open ${none}: no such file or directory`,
    ],
    ['a missing CA file', [...keyPair, `--trusted-ca-file=${none}`], `open ${none}: no such file or directory`],
    [
      'an unknown cipher suite',
      ['--cipher-suites=TLS_AES_128_GCM_SHA256,nonsense'],
      'unexpected TLS cipher suite "nonsense"',
    ],
  ] as const) {
    assert.equal(await refusal(openClients(args)), text, name);
  }
  for (const [name, args, text] of [
    ['no peer certificate', [], 'cannot listen on TLS for 127.0.0.1:0: KeyFile and CertFile are not presented'],
    [
      'a peer certificate without a key',
      ['--peer-cert-file=c'],
      'KeyFile and CertFile must both be present[key: , cert: c]',
    ],
    [
      'allowed common names and hostnames',
      [
        ...[`--peer-cert-file=${certFile}`, `--peer-key-file=${keyFile}`],
        ...['--peer-cert-allowed-cn=a,b', '--peer-cert-allowed-hostname=c'],
      ],
      'AllowedCNs and AllowedHostnames are mutually exclusive (cns=["a" "b"], hostnames=["c"])',
    ],
    [
      'an unknown cipher suite for peers',
      ['--cipher-suites=nonsense', '--peer-auto-tls'],
      'unexpected TLS cipher suite "nonsense"',
    ],
  ] as const) {
    assert.equal(await refusal(openPeers(args)), text, name);
  }
});

test('a file that cannot be used is reported with its path and the problem', async () => {
  const certificate = readFileSync(certFile, 'utf8');
  const key = readFileSync(keyFile, 'utf8');
  const truncated = files.write(certificate.slice(0, 300));
  const empty = files.write('');
  const binary = files.write(new X509Certificate(certificate).raw);
  const truncatedKey = files.write(key.slice(0, 100));
  const passphrase = { cipher: 'aes-256-cbc', passphrase: 'secret' };
  const encrypted = files.write(createPrivateKey(key).export({ type: 'pkcs8', format: 'pem', ...passphrase }));
  const noPem = 'tls: failed to find any PEM data in certificate input';
  const noKey = 'tls: failed to parse private key';
  const withCertificate = (path: string, keyPath = keyFile) =>
    refusal(openClients([`--cert-file=${path}`, `--key-file=${keyPath}`]));
  for (const [name, path, text] of [
    ['a truncated file', truncated, `${noPem}: the certificate in ${truncated} is cut or damaged`],
    ['an empty file', empty, `${noPem}: ${empty} is empty`],
    [
      'a DER file',
      binary,
      `${noPem}: ${binary} is in DER form; convert it by: openssl x509 -inform der -in ${binary} -out NEW_FILE`,
    ],
    ['a directory', files.path, `read ${files.path}: is a directory`],
  ] as const) {
    assert.equal(await withCertificate(path), text, name);
  }
  const badKeys = {
    [certFile]: `tls: failed to find any PEM data in key input: ${certFile} holds a certificate instead of a private key`,
    [truncatedKey]: `${noKey}: the key in ${truncatedKey} is cut or damaged`,
    [encrypted]: `${noKey}: ${encrypted} is encrypted with a passphrase; write it without one by: openssl pkey -in ${encrypted} -out NEW_FILE`,
    [other.keyFile]: `tls: private key does not match public key: ${other.keyFile} is not the key of the certificate in ${certFile}`,
  };
  for (const [path, text] of Object.entries(badKeys)) assert.equal(await withCertificate(certFile, path), text);
  assert.equal(
    await withCertificate(keyFile, certFile),
    `tls: failed to find certificate PEM data in certificate input, but did find a private key: ${keyFile} must hold the certificate`,
  );
  const short = generateKeyPairSync('rsa', { modulusLength: 512 });
  const shortKey = files.write(short.privateKey.export({ type: 'pkcs1', format: 'pem' }));
  const shortPair = new Authority().issue({ publicKey: short.publicKey });
  assert.equal(
    await withCertificate(files.write(shortPair.cert), shortKey),
    `tls: the RSA key in ${shortKey} has 512 bits, and at least 1024 are needed`,
  );
  const damaged = files.write(`${certificate}${certificate.replace('MII', 'MIJ')}`);
  assert.equal(
    await refusal(openClients([...keyPair, `--trusted-ca-file=${damaged}`])),
    `certificate 2 of 2 in ${damaged} is damaged`,
  );
});

test('an expired certificate is used with a warning, as in etcd', async () => {
  const { logger, logged } = recording();
  const old = new Authority().issueFiles(files, { notAfter: new Date('2020-02-02T00:00:00Z') });
  assert.ok(await openClients([`--cert-file=${old.certFile}`, `--key-file=${old.keyFile}`], logger));
  assert.deepEqual(logged, [
    'starting with client TLS',
    `others will refuse a TLS certificate: the certificate in ${old.certFile} expired on Feb  2 00:00:00 2020 GMT`,
  ]);
});

test('without TLS URLs half a key pair is an error for peers, which connect with it, but not for clients', async () => {
  const config = makeConfig(parseArguments(['--cert-file=c', '--peer-cert-file=c']));
  assert.equal(await openClientTls(silentLogger, config, config.listenClientUrls), undefined);
  assert.match(await refusal(openPeerTls(silentLogger, config)), /^KeyFile and CertFile must both be present/);
});

test('metrics over TLS need the certificate for clients, even if no client URL uses TLS', async () => {
  const metrics = parseMemberUrls('https://127.0.0.1:0');
  const none = makeConfig(parseArguments([]));
  assert.equal(
    await refusal(openClientTls(silentLogger, none, none.listenClientUrls, metrics)),
    'client TLS key/cert (--cert-file, --key-file) must be provided for metrics secure url',
  );
  const config = makeConfig(parseArguments(keyPair));
  assert.ok(await openClientTls(silentLogger, config, config.listenClientUrls, metrics));
});

test('TLS versions are checked before the member starts', () => {
  const unknown = (version: string) => `unexpected TLS version "${version}" (must be one of: TLS1.2, TLS1.3)`;
  for (const [line, message] of [
    ['--tls-min-version=TLS1.1', unknown('TLS1.1')],
    ['--tls-max-version=1.3', unknown('1.3')],
    ['--tls-min-version=TLS1.3 --tls-max-version=TLS1.2', 'min version (TLS1.3) is greater than max version (TLS1.2)'],
    [
      '--tls-min-version=TLS1.3 --cipher-suites=nonsense',
      'cipher suites cannot be configured when only TLS1.3 is enabled',
    ],
  ] as const) {
    assert.throws(() => makeConfig(parseArguments(line.split(' '))), { message }, line);
  }
  makeConfig(parseArguments(['--tls-min-version=', '--tls-max-version=']));
});

test('certificates have no effect on plain URLs, which a warning reports', async () => {
  const { logger, logged } = recording();
  const config = makeConfig(parseArguments([...keyPair, '--client-cert-auth']));
  assert.equal(await openClientTls(logger, config, config.listenClientUrls), undefined);
  assert.deepEqual(logged, [
    'scheme is http or unix while key and cert files are present; ignoring key and cert files: http://localhost:2379',
    'scheme is http or unix while --client-cert-auth is enabled; ignoring client cert auth for this URL: http://localhost:2379',
  ]);
});

test('generated certificates are in the data directory, and configured certificates take precedence', async () => {
  const data = join(files.path, 'data');
  const { logger, logged } = recording();
  const clients = await openClients([`--data-dir=${data}`, '--auto-tls', `--trusted-ca-file=${certFile}`], logger);
  assert.equal(clients?.settings.certFile, join(data, 'fixtures', 'client', 'cert.pem'));
  assert.equal(clients?.demandsCertificate, true);
  const peers = await openPeers([`--data-dir=${data}`, '--peer-auto-tls']);
  assert.equal(peers?.clientOptions.rejectUnauthorized, false);
  assert.ok(existsSync(join(data, 'fixtures', 'peer', 'key.pem')));
  logged.length = 0;
  assert.equal((await openClients(['--auto-tls', ...keyPair], logger))?.settings.certFile, certFile);
  assert.deepEqual(logged, ['ignoring client auto TLS since certs given', 'starting with client TLS']);
});

test('a validity of 0 years is an error on the command line, and means one year in a file', async () => {
  const { logger, logged } = recording();
  const text = 'selfSignedCertValidity is invalid,it should be greater than 0';
  await assert.rejects(openPeers(['--peer-auto-tls', '--self-signed-cert-validity=0'], logger), {
    code: 'tls/self-signed',
    message: 'failed to get peer self-signed certs',
    cause: new CodedError('tls/config', text),
  });
  assert.deepEqual(logged, [`cannot generate cert: ${text}`]);
  assert.equal(makeConfig(settingsFromFile({ 'self-signed-cert-validity': 0 })).selfSignedValidityYears, 1);
});

test('a configuration file can list the common names that clients must have', () => {
  const tree = { 'client-transport-security': { 'allowed-cn': ['a', 'b'], 'client-cert-auth': true } };
  const { clientTls } = makeConfig(settingsFromFile(tree));
  assert.deepEqual([clientTls.allowedCommonNames, clientTls.clientCertAuth], [['a', 'b'], true]);
});
