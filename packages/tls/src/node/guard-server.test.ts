// Has one handshake for each decision of the guard. The long tests have the variants.

import assert from 'node:assert/strict';
import { X509Certificate } from 'node:crypto';
import { once } from 'node:events';
import { type AddressInfo, Socket } from 'node:net';
import { type TestContext, test } from 'node:test';
import { type ConnectionOptions, connect, createServer } from 'node:tls';
import { type LogFields, type Refusals, silentLogger } from '@quorate/base';
import { double } from '@quorate/base/testing';
import { Authority, CertificateFolder } from '../testing/authority.ts';
import { authority, type Issued, leaf, unknownExtension } from '../testing/shape-builder.ts';
import { tlsSettings } from '../testing/tls-settings.ts';
import type { TlsSettings } from '../tls-settings.ts';
import { writeRevocationList } from './certificate-writer.ts';
import { guardServer } from './guard-server.ts';
import { TlsMaterial } from './tls-material.ts';
import { VerifiedChains, verifiedChainsMax } from './verified-chains.ts';

const serverAuthority = new Authority();
const root = authority();
const ownerOf = (...sent: [Issued, ...Issued[]]): ConnectionOptions => ({
  cert: sent.map(({ pem }) => pem).join(''),
  key: sent[0].privateKey.export({ type: 'pkcs8', format: 'pem' }),
});

async function serve(t: TestContext, settings: Partial<TlsSettings> = {}, endpoint: 'client' | 'peer' = 'peer') {
  const files = new CertificateFolder();
  t.after(() => files.remove());
  const revoke = (...serials: Buffer[]) =>
    files.write(writeRevocationList(serials, { ...root, name: {} }, new Date()), 'crl');
  const own = { ...serverAuthority.issueFiles(files), trustedCaFile: files.write(root.pem, 'ca'), crlFile: revoke() };
  const material = await TlsMaterial.open(silentLogger, tlsSettings({ ...own, ...settings }));
  let decide: (verdict: string) => void = () => {};
  const lines: LogFields[] = [];
  const logAs =
    (level: string) =>
    (_: string, fields: LogFields = {}) => {
      lines.push(fields);
      decide(`${level}: ${fields.error}`);
    };
  const server = createServer(material.serverOptions, (socket) => {
    decide(socket.isSessionReused() ? 'resumed' : 'served');
    socket.on('error', () => {}).end('!');
  });
  const resolver = { forward: async () => [], reverse: async () => [] };
  const logger = { ...silentLogger, warn: logAs('warn'), debug: logAs('debug') };
  guardServer(server, material, { logger, endpoint, resolver });
  t.after(() => void server.close());
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const { port } = server.address() as AddressInfo;
  const sessions: Buffer[] = [];

  /** Returns the verdict of the server, once the connection has ended. */
  const visit = async (options: ConnectionOptions = {}) => {
    const verdict = new Promise<string>((resolve) => {
      decide = resolve;
    });
    const socket = connect({ host: '127.0.0.1', port, ca: serverAuthority.certificate, ...options });
    let hasData = false;
    socket.on('session', (session) => sessions.push(session));
    socket.on('data', () => {
      hasData = true;
    });
    await new Promise((resolve) => socket.on('error', () => {}).on('close', resolve));
    const text = await verdict;
    assert.equal(hasData, !text.includes(':'), text);
    return text;
  };
  return { files, material, lines, sessions, revoke, visit };
}

test('a server serves only the clients that pass all checks, and logs who is rejected and why', async (t) => {
  const { visit, revoke, lines } = await serve(t, { allowedCommonNames: ['member'] });
  const member = { name: 'member' };
  const revoked = leaf(root, member);
  revoke(revoked.serial);
  for (const [name, options, expected] of [
    ['a valid certificate', ownerOf(leaf(root, member)), /^served$/],
    ['no certificate', {}, /^warn: tls: client didn't provide a certificate$/],
    ['an unknown CA', ownerOf(leaf(authority(), member)), /^warn: .*signed by unknown authority$/],
    [
      'a duplicate extension',
      ownerOf(leaf(root, { ...member, extensions: [unknownExtension(false), unknownExtension(false)] })),
      /duplicate ext/,
    ],
    ['another common name', ownerOf(leaf(root)), /^warn: client certificate authentication failed$/],
    [
      'another host',
      ownerOf(leaf(root, { ...member, hosts: ['a.test'] })),
      /"127.0.0.1" does not match any of DNSNames/,
    ],
    [
      'a revoked certificate',
      { ...ownerOf(revoked), servername: 'etcd', checkServerIdentity: () => undefined },
      /serial \w+ revoked$/,
    ],
  ] as const)
    assert.match(await visit(options), expected, name);
  for (const line of lines) assert.match(String(line['remote-addr']), /^127\.0\.0\.1:\d+$/);
  const last = lines.at(-1) ?? {};
  assert.deepEqual(
    [last['server-name'], last['ip-addresses'], last['dns-names']],
    ['etcd', ['127.0.0.1'], ['localhost']],
  );
});

test('a server without a CA serves all clients, and only a peer that ends a handshake causes a warning', async (t) => {
  for (const endpoint of ['client', 'peer'] as const) {
    const { visit } = await serve(t, { trustedCaFile: '', crlFile: '' }, endpoint);
    assert.equal(await visit(), 'served');
    const rejection = { checkServerIdentity: () => new Error('not allowed') };
    assert.match(await visit(rejection), endpoint === 'peer' ? /^warn: the peer has closed/ : /^debug: EOF$/);
    assert.equal(
      await visit({ minVersion: 'TLSv1.2', maxVersion: 'TLSv1.2', ciphers: 'AES128-SHA' }),
      'warn: tls: no cipher suite supported by both client and server',
    );
  }
});

test('a resumed session is checked with the chain that it began with, and ends with a new CA file', async (t) => {
  const { files, visit, revoke, sessions } = await serve(t);
  const intermediate = authority(root);
  const client = leaf(intermediate);
  assert.equal(await visit(ownerOf(client, intermediate)), 'served');
  const resuming = { ...ownerOf(client, intermediate), session: sessions[0] };
  assert.equal(await visit(resuming), 'resumed');
  revoke(intermediate.serial);
  assert.match(await visit(resuming), /revoked$/);
  revoke();
  files.write(root.pem + authority().pem, 'ca');
  assert.equal(await visit(resuming), 'served');
  const other = leaf(authority());
  files.write(other.pem, 'ca');
  assert.match(await visit(resuming), /unknown authority$/);
  assert.equal(await visit(ownerOf(other)), 'served');
});

test('only a server for clients records the certificates that end soon', async (t) => {
  for (const endpoint of ['client', 'peer'] as const) {
    const { material, visit } = await serve(t, { skipClientSanVerification: true }, endpoint);
    assert.equal(await visit(ownerOf(leaf(root, { name: 'late', days: [-300, 3], hosts: ['a.test'] }))), 'served');
    const users = material.listCertificates(Date.now()).filter(({ kind }) => kind === 'user');
    assert.deepEqual(
      users.map(({ subject }) => subject),
      endpoint === 'client' ? ['CN=late'] : [],
    );
  }
});

test('a server closes a connection beyond 8192 pending ones, and reports it as a refusal or in the log', async (t) => {
  const files = new CertificateFolder();
  t.after(() => files.remove());
  const material = await TlsMaterial.open(silentLogger, tlsSettings(serverAuthority.issueFiles(files)));
  for (const hasRefusals of [true, false]) {
    const reports: unknown[] = [];
    const logger = { ...silentLogger, warn: (_: string, fields?: LogFields) => void reports.push(fields?.error) };
    const refusals = double<Refusals>({ report: (limit: string) => void reports.push(limit) });
    const server = createServer(material.serverOptions);
    guardServer(server, material, { logger, endpoint: 'client', refusals: hasRefusals ? refusals : undefined });
    // A closed connection waits like any other, and then needs no handshake.
    for (let i = 0; i < 8192; i++) server.emit('connection', { destroyed: true, on() {} });
    assert.equal(reports.length, 0);
    const socket = new Socket();
    server.emit('connection', socket);
    const expected = hasRefusals ? 'tls-handshakes' : 'too many TLS handshakes at a time';
    assert.deepEqual([reports, socket.destroyed], [[expected], true]);
    server.close();
  }
});

test('a chain without intermediates takes no place among the remembered chains', () => {
  let invalidations = 0;
  const chains = new VerifiedChains(() => invalidations++);
  const numbered = (i: number) => ({ fingerprint256: String(i) }) as X509Certificate;
  const issuer = new X509Certificate(root.pem);
  for (let i = 0; i <= verifiedChainsMax; i++) chains.add([numbered(i % verifiedChainsMax), issuer]);
  chains.add([numbered(-1)]);
  assert.deepEqual([invalidations, chains.chainOf(numbered(1)).length], [0, 2]);
  chains.add([numbered(-1), issuer]);
  assert.deepEqual([invalidations, chains.chainOf(numbered(1)).length], [1, 1]);
});
